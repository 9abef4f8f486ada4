package acceptance

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// Nobody can review an executable, and the history would keep each version.
func TestGitHasNoExecutable(t *testing.T) {
	names, err := exec.CommandContext(t.Context(), "git", "-C", "..", "ls-files", "-z").Output()
	if err != nil {
		t.Skipf("this isn't a Git checkout: %v", err)
	}
	for name := range strings.SplitSeq(string(names), "\x00") {
		if content, _ := os.ReadFile("../" + name); mayHoldExecutable(content) {
			t.Errorf("%s is an executable, or may contain one. Commit its source instead; see plan/programs.", name)
		}
	}
}

func TestPackedExecutablesAreFound(t *testing.T) {
	for content, want := range map[string]bool{"\x7fELF": true, "#!/bin/sh": false} {
		var tarred, zipped bytes.Buffer
		compressor := gzip.NewWriter(&tarred)
		inner := tar.NewWriter(compressor)
		inner.WriteHeader(&tar.Header{Name: "a", Size: int64(len(content))})
		io.WriteString(inner, content)
		compressor.Close()
		outer := zip.NewWriter(&zipped)
		w, _ := outer.Create("a.tar.gz")
		tarred.WriteTo(w)
		outer.Close()
		if mayHoldExecutable(zipped.Bytes()) != want {
			t.Errorf("%q: want %v", content, want)
		}
	}
}

var suspectBeginnings = []string{
	"\x7fELF", "\xcf\xfa\xed\xfe", "\xca\xfe\xba\xbe", "MZ\x90", "\x00asm", // Linux, macOS, Java, Windows, WebAssembly
	"\xfd7zXZ", "\x28\xb5\x2f\xfd", "BZh", "!<arch>", "\xed\xab\xee\xdb", // unchecked: xz, zstd, bzip2, deb, rpm
}

func mayHoldExecutable(content []byte) bool {
	within := func(r io.Reader) bool {
		inner, _ := io.ReadAll(r)
		return mayHoldExecutable(inner)
	}
	if slices.ContainsFunc(suspectBeginnings, func(s string) bool { return bytes.HasPrefix(content, []byte(s)) }) {
		return true
	}
	if r, err := gzip.NewReader(bytes.NewReader(content)); err == nil {
		return within(r)
	}
	for r := tar.NewReader(bytes.NewReader(content)); ; {
		if _, err := r.Next(); err != nil {
			break
		}
		if within(r) {
			return true
		}
	}
	r, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
	return err == nil && slices.ContainsFunc(r.File, func(f *zip.File) bool {
		inner, _ := fs.ReadFile(r, f.Name)
		return mayHoldExecutable(inner)
	})
}
