package buildkit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http/httptest"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/output"
	"github.com/clusterform/clusterform/images/buildkit/solve"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/plan"
)

// environ is an environment of its own for a test.
func environ(t *testing.T, more map[string]string) func(string) string {
	t.Helper()
	env := map[string]string{"HOME": t.TempDir(), "XDG_CACHE_HOME": t.TempDir(), "PATH": t.TempDir()}
	env["DOCKER_HOST"] = "unix://" + env["HOME"] + "/docker.sock" // never the daemon of this machine
	maps.Copy(env, more)
	return func(name string) string { return env[name] }
}

func laneOf(t *testing.T, d images.Builder, env map[string]string) *lane {
	t.Helper()
	d.Name = images.DefaultBuilder
	b := New([]images.Builder{d}, Options{Env: environ(t, env)})
	t.Cleanup(b.Close)
	l, err := b.lane(d.Name)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// registryOf is a registry on loopback.
func registryOf(t *testing.T) string {
	t.Helper()
	s := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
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

// product is something to ask about.
func product(addr string, outputs ...images.Output) *images.Product {
	return &images.Product{Recipe: &images.Recipe{Addr: addr, Stages: []*images.Stage{{From: images.Origin{Kind: images.FromScratch}}}}, Outputs: outputs}
}

func ask(t *testing.T, l *lane, p *images.Product) images.StatusFact {
	t.Helper()
	q := images.Status{Product: p}
	r, err := l.Read(context.Background(), []plan.Query{q})
	if err != nil {
		t.Fatal(err)
	}
	f, ok := q.In(r.Facts)
	if !ok {
		t.Fatal("there is no answer")
	}
	return f
}

// TestOutputs: in every format, an output is recognised as made from its input, until somebody
// else writes to it.
func TestOutputs(t *testing.T) {
	host, dir := registryOf(t), t.TempDir()
	l := laneOf(t, images.Builder{}, nil)
	p := product("image.web",
		images.Output{Kind: images.Push, Ref: host + "/web:1"},
		images.Output{Kind: images.OCILayout, Path: filepath.Join(dir, "oci"), Ref: "web:1"},
		images.Output{Kind: images.OCIArchive, Path: filepath.Join(dir, "sub", "web.oci.tar"), Ref: "web:1"},
		images.Output{Kind: images.DockerArchive, Path: filepath.Join(dir, "web.tar"), Ref: "web:1"},
		images.Output{Kind: images.Directory, Path: filepath.Join(dir, "files")})
	p.Metadata = filepath.Join(dir, "meta.json")
	in := ask(t, l, p).Input
	item := annotated(t, in)
	keep(t, l, "image.web", in, item)
	d, err := item.Digest()
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // a second time over what is there
		for _, o := range p.Outputs {
			if err := l.deliver(context.Background(), images.Deliver{Product: p, Output: o, Digest: d.String()}, func(string) {}); err != nil {
				t.Fatalf("%s: %v", o.Kind, err)
			}
		}
	}
	f := ask(t, l, p)
	if f.Stored != d.String() {
		t.Errorf("kept is %q", f.Stored)
	}
	for _, o := range p.Outputs {
		if have := f.Outputs[o.Key()]; have.Input != in.Digest() || have.Digest != d.String() {
			t.Errorf("%s holds %+v", o.Kind, have)
		}
		where := o.Path
		if o.Kind == images.Push {
			where = o.Ref
		}
		if got, err := l.b.InspectAt(context.Background(), images.DefaultBuilder, where, "", false); (err == nil) != (o.Kind != images.Directory) ||
			err == nil && len(got.Report.Layers) != 2 {
			t.Errorf("%s is examined as %+v, %v", o.Kind, got, err)
		}
	}
	if err := output.Metadata(p, d.String()); err != nil {
		t.Error(err)
	}
	if b, err := os.ReadFile(p.Metadata); err != nil || !strings.Contains(string(b), d.String()) {
		t.Errorf("the metadata are %s, %v", b, err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), ".") {
			t.Errorf("%s was left over", e.Name())
		}
	}
	one, err := os.ReadFile(filepath.Join(dir, "sub", "web.oci.tar"))
	if err != nil {
		t.Fatal(err)
	}
	if err := l.deliver(context.Background(), images.Deliver{Product: p, Output: p.Outputs[2], Digest: d.String()}, func(string) {}); err != nil {
		t.Fatal(err)
	}
	if two, err := os.ReadFile(filepath.Join(dir, "sub", "web.oci.tar")); err != nil || !bytes.Equal(one, two) {
		t.Error("the archive of one image is not the same bytes twice")
	}
	other := annotated(t, images.Input{Recipe: "other"})
	somebody := laneOf(t, images.Builder{}, nil)
	keep(t, somebody, "image.web", images.Input{Recipe: "other"}, other)
	od, err := other.Digest()
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range p.Outputs[1:4] {
		if err := somebody.deliver(context.Background(), images.Deliver{Product: p, Output: o, Digest: od.String()}, func(string) {}); err != nil {
			t.Fatal(err)
		}
	}
	f = ask(t, l, p)
	for _, o := range p.Outputs[1:4] {
		if have := f.Outputs[o.Key()]; have.Input == in.Digest() || !have.Exists {
			t.Errorf("%s of somebody else counts as ours: %+v", o.Kind, have)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "files", "new"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if have := ask(t, l, p).Outputs[p.Outputs[4].Key()]; have.Input != "" {
		t.Error("a directory that was changed counts as ours")
	}
}

// keep puts an image into the store as a build does.
func keep(t *testing.T, l *lane, addr string, in images.Input, item store.Item) {
	t.Helper()
	d, err := l.b.store.Put(item)
	if err != nil {
		t.Fatal(err)
	}
	if err := l.b.store.Add(addr, in, d); err != nil {
		t.Fatal(err)
	}
}

func TestPrune(t *testing.T) {
	l := laneOf(t, images.Builder{}, nil)
	for i, addr := range []string{"image.a", "image.a", "image.b"} {
		keep(t, l, addr, images.Input{Recipe: fmt.Sprint(i)}, annotated(t, images.Input{Recipe: fmt.Sprint(i)}))
	}
	blobs := filepath.Join(l.b.store.Dir, "blobs", "sha256")
	old := time.Now().Add(-2 * time.Hour)
	list, err := os.ReadDir(blobs)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range list {
		if err := os.Chtimes(filepath.Join(blobs, e.Name()), old, old); err != nil {
			t.Fatal(err)
		}
	}
	got, err := l.b.PruneKept(PruneOptions{})
	if err != nil || got.Items == 0 || got.Bytes == 0 {
		t.Errorf("freed are %+v, %v", got, err)
	}
	for addr, want := range map[string]bool{"image.a": true, "image.b": true} {
		d, ok := l.b.store.Last(addr)
		if ok != want {
			t.Errorf("%s is kept: %v", addr, ok)
			continue
		}
		if item, err := l.b.store.Item(d.Digest.String()); err != nil {
			t.Errorf("%s cannot be read any more: %v", addr, err)
		} else if _, err := item.(v1.Image).Layers(); err != nil {
			t.Error(err)
		}
	}
	if _, err := l.b.PruneKept(PruneOptions{All: true}); err != nil {
		t.Fatal(err)
	}
	if list, err := os.ReadDir(blobs); err != nil || len(list) > 0 {
		t.Errorf("%d blobs are left", len(list))
	}
}

// TestUnreachable: a builder that does not answer is an unreachable lane.
func TestUnreachable(t *testing.T) {
	_, err := laneOf(t, images.Builder{Address: "unix://" + filepath.Join(t.TempDir(), "bk.sock")}, nil).connect(context.Background(), nil)
	var lost *plan.UnreachableError
	if !errors.As(err, &lost) || lost.Lane != images.DefaultBuilder || !strings.Contains(lost.Reason, "No builder answers") {
		t.Errorf("%v", err)
	}
}

func TestCacheDir(t *testing.T) {
	u, err := user.Current()
	if err != nil || u.HomeDir == "" {
		t.Skip("this user has no home")
	}
	for _, tt := range []struct{ env, value, want string }{
		{"CLUSTERFORM_CACHE_DIR", "/mine", "/mine"},
		{"XDG_CACHE_HOME", "/cache", "/cache/clusterform"},
		{"HOME", "/home/ops", "/home/ops/.cache/clusterform"},
		{"OTHER", "", filepath.Join(u.HomeDir, ".cache", "clusterform")},
	} {
		if got := CacheDir(func(name string) string { return map[string]string{tt.env: tt.value}[name] }); got != tt.want {
			t.Errorf("%s=%s: %s, want %s", tt.env, tt.value, got, tt.want)
		}
	}
}

// TestPlatformOfBuilder: it counts for images that name none, and is this machine's where
// no other builder is named.
func TestPlatformOfBuilder(t *testing.T) {
	own := "linux/" + runtime.GOARCH
	for _, c := range []struct {
		builder   images.Builder
		env       string
		platforms []string
		want      string
	}{
		{want: own},
		{platforms: []string{"linux/s390x"}},
		{env: "tcp://builder:1234"},
		{builder: images.Builder{Address: "tcp://builder:1234"}},
		{builder: images.Builder{Host: "b1", Socket: "/run/buildkit/buildkitd.sock"}},
	} {
		p := product("image.web")
		p.Recipe.Platforms = c.platforms
		if got := ask(t, laneOf(t, c.builder, map[string]string{"BUILDKIT_HOST": c.env, "DOCKER_HOST": ""}), p).Input.Platform; !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: the platform is %q", c, got)
		}
	}
}

// TestPushKept pushes the image that fits the current configuration, even if another one was built
// later. If that isn't kept, it pushes the last one, which is stale.
func TestPushKept(t *testing.T) {
	l, host := laneOf(t, images.Builder{}, nil), registryOf(t)
	p := product("image.web")
	now, other := ask(t, l, p).Input, images.Input{Recipe: "other"}
	first, second := annotated(t, now), annotated(t, other)
	for _, c := range []struct {
		in    images.Input
		item  v1.Image
		want  v1.Image
		stale bool
	}{{other, second, second, true}, {now, first, first, false}, {other, second, first, false}} {
		keep(t, l, "image.web", c.in, c.item)
		want, err := c.want.Digest()
		if err != nil {
			t.Fatal(err)
		}
		digest, stale, err := l.b.PushKept(context.Background(), images.DefaultBuilder, p, []string{host + "/web:1"})
		if err != nil || digest != want.String() || stale != c.stale {
			t.Errorf("pushed is %s, stale %v, %v; not %s", digest, stale, err, want)
		}
		if f, err := l.reg.Look(context.Background(), host+"/web:1"); err != nil || f.Digest != want.String() {
			t.Errorf("the tag is %+v, %v", f, err)
		}
	}
}

// run carries out the operations of one step, which need no builder.
func run(t *testing.T, l *lane, ops ...plan.Operation) plan.Outcome {
	t.Helper()
	out, err := l.Run(context.Background(), plan.Batch{Steps: []plan.Step{{Ops: ops}}}, func(plan.Progress) {})
	if err != nil {
		t.Fatal(err)
	}
	return out[0]
}

// TestMaxSize: an image that is too large, if only for one of its platforms, goes
// nowhere, whenever it was built.
func TestMaxSize(t *testing.T) {
	l, host := laneOf(t, images.Builder{}, nil), registryOf(t)
	small, large := annotated(t, images.Input{}), annotated(t, images.Input{})
	more, err := random.Layer(5000, "application/vnd.oci.image.layer.v1.tar+gzip")
	if err == nil {
		large, err = mutate.AppendLayers(large, more)
	}
	if err != nil {
		t.Fatal(err)
	}
	of := func(arch string, img v1.Image) mutate.IndexAddendum {
		return mutate.IndexAddendum{Add: img, Platform: &v1.Platform{OS: "linux", Architecture: arch}}
	}
	both := mutate.AppendManifests(empty.Index, of("amd64", small), of("s390x", large), of("arm64", small))
	for name, c := range map[string]struct {
		item store.Item
		fits bool
	}{"small": {small, true}, "large": {large, false}, "large on one platform": {both, false}} {
		o := images.Output{Kind: images.Push, Ref: host + "/" + strings.ReplaceAll(name, " ", "-") + ":1"}
		p := product("image."+strings.ReplaceAll(name, " ", "-"), o)
		p.MaxSize = 4000
		in := ask(t, l, p).Input
		keep(t, l, p.Recipe.Addr, in, c.item)
		d, err := c.item.Digest()
		if err != nil {
			t.Fatal(err)
		}
		got := run(t, l, images.Deliver{Product: p, Output: o, Digest: d.String()})
		if c.fits != (got.Err == nil) || !c.fits && !strings.Contains(got.Err.Error(), "larger than max_size allows") {
			t.Errorf("%s: %v", name, got.Err)
		}
		if f, err := l.reg.Look(context.Background(), o.Ref); err != nil || f.Exists != c.fits {
			t.Errorf("%s: the tag is %+v, %v", name, f, err)
		}
		if _, _, err := l.b.PushKept(context.Background(), images.DefaultBuilder, p, []string{o.Ref}); c.fits != (err == nil) {
			t.Errorf("%s is pushed: %v", name, err)
		}
		// An image without outputs that is too large isn't done, although it is kept.
		p.Outputs = nil
		if f := ask(t, l, p); c.fits != (f.Stored != "") {
			t.Errorf("%s, which goes nowhere, is kept as %q", name, f.Stored)
		}
	}
}

// TestCannotStart: an image that no runtime starts isn't delivered unless that is allowed.
func TestCannotStart(t *testing.T) {
	l, host := laneOf(t, images.Builder{}, nil), registryOf(t)
	img, err := mutate.Config(annotated(t, images.Input{}), v1.Config{User: "app"})
	if err != nil {
		t.Fatal(err)
	}
	d, err := img.Digest()
	if err != nil {
		t.Fatal(err)
	}
	o := images.Output{Kind: images.Push, Ref: host + "/web:1"}
	p := product("image.web", o)
	keep(t, l, p.Recipe.Addr, ask(t, l, p).Input, img.(store.Item))
	for _, allowed := range []bool{false, true} {
		if allowed {
			p.Ignore = []string{"passwd-entry"}
		}
		got := run(t, l, images.Deliver{Product: p, Output: o, Digest: d.String()})
		var refused *solve.RefusedError
		if errors.As(got.Err, &refused) == allowed || !allowed && !strings.Contains(got.Err.Error(), `The user "app" isn't in /etc/passwd`) {
			t.Errorf("allowed %v: %v", allowed, got.Err)
		}
		if f, err := l.reg.Look(context.Background(), o.Ref); err != nil || f.Exists != allowed {
			t.Errorf("allowed %v: the tag is %+v, %v", allowed, f, err)
		}
	}
}

// TestFromOutput: where an image is not kept it comes from an output that holds it, and
// of a registry's own layers none is sent.
func TestFromOutput(t *testing.T) {
	host, dir := registryOf(t), t.TempDir()
	img := annotated(t, images.Input{})
	d, err := img.Digest()
	if err != nil {
		t.Fatal(err)
	}
	tag := images.Output{Kind: images.Push, Ref: host + "/web:1"}
	if err := laneOf(t, images.Builder{}, nil).reg.Push(context.Background(), tag.Ref, img); err != nil {
		t.Fatal(err)
	}
	from := tag
	for _, o := range []images.Output{{Kind: images.Push, Ref: host + "/web:2"}, {Kind: images.OCILayout, Path: filepath.Join(dir, "oci"), Ref: "web:1"},
		{Kind: images.OCIArchive, Path: filepath.Join(dir, "oci.tar"), Ref: "web:1"}, {Kind: images.Directory, Path: filepath.Join(dir, "files")}, {Kind: images.Push, Ref: host + "/other:1"}} {
		l := laneOf(t, images.Builder{}, nil) // which keeps nothing
		p := product("image.web", tag, o)
		if got := run(t, l, images.Deliver{Product: p, Output: o, Digest: d.String(), From: from}); got.Err != nil {
			t.Errorf("%s from %s: %v", o.Kind, from.Kind, got.Err)
		}
		if have := ask(t, l, p).Outputs[o.Key()]; have.Digest != d.String() {
			t.Errorf("%s holds %+v", o.Kind, have)
		}
		if o.Kind == images.OCILayout {
			from = o
		}
		_, kept := l.b.store.Last("image.web")
		if wanted := o.Kind == images.OCILayout || o.Kind == images.OCIArchive; kept != wanted {
			t.Errorf("%s: the image was fetched: %v", o.Kind, kept)
		}
	}
}
