package registry

import (
	"context"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/secret"
)

// serve is a registry on loopback; wrap may stand before it.
func serve(t *testing.T, wrap func(http.Handler) http.Handler) string {
	t.Helper()
	h := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	if wrap != nil {
		h = wrap(h)
	}
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://")
}

// annotated is an image as a build leaves it.
func annotated(t *testing.T, in images.Input) v1.Image {
	t.Helper()
	img, err := random.Image(256, 2)
	if err != nil {
		t.Fatal(err)
	}
	return mutate.Annotations(img, map[string]string{images.InputAnnotation: in.Digest(), images.PartsAnnotation: `{"recipe":"r"}`}).(v1.Image)
}

func TestRegistry(t *testing.T) {
	host := serve(t, nil)
	l := New(nil, "test")
	ctx := context.Background()
	ref := host + "/team/app:1"
	if f, err := l.Look(ctx, ref); err != nil || f.Exists {
		t.Fatalf("an absent tag is %+v, %v", f, err)
	}
	in := images.Input{Recipe: "r"}
	if err := l.Push(ctx, ref, annotated(t, in)); err != nil {
		t.Fatal(err)
	}
	f, err := l.Look(ctx, ref)
	if err != nil || f.Input != in.Digest() || f.Parts.Recipe != "r" || f.Digest == "" {
		t.Errorf("what was pushed is %+v, %v", f, err)
	}
	if d, err := l.Digest(ctx, ref); err != nil || d != f.Digest {
		t.Errorf("its digest is %s, %v", d, err)
	}
	_, err = l.Digest(ctx, host+"/team/app:2")
	var gone *AbsentError
	if !errors.As(err, &gone) || !strings.Contains(err.Error(), host) || !strings.Contains(err.Error(), "404") {
		t.Errorf("a missing base is %v", err)
	}
	if _, err = l.Digest(ctx, "127.0.0.1:1/app:1"); err == nil || !strings.Contains(err.Error(), "is unreachable") {
		t.Errorf("a registry that is not there is %v", err)
	}
}

// basic asks for a user and a password.
func basic(user, password string) func(http.Handler) http.Handler {
	return func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if u, p, ok := r.BasicAuth(); !ok || u != user || p != password {
				w.Header().Set("WWW-Authenticate", `Basic realm="x"`)
				w.WriteHeader(http.StatusUnauthorized)
				_, _ = io.WriteString(w, `{"errors":[{"code":"UNAUTHORIZED","message":"who are you"}]}`)
				return
			}
			h.ServeHTTP(w, r)
		})
	}
}

