package marathon

import (
	"bytes"
	"context"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"html"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"
)

// listen opens the ports.
func (m *Marathon) listen() {
	var handler http.Handler = m
	if m.guest != nil {
		handler = m.guest
	}
	serve := func(l net.Listener, err error) {
		if err != nil {
			m.exit(111, "java.net.BindException: %s", err)
		}
		s := &http.Server{Handler: handler, ReadHeaderTimeout: time.Minute}
		go func() { m.exit(107, "Serving: %s", s.Serve(l)) }()
	}
	if !m.flags.on("disable_http") {
		serve(net.Listen("tcp", net.JoinHostPort(m.flags.text("http_address"), m.flags.text("http_port"))))
	}
	if path := m.flags.text("ssl_keystore_path"); path != "" {
		cert, err := certificate(path, m.flags.text("ssl_keystore_password"))
		if err != nil {
			m.exit(107, "Reading the keystore %s: %s", path, err)
		}
		serve(tls.Listen("tcp", net.JoinHostPort(m.flags.text("https_address"), m.flags.text("https_port")), &tls.Config{Certificates: []tls.Certificate{cert}}))
	}
}

// certificate reads a keystore in one of Java's forms: PKCS12 or its own.
func certificate(path, password string) (out tls.Certificate, err error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return out, err
	}
	if own := keystore.New(keystore.WithOrderedAliases()); own.Load(bytes.NewReader(data), []byte(password)) == nil && len(own.Aliases()) > 0 {
		at := max(0, slices.IndexFunc(own.Aliases(), own.IsPrivateKeyEntry))
		entry, err := own.GetPrivateKeyEntry(own.Aliases()[at], []byte(password))
		if err != nil {
			return out, err
		}
		for _, c := range entry.CertificateChain {
			out.Certificate = append(out.Certificate, c.Content)
		}
		out.PrivateKey, err = x509.ParsePKCS8PrivateKey(entry.PrivateKey)
		return out, err
	}
	key, cert, chain, err := pkcs12.DecodeChain(data, password)
	if err != nil {
		return out, err
	}
	out.PrivateKey = key
	for _, c := range append([]*x509.Certificate{cert}, chain...) {
		out.Certificate = append(out.Certificate, c.Raw)
	}
	return out, nil
}

// page answers with an error page like Jetty's.
func page(w http.ResponseWriter, r *http.Request, status int, reason string) {
	w.Header().Set("Cache-Control", "must-revalidate,no-cache,no-store")
	w.Header().Set("Content-Type", "text/html;charset=iso-8859-1")
	w.WriteHeader(status)
	fmt.Fprintf(w, `<html>
<head>
<meta http-equiv="Content-Type" content="text/html;charset=utf-8"/>
<title>Error %[1]d %[2]s</title>
</head>
<body><h2>HTTP ERROR %[1]d</h2>
<p>Problem accessing %[3]s. Reason:
<pre>    %[2]s</pre></p>
</body>
</html>
`, status, reason, html.EscapeString(r.URL.Path))
}

// allowed checks the credentials of a request. As in the real Marathon, a flag without a colon
// protects nothing, and one with two colons lets nobody in.
func (m *Marathon) allowed(r *http.Request) bool {
	user, password, protects := strings.Cut(m.flags.text("http_credentials"), ":")
	if !protects {
		return true
	}
	u, p, _ := r.BasicAuth()
	return !strings.Contains(password, ":") && subtle.ConstantTimeCompare([]byte(u+":"+p), []byte(user+":"+password)) == 1
}

// ServeHTTP answers as the leader, or forwards the request to the leader.
func (m *Marathon) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !m.allowed(r) {
		w.Header().Set("WWW-Authenticate", `basic realm="null"`)
		page(w, r, http.StatusUnauthorized, "Unauthorized")
		return
	}
	m.election.mu.Lock()
	leader, own := m.election.leader, m.election.own
	m.election.mu.Unlock()
	switch {
	case own:
		select {
		case <-m.election.ready:
			m.log("INFO", "%s %s", r.Method, r.URL.RequestURI())
			m.api(w, r)
		case <-r.Context().Done():
		}
	case leader == "" || leader == m.url(): // the latter if ZooKeeper still has the node of this process's previous run
		page(w, r, http.StatusInternalServerError, "Server Error")
	case r.URL.Path == "/v2/events":
		w.Header().Set("Location", leader+"/v2/events")
		w.WriteHeader(http.StatusFound)
	default:
		m.proxy(w, r, leader)
	}
}

// proxy asks the leader, with the protocol of this process.
func (m *Marathon) proxy(w http.ResponseWriter, r *http.Request, leader string) {
	_, address, _ := strings.Cut(leader, "://")
	limit := time.Duration(m.flags.number("leader_proxy_read_timeout")) * time.Millisecond
	w.Header().Set("X-Marathon-Via", "1.1 "+m.address)
	Forward(w, r, strings.TrimSuffix(m.url(), "://"+m.address), address, limit, func(err error) {
		w.Header().Del("X-Marathon-Via")
		if failed := new(net.OpError); errors.As(err, &failed) && failed.Op == "dial" {
			page(w, r, http.StatusBadGateway, "Connection to leader refused.")
			return
		}
		page(w, r, http.StatusInternalServerError, "Server Error")
	})
}

// Forward passes a request on to the leader, and calls failed if no answer comes in time. The
// leader's certificate is not checked: what the real programs trust is in Java's own store.
func Forward(w http.ResponseWriter, r *http.Request, scheme, leader string, limit time.Duration, failed func(error)) {
	ctx, cancel := context.WithTimeout(r.Context(), limit)
	defer cancel()
	proxy := httputil.ReverseProxy{
		Transport:    plain.Transport,
		Rewrite:      func(p *httputil.ProxyRequest) { p.Out.URL.Scheme, p.Out.URL.Host = scheme, leader },
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, err error) { failed(err) },
	}
	proxy.ServeHTTP(w, r.WithContext(ctx))
}
