// Package mirror is the only server that the hosts of an isolated test can reach. It answers under the names of
// package archives, downloads and registries, and passes on nothing but requests to read them. Images that are pushed
// to it stay in it.
//
// It knows neither the lab nor the configuration. Start reading at Start; images.go has the registry.
package mirror

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/images/buildkit/registry"
)

// Source is an address that hosts may read.
type Source struct {
	URL *url.URL
	// Tree includes everything below the path.
	Tree bool
}

// Options say what a mirror serves, and to whom.
type Options struct {
	// Dir keeps its certificate and the images, for the next mirror with this directory.
	Dir string
	// Address is where it listens. It only answers Clients, and this machine.
	Address netip.Addr
	Clients netip.Prefix
	// Names are the host names and IP addresses in its certificate.
	Names   []string
	Sources []Source
	// Tags are the names of images that are pushed.
	Tags []string
	// Hosts has the addresses of the test's hosts, by each of their names. A registry there is a part of the test.
	Hosts map[string]string
	// Upstream reads all other images.
	Upstream *registry.Client
}

// Mirror is a running server. It speaks HTTP and HTTPS on the same port.
type Mirror struct {
	Address netip.AddrPort
	// Certificate is the PEM text that clients must trust.
	Certificate string

	o               Options
	images          *images
	server          *http.Server
	direct, toHosts *http.Transport
	failures        failures
}

// Start starts a mirror on a free port.
func Start(o Options) (*Mirror, error) {
	pair, text, err := certificateIn(o.Dir, o.Names)
	if err != nil {
		return nil, err
	}
	m := &Mirror{o: o, Certificate: text}
	if m.images, err = openImages(o, &m.failures); err != nil {
		return nil, err
	}
	l, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(netip.AddrPortFrom(o.Address, 0)))
	if err != nil {
		return nil, err
	}
	m.Address = netip.AddrPortFrom(o.Address, l.Addr().(*net.TCPAddr).AddrPort().Port())
	// A firewall may give packets from the listener's own address another one.
	loopback := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return loopback.DialContext(ctx, network, m.Address.String())
	}
	m.direct = &http.Transport{DialContext: dial, DialTLSContext: dial}
	m.toHosts = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // they were just made
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			name, port, _ := net.SplitHostPort(address) // the transport has joined them
			return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(o.Hosts[name], port))
		}}
	m.server = &http.Server{Handler: m, ReadHeaderTimeout: time.Minute, ErrorLog: log.New(io.Discard, "", 0)}
	secure := &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}
	go func() { _ = m.server.Serve(eitherListener{l, secure}) }() // it ends with Close
	return m, nil
}

// Transport sends every request of this process to the mirror, or to a host of the test.
func (m *Mirror) Transport() http.RoundTripper { return detour{m} }

type detour struct{ *Mirror }

func (d detour) RoundTrip(r *http.Request) (*http.Response, error) {
	if d.o.Hosts[r.URL.Hostname()] != "" {
		return d.toHosts.RoundTrip(r)
	}
	return d.direct.RoundTrip(r)
}

// Close ends the server and its connections.
func (m *Mirror) Close() {
	m.direct.CloseIdleConnections()
	m.toHosts.CloseIdleConnections()
	_ = m.server.Close() // nothing is written at the end
}

func (m *Mirror) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	client, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil || !client.Addr().IsLoopback() && !m.o.Clients.Contains(client.Addr()) {
		http.Error(w, "This server is only for the hosts of a test.", http.StatusForbidden)
		return
	}
	at := slices.IndexFunc(m.o.Sources, func(s Source) bool { return s.has(r) })
	switch {
	case at >= 0 && reads(r):
		out := r.Clone(r.Context())
		out.URL.Scheme, out.URL.Host, out.RequestURI = m.o.Sources[at].URL.Scheme, r.Host, ""
		answer, err := http.DefaultClient.Do(out)
		m.failures.pass(w, r, answer, err)
	case !m.images.serve(w, r):
		http.Error(w, fmt.Sprintf("The hosts of this test are isolated, so they can't %s %s%s.",
			r.Method, r.Host, r.URL.Path), http.StatusForbidden)
	}
}

func reads(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

func (s Source) has(r *http.Request) bool {
	asked := &url.URL{Scheme: s.URL.Scheme, Host: r.Host}
	if !strings.EqualFold(asked.Hostname(), s.URL.Hostname()) || Port(asked) != Port(s.URL) {
		return false
	}
	own, file := path.Join("/", s.URL.Path), path.Join("/", r.URL.Path)
	return file == own || s.Tree && strings.HasPrefix(file, strings.TrimSuffix(own, "/")+"/")
}

// Port returns that of a URL for HTTP or HTTPS.
func Port(u *url.URL) string {
	switch {
	case u.Port() != "":
		return u.Port()
	case u.Scheme == "http":
		return "80"
	}
	return "443"
}

// Failures says which real servers didn't answer, and why. Docker doesn't show that part of an answer.
func (m *Mirror) Failures() (texts []string) {
	m.failures.Range(func(host, err any) bool {
		texts = append(texts, fmt.Sprintf("%s (%s)", host, err))
		return true
	})
	slices.Sort(texts)
	return texts
}

// failures has the last error of each server.
type failures struct{ sync.Map }

// pass sends the answer of a real server to the client.
func (f *failures) pass(w http.ResponseWriter, r *http.Request, answer *http.Response, err error) {
	if err != nil {
		if failed, is := errors.AsType[*url.Error](err); is {
			err = failed.Err
		}
		if r.Context().Err() == nil {
			f.Store(r.Host, err)
		}
		http.Error(w, "The machine that runs the test can't read this: "+err.Error(), http.StatusBadGateway)
		return
	}
	defer answer.Body.Close()
	maps.Copy(w.Header(), answer.Header)
	w.WriteHeader(answer.StatusCode)
	if _, err := io.Copy(w, answer.Body); err != nil {
		panic(http.ErrAbortHandler) // a part must not look like the whole
	}
}
