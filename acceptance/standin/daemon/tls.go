package daemon

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"time"
)

// TLS is what the LIBPROCESS_SSL_* variables ask for. The nil TLS is plain HTTP.
type TLS struct {
	conf      *tls.Config // for both directions
	downgrade bool
}

// ReadTLS reads the variables and ends the process where openssl.cpp of
// libprocess does. The old SSL_ prefix is read where the new one is not set.
func ReadTLS(log *Log, b Build, environ []string) *TLS {
	vars := map[string]string{}
	for _, prefix := range []string{"SSL_", "LIBPROCESS_SSL_"} {
		for _, e := range environ {
			if rest, ok := strings.CutPrefix(e, prefix); ok {
				name, value, _ := strings.Cut(rest, "=")
				vars[name] = value
			}
		}
	}
	on := func(n string) bool { return vars[n] == "1" || vars[n] == "true" }
	if !b.Has("USE_SSL_SOCKET") || !on("ENABLED") {
		return nil
	}
	if vars["KEY_FILE"] == "" {
		log.Exit("openssl.cpp:583", "SSL requires key! NOTE: Set path with LIBPROCESS_SSL_KEY_FILE")
	}
	if vars["CERT_FILE"] == "" {
		log.Exit("openssl.cpp:590", "SSL requires certificate! NOTE: Set path with LIBPROCESS_SSL_CERT_FILE")
	}
	if _, err := os.ReadFile(vars["CERT_FILE"]); err != nil {
		log.Exit("openssl.cpp:735", "Could not load cert file '%s' (OpenSSL error #2147483650): error:80000002:system library::No such file or directory", vars["CERT_FILE"])
	}
	if _, err := os.ReadFile(vars["KEY_FILE"]); err != nil {
		log.Exit("openssl.cpp:745", "Could not load key file '%s' (OpenSSL error #2147483650): error:80000002:system library::No such file or directory", vars["KEY_FILE"])
	}
	cert, err := tls.LoadX509KeyPair(vars["CERT_FILE"], vars["KEY_FILE"])
	if err != nil {
		log.Exit("openssl.cpp:735", "Could not load cert file '%s': %s", vars["CERT_FILE"], err)
	}
	t := &TLS{downgrade: on("SUPPORT_DOWNGRADE"), conf: &tls.Config{
		Certificates: []tls.Certificate{cert}, CipherSuites: ciphers(b, vars["CIPHERS"]), MinVersion: tls.VersionTLS12, MaxVersion: tls.VersionTLS12}}
	if len(t.conf.CipherSuites) == 0 {
		log.Exit("openssl.cpp:766", "Could not set ciphers '%s' (OpenSSL error #167772345): error:0A0000B9:SSL routines::no cipher match", vars["CIPHERS"])
	}
	if on("ENABLE_TLS_V1_3") {
		t.conf.MaxVersion = tls.VersionTLS13
	}
	switch {
	case on("REQUIRE_CERT"), on("REQUIRE_CLIENT_CERT") && b.AtLeast("1.10.0"):
		t.conf.ClientAuth = tls.RequireAndVerifyClientCert
	case on("VERIFY_CERT") && !b.AtLeast("1.9.0"):
		t.conf.ClientAuth = tls.VerifyClientCertIfGiven
	}
	if path := vars["CA_FILE"]; path != "" && t.conf.ClientAuth != tls.NoClientCert {
		text, err := os.ReadFile(path)
		t.conf.ClientCAs = x509.NewCertPool()
		if err != nil || !t.conf.ClientCAs.AppendCertsFromPEM(text) {
			log.Exit("openssl.cpp:674", "Could not load CA file and/or directory (OpenSSL error #2147483650): error:80000002:system library::No such file or directory -> FILE: %s", path)
		}
	}
	return t
}

// Wrap makes a listener speak TLS. It recognizes plain connections by their first byte, and
// accepts them with downgrade or resets them without it.
func (t *TLS) Wrap(l net.Listener) net.Listener {
	if t == nil {
		return l
	}
	return &either{l, t}
}

// Client returns the client with which a double calls another one. If the double has TLS, the
// client uses it; if that fails and downgrade allows it, the client connects without TLS
// (link_connect of libprocess, process.cpp). It shows its own certificate, and checks none.
func (t *TLS) Client() (scheme string, c *http.Client) {
	tr := &http.Transport{MaxIdleConnsPerHost: 2, IdleConnTimeout: 30 * time.Second}
	if t == nil {
		return "http", &http.Client{Transport: tr}
	}
	conf := t.conf.Clone()
	conf.InsecureSkipVerify = true
	tr.DialTLSContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		var d net.Dialer
		plain, err := d.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		secured := tls.Client(plain, conf)
		if err = secured.HandshakeContext(ctx); err == nil {
			return secured, nil
		}
		_ = plain.Close() // the handshake's error says more
		if !t.downgrade {
			return nil, err
		}
		return d.DialContext(ctx, network, address)
	}
	return "https", &http.Client{Transport: tr}
}

type either struct {
	net.Listener
	as *TLS
}

// Accept defers the look at the first byte to the first Read: a silent client
// must not hold up the others.
func (l *either) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &sniff{Conn: c, r: bufio.NewReader(c), as: l.as}, nil
}

type sniff struct {
	net.Conn
	r    *bufio.Reader
	as   *TLS
	tls  net.Conn
	seen bool
}

type buffered struct {
	net.Conn
	r *bufio.Reader
}

func (b buffered) Read(p []byte) (int, error) { return b.r.Read(p) }

func (s *sniff) Read(p []byte) (int, error) {
	if !s.seen {
		first, err := s.r.Peek(1)
		if err != nil {
			return 0, err
		}
		s.seen = true
		switch {
		case first[0] == 0x16: // a TLS handshake record
			s.tls = tls.Server(buffered{s.Conn, s.r}, s.as.conf)
		case !s.as.downgrade:
			if c, ok := s.Conn.(*net.TCPConn); ok {
				_ = c.SetLinger(0) // closing now resets the connection
			}
			_ = s.Conn.Close() // the connection is refused either way
			return 0, syscall.ECONNRESET
		}
	}
	if s.tls != nil {
		return s.tls.Read(p)
	}
	return s.r.Read(p)
}

func (s *sniff) Write(p []byte) (int, error) {
	if s.tls != nil {
		return s.tls.Write(p)
	}
	return s.Conn.Write(p)
}
