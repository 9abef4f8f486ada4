package minimal

import (
	"archive/tar"
	"bytes"
	"cmp"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// f is one entry of a layer under construction. A name that ends in a slash is a
// directory; link makes a symbolic link, hard a hard link.
type f struct {
	name       string
	text       string
	mode       int64
	uid, gid   int
	link, hard string
	time       int64
	xattr      string // NAME, or NAME=VALUE
}

func archive(t *testing.T, files ...f) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, e := range files {
		h := &tar.Header{Name: strings.TrimPrefix(e.name, "/"), Mode: e.mode, Uid: e.uid, Gid: e.gid, Size: int64(len(e.text)), Typeflag: tar.TypeReg, ModTime: time.Unix(e.time, 0), Format: tar.FormatPAX}
		switch {
		case strings.HasSuffix(e.name, "/"):
			h.Typeflag = tar.TypeDir
			if e.mode == 0 {
				h.Mode = 0o755
			}
		case e.link != "":
			h.Typeflag, h.Linkname = tar.TypeSymlink, e.link
		case e.hard != "":
			h.Typeflag, h.Linkname = tar.TypeLink, e.hard
		case e.mode == 0:
			h.Mode = 0o644
		}
		if e.xattr != "" {
			name, value, _ := strings.Cut(e.xattr, "=")
			h.PAXRecords = map[string]string{"SCHILY.xattr." + name: cmp.Or(value, "x")}
		}
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(w, e.text); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// image makes an image for amd64 of layers, lowest first. Without a user it runs
// as a number, so that findings about root do not show up everywhere.
func image(t *testing.T, c v1.Config, layers ...[]f) v1.Image {
	t.Helper()
	img := empty.Image
	for i, files := range layers {
		data := archive(t, files...)
		l, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(data)), nil })
		if err != nil {
			t.Fatal(err)
		}
		img, err = mutate.Append(img, mutate.Addendum{Layer: l, History: v1.History{CreatedBy: "step " + string(rune('1'+i))}})
		if err != nil {
			t.Fatal(err)
		}
	}
	cfg, err := img.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	cfg = cfg.DeepCopy()
	cfg.Architecture, cfg.OS, cfg.Config = "amd64", "linux", c
	if c.User == "" {
		cfg.Config.User = "65532"
	}
	img, err = mutate.ConfigFile(img, cfg)
	if err != nil {
		t.Fatal(err)
	}
	return img
}

func check(t *testing.T, img v1.Image, o Options) Report {
	t.Helper()
	r, err := Check(t.Context(), img, o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// shown is a finding in the short form that tests compare.
func shown(fs []Finding) string {
	var b strings.Builder
	for _, f := range fs {
		b.WriteString(string(f.Severity) + " " + f.Rule + " " + f.Path + "\n")
	}
	return b.String()
}

// only leaves the findings with one of these rules.
func only(fs []Finding, rules ...string) []Finding {
	var out []Finding
	for _, f := range fs {
		for _, r := range rules {
			if f.Rule == r {
				out = append(out, f)
			}
		}
	}
	return out
}

// compile builds a C program or library with gcc and returns its bytes.
func compile(t *testing.T, source string, args ...string) string {
	t.Helper()
	if _, err := exec.LookPath("gcc"); err != nil {
		t.Skip("gcc is not installed")
	}
	dir := t.TempDir()
	src, out := filepath.Join(dir, "a.c"), filepath.Join(dir, "a.out")
	if err := os.WriteFile(src, []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	if b, err := exec.Command("gcc", append([]string{src, "-o", out}, args...)...).CombinedOutput(); err != nil {
		t.Fatalf("gcc: %v\n%s", err, b)
	}
	data, err := os.ReadFile(out)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// machineFile reads a file of this machine, following links.
func machineFile(t *testing.T, paths ...string) f {
	t.Helper()
	for _, p := range paths {
		if data, err := os.ReadFile(p); err == nil {
			return f{name: p, text: string(data), mode: 0o755}
		}
	}
	t.Skipf("none of %v is on this machine", paths)
	return f{}
}
