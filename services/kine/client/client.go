// Package client sends SQL to a cluster of rq. Reads are linearizable, and a write is done at most once.
// A request goes to the node that answered last. If that node fails or is silent, the next one gets the request, too.
package client

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// Patience is how long a request is tried, unless its context has a deadline.
	Patience = 15 * time.Second
	// A machine that has lost its power closes no connection. So the next node is asked after this much silence.
	silence = 250 * time.Millisecond
	// The time between two rounds in which all nodes have failed.
	pause = 50 * time.Millisecond
	// How long the cluster remembers the answer to a write. That is far above Patience, because leaders' clocks differ.
	keyTimeout = "10m"
)

// Config says where the cluster is, and how to log in.
type Config struct {
	Nodes          []string // such as https://10.0.0.1:4001
	User, Password string
	TLS            *tls.Config
}

// Client may be used by many goroutines.
type Client struct {
	config    Config
	transport *http.Transport
	answering atomic.Int32 // index of the node that answered last
}

// Refusal is a failure that sending again doesn't mend, such as a wrong password or an SQL error.
type Refusal struct{ error }

func New(config Config) *Client {
	return &Client{config: config, transport: &http.Transport{
		TLSClientConfig:     config.TLS,
		DialContext:         (&net.Dialer{Timeout: 3 * time.Second}).DialContext,
		TLSHandshakeTimeout: 10 * time.Second,
		MaxIdleConnsPerHost: 64,
		IdleConnTimeout:     time.Minute,
		DisableCompression:  true,
	}}
}

// Query runs the statements on one state of the database, which has every write that was acknowledged before.
func (c *Client) Query(ctx context.Context, statements ...Statement) ([]Result, error) {
	return c.run(ctx, "/db/query?level=linearizable", "", statements)
}

// Execute runs the statements as one transaction. After an error that is no Refusal, it may have been done.
func (c *Client) Execute(ctx context.Context, statements ...Statement) ([]Result, error) {
	return c.run(ctx, "/db/execute?transaction&key_timeout="+keyTimeout, rand.Text(), statements)
}

// Vacuum rewrites the database without its free pages.
func (c *Client) Vacuum(ctx context.Context) error {
	_, err := c.run(ctx, "/db/execute?key_timeout="+keyTimeout, rand.Text(), []Statement{{"VACUUM"}})
	return err
}

func (c *Client) run(ctx context.Context, target, key string, statements []Statement) ([]Result, error) {
	body, err := c.send(ctx, target, key, encode(statements))
	if err != nil {
		return nil, err
	}
	var answer struct {
		Results []Result
		Error   string
	}
	if err := json.Unmarshal(body, &answer); err != nil {
		return nil, Refusal{fmt.Errorf("this is no answer of rq: %.100q", body)}
	}
	for _, result := range answer.Results {
		if answer.Error == "" {
			answer.Error = result.Error
		}
	}
	if answer.Error != "" {
		return nil, Refusal{errors.New("rq: " + answer.Error)}
	}
	if len(answer.Results) != len(statements) {
		return nil, Refusal{fmt.Errorf("rq gave %d results for %d statements", len(answer.Results), len(statements))}
	}
	return answer.Results, nil
}

// send returns the first answer with status 200. Each node has at most one attempt under way.
func (c *Client) send(outer context.Context, target, key string, body []byte) ([]byte, error) {
	patience := Patience
	if deadline, has := outer.Deadline(); has {
		patience = time.Until(deadline) + time.Second
	}
	ctx, cancel := context.WithTimeout(outer, patience)
	defer cancel()

	type attempt struct {
		node int
		body []byte
		err  error
	}
	count, first := len(c.config.Nodes), int(c.answering.Load())
	ended, busy, failures := make(chan attempt, count), make([]bool, count), make([]error, count)
	next, timer := first, time.NewTimer(silence)
	defer timer.Stop()
	askNext := func() {
		for range count {
			node := next
			next = (next + 1) % count
			if !busy[node] {
				busy[node] = true
				go func() {
					answer, err := c.post(ctx, c.config.Nodes[node]+target, key, body)
					ended <- attempt{node, answer, err}
				}()
				break
			}
		}
		timer.Reset(silence)
	}

	for askNext(); ; {
		select {
		case a := <-ended:
			if a.err == nil {
				if a.node != first && c.answering.CompareAndSwap(int32(first), int32(a.node)) {
					log.Printf("Going on with %s. %s", c.config.Nodes[a.node], c.describe(first, failures[first]))
				}
				return a.body, nil
			}
			if ctx.Err() != nil {
				continue
			}
			again := failures[a.node] != nil
			busy[a.node], failures[a.node] = false, a.err
			if allRefused(failures) {
				return nil, Refusal{c.describeAll(failures)}
			} else if again {
				timer.Reset(pause)
			} else {
				askNext()
			}
		case <-timer.C:
			askNext()
		case <-ctx.Done():
			if errors.Is(outer.Err(), context.Canceled) {
				return nil, outer.Err()
			}
			return nil, c.describeAll(failures)
		}
	}
}

