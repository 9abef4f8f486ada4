package output

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/validate"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/registry"
	"github.com/clusterform/clusterform/images/buildkit/store"
)

// impatient is a context that ends when it was asked for the nth time.
type impatient struct {
	context.Context
	left int
}

func (c *impatient) Err() error {
	if c.left--; c.left < 0 {
		return context.Canceled
	}
	return nil
}

// kept are outputs of a store that holds some images, and their digests.
func kept(t *testing.T, n int) (*Outputs, []string) {
	t.Helper()
	x := &Outputs{Store: store.New(t.TempDir()), Registry: registry.New(nil, "test")}
	var digests []string
	for range n {
		d, err := x.Store.Put(made(t))
		if err != nil {
			t.Fatal(err)
		}
		if err := x.Store.Add("image.a", images.Input{Recipe: d.Digest.String()}, d); err != nil {
			t.Fatal(err)
		}
		digests = append(digests, d.Digest.String())
	}
	return x, digests
}

// tree lists files with their content.
func tree(t *testing.T, dir string) map[string]string {
	t.Helper()
	out := map[string]string{}
	err := filepath.WalkDir(dir, func(p string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		if err := os.Chmod(p, 0o600); err != nil { // the files of random images have the mode 0
			return err
		}
		b, err := os.ReadFile(p)
		out[strings.TrimPrefix(p, dir)] = string(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// TestStopped: an output that is given up at any point is as it was before, and
// whoever stops has nothing to clear away.
func TestStopped(t *testing.T) {
	for _, kind := range []images.OutputKind{images.OCILayout, images.OCIArchive, images.DockerArchive, images.Directory} {
		for _, replaced := range []bool{false, true} {
			x, digests := kept(t, 2)
			dir := t.TempDir()
			o := images.Output{Kind: kind, Path: filepath.Join(dir, "out"), Ref: "a:1"}
			p := &images.Product{Recipe: &images.Recipe{Addr: "image.a"}}
			var items []store.Item
			for _, d := range digests {
				item, err := x.Store.Item(d)
				if err != nil {
					t.Fatal(err)
				}
				items = append(items, item)
			}
			if replaced {
				if err := x.Deliver(context.Background(), p, o, items[0]); err != nil {
					t.Fatal(err)
				}
			}
			before := tree(t, dir)
			stops := 0
			for ; ; stops++ {
				err := x.Deliver(&impatient{context.Background(), stops}, p, o, items[1])
				if err == nil {
					break
				}
				if !errors.Is(err, context.Canceled) {
					t.Fatalf("%s: %v", kind, err)
				}
				after := tree(t, dir)
				if len(after) != len(before) {
					t.Errorf("%s, stopped at %d: there were %d files and are %d", kind, stops, len(before), len(after))
				}
				for name, text := range before {
					if after[name] != text {
						t.Errorf("%s, stopped at %d: %s is not what it was", kind, stops, name)
					}
				}
			}
			if stops < 2 {
				t.Errorf("%s is never given up half way", kind)
			}
			if kind == images.OCILayout {
				idx, err := layout.ImageIndexFromPath(o.Path)
				if err == nil {
					err = validate.Index(idx)
				}
				if err != nil {
					t.Error(err)
				}
				m, err := idx.IndexManifest()
				if err != nil || len(m.Manifests) != 1 || m.Manifests[0].Digest.String() != digests[1] || m.Manifests[0].Annotations["org.opencontainers.image.ref.name"] != "a:1" {
					t.Errorf("the index is %+v, %v", m, err)
				}
			}
		}
	}
}

// TestLayoutInDirectory: a layout can be written to an empty directory, or to one that a killed
// run left, but to no other directory with content.
func TestLayoutInDirectory(t *testing.T) {
	x, digests := kept(t, 1)
	for file, taken := range map[string]bool{"": true, "blobs/sha256/.x-1": true, "notes.txt": false} {
		o := images.Output{Kind: images.OCILayout, Path: t.TempDir()}
		if file != "" {
			if err := os.MkdirAll(filepath.Dir(filepath.Join(o.Path, file)), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(o.Path, file), nil, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		err := x.writeLayout(context.Background(), o, digests[0])
		if taken != (err == nil) || err != nil && !strings.Contains(err.Error(), file) {
			t.Errorf("with %q in it: %v", file, err)
		}
	}
}

// TestAtOnce: runs that write one layout at the same time do not get in each
// other's way.
func TestAtOnce(t *testing.T) {
	x, digests := kept(t, 1)
	o := images.Output{Kind: images.OCILayout, Path: filepath.Join(t.TempDir(), "out"), Ref: "a:1"}
	errs := make(chan error)
	for range 8 {
		go func() { errs <- x.writeLayout(context.Background(), o, digests[0]) }()
	}
	for range 8 {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
	idx, err := layout.ImageIndexFromPath(o.Path)
	if err == nil {
		err = validate.Index(idx)
	}
	if err != nil {
		t.Error(err)
	}
}

// TestDamagedStore: an image with an incomplete blob is an error.
func TestDamagedStore(t *testing.T) {
	x, digests := kept(t, 1)
	blobs, err := x.Store.Blobs(digests[0])
	if err != nil {
		t.Fatal(err)
	}
	f, err := x.Store.Open(blobs[0])
	if err != nil {
		t.Fatal(err)
	}
	_ = f.Close()
	if err := os.Truncate(f.Name(), 3); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	err = x.writeLayout(context.Background(), images.Output{Path: filepath.Join(dir, "out")}, digests[0])
	if err == nil || !strings.Contains(err.Error(), "(3 of") {
		t.Errorf("%v", err)
	}
	if left := tree(t, dir); len(left) > 0 {
		t.Errorf("left are %v", left)
	}
}

// TestReplacedLayout: when an image is replaced, only those of its blobs stay that others use.
func TestReplacedLayout(t *testing.T) {
	x, digests := kept(t, 3)
	dir := filepath.Join(t.TempDir(), "out")
	for _, c := range []struct{ ref, digest string }{{"a:1", digests[0]}, {"b:1", digests[0]}, {"a:1", digests[1]}, {"b:1", digests[2]}} {
		if err := x.writeLayout(context.Background(), images.Output{Path: dir, Ref: c.ref}, c.digest); err != nil {
			t.Fatal(err)
		}
		idx, err := layout.ImageIndexFromPath(dir)
		if err == nil {
			err = validate.Index(idx)
		}
		if err != nil {
			t.Error(err)
		}
	}
	list, err := os.ReadDir(filepath.Join(dir, "blobs", "sha256"))
	if err != nil || len(list) != 8 { // two images of two layers, a configuration and a manifest
		t.Errorf("left are %d blobs, %v", len(list), err)
	}
}

// TestForeignDirectory: a directory is only written where nothing exists, or in place of an
// earlier build. Nothing else is lost.
func TestForeignDirectory(t *testing.T) {
	x, digests := kept(t, 1)
	item, err := x.Store.Item(digests[0])
	if err != nil {
		t.Fatal(err)
	}
	p := &images.Product{Recipe: &images.Recipe{Addr: "image.a"}}
	o := images.Output{Kind: images.Directory, Path: filepath.Join(t.TempDir(), "bin")}
	deliver := func() error { return x.Deliver(context.Background(), p, o, item) }
	if err := os.Mkdir(o.Path, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, at := range []string{"an empty one", "its own"} {
		if err := deliver(); err != nil {
			t.Errorf("%s: %v", at, err)
		}
		o.Ref = "a:2" // the tag changes with every version
	}
	if f, err := x.Look(context.Background(), &images.Product{}, o); err != nil || f.Taken != "" || f.Digest != digests[0] {
		t.Errorf("it is %+v, %v", f, err)
	}
	precious := filepath.Join(o.Path, "precious")
	for _, at := range []string{"with a file more", "of somebody else", "a file"} {
		switch at {
		case "of somebody else":
			err = os.RemoveAll(o.Path)
			if err == nil {
				err = os.Mkdir(o.Path, 0o755)
			}
		case "a file":
			if err = os.RemoveAll(o.Path); err == nil {
				precious = o.Path
			}
		}
		if err == nil {
			err = os.WriteFile(precious, nil, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
		if f, err := x.Look(context.Background(), &images.Product{}, o); err != nil || f.Taken == "" {
			t.Errorf("%s: it is %+v, %v", at, f, err)
		}
		if err := deliver(); err == nil {
			t.Errorf("%s: it was written", at)
		}
		if _, err := os.Stat(precious); err != nil {
			t.Errorf("%s: %v", at, err)
		}
	}
}

// TestForeignBelow: files that somebody adds to a subdirectory of an earlier build aren't lost
// either.
func TestForeignBelow(t *testing.T) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, h := range []tar.Header{{Typeflag: tar.TypeDir, Name: "etc/conf/", Mode: 0o755}, {Typeflag: tar.TypeReg, Name: "etc/conf/a", Mode: 0o644}} {
		h.Uid, h.Gid = os.Getuid(), os.Getgid()
		if err := w.WriteHeader(&h); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	l, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(b.Bytes())), nil })
	if err != nil {
		t.Fatal(err)
	}
	img, err := mutate.AppendLayers(made(t), l)
	if err != nil {
		t.Fatal(err)
	}
	x, _ := kept(t, 0)
	p := &images.Product{Recipe: &images.Recipe{Addr: "image.a"}}
	o := images.Output{Kind: images.Directory, Path: filepath.Join(t.TempDir(), "out")}
	for range 2 {
		if err := x.Deliver(context.Background(), p, o, img); err != nil {
			t.Fatal(err)
		}
	}
	if f, err := x.Look(context.Background(), &images.Product{}, o); err != nil || f.Taken != "" || f.Digest == "" {
		t.Errorf("it is %+v, %v", f, err)
	}
	precious := filepath.Join(o.Path, "etc", "conf", "precious")
	if err := os.WriteFile(precious, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if f, err := x.Look(context.Background(), &images.Product{}, o); err != nil || !strings.Contains(f.Taken, "it contains etc/conf/precious") {
		t.Errorf("with a file more it is %+v, %v", f, err)
	}
	if err := x.Deliver(context.Background(), p, o, img); err == nil {
		t.Error("it was written")
	}
	if _, err := os.Stat(precious); err != nil {
		t.Error(err)
	}
}
