package solve

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/containerd/containerd/v2/pkg/reference"
	"github.com/moby/buildkit/client/llb/sourceresolver"
	gateway "github.com/moby/buildkit/frontend/gateway/client"
	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
)

// resolver counts what it is asked. It takes the names that a builder takes.
type resolver struct {
	gateway.Client
	asked int
}

func (r *resolver) ResolveImageConfig(_ context.Context, ref string, _ sourceresolver.Opt) (string, digest.Digest, []byte, error) {
	r.asked++
	if _, err := reference.Parse(ref); err != nil {
		return "", "", nil, err
	}
	return ref, digest.FromString("index"), []byte(`{"os":"linux"}`), nil
}

// TestBasesAreKept: a base with a digest is resolved only once, by the first run.
func TestBasesAreKept(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "bases")
	r := &resolver{}
	get := func(planned, arch string, asked int) {
		t.Helper()
		b := bases{dir: dir} // of another run
		got, err := b.get(t.Context(), r, "debian:12", planned, ocispecs.Platform{OS: "linux", Architecture: arch})
		if err != nil || got.Digest != digest.FromString("index") || string(got.Config) != `{"os":"linux"}` {
			t.Errorf("%+v, %v", got, err)
		}
		if r.asked != asked {
			t.Errorf("%s for %s: asked %d times, want %d", planned, arch, r.asked, asked)
		}
	}
	pinned := digest.FromString("index").String()
	get(pinned, "amd64", 1)
	get(pinned, "amd64", 1)
	get(pinned, "arm64", 2)
	get("", "amd64", 3) // may be another one
	get("", "amd64", 4)
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(files) != 2 {
		t.Fatalf("%v, %v", files, err)
	}
	for _, f := range files {
		if err := os.WriteFile(f, []byte(`{"Digest":`), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	get(pinned, "amd64", 5)
	get(pinned, "amd64", 5)
}

// TestBaseInDocker: Docker finds its own images only by name, so their ids are checked afterwards.
func TestBaseInDocker(t *testing.T) {
	for text, want := range map[string]error{`{"os":"linux"}`: nil, "index": nil, "another": errBaseChanged} {
		planned := images.InDocker(digest.FromString(text).String())
		if got := pin("mine:dev", planned); got != "mine:dev" {
			t.Errorf("the builder is asked for %s", got)
		}
		_, err := new(bases).get(t.Context(), &resolver{}, "mine:dev", planned, ocispecs.Platform{})
		if !errors.Is(err, want) {
			t.Errorf("with the id of %s: %v", text, err)
		}
	}
}