func allRefused(failures []error) bool {
	for _, err := range failures {
		if !errors.As(err, &Refusal{}) {
			return false
		}
	}
	return true
}

func (c *Client) describe(node int, failure error) string {
	if failure == nil {
		return c.config.Nodes[node] + ": no answer in time"
	}
	return c.config.Nodes[node] + ": " + failure.Error()
}

func (c *Client) describeAll(failures []error) error {
	texts := make([]string, len(failures))
	for node, failure := range failures {
		texts[node] = c.describe(node, failure)
	}
	return errors.New(strings.Join(texts, "; "))
}

func (c *Client) post(ctx context.Context, url, key string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return nil, Refusal{err}
	}
	request.Header.Set("Content-Type", "application/json")
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	if c.config.User != "" {
		request.SetBasicAuth(c.config.User, c.config.Password)
	}
	response, err := c.transport.RoundTrip(request)
	if err != nil {
		return nil, explain(err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	status, text := response.StatusCode, bytes.TrimSpace(answer)
	switch {
	case status == http.StatusOK:
		return answer, nil
	case status == http.StatusUnauthorized && len(text) == 0:
		return nil, Refusal{errors.New("the user or the password is missing or wrong (-user, -password-file)")}
	case status >= 500 || status == http.StatusRequestTimeout || status == http.StatusTooManyRequests:
		return nil, fmt.Errorf("%d %.300s", status, text)
	default:
		return nil, Refusal{fmt.Errorf("%d %.300s", status, text)}
	}
}

// explainDates describes a certificate that is not valid now.
func explainDates(certificate *x509.Certificate) error {
	name := certificate.Subject.CommonName
	if time.Now().Before(certificate.NotBefore) {
		return fmt.Errorf("the certificate %q is not valid yet (valid from %s): check the clocks", name, certificate.NotBefore.Format(time.RFC3339))
	}
	remedy := "replace it"
	if certificate.IsCA {
		remedy = "restart rq-kine with a renewed -ca-cert"
	}
	return fmt.Errorf("the certificate %q has expired (valid until %s): %s (rqctl certificates renew, if rqctl init issued it)",
		name, certificate.NotAfter.Format(time.RFC3339), remedy)
}

// explain adds the remedy to failures of TLS.
func explain(err error) error {
	var untrusted *tls.CertificateVerificationError
	var alert *net.OpError
	var invalid x509.CertificateInvalidError
	switch {
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return Refusal{explainDates(invalid.Cert)}
	case errors.As(err, &alert) && alert.Op == "remote error" && strings.Contains(alert.Error(), "expired certificate"):
		return Refusal{fmt.Errorf("%w (check the node's clock, and the dates of its -http-ca-cert)", err)}
	case errors.As(err, &untrusted):
		return Refusal{fmt.Errorf("%w (-ca-cert names the authority, and the node's certificate must have this address)", err)}
	case errors.As(err, &tls.RecordHeaderError{}):
		return Refusal{errors.New("the node speaks no TLS: write http:// in -nodes")}
	case errors.As(err, &alert) && alert.Op == "remote error":
		return Refusal{fmt.Errorf("%w (the node may want -client-cert and -client-key)", err)}
	}
	return err
}
