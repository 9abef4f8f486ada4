package registry

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/clusterform/clusterform/images"
)

// Docker Hub counts each GET of a manifest as a pull.
func TestManifestIsFetchedOnce(t *testing.T) {
	var pulls atomic.Int32
	ref := serve(t, func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/manifests/") {
				pulls.Add(1)
			}
			h.ServeHTTP(w, r)
		})
	}) + "/team/app:1"
	run := func(dir string) *Client {
		c := New(nil, "test")
		c.Manifests = dir
		return c
	}
	look := func(dir, input string, want int32) {
		t.Helper()
		if f, err := run(dir).Look(t.Context(), ref); err != nil || f.Input != input || pulls.Swap(0) != want {
			t.Errorf("want %d pulls: %+v, %v", want, f, err)
		}
	}
	pusher, other := t.TempDir(), t.TempDir()
	look(other, "", 0)
	for _, in := range []images.Input{{Recipe: "first"}, {Recipe: "second"}} {
		if err := run(pusher).Push(t.Context(), ref, annotated(t, in)); err != nil {
			t.Fatal(err)
		}
		look(pusher, in.Digest(), 0)
		look(other, in.Digest(), 1)
		look(other, in.Digest(), 0)
	}
	files, _ := filepath.Glob(other + "/*")
	for _, file := range files {
		if err := os.WriteFile(file, []byte("{}"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	look(other, images.Input{Recipe: "second"}.Digest(), 1)
}