func TestCredentials(t *testing.T) {
	host := serve(t, basic("ops", "hunter22"))
	img := annotated(t, images.Input{})
	none := New(nil, "test")
	err := none.Push(context.Background(), host+"/x:1", img)
	if err == nil || !strings.Contains(err.Error(), "docker login "+host) || !strings.Contains(err.Error(), "401") || !strings.Contains(err.Error(), "The tag is unchanged") {
		t.Errorf("without credentials: %v", err)
	}
	// Some registries say that of everything that was never pushed.
	if f, err := none.Look(context.Background(), host+"/x:1"); err != nil || f.Exists || !strings.Contains(f.Refused, "denies access") {
		t.Errorf("without credentials the tag is %+v, %v", f, err)
	}
	l := New([]images.Registry{{Host: host, Username: "ops", Password: secret.New("hunter22")}}, "test")
	if err := l.Push(context.Background(), host+"/x:1", img); err != nil {
		t.Errorf("with those of the configuration: %v", err)
	}
	wrong := New([]images.Registry{{Host: host, Username: "ops", Password: secret.New("geheim99")}}, "test")
	if err := wrong.Push(context.Background(), host+"/x:1", img); err == nil || strings.Contains(err.Error(), "geheim99") {
		t.Errorf("with wrong ones: %v", err)
	}
	// Docker's configuration names a credential helper that doesn't exist. The error must not
	// blame the registry.
	dir := t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	if err := os.WriteFile(filepath.Join(dir, "config.json"), []byte(`{"credHelpers":{"`+host+`":"nowhere"}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = New(nil, "test").Look(context.Background(), host+"/x:1")
	if err == nil || !strings.Contains(err.Error(), "credentials for the registry "+host+" are unavailable") || !strings.Contains(err.Error(), "docker-credential-nowhere") {
		t.Errorf("without the program that keeps them: %v", err)
	}
}

// TestCertificates: a registry is trusted when its authority is known or its
// certificate is not to be looked at.
func TestCertificates(t *testing.T) {
	s := httptest.NewTLSServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	t.Cleanup(s.Close)
	// Registries on this machine are spoken to in the clear when they have a
	// loopback address; this name is one that means the same and says nothing.
	host := strings.Replace(strings.TrimPrefix(s.URL, "https://"), "127.0.0.1", "example.com", 1)
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
	img := annotated(t, images.Input{})
	for name, c := range map[string]struct {
		decl []images.Registry
		want string
	}{
		"unknown":  {nil, "set ca in a registry block"},
		"ca":       {[]images.Registry{{Host: host, CA: ca}}, ""},
		"insecure": {[]images.Registry{{Host: host, Insecure: true}}, ""},
		"no ca":    {[]images.Registry{{Host: host, CA: "x"}}, "no PEM certificate"},
	} {
		l := New(c.decl, "test")
		there(t, l, host, s.Listener.Addr().String())
		err := l.Push(context.Background(), host+"/x:1", img)
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestNamesOfHub: settings for docker.io also count for the other names of its registry.
func TestNamesOfHub(t *testing.T) {
	s := httptest.NewTLSServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(s.Close)
	l := New([]images.Registry{{Host: "docker.io", Insecure: true}}, "test")
	for ref, host := range map[string]string{"team/x:1": "index.docker.io", "registry-1.docker.io/team/x:1": "registry-1.docker.io"} {
		there(t, l, host, s.Listener.Addr().String())
		if _, err := l.Look(context.Background(), ref); err != nil {
			t.Errorf("%s: %v", ref, err)
		}
	}
}

// there makes connections to a host name go to an address.
func there(t *testing.T, l *Client, host, address string) {
	t.Helper()
	way, err := l.way(host)
	if err != nil {
		return // what is wrong the caller sees as well
	}
	own := way.(patient).RoundTripper.(*http.Transport).Clone()
	own.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, address)
	}
	l.ways[host] = own
}

// TestRequests: a registry is asked only once how it wants to be accessed, and again after an
// error.
func TestRequests(t *testing.T) {
	var mu sync.Mutex
	asked, broken := map[string]int{}, false
	host := serve(t, func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			asked[r.Method+" "+r.URL.Path]++
			refuse := broken
			mu.Unlock()
			if refuse {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			h.ServeHTTP(w, r)
		})
	})
	l := New(nil, "test")
	ctx := context.Background()
	if err := l.Push(ctx, host+"/x:1", annotated(t, images.Input{})); err != nil {
		t.Fatal(err)
	}
	asked = map[string]int{}
	for range 3 {
		if _, err := l.Digest(ctx, host+"/x:1"); err != nil {
			t.Fatal(err)
		}
	}
	if asked["GET /v2/"] != 1 || asked["HEAD /v2/x/manifests/1"] != 3 || len(asked) != 2 {
		t.Errorf("asked was %v", asked)
	}
	broken = true
	if _, err := l.Digest(ctx, host+"/x:1"); err == nil || !strings.Contains(err.Error(), "denies access") {
		t.Errorf("a registry that refuses: %v", err)
	}
	broken = false
	if _, err := l.Digest(ctx, host+"/x:1"); err != nil {
		t.Errorf("a registry that does so no more: %v", err)
	}
}

// TestPushGoesOn: after an interrupted push, the registry doesn't get again what it has.
func TestPushGoesOn(t *testing.T) {
	var mu sync.Mutex // blobs are sent beside each other
	uploads, broken := map[string]int{}, true
	host := serve(t, func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/manifests/") && broken {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			if d := r.URL.Query().Get("digest"); r.Method == http.MethodPut && d != "" {
				mu.Lock()
				uploads[d]++
				mu.Unlock()
			}
			h.ServeHTTP(w, r)
		})
	})
	l := New(nil, "test")
	img := annotated(t, images.Input{})
	if err := l.Push(context.Background(), host+"/x:1", img); err == nil {
		t.Fatal("the push worked")
	}
	if f, err := l.Look(context.Background(), host+"/x:1"); err != nil || f.Exists {
		t.Errorf("after a push that failed the tag is %+v, %v", f, err)
	}
	broken = false
	if err := l.Push(context.Background(), host+"/x:1", img); err != nil {
		t.Fatal(err)
	}
	for d, n := range uploads {
		if n > 1 {
			t.Errorf("%s was sent %d times", d, n)
		}
	}
}

// A registry at a private address is asked in the clear only when that is declared: it
// would be given credentials.
func TestPrivateAddressesNeedTLS(t *testing.T) {
	asked := 0
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { asked++ }))
	t.Cleanup(s.Close)
	const host = "10.1.2.3:5000"
	for _, plain := range []bool{false, true} {
		asked = 0
		l := New([]images.Registry{{Host: host, Plain: plain, Username: "ops"}}, "test")
		way, err := l.way(host)
		if err != nil {
			t.Fatal(err)
		}
		way.(patient).RoundTripper.(*http.Transport).DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, network, s.Listener.Addr().String())
		}
		_, err = l.Digest(context.Background(), host+"/x:1")
		if !plain && (err == nil || !strings.Contains(err.Error(), "plain_http = true")) || (asked > 0) != plain {
			t.Errorf("plain %v: asked %d times: %v", plain, asked, err)
		}
	}
}

func TestRemedyOfARefusedPush(t *testing.T) {
	for code, want := range map[string]string{"TAG_INVALID": "a new tag", "NAME_UNKNOWN": "Create the repository"} {
		host := serve(t, func(h http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method != http.MethodPut {
					h.ServeHTTP(w, r)
					return
				}
				http.Error(w, `{"errors": [{"code": "`+code+`"}]}`, http.StatusBadRequest)
			})
		})
		err := New(nil, "test").Push(t.Context(), host+"/x:1", annotated(t, images.Input{}))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", code, err)
		}
	}
}
