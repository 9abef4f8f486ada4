package feed

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// Access says how the follower reaches a platform. It mirrors steps.API, and contains secrets.
type Access struct {
	Name string   `json:"name"` // address of the platform's block
	Kind string   `json:"kind"` // selects the Source
	URLs []string `json:"urls"`
	// Aliases are further host:port under which the servers announce themselves in redirects.
	Aliases       []string `json:"aliases,omitempty"`
	Authorization string   `json:"authorization,omitempty"`
	// CA, Certificate and Key are PEM text. Lenient accepts every certificate of the CA.
	CA          string `json:"ca,omitempty"`
	Certificate string `json:"certificate,omitempty"`
	Key         string `json:"key,omitempty"`
	ServerName  string `json:"server_name,omitempty"`
	Lenient     bool   `json:"lenient,omitempty"`
	// Login is the path of a file that replaces the fields above, for a Source that says so.
	Login string `json:"login,omitempty"`
	// Tasks asks for App.Tasks.
	Tasks bool `json:"-"`
}

// Client sends requests to the servers of a platform. It stays with a server until that one fails.
type Client struct {
	access  Access
	http    http.Client
	current atomic.Int32 // index in access.URLs
}

// ErrNotFound is the status 404.
var ErrNotFound = errors.New("404 Not Found")

// NewClient fails if the PEM texts are invalid.
func NewClient(a Access) (*Client, error) {
	config := &tls.Config{ServerName: a.ServerName}
	if a.CA != "" {
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM([]byte(a.CA)) {
			return nil, errors.New("the CA has no certificate")
		}
		if a.Lenient {
			config.InsecureSkipVerify, config.VerifyConnection = true, signedBy(config.RootCAs)
		}
	}
	if a.Certificate != "" {
		pair, err := tls.X509KeyPair([]byte(a.Certificate), []byte(a.Key))
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{pair}
	}
	c := &Client{access: a}
	c.http.CheckRedirect = c.redirect
	c.http.Transport = &http.Transport{TLSClientConfig: config, TLSHandshakeTimeout: 5 * time.Second,
		DialContext:           (&net.Dialer{Timeout: 2 * time.Second, KeepAlive: 5 * time.Second}).DialContext,
		ResponseHeaderTimeout: 10 * time.Second}
	return c, nil
}

// signedBy verifies the chain of a certificate, but neither its names nor its expiry.
func signedBy(roots *x509.CertPool) func(tls.ConnectionState) error {
	return func(s tls.ConnectionState) error {
		leaf := s.PeerCertificates[0]
		o := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(),
			KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
		if time.Now().After(leaf.NotAfter) {
			o.CurrentTime = leaf.NotAfter
		}
		for _, c := range s.PeerCertificates[1:] {
			o.Intermediates.AddCert(c)
		}
		_, err := leaf.Verify(o)
		return err
	}
}

// redirect follows a standby to the leader, if that is one of the declared servers.
func (c *Client) redirect(r *http.Request, via []*http.Request) error {
	known := slices.Contains(c.access.Aliases, r.URL.Host) || slices.ContainsFunc(c.access.URLs, func(s string) bool {
		u, err := url.Parse(s)
		return err == nil && u.Host == r.URL.Host
	})
	if !known || len(via) > 3 || r.URL.Scheme != via[0].URL.Scheme {
		return http.ErrUseLastResponse
	}
	r.Header = via[0].Header // net/http drops Authorization when the host changes
	return nil
}

// Get returns the body of the first server that answers with 200. The caller closes it.
func (c *Client) Get(ctx context.Context, path, accept string) (io.ReadCloser, error) {
	var first error
	start := int(c.current.Load())
	for i := range c.access.URLs {
		at := (start + i) % len(c.access.URLs)
		body, err := c.get(ctx, c.access.URLs[at], path, accept)
		if err == nil || errors.Is(err, ErrNotFound) {
			c.current.Store(int32(at))
			return body, err
		}
		first = cmp.Or(first, err)
	}
	return nil, cmp.Or(first, errors.New("it has no servers"))
}

func (c *Client) get(ctx context.Context, server, path, accept string) (io.ReadCloser, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, server+path, nil)
	if err != nil {
		return nil, err
	}
	// Compressing a large answer takes longer than sending it in a data centre.
	r.Header = http.Header{"Accept": {accept}, "Accept-Encoding": {"identity"}}
	if c.access.Authorization != "" {
		r.Header.Set("Authorization", c.access.Authorization)
	}
	answer, err := c.http.Do(r)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", server, errors.Unwrap(err))
	}
	if answer.StatusCode == http.StatusOK {
		return answer.Body, nil
	}
	answer.Body.Close()
	if answer.StatusCode == http.StatusNotFound {
		return nil, fmt.Errorf("%s: %w", server, ErrNotFound)
	}
	return nil, fmt.Errorf("%s: %s", server, answer.Status)
}

// Watch implements Source.Watch for a stream of lines. Every line is a change, except an empty one,
// which is a heartbeat. The connection counts as dead after this long a silence.
func (c *Client) Watch(ctx context.Context, path, accept string, silence time.Duration, changed func()) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	body, err := c.Get(ctx, path, accept)
	if err != nil {
		return err
	}
	defer body.Close()
	dead := time.AfterFunc(silence, cancel)
	defer dead.Stop()
	changed()
	for lines := bufio.NewReader(body); ; dead.Reset(silence) {
		line, _, err := lines.ReadLine() // a long line comes in parts
		if err != nil {
			return err
		}
		if strings.TrimSpace(string(line)) != "" {
			changed()
		}
	}
}
