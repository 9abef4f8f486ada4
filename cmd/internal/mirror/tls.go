package mirror

import (
	"bufio"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan/limits"
)

// certificateIn returns the certificate of a directory with its PEM text, and makes it at first. Daemons read the
// certificates that they trust only once.
func certificateIn(dir string, names []string) (tls.Certificate, string, error) {
	file := filepath.Join(dir, "certificate.pem")
	text, err := limits.ReadSmall(file)
	if errors.Is(err, os.ErrNotExist) {
		if text, err = selfSigned(names); err == nil {
			err = errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(file, text, 0o600))
		}
	}
	if err != nil {
		return tls.Certificate{}, "", err
	}
	pair, err := tls.X509KeyPair(text, text)
	if err != nil {
		return pair, "", err
	}
	return pair, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]})), nil
}

// selfSigned returns a new certificate, followed by its key.
func selfSigned(names []string) ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "clusterform test"},
		NotBefore: time.Now().AddDate(0, 0, -1), NotAfter: time.Now().AddDate(1, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign, IsCA: true, BasicConstraintsValid: true}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	return append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...), err
}

// eitherListener accepts connections with and without TLS: clients of registries try both on one port.
type eitherListener struct {
	net.Listener
	secure *tls.Config
}

// handshakeRecord is the first byte that a client of TLS sends (RFC 8446, 5.1).
const handshakeRecord = 22

func (l eitherListener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return eitherConn{raw, sync.OnceValue(func() net.Conn {
		c := peekedConn{raw, bufio.NewReader(raw)}
		if first, err := c.reader.Peek(1); err == nil && first[0] == handshakeRecord {
			return tls.Server(c, l.secure)
		}
		return c
	})}, nil
}

// eitherConn waits for the client's first byte only when it is used, so that Accept never does.
type eitherConn struct {
	net.Conn
	chosen func() net.Conn
}

func (c eitherConn) Read(p []byte) (int, error)  { return c.chosen().Read(p) }
func (c eitherConn) Write(p []byte) (int, error) { return c.chosen().Write(p) }

type peekedConn struct {
	net.Conn
	reader *bufio.Reader
}

func (c peekedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }
