package linux

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/rpmpack"
	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"

	"github.com/clusterform/clusterform/providers/providertest/arfile"
)

// deb makes a package whose control member is compressed in one way.
func debFile(t *testing.T, member string, compress func(io.Writer) io.WriteCloser) string {
	t.Helper()
	var control bytes.Buffer
	z := compress(&control)
	w := tar.NewWriter(z)
	text := "Package: mesos\nVersion: 1:1.11.0-2.0.1\nArchitecture: amd64\nDescription: a\n Version: of a line that goes on\n"
	for name, body := range map[string]string{"./postinst": "x", "./control": text} {
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(body))}); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(w, body); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []io.Closer{w, z} {
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}
	return write(t, "x.deb", arfile.Deb(arfile.Member{Name: member, Content: control.Bytes()}))
}

func write(t *testing.T, name string, content []byte) string {
	t.Helper()
	p := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(p, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return p
}

type plain struct{ io.Writer }

func (plain) Close() error { return nil }

func TestReadDeb(t *testing.T) {
	for member, compress := range map[string]func(io.Writer) io.WriteCloser{
		"control.tar":    func(w io.Writer) io.WriteCloser { return plain{w} },
		"control.tar.gz": func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
		"control.tar.xz": func(w io.Writer) io.WriteCloser {
			x, err := xz.NewWriter(w)
			if err != nil {
				t.Fatal(err)
			}
			return x
		},
		"control.tar.zst": func(w io.Writer) io.WriteCloser {
			z, err := zstd.NewWriter(w)
			if err != nil {
				t.Fatal(err)
			}
			return z
		},
	} {
		m, err := ReadPackageFile(debFile(t, member, compress))
		want := PackageMeta{Name: "mesos", Version: "1:1.11.0-2.0.1", Arch: "amd64", Control: m.Control}
		if err != nil || m != want || !strings.Contains(m.Control, "Package: mesos") {
			t.Errorf("%s: %+v, %v", member, m, err)
		}
	}
}

func TestReadRPM(t *testing.T) {
	for epoch, want := range map[uint32]string{0: "1.11.0-2.0.1", 3: "3:1.11.0-2.0.1"} {
		r, err := rpmpack.NewRPM(rpmpack.RPMMetaData{Name: "mesos", Version: "1.11.0", Release: "2.0.1", Arch: "x86_64", Epoch: epoch})
		if err != nil {
			t.Fatal(err)
		}
		r.AddFile(rpmpack.RPMFile{Name: "/etc/x", Body: []byte("x"), Mode: 0o644})
		var b bytes.Buffer
		if err := r.Write(&b); err != nil {
			t.Fatal(err)
		}
		m, err := ReadPackageFile(write(t, "x.rpm", b.Bytes()))
		if m.Contents == "" {
			t.Error("an RPM doesn't tell its contents")
		}
		if m.Contents = ""; err != nil || m != (PackageMeta{Name: "mesos", Version: want, Arch: "x86_64"}) {
			t.Errorf("%+v, %v", m, err)
		}
		for _, cut := range []int{10, 100, 110, 200, 500} {
			if m, err := ReadPackageFile(write(t, "cut.rpm", b.Bytes()[:cut])); err == nil {
				t.Errorf("cut at %d it is read as %+v", cut, m)
			}
		}
	}
}

func FuzzReadPackage(f *testing.F) {
	f.Add([]byte("!<arch>\ndebian-binary   0           0     0     100644  4         `\n2.0\n"), false)
	f.Add([]byte("!<arch>\ndebian-binary   0           0     0     100644  -60       `\n"), false)
	f.Add(append([]byte{0xed, 0xab, 0xee, 0xdb}, make([]byte, 200)...), true)
	f.Fuzz(func(t *testing.T, content []byte, rpm bool) {
		name := "x.deb"
		if rpm {
			name = "x.rpm"
		}
		if m, err := ReadPackageFile(write(t, name, content)); err == nil && (m.Name == "" || m.Version == "") {
			t.Errorf("read as %+v without an error", m)
		}
	})
}
