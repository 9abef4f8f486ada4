package steps

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/sample"
)

// seenHost is a directory with files whose digests an apply has noted.
type seenHost struct {
	dir, ledger, counted string
	env                  []string
	files                []string
	seen                 DigestCache
}

// newSeenHost has a sha256sum that lists what it reads.
func newSeenHost(t *testing.T, sh []string, programs map[string]string, names ...string) *seenHost {
	t.Helper()
	all := map[string]string{"sha256sum": `shift; for f; do printf '%s\n' "${f##*/}" >>"$LOG"; done; exec /usr/bin/sha256sum -- "$@"`}
	maps.Copy(all, programs)
	f := newFakeHost(t, all)
	if err := exec.Command("sh", "-c", Library("cf_times")+`cf_times "$1"`, "sh", f.root).Run(); err != nil {
		t.Skip("digests aren't noted for the file system of the temporary directory")
	}
	h := &seenHost{dir: f.root, ledger: f.root + "/state/c/ledger.json", counted: f.root + "/log", env: f.env}
	f.write(t, "state/c/ledger.json", "{}", 0o600)
	for _, n := range names {
		h.files = append(h.files, filepath.Join(h.dir, n))
	}
	h.apply(t, sh)
	for _, n := range names {
		f.write(t, n, "content of "+n, 0o644)
	}
	for h.apply(t, sh) < len(names) {
		// The clock of the host hasn't moved on since they were written.
	}
	return h
}

func (h *seenHost) queries() []plan.Query {
	var qs []plan.Query
	for i, f := range h.files {
		q := File{Path: f, Digest: true}
		if i%2 == 0 { // its digest is found out in another way
			q.Content, q.Unless = 100, strings.Repeat("0", 64)
		}
		qs = append(qs, q)
	}
	return qs
}

// apply reads as an apply does, and returns how many digests it noted.
func (h *seenHost) apply(t *testing.T, sh []string) int {
	t.Helper()
	m, decode := h.seen.CompileRead(h.queries(), h.ledger)
	if _, err := decode(send(t, sh, m, h.env...)); err != nil {
		t.Fatal(err)
	}
	if script := h.seen.Note(h.ledger); script != "" {
		if r := send(t, sh, Message{Items: []Item{{Script: script}}}, h.env...)[0]; r.Status != 0 {
			t.Fatal(show(r))
		}
	}
	return len(h.seen.files)
}

// plan checks the digests that a plan gets, and returns the names of the files that it read.
func (h *seenHost) plan(t *testing.T, sh []string) string {
	t.Helper()
	os.Remove(h.counted)
	m, decode := CompileRead(h.queries(), h.ledger)
	r, err := decode(send(t, sh, m, h.env...))
	if err != nil {
		t.Fatal(err)
	}
	for _, q := range h.queries() {
		f, _ := q.(File).In(r.Facts)
		content, err := os.ReadFile(q.(File).Path)
		if err != nil {
			t.Fatal(err)
		}
		if sum := sha256.Sum256(content); f.Digest != hex.EncodeToString(sum[:]) {
			t.Errorf("%s: the digest is %q, and the content %q", q.Key(), f.Digest, content)
		}
	}
	read, _ := os.ReadFile(h.counted)
	names := strings.Split(strings.TrimSpace(string(read)), "\n")
	slices.Sort(names)
	return strings.Join(names, " ")
}

func TestUnchangedFilesAreNotReadAgain(t *testing.T) {
	sample.Omit(t)
	replace := func(t *testing.T, path, content string) {
		t.Helper()
		was, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, was.ModTime(), was.ModTime()); err != nil {
			t.Fatal(err)
		}
	}
	list := func(h *seenHost) string { return listOfDigests(h.ledger) }
	for _, c := range []struct {
		name   string
		change func(t *testing.T, h *seenHost)
		read   string
	}{
		{"nothing changed", func(*testing.T, *seenHost) {}, ""},
		{"same size and modification time", func(t *testing.T, h *seenHost) { replace(t, h.files[1], "CONTENT OF b") }, "b"},
		{"another file with the same name", func(t *testing.T, h *seenHost) {
			replace(t, h.files[2], "content of B")
			if err := os.Rename(h.files[2], h.files[1]); err != nil {
				t.Fatal(err)
			}
			replace(t, h.files[0], "a")
			if err := os.Link(h.files[0], h.files[2]); err != nil {
				t.Fatal(err)
			}
		}, "a b it's | $(x)"},
		{"a file that wasn't asked for before", func(t *testing.T, h *seenHost) {
			h.files = append([]string{h.dir + "/0"}, h.files...)
			if err := os.WriteFile(h.files[0], nil, 0o644); err != nil {
				t.Fatal(err)
			}
		}, "0"},
		{"the host was restarted", func(t *testing.T, h *seenHost) {
			text, err := os.ReadFile(list(h))
			if err != nil {
				t.Fatal(err)
			}
			text[0] ^= 1
			if err := os.WriteFile(list(h), text, 0o600); err != nil {
				t.Fatal(err)
			}
		}, "a b it's | $(x)"},
		{"no list", func(t *testing.T, h *seenHost) { os.Remove(list(h)) }, "a b it's | $(x)"},
		{"an empty list", func(t *testing.T, h *seenHost) { os.Truncate(list(h), 0) }, "a b it's | $(x)"},
		{"half a list", func(t *testing.T, h *seenHost) {
			text, err := os.ReadFile(list(h))
			if err != nil {
				t.Fatal(err)
			}
			// The restart, the first file, and part of the second.
			part := strings.Join(strings.SplitAfter(string(text), "\n")[:3], "")
			if err := os.WriteFile(list(h), []byte(part[:len(part)-5]), 0o600); err != nil {
				t.Fatal(err)
			}
		}, "b it's | $(x)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			eachShell(t, func(t *testing.T, sh []string) {
				for _, awk := range []string{"awk", "busybox awk"} {
					program, err := exec.LookPath(strings.Fields(awk)[0])
					if err != nil {
						continue
					}
					h := newSeenHost(t, sh, map[string]string{"awk": "exec " + program + awk[len(strings.Fields(awk)[0]):] + ` "$@"`}, "a", "b", "it's | $(x)")
					c.change(t, h)
					if got := h.plan(t, sh); got != c.read {
						t.Errorf("%s: read %q, want %q", awk, got, c.read)
					}
				}
			})
		})
	}
}

// Another program may still be writing to a file that it has changed just now.
func TestFilesThatOthersChangeAreReadAgain(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newSeenHost(t, sh, nil, "a", "b")
		h.seen = DigestCache{} // the next apply finds them
		if n := h.apply(t, sh); n != 0 {
			t.Errorf("%d files were noted that somebody else has just written", n)
		}
	})
}

func TestOpenSSLReadsLargeFiles(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed")
	}
	for name, c := range map[string]struct {
		size     int64
		programs map[string]string
		want     string // the files that sha256sum reads
	}{
		"small":         {9_999_999, nil, "a b c d"},
		"large":         {10_000_000, nil, ""},
		"OpenSSL fails": {10_000_000, map[string]string{"openssl": "echo usage; exit 1"}, "a b c d"},
	} {
		sh := []string{"sh"}
		h := newSeenHost(t, sh, c.programs, "a", "b", "c d")
		if err := errors.Join(os.Truncate(h.files[0], c.size), os.Remove(listOfDigests(h.ledger))); err != nil {
			t.Fatal(err)
		}
		if got := h.plan(t, sh); got != c.want {
			t.Errorf("%s: sha256sum has read %q", name, got)
		}
	}
}
