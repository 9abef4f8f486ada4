package api

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/clusterform/clusterform/steps"
)

var errPlaintext = errors.New("it has TLS settings, so its URL must start with https://")

// Transport makes connections with dial, and keeps them for a while. It uses no proxy.
func Transport(t steps.TLS, dial steps.Dial) (*http.Transport, error) {
	conf, err := tlsConfig(t)
	if err != nil {
		return nil, err
	}
	out := &http.Transport{DialContext: dial, TLSClientConfig: conf}
	out.MaxIdleConnsPerHost, out.IdleConnTimeout = 16, 30*time.Second
	if !t.TriesTLS() {
		return out, nil
	}
	relax(conf)
	secured := func(ctx context.Context, network, address string) (net.Conn, error) {
		plain, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		conf := conf
		if host, ok := plain.(steps.HostConn); ok && t.CAFiles != "" {
			conf = conf.Clone()
			conf.VerifyConnection = func(s tls.ConnectionState) error { return verifyOn(ctx, host, t, s) }
		}
		c := tls.Client(plain, conf)
		if err := c.HandshakeContext(ctx); err != nil {
			_ = plain.Close() // the handshake's error says more
			return nil, noHandshake{err}
		}
		return c, nil
	}
	either := func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := secured(ctx, network, address)
		var failed noHandshake
		if !errors.As(err, &failed) || ctx.Err() != nil {
			return c, err
		}
		plain, again := dial(ctx, network, address)
		if again != nil {
			return nil, err
		}
		return &unsecured{Conn: plain, since: failed}, nil
	}
	out.DialTLSContext, out.DialContext = secured, either
	return out, nil
}

// noHandshake: the server accepted the connection, but the TLS handshake failed.
type noHandshake struct{ error }

func (e noHandshake) Unwrap() error { return e.error }

// unsecured is a plaintext connection after a failed TLS handshake. If the server doesn't
// answer on it either, the handshake's error is reported.
type unsecured struct {
	net.Conn
	since noHandshake
	heard bool
}

func (c *unsecured) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.heard = c.heard || n > 0
	if err != nil && !c.heard {
		err = c.since
	}
	return n, err
}

func tlsConfig(t steps.TLS) (*tls.Config, error) {
	conf := &tls.Config{ServerName: t.ServerName, MinVersion: tls.VersionTLS12}
	if t.CA+t.CAFiles != "" {
		conf.RootCAs = x509.NewCertPool()
		if t.CA != "" && !conf.RootCAs.AppendCertsFromPEM([]byte(t.CA)) {
			return nil, errors.New("its CA file contains no certificate")
		}
	}
	if t.Certificate != "" {
		pair, err := tls.X509KeyPair([]byte(t.Certificate), []byte(t.Key.Reveal()))
		if err != nil {
			return nil, errors.New("its certificate and key don't match")
		}
		conf.Certificates = []tls.Certificate{pair}
	}
	return conf, nil
}

// relax makes a configuration lenient: it checks the chain of a certificate, but not its names and
// dates.
func relax(conf *tls.Config) {
	conf.CipherSuites = suites()
	conf.InsecureSkipVerify = true // VerifyConnection does it
	conf.VerifyConnection = func(s tls.ConnectionState) error { return verifyChain(s, conf.RootCAs) }
}

func verifyChain(s tls.ConnectionState, roots *x509.CertPool) error {
	own, between := *s.PeerCertificates[0], x509.NewCertPool()
	own.NotAfter = own.NotBefore.AddDate(1000, 0, 0) // it may end before it begins, or before its authority does
	for _, c := range s.PeerCertificates[1:] {
		between.AddCert(c)
	}
	o := x509.VerifyOptions{Roots: roots, Intermediates: between, CurrentTime: own.NotBefore}
	if err := trusted(&own, o); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
	}
	return nil
}

// verifyOn checks a chain also against the files of a host. It rereads them before it fails: a run may change them.
func verifyOn(ctx context.Context, host steps.HostConn, t steps.TLS, s tls.ConnectionState) (err error) {
	for _, fresh := range []bool{false, true} {
		text, unread := host.Authorities(ctx, t.CAFiles, fresh)
		if unread != nil {
			return unread
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(t.CA + "\n" + text))
		if err = verifyChain(s, roots); err == nil {
			break
		}
	}
	return err
}

// trusted checks a certificate at a time at which all of its chain is valid. A certificate is valid
// from a while before it was made, which may be earlier than its authority.
func trusted(own *x509.Certificate, o x509.VerifyOptions) error {
	for {
		_, err := own.Verify(o)
		var invalid x509.CertificateInvalidError
		if !errors.As(err, &invalid) || invalid.Reason != x509.Expired || !o.CurrentTime.Before(invalid.Cert.NotBefore) {
			return err
		}
		o.CurrentTime = invalid.Cert.NotBefore
	}
}

// presented returns the certificates of the server as PEM text.
func presented(conn *tls.Conn) (text string) {
	for _, c := range conn.ConnectionState().PeerCertificates {
		text += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
	}
	return text
}

// suites are Go's defaults and two that Go doesn't offer by default: with its default settings,
// a Mesos daemon supports none of Go's better ones (libprocess src/openssl.cpp, ciphers).
func suites() []uint16 {
	out := []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA}
	for _, s := range tls.CipherSuites() {
		out = append(out, s.ID)
	}
	return out
}
