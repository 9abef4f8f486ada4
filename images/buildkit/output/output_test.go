package output

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
)

func TestSingle(t *testing.T) {
	img := made(t)
	idx := mutate.AppendManifests(empty.Index,
		mutate.IndexAddendum{Add: img, Platform: &v1.Platform{OS: "linux", Architecture: "s390x"}},
		mutate.IndexAddendum{Add: made(t), Platform: &v1.Platform{OS: "unknown", Architecture: "unknown"}})
	got, err := Single(idx)
	if err != nil {
		t.Fatal(err)
	}
	a, _ := got.Digest()
	b, _ := img.Digest()
	if a != b {
		t.Error("an attestation was taken for the image")
	}
	if _, err := Single(empty.Index); err == nil {
		t.Error("an index without an image has one")
	}
}

func made(t *testing.T) v1.Image {
	t.Helper()
	img, err := random.Image(256, 2)
	if err != nil {
		t.Fatal(err)
	}
	return img
}

func TestUnpack(t *testing.T) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, h := range []tar.Header{
		{Typeflag: tar.TypeDir, Name: "d/", Mode: 0o500}, {Typeflag: tar.TypeReg, Name: "d/f", Mode: 0o4755, Size: 1},
		{Typeflag: tar.TypeSymlink, Name: "d/l", Linkname: "/etc/passwd"}, {Typeflag: tar.TypeLink, Name: "d/h", Linkname: "d/f"},
		{Typeflag: tar.TypeChar, Name: "dev"}, {Typeflag: tar.TypeReg, Name: "new/deep/f", Mode: 0o600},
	} {
		h.Uid, h.Gid = os.Getuid(), os.Getgid()
		if err := w.WriteHeader(&h); err != nil {
			t.Fatal(err)
		}
		if h.Size > 0 {
			_, _ = w.Write([]byte("x"))
		}
	}
	_ = w.Close()
	dir := filepath.Join(t.TempDir(), "out")
	if err := unpack(&b, dir); err != nil {
		t.Fatal(err)
	}
	defer os.Chmod(filepath.Join(dir, "d"), 0o700) // otherwise only root can remove its files
	if info, err := os.Stat(filepath.Join(dir, "d/h")); err != nil || info.Mode()&os.ModeSetuid == 0 {
		t.Errorf("%v %v", info, err)
	}
	if _, err := os.Lstat(filepath.Join(dir, "dev")); err == nil {
		t.Error("a device was made")
	}
	// Nothing is written outside of the directory, not even through a link.
	b.Reset()
	w = tar.NewWriter(&b)
	outside := filepath.Join(t.TempDir(), "outside")
	_ = w.WriteHeader(&tar.Header{Typeflag: tar.TypeSymlink, Name: "l", Linkname: filepath.Dir(outside)})
	_ = w.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: "l/outside", Mode: 0o600})
	_ = w.Close()
	if err := unpack(&b, filepath.Join(t.TempDir(), "out")); err == nil {
		t.Error("a file was written through a link that leads out")
	}
	if _, err := os.Stat(outside); err == nil {
		t.Error("a file was written outside")
	}
}
