package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
)

const threeImages = `
clusterform {
  name = "test"
}
host "h1" {
  address = "192.0.2.1"
}
image "a" {
  from = "scratch"
  tags = ["REGISTRY/a:1"]
}
image "b" {
  from   = "scratch"
  labels = { a = image.a.digest }
  tags   = ["REGISTRY/b:1"]
}
image "c" {
  from     = "scratch"
  tags     = ["REGISTRY/c:1"]
  metadata = "c.json"
}
file "one" {
  on      = host.h1
  path    = "/one"
  content = image.b.ref
}
locals {
  c = image.c.ref
}
output "c" {
  value = local.c
}
`

// imageWorld is a configuration whose images go to a registry of the test. No builder is
// available.
func imageWorld(t *testing.T, config string) (a *app, dir string) {
	t.Helper()
	r := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(r.Close)
	dir = t.TempDir()
	config = strings.ReplaceAll(config, "REGISTRY", strings.TrimPrefix(r.URL, "http://"))
	if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(config), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Setenv("STATE", t.TempDir())
	var out bytes.Buffer
	a = &app{secrets: &secret.Set{}, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Hosts: localHosts,
		Environ: []string{"HOME=" + t.TempDir(), "BUILDKIT_HOST=unix://" + filepath.Join(dir, "none")}}
	a.out, a.err = view.NewStreams(a.Stdout, a.Stderr)
	return a, dir
}

// deliver stands in for the build of an image: it delivers a dummy image and returns its digest.
func deliver(t *testing.T, s *session, addr string) string {
	t.Helper()
	for _, h := range run.Images(s.res) {
		if h.Product.Recipe.Addr != addr {
			continue
		}
		l, err := s.Builders().Open(s.ctx, h.Builder.Name)
		if err != nil {
			t.Fatal(err)
		}
		q := images.Status{Product: h.Product}
		r, err := l.Read(s.ctx, []plan.Query{q})
		if err != nil {
			t.Fatal(err)
		}
		f, _ := q.In(r.Facts)
		parts, err := json.Marshal(f.Input)
		if err != nil {
			t.Fatal(err)
		}
		img, err := random.Image(64, 1)
		if err != nil {
			t.Fatal(err)
		}
		img = mutate.Annotations(img, map[string]string{images.InputAnnotation: f.Input.Digest(), images.PartsAnnotation: string(parts)}).(v1.Image)
		ref, err := name.ParseReference(h.Product.Tags[0])
		if err == nil {
			err = remote.Write(ref, img)
		}
		if err != nil {
			t.Fatal(err)
		}
		d, err := img.Digest()
		if err != nil {
			t.Fatal(err)
		}
		return d.String()
	}
	t.Fatalf("there is no %s", addr)
	return ""
}

// TestAwaited: images that use each other's digests are built one after the other, and only if
// somebody asked for them.
func TestAwaited(t *testing.T) {
	a, dir := imageWorld(t, threeImages)
	for _, round := range []struct {
		built                string // before
		apply, build, one, c string
	}{
		{"", "image.a image.c", "image.a", "image.a", ""},
		{"image.a", "image.b image.c", "image.b", "image.b", ""},
		{"image.b", "image.c", "", "", ""},
		{"image.c", "", "", "", ""},
	} {
		s, code := a.open(context.Background(), hostFlags{}, dir, "apply")
		if s == nil {
			t.Fatalf("exit code %d: %s", code, a.Stdout)
		}
		if round.built != "" {
			deliver(t, s, round.built)
			s.close()
			if s, _ = a.open(context.Background(), hostFlags{}, dir, "apply"); s == nil {
				t.Fatal(a.Stdout)
			}
		}
		for _, c := range []struct {
			what string
			o    plan.Options
			all  bool
			want string
		}{
			{"apply", plan.Options{}, true, round.apply},
			{"image build", plan.Options{Targets: []string{"image.a", "image.b", "image.c", "file.one"}}, false, round.build},
			{"apply for one host", plan.Options{Limit: []string{"h1"}}, true, round.one},
			{"image build c", plan.Options{Targets: []string{"image.c"}}, false, round.c},
		} {
			if got := strings.Join(s.Awaited(c.o, c.all), " "); got != c.want {
				t.Errorf("with %q built, %s first builds %q, not %q", round.built, c.what, got, c.want)
			}
		}
		s.close()
	}
}

// TestOutputInContext: the input of an image is the same whether the images that write into its
// context are declared before or after it.
func TestOutputInContext(t *testing.T) {
	for _, writer := range []string{"a", "z"} {
		a, dir := imageWorld(t, strings.ReplaceAll(`
host "h1" {
  address = "192.0.2.1"
}
image "m" {
  from = "scratch"
  tags = ["REGISTRY/m:1"]
  copy {
    source = "src"
    to     = "/"
  }
}
image "WRITER" {
  from = "scratch"
  output "directory" { path = "src/out" }
}
file "f" {
  on      = host.h1
  path    = "/f"
  content = image.m.ref
}
`, "WRITER", writer))
		if err := os.MkdirAll(filepath.Join(dir, "src", "out"), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "src", "out", "app"), []byte("built"), 0o644); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"image.m", ""} {
			s, code := a.open(context.Background(), hostFlags{}, dir, "apply")
			if s == nil {
				t.Fatalf("exit code %d: %s", code, a.Stdout)
			}
			if got := strings.Join(s.Awaited(plan.Options{Limit: []string{"h1"}}, true), " "); got != want {
				t.Errorf("with image.%s, first is built %q, not %q", writer, got, want)
			}
			if want != "" {
				deliver(t, s, want)
			}
			s.close()
		}
	}
}

// TestMetadata: the metadata file exists after every successful run, even if nothing was built.
func TestMetadata(t *testing.T) {
	a, dir := imageWorld(t, threeImages)
	s, code := a.open(context.Background(), hostFlags{}, dir, "apply")
	if s == nil {
		t.Fatalf("exit code %d: %s", code, a.Stdout)
	}
	if outs, _ := s.Outputs(s.ctx); len(outs) != 1 || outs[0].Known() {
		t.Errorf("before there is an image, an output that names it is %v", outs)
	}
	digest := deliver(t, s, "image.c")
	s.close()
	file := filepath.Join(dir, "c.json")
	for _, args := range [][]string{{"-chdir=" + dir, "image", "build", "c"}, {"apply", "-auto-approve", "-target=image.c", dir}} {
		w := a.World
		w.Args = args
		wd, err := os.Getwd()
		if err != nil {
			t.Fatal(err)
		}
		t.Chdir(wd) // back at the end
		if code := Main(context.Background(), w); code != 0 {
			t.Fatalf("%s: exit code %d: %s", args, code, a.Stdout)
		}
		b, err := os.ReadFile(file)
		if err != nil || !bytes.Contains(b, []byte(digest)) {
			t.Errorf("%s: the metadata is %s, %v", args, b, err)
		}
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
}
