package linux

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"testing"

	"github.com/google/rpmpack"

	"github.com/clusterform/clusterform/providers/providertest/arfile"
)

func TestPackageFileContent(t *testing.T) {
	const name, text = "/usr/bin/mesos-init-wrapper", "#!/bin/sh\n"
	var data bytes.Buffer
	z := gzip.NewWriter(&data)
	w := tar.NewWriter(z)
	for n, body := range map[string]string{"./etc/x": "x", "." + name: text} {
		if err := w.WriteHeader(&tar.Header{Name: n, Mode: 0o755, Size: int64(len(body))}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write([]byte(body)); err != nil {
			t.Fatal(err)
		}
	}
	if w.Close() != nil || z.Close() != nil {
		t.Fatal("the archive cannot be written")
	}
	packed := arfile.Deb(arfile.Member{Name: "data.tar.gz", Content: data.Bytes()})
	files := map[string]string{"deb": write(t, "x.deb", packed)}
	for _, kind := range []string{"gzip", "xz", "zstd"} {
		r, err := rpmpack.NewRPM(rpmpack.RPMMetaData{Name: "mesos", Version: "1.11.0", Release: "1", Arch: "x86_64", Compressor: kind})
		if err != nil {
			t.Fatal(err)
		}
		r.AddFile(rpmpack.RPMFile{Name: "/etc/x", Body: []byte("x"), Mode: 0o644})
		r.AddFile(rpmpack.RPMFile{Name: name, Body: []byte(text), Mode: 0o755})
		var b bytes.Buffer
		if err := r.Write(&b); err != nil {
			t.Fatal(err)
		}
		files["rpm "+kind] = write(t, "x.rpm", b.Bytes())
	}
	for kind, file := range files {
		if got, err := PackageFileContent(file, name); err != nil || string(got) != text {
			t.Errorf("%s: %q, %v", kind, got, err)
		}
		if got, err := PackageFileContent(file, "/usr/bin/other"); err != nil || got != nil {
			t.Errorf("%s: a file that it does not have is %q, %v", kind, got, err)
		}
	}
}
