package ssh

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
)

// selfSigned is a certificate as many clusters have it: for a name, without addresses,
// and long expired.
func selfSigned(t *testing.T) (tls.Certificate, string) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return signedWith(t, key)
}

func signedWith(t *testing.T, key crypto.Signer) (tls.Certificate, string) {
	c := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "mesos"}, NotBefore: time.Now().AddDate(-2, 0, 0), NotAfter: time.Now().AddDate(-1, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// The daemons of a cluster share a certificate. It is trusted whatever names and dates it has.
// A server with another one counts as up, but untrusted.
func TestTrust(t *testing.T) {
	t.Parallel()
	own, text := selfSigned(t)
	_, other := selfSigned(t)
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	s.TLS = &tls.Config{Certificates: []tls.Certificate{own}}
	s.StartTLS()
	defer s.Close()
	for _, c := range []struct {
		name, ca string
		trusted  bool
	}{{"its own", text, true}, {"another one", other, false}, {"the old one beside the new one", other + text, true}} {
		f, err := direct(t, steps.HTTP{URL: s.URL, TLS: steps.TLS{CA: c.ca, Lenient: true}})
		if err != nil || f.Untrusted == c.trusted || (f.Status == http.StatusOK) != c.trusted {
			t.Errorf("%s: %+v %v", c.name, f, err)
		}
	}
	gone := steps.HTTP{URL: "https://" + refusingAddress(t), TLS: steps.TLS{CA: other, Lenient: true}}
	if f, _ := direct(t, gone); f.Untrusted || f.Late || f.Taken || f.Error == "" {
		t.Errorf("nobody is there: %+v", f)
	}
}

// A certificate is valid from a while before it was made, and its authority may be younger.
func TestYoungAuthority(t *testing.T) {
	t.Parallel()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	ca := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "ca"}, NotBefore: now.Add(-time.Minute), NotAfter: now.AddDate(1, 0, 0), IsCA: true, BasicConstraintsValid: true}
	root, err := x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	leaf := &x509.Certificate{SerialNumber: big.NewInt(2), NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(0, 1, 0)}
	der, err := x509.CreateCertificate(rand.Reader, leaf, ca, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	s.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
	s.StartTLS()
	defer s.Close()
	text := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root}))
	f, err := direct(t, steps.HTTP{URL: s.URL, TLS: steps.TLS{CA: text, Lenient: true}})
	if err != nil || f.Status != http.StatusOK {
		t.Errorf("%+v %v", f, err)
	}
}

// With their default settings, Mesos daemons accept ciphers that Go doesn't offer by default.
func TestCiphersOfMesos(t *testing.T) {
	t.Parallel()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	own, text := signedWith(t, key)
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	s.TLS = &tls.Config{Certificates: []tls.Certificate{own}, MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA}}
	s.StartTLS()
	defer s.Close()
	f, err := direct(t, steps.HTTP{URL: s.URL, TLS: steps.TLS{CA: text, Lenient: true}})
	if err != nil || f.Status != http.StatusOK {
		t.Errorf("%+v %v", f, err)
	}
}

// A server that accepts a connection and closes it, as TLS-only daemons do with plaintext, is
// distinguished from one that is down.
func TestTakenConnections(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = c.Read(make([]byte, 1)) // the rest makes it a reset
			c.Close()
		}
	}()
	gone := refusingAddress(t)
	_, ca := selfSigned(t)
	for name, config := range map[string]string{"tunnel": "", "curl": "AllowTcpForwarding no"} {
		t.Run(name, func(t *testing.T) {
			h := open(t, lanes(t, startSSHD(t, config).target(), Options{}))
			for _, c := range []struct {
				url   string
				taken bool
			}{
				{"http://" + l.Addr().String(), true}, {"https://" + l.Addr().String(), true},
				{"http://" + gone, false}, {"https://" + gone, false},
			} {
				q := steps.HTTP{URL: c.url, TLS: steps.TLS{CA: ca, Lenient: true}}
				r, err := h.Read(testContext(t), []plan.Query{q})
				if err != nil {
					t.Fatal(err)
				}
				if f, _ := q.In(r.Facts); f.Error == "" || f.Taken != c.taken {
					t.Errorf("%s: %+v", c.url, f)
				}
			}
		})
	}
}

// alone takes connections with TLS and ends others, as daemons do; Go's own server has an
// answer for them.
type alone struct{ net.Listener }

func (l alone) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return struct{ net.Conn }{c}, err
}

// Under an http URL, a server with a certificate may accept TLS only, both, or plaintext only.
func TestEitherConnection(t *testing.T) {
	t.Parallel()
	says := func(what string) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, what) })
	}
	plain, both := httptest.NewServer(says("plain")), httptest.NewTLSServer(says("TLS"))
	defer plain.Close()
	defer both.Close()
	only := httptest.NewUnstartedServer(says("TLS"))
	only.Listener = alone{tls.NewListener(only.Listener, &tls.Config{Certificates: both.TLS.Certificates})}
	only.Start()
	defer only.Close()
	_, other := selfSigned(t)
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: both.Certificate().Raw}))
	for name, config := range map[string]string{"tunnel": "", "curl": "AllowTcpForwarding no"} {
		t.Run(name, func(t *testing.T) {
			h := open(t, lanes(t, startSSHD(t, config).target(), Options{}))
			for _, c := range []struct {
				name      string
				to        *httptest.Server
				ca, body  string
				untrusted bool
			}{
				{"TLS alone", only, ca, "TLS", false},
				{"no TLS", plain, ca, "plain", false},
				{"TLS alone, and not trusted", only, other, "", true},
				{"both, and not trusted", both, other, "Client sent an HTTP request to an HTTPS server.\n", false},
			} {
				q := steps.HTTP{URL: "http://" + c.to.Listener.Addr().String(), TLS: steps.TLS{CA: c.ca, Lenient: true}}
				r, err := h.Read(testContext(t), []plan.Query{q})
				if err != nil {
					t.Fatal(err)
				}
				if f, _ := q.In(r.Facts); string(f.Body) != c.body || f.Untrusted != c.untrusted || !f.Taken {
					t.Errorf("%s: %+v %q", c.name, f, f.Body)
				}
			}
		})
	}
}

// direct answers a query from the workstation.
func direct(t *testing.T, q steps.HTTP) (steps.HTTPFact, error) {
	r, err := new(api.Client).Direct().Read(t.Context(), []plan.Query{q})
	f, _ := q.In(r.Facts)
	return f, err
}
