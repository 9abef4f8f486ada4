package api

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/steps"
)

// Daemons that verify nothing work with a certificate that ends before it begins.
func TestLenientClientReportsCertificates(t *testing.T) {
	public, key, _ := ed25519.GenerateKey(nil)
	c := &x509.Certificate{NotBefore: time.Now(), NotAfter: time.Now().Add(-time.Hour)}
	der, err := x509.CreateCertificate(strings.NewReader(strings.Repeat("1", 64)), c, c, public, key)
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewUnstartedServer(http.NotFoundHandler())
	s.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
	s.StartTLS()
	defer s.Close()
	text := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	q := steps.HTTP{URL: "http://" + s.Listener.Addr().String(), TLS: steps.TLS{CA: text, Lenient: true}}
	route := &Route{Dial: new(net.Dialer).DialContext}
	if f, err := route.roundTrip(t.Context(), q, false, nil); err != nil || f.Certificates != text {
		t.Errorf("%+v, %v", f, err)
	}
}

// hostWith is a connection from a host whose file of authorities has changed since it was last read.
type hostWith struct {
	net.Conn
	now string
}

func (h hostWith) Authorities(_ context.Context, _ string, fresh bool) (string, error) {
	if fresh {
		return h.now, nil
	}
	return "", nil
}

func TestAuthoritiesOfTheHost(t *testing.T) {
	s := httptest.NewTLSServer(http.NotFoundHandler())
	defer s.Close()
	own := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
	q := steps.HTTP{URL: "http://" + s.Listener.Addr().String(), TLS: steps.TLS{CAFiles: "/ca.pem", Lenient: true}}
	for _, file := range []string{own, ""} {
		route := &Route{Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := new(net.Dialer).DialContext(ctx, network, address)
			return hostWith{c, file}, err
		}}
		if f, err := route.roundTrip(t.Context(), q, false, nil); (f.Status == http.StatusNotFound) != (file == own) {
			t.Errorf("with the authorities %q: %+v, %v", file, f, err)
		}
	}
}
