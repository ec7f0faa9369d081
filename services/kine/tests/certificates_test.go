package tests

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rq/services/kine/client"
	"rq/services/kine/settings"
)

// selfSigned returns the files of a certificate that is valid between the beginnings of two years.
func selfSigned(t *testing.T, name string, from, until int) (certificate, key string) {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IPAddresses: []net.IP{{127, 0, 0, 1}},
		NotBefore: time.Date(from, 1, 1, 0, 0, 0, 0, time.UTC), NotAfter: time.Date(until, 1, 1, 0, 0, 0, 0, time.UTC),
	}
	encode := func(kind string, content []byte) string {
		return file(t, string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content})))
	}
	return encode("CERTIFICATE", must(x509.CreateCertificate(rand.Reader, template, template, public, private))),
		encode("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(private)))
}

func TestSettingsWithCertificatesOutOfDate(t *testing.T) {
	own, ownKey := selfSigned(t, "kine", 2019, 2021)
	for want, years := range map[string][2]int{
		`"node" has expired (valid until 2020-01-01T00:00:00Z): replace it (rqctl certificates renew`: {2019, 2020},
		`"node" is not valid yet (valid from 2090-01-01T00:00:00Z): check the clocks`:                 {2090, 2091},
		`"kine" has expired (valid until 2021-01-01T00:00:00Z)`:                                       {2019, 2091},
	} {
		certificate, key := selfSigned(t, "node", years[0], years[1])
		server := httptest.NewUnstartedServer(http.NotFoundHandler())
		server.Config.ErrorLog = log.New(io.Discard, "", 0)
		server.TLS = &tls.Config{Certificates: []tls.Certificate{must(tls.LoadX509KeyPair(certificate, key))}, ClientAuth: tls.RequireAnyClientCert}
		server.StartTLS()
		s := must(settings.Parse([]string{"-nodes", server.URL, "-ca-cert", certificate, "-client-cert", own, "-client-key", ownKey}, nil))
		_, err := client.New(s.Cluster).Query(t.Context(), client.Statement{"SELECT 1"})
		same(t, fmt.Sprint(err), strings.Contains(fmt.Sprint(err), want), true)
		server.Close()
	}
}
