// Package settings reads the flags of rq-kine, its configuration file, and the files that they name.
package settings

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"strings"
	"time"

	"rq/services/kine/client"
)

const usage = `Usage: rq-kine [flags]

Offers etcd's API to k3s or another Kubernetes on this machine, and keeps the keys in a cluster of rq.
More: man rq-kine

`

type Settings struct {
	Cluster          client.Config
	Listen, CertDir  string
	Plain, Version   bool
	VacuumLimit      int64 // bytes
	ProgressInterval time.Duration
}

// Parse returns flag.ErrHelp after it has written the help.
func Parse(arguments []string, help io.Writer) (*Settings, error) {
	s := &Settings{}
	flags := flag.NewFlagSet("rq-kine", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	file := flags.String("config", "", "`file` with a line \"name = value\" for each flag. The command line counts more")
	nodes := flags.String("nodes", "http://localhost:4001", "`URLs` of rq's nodes, with commas: this machine's first, and no witness")
	flags.StringVar(&s.Cluster.User, "user", "", "`name` of a user of rq with the permissions query and execute")
	passwordFile := flags.String("password-file", "", "`file` with that user's password")
	authority := flags.String("ca-cert", "", "`file` with the authority of the nodes' certificates (default: those of the system)")
	certificate := flags.String("client-cert", "", "`file` with a certificate, for nodes that demand one")
	key := flags.String("client-key", "", "`file` with its key")
	flags.StringVar(&s.Listen, "listen", "127.0.0.1:2379", "loopback `address` for Kubernetes")
	flags.StringVar(&s.CertDir, "cert-dir", "/var/lib/rq-kine", "`folder` where rq-kine makes cert.pem and key.pem, which Kubernetes needs to connect")
	flags.BoolVar(&s.Plain, "plain", false, "listen without TLS: every program on this machine can then read and change all Secrets")
	vacuumLimit := flags.Uint("vacuum-limit", 64, "give free space back only while the database uses at most so many `MiB`; 0: never")
	flags.DurationVar(&s.ProgressInterval, "progress-interval", 5*time.Second, "`time` after which an idle watch is told the revision")
	flags.BoolVar(&s.Version, "version", false, "print the version")

	if err := flags.Parse(arguments); errors.Is(err, flag.ErrHelp) {
		fmt.Fprint(help, usage)
		flags.SetOutput(help)
		flags.PrintDefaults()
		return nil, err
	} else if err != nil {
		return nil, fmt.Errorf("%w. rq-kine -help lists the flags", err)
	}
	if flags.NArg() > 0 {
		return nil, fmt.Errorf("%q is no flag. rq-kine -help lists them", flags.Arg(0))
	}
	if *file != "" {
		if err := readFile(flags, *file); err != nil {
			return nil, err
		}
	}
	s.VacuumLimit = int64(min(*vacuumLimit, 1<<30)) << 20
	if s.ProgressInterval <= 0 {
		return nil, errors.New("-progress-interval must be above 0")
	}
	if host, _, err := net.SplitHostPort(s.Listen); err != nil || host != "localhost" && !net.ParseIP(host).IsLoopback() {
		return nil, fmt.Errorf("-listen %s: write a loopback address and a port, such as 127.0.0.1:2379. Each server runs its own rq-kine", s.Listen)
	}
	var err error
	if s.Cluster.Nodes, err = parseNodes(*nodes, *authority != "" || *certificate != ""); err != nil {
		return nil, err
	}
	if s.Cluster.Password, err = readPassword(s.Cluster.User, *passwordFile); err != nil {
		return nil, err
	}
	if s.Cluster.TLS, err = clientTLS(*authority, *certificate, *key); err != nil {
		return nil, err
	}
	return s, nil
}

func readFile(flags *flag.FlagSet, path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("-config: %w", err)
	}
	given, lines := map[string]bool{}, map[string]int{}
	flags.Visit(func(f *flag.Flag) { given[f.Name] = true })
	for i, line := range strings.Split(string(text), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		name, value, found := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.Trim(strings.TrimSpace(value), `"`)
		switch {
		case !found:
			err = errors.New(`write "name = value"`)
		case flags.Lookup(name) == nil || name == "config":
			err = fmt.Errorf("there is no setting %q. rq-kine -help lists them", name)
		case lines[name] != 0:
			err = fmt.Errorf("%s is there already in line %d", name, lines[name])
		case !given[name] && flags.Set(name, value) != nil:
			err = fmt.Errorf("%q is no value for %s. rq-kine -help explains it", value, name)
		}
		if err != nil {
			return fmt.Errorf("%s:%d: %w", path, i+1, err)
		}
		lines[name] = i + 1
	}
	return nil
}

// parseNodes adds a missing scheme and port.
func parseNodes(list string, secure bool) ([]string, error) {
	var nodes []string
	for _, text := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' }) {
		if strings.Contains(text, "@") {
			return nil, errors.New("-nodes: give the user with -user and -password-file, not in a URL")
		}
		if !strings.Contains(text, "://") {
			text = map[bool]string{false: "http://", true: "https://"}[secure] + text
		}
		u, err := url.Parse(text)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" {
			return nil, fmt.Errorf("-nodes: %q is no URL like https://10.0.0.1:4001", text)
		}
		if secure && u.Scheme == "http" {
			return nil, fmt.Errorf("-nodes: %s would use no TLS, although there is -ca-cert or -client-cert. Write https://", text)
		}
		if u.Port() == "" {
			u.Host = net.JoinHostPort(u.Hostname(), "4001")
		}
		nodes = append(nodes, u.Scheme+"://"+u.Host)
	}
	if len(nodes) == 0 {
		return nil, errors.New("-nodes is empty: name rq's nodes, such as https://10.0.0.1:4001,https://10.0.0.2:4001")
	}
	return nodes, nil
}

func readPassword(user, path string) (string, error) {
	if (user == "") != (path == "") {
		return "", errors.New("-user and -password-file need each other")
	} else if path == "" {
		return "", nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("-password-file: %w", err)
	}
	return strings.TrimRight(string(text), "\r\n"), nil
}

func clientTLS(authority, certificate, key string) (*tls.Config, error) {
	config := &tls.Config{}
	if authority != "" {
		text, err := os.ReadFile(authority)
		if err != nil {
			return nil, fmt.Errorf("-ca-cert: %w", err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("-ca-cert: %s has no certificate in PEM form", authority)
		}
	}
	if (certificate == "") != (key == "") {
		return nil, errors.New("-client-cert and -client-key need each other")
	}
	if certificate != "" {
		// Each connection reads the files, so a renewed certificate needs no restart.
		config.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			pair, err := tls.LoadX509KeyPair(certificate, key)
			// The node's alert would have no date.
			if now := time.Now(); err == nil && request != nil && (now.Before(pair.Leaf.NotBefore) || now.After(pair.Leaf.NotAfter)) {
				err = x509.CertificateInvalidError{Cert: pair.Leaf, Reason: x509.Expired}
			}
			return &pair, err
		}
		if _, err := config.GetClientCertificate(nil); err != nil {
			return nil, fmt.Errorf("-client-cert, -client-key: %w", err)
		}
	}
	return config, nil
}
