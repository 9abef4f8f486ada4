package mirror

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	ocireg "github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"

	"github.com/clusterform/clusterform/images/buildkit/registry"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func start(t *testing.T, o Options) *Mirror {
	o.Address, o.Upstream = netip.MustParseAddr("127.0.0.1"), registry.New(nil, "test")
	o.Clients = netip.MustParsePrefix("10.77.0.0/16")
	m := must(Start(o))
	t.Cleanup(m.Close)
	return m
}

// counted is a real server that counts its requests.
func counted(t *testing.T, h http.Handler) (address string, requests *atomic.Int32) {
	requests = new(atomic.Int32)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		h.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String(), requests
}

func TestOnlyReadsOfSourcesPass(t *testing.T) {
	address, requests := counted(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/tool" {
			http.Redirect(w, r, "/elsewhere", http.StatusFound)
		}
		fmt.Fprint(w, r.URL.Path)
	}))
	sources := []Source{{must(url.Parse("http://" + address + "/debian/")), true},
		{must(url.Parse("http://" + address + "/tool")), false}}
	m := start(t, Options{Dir: t.TempDir(), Sources: sources})
	for _, c := range []struct {
		request string
		body    string // "" for a refusal
	}{
		{"10.77.0.11 GET /debian/pool/a.deb", "/debian/pool/a.deb"},
		{"10.77.0.11 GET /tool", "/elsewhere"},
		{"10.77.0.11 POST /debian/pool/a.deb", ""},
		{"10.77.0.11 GET /debian/../admin", ""},
		{"10.77.0.11 GET /debian-private/a", ""},
		{"10.77.0.11 GET /tool/more", ""},
		{"10.77.0.11 GET /v2/apps", ""},
		{"10.78.0.11 GET /tool", ""},
	} {
		words, before, answer := strings.Fields(c.request), requests.Load(), httptest.NewRecorder()
		r := httptest.NewRequest(words[1], "http://"+address+words[2], http.NoBody)
		r.RemoteAddr = words[0] + ":40000"
		m.ServeHTTP(answer, r)
		refused := answer.Code == http.StatusForbidden && requests.Load() == before
		if c.body != "" && answer.Body.String() != c.body || c.body == "" && !refused {
			t.Errorf("%s: %d %q", c.request, answer.Code, answer.Body)
		}
	}
}

func TestPushedImagesStay(t *testing.T) {
	address, requests := counted(t, ocireg.New(ocireg.Logger(log.New(io.Discard, "", 0))))
	tag := func(text string) name.Tag { return must(name.NewTag(address + "/" + text)) }
	image := func() v1.Image { return must(random.Image(64, 2)) }
	wantImage := func(ref name.Reference, want v1.Image, o ...remote.Option) {
		t.Helper()
		got := must(remote.Image(ref, o...))
		if err := validate.Image(got); err != nil || must(got.Digest()) != must(want.Digest()) {
			t.Errorf("%s is another image: %v", ref, err)
		}
	}
	released, earlier, built := image(), image(), image()
	for text, real := range map[string]v1.Image{"web:2": released, "web:1": earlier, "other:1": earlier} {
		must(0, remote.Write(tag(text), real))
	}
	o := Options{Dir: t.TempDir(), Tags: []string{address + "/web:2"}, Names: []string{"127.0.0.1"}}
	first := start(t, o)
	requests.Store(0)
	if _, err := remote.Head(tag("web:2"), remote.WithTransport(first.Transport())); err == nil {
		t.Error("the real image stands in for the one that is to be built")
	}
	must(0, remote.Write(tag("web:2"), built, remote.WithTransport(first.Transport())))

	// A host speaks TLS, and still trusts the first certificate after the mirror has started again.
	second, roots := start(t, o), x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(first.Certificate))
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&tls.Dialer{Config: &tls.Config{RootCAs: roots}}).DialContext(ctx, network, second.Address.String())
	}
	asHost := remote.WithTransport(&http.Transport{DialContext: dial, DialTLSContext: dial})
	wantImage(tag("web:2").Digest(must(built.Digest()).String()), built, asHost)
	if n := requests.Load(); n > 0 {
		t.Errorf("the real registry got %d requests", n)
	}
	wantImage(tag("web:1"), earlier, asHost)
	wantImage(tag("other:1"), earlier, asHost)
	must(0, remote.Write(tag("other:1"), built, asHost))
	wantImage(tag("other:1"), earlier)
	wantImage(tag("web:2"), released)
}
