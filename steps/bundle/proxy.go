package bundle

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha512"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"io"
	"math/big"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"time"
)

// proxy is what package managers download through: an HTTP proxy that answers with the content of
// a bundle, whatever server is asked. It also answers for servers with TLS, with a certificate of
// its own: package managers verify what they get by signatures and digests.
type proxy struct {
	file  *File
	items []Item // packages and indexes
	http  http.Server
	tls   *handed

	mu     sync.Mutex
	missed []string // what was asked for in vain
}

func newProxy(f *File, items []Item) *proxy {
	p := &proxy{file: f, tls: &handed{conns: make(chan net.Conn), done: make(chan struct{})}}
	for _, it := range items {
		if it.URL != "" {
			p.items = append(p.items, it)
		}
	}
	p.http.Handler = p
	return p
}

// serve answers until the listener is closed.
func (p *proxy) serve(l net.Listener) {
	go func() { _ = p.http.Serve(p.tls) }()
	_ = p.http.Serve(l)
}

func (p *proxy) close() {
	_ = p.http.Close()
	_ = p.tls.Close()
}

// take returns what was asked for in vain since the last call.
func (p *proxy) take() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := p.missed
	p.missed = nil
	return out
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodConnect {
		p.connect(w)
		return
	}
	it, ok := p.find(r.Host, r.URL.Path)
	if !ok {
		it, ok = p.find(r.Host, r.URL.EscapedPath()) // apt escapes names in different ways
	}
	if !ok {
		if strings.HasSuffix(r.URL.Path, ".deb") {
			p.mu.Lock()
			p.missed = append(p.missed, path.Base(r.URL.Path))
			p.mu.Unlock()
		}
		http.NotFound(w, r)
		return
	}
	content, err := p.file.Open(it.Digest)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	w.Header().Set("Content-Type", anything)
	http.ServeContent(w, r, "", time.Time{}, content)
}

// find looks for what a server has at a path. Distributions have many mirrors, whose trees are the
// same below dists and pool: content of one stands for the others.
func (p *proxy) find(host, at string) (Item, bool) {
	at = path.Clean(at) // flat repositories are at ./
	name := strings.TrimSuffix(strings.TrimSuffix(host, ":80"), ":443")
	i := slices.IndexFunc(p.items, func(it Item) bool { return withoutScheme(it.URL) == name+at })
	if dir, file, ok := strings.Cut(at, "/by-hash/"); ok {
		kind, sum, _ := strings.Cut(file, "/")
		i = slices.IndexFunc(p.items, func(it Item) bool {
			return it.Kind == Index && path.Dir(tree(it.URL)) == tree(dir) && p.sum(it.Digest, kind) == sum
		})
	} else if i < 0 && tree(at) != at {
		i = slices.IndexFunc(p.items, func(it Item) bool { return tree(it.URL) == tree(at) })
	}
	if i < 0 {
		return Item{}, false
	}
	return p.items[i], true
}

func withoutScheme(address string) string {
	_, rest, _ := strings.Cut(address, "://")
	return rest
}

// tree is the part of a path that is the same on all mirrors of a distribution.
func tree(p string) string {
	for _, top := range []string{"/dists/", "/pool/"} {
		if i := strings.LastIndex(p, top); i >= 0 {
			return p[i:]
		}
	}
	return p
}

// sum is the digest of content by an algorithm that a repository names.
func (p *proxy) sum(digest, kind string) string {
	switch kind {
	case "SHA256":
		return digest
	case "SHA512":
	default:
		return ""
	}
	h := sha512.New()
	r, err := p.file.Open(digest)
	if err != nil {
		return ""
	}
	if _, err := io.Copy(h, r); err != nil {
		return ""
	}
	return hex.EncodeToString(h.Sum(nil))
}

// connect answers in place of a server with TLS.
func (p *proxy) connect(w http.ResponseWriter) {
	cert, err := certificate()
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	c, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	if _, err := io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\n"); err != nil {
		c.Close()
		return
	}
	p.tls.hand(tls.Server(c, &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS12}))
}

// certificate is made once: nobody checks who it is for.
var certificate = sync.OnceValues(func() (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	t := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Unix(0, 0), NotAfter: time.Now().AddDate(10, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, t, t, key.Public(), key)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
})

// handed is a listener for connections that were accepted elsewhere.
type handed struct {
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

func (h *handed) hand(c net.Conn) {
	select {
	case h.conns <- c:
	case <-h.done:
		c.Close()
	}
}

func (h *handed) Accept() (net.Conn, error) {
	select {
	case c := <-h.conns:
		return c, nil
	case <-h.done:
		return nil, net.ErrClosed
	}
}

func (h *handed) Close() error {
	h.once.Do(func() { close(h.done) })
	return nil
}

func (h *handed) Addr() net.Addr { return &net.TCPAddr{} }
