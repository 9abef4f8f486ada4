package fetch

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/ulikunitz/xz"

	"github.com/clusterform/clusterform/plan/diag"
)

// entry is one of an archive: a file unless it says something else.
type entry struct {
	name, text string
	link       string
	kind       byte
}

var module = []entry{
	{name: "./"}, {name: "./main.cf.hcl", text: "locals {}\n"}, {name: "./sub/", kind: tar.TypeDir},
	{name: "./sub/main.cf.hcl", text: "# sub\n"}, {name: "./sub/link", link: "../main.cf.hcl", kind: tar.TypeSymlink},
	{name: "./sub/hard", link: "./main.cf.hcl", kind: tar.TypeLink}, {name: "./sub/gone", link: "nowhere", kind: tar.TypeSymlink},
}

func tarOf(t *testing.T, entries []entry) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, e := range entries {
		h := &tar.Header{Name: e.name, Linkname: e.link, Typeflag: e.kind, Size: int64(len(e.text)), Mode: 0o644}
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

func zipOf(t *testing.T, entries []entry) []byte {
	t.Helper()
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for _, e := range entries {
		h := &zip.FileHeader{Name: e.name}
		h.SetMode(0o644)
		switch e.kind {
		case tar.TypeLink:
			continue // ZIP has none
		case tar.TypeSymlink:
			h.SetMode(os.ModeSymlink | 0o777)
			e.text = e.link
		case tar.TypeDir:
			h.SetMode(os.ModeDir | 0o755)
		}
		f, err := w.CreateHeader(h)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(f, e.text); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func packed(t *testing.T, plain []byte, pack func(io.Writer) io.WriteCloser) []byte {
	t.Helper()
	var b bytes.Buffer
	w := pack(&b)
	if _, err := w.Write(plain); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func sumOf(b []byte) string {
	h := sha256.Sum256(b)
	return hex.EncodeToString(h[:])
}

// said returns a store, and the messages that it shows to users.
func said(dir string) (*Store, *[]string) {
	var lines []string
	return New(dir, func(s string) { lines = append(lines, s) }, nil), &lines
}

func serve(t *testing.T, content []byte) string {
	t.Helper()
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(content) }))
	t.Cleanup(srv.Close)
	return srv.URL + "/m"
}

func refused(t *testing.T, ds diag.List, summary string, parts ...string) {
	t.Helper()
	if len(ds) != 1 || ds[0].Summary != summary {
		t.Fatalf("got %v, want %s", ds, summary)
	}
	for _, p := range parts {
		if !strings.Contains(ds[0].Detail, p) {
			t.Errorf("%q is missing in: %s", p, ds[0].Detail)
		}
	}
}

func nothingIn(t *testing.T, dir string) {
	t.Helper()
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("something was left: %v", left)
	}
}

func TestArchiveKinds(t *testing.T) {
	plain := tarOf(t, module)
	for kind, content := range map[string][]byte{
		"tar":  plain,
		"zip":  zipOf(t, module[1:]),
		"gzip": packed(t, plain, func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) }),
		"xz": packed(t, plain, func(w io.Writer) io.WriteCloser {
			x, err := xz.NewWriter(w)
			if err != nil {
				t.Fatal(err)
			}
			return x
		}),
	} {
		t.Run(kind, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "modules")
			srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(content) }))
			src := Source{URL: srv.URL, Sub: "sub", Pin: sumOf(content)}
			s, lines := said(dir)
			tree, ds := s.Fetch(t.Context(), src)
			if ds != nil || len(*lines) == 0 {
				t.Fatal(ds, *lines)
			}
			if b, err := os.ReadFile(filepath.Join(tree.Dir, "sub", "link")); err != nil || string(b) != "locals {}\n" {
				t.Errorf("through a link: %q %v", b, err)
			}
			// Another run has the module even without the server.
			srv.Close()
			s, lines = said(dir)
			if again, ds := s.Fetch(t.Context(), src); ds != nil || again != tree || len(*lines) != 0 {
				t.Errorf("without a network: %v %v %v", again, ds, *lines)
			}
			if left, _ := os.ReadDir(dir); len(left) != 1 {
				t.Errorf("more than the module is left: %v", left)
			}
		})
	}
}

func TestArchiveRefused(t *testing.T) {
	tests := []struct {
		name, part string
		entries    []entry
	}{
		{"up", "outside", []entry{{name: "../x", text: "x"}}},
		{"absolute", "outside", []entry{{name: "/tmp/x", text: "x"}}},
		{"detour", "outside", []entry{{name: "a/../../x", text: "x"}}},
		{"absolute link", "its link l points outside", []entry{{name: "l", link: "/etc/passwd", kind: tar.TypeSymlink}}},
		{"link up", "its link a/l points outside", []entry{{name: "a/l", link: "../../../x", kind: tar.TypeSymlink}}},
		{"through a link", "escapes", []entry{{name: "l", link: "..", kind: tar.TypeSymlink}, {name: "l/x", text: "x"}}},
		{"hard link up", "escapes", []entry{{name: "l", link: "../../x", kind: tar.TypeLink}}},
		{"pipe", "neither a file, a directory nor a link", []entry{{name: "p", kind: tar.TypeFifo}}},
		{"large", "larger than the limit for modules", []entry{{name: "a", text: strings.Repeat("a", 600)}, {name: "b", text: strings.Repeat("b", 600)}}},
		{"many", "more files", []entry{{name: "a"}, {name: "b"}, {name: "c"}, {name: "d"}}},
		{"none", "neither a tar archive", nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			content := tarOf(t, tt.entries)
			if tt.entries == nil {
				content = []byte("no archive\n")
			}
			around := t.TempDir()
			s, _ := said(filepath.Join(around, "modules"))
			s.bounds = bounds{download: 1 << 20, bytes: 1000, files: 3}
			_, ds := s.Fetch(t.Context(), Source{URL: serve(t, content), Sub: ".", Pin: sumOf(content)})
			refused(t, ds, "Module cannot be unpacked", tt.part)
			nothingIn(t, filepath.Join(around, "modules"))
			if left, _ := os.ReadDir(around); len(left) != 1 {
				t.Errorf("something was written outside: %v", left)
			}
		})
	}
}

func TestDownloadRefused(t *testing.T) {
	content := zipOf(t, module[1:])
	url := serve(t, content)
	s, _ := said(t.TempDir())
	_, ds := s.Fetch(t.Context(), Source{URL: url, Sub: ".", Pin: digest1})
	refused(t, ds, "Digest mismatch", sumOf(content), digest1)
	_, ds = s.Fetch(t.Context(), Source{URL: url, Sub: "."})
	refused(t, ds, "Module is not pinned", `sha256 = "`+sumOf(content)+`"`)

	s.bounds.download = 10
	_, ds = s.Fetch(t.Context(), Source{URL: url, Sub: ".", Pin: sumOf(content)})
	refused(t, ds, "Module cannot be fetched", "larger than the limit for modules")
	s.bounds.download = 1 << 20

	answers := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "ops" || password != "s3same-open" || r.URL.Query().Get("token") != "t0ken-of-mine" {
			t.Errorf("asked by %s %s for %s", user, password, r.URL)
		}
		if r.URL.Path == "/page" {
			_, _ = io.WriteString(w, "<!DOCTYPE html><html>")
			return
		}
		http.NotFound(w, r)
	}))
	with := strings.Replace(answers.URL, "://", "://ops:s3same-open@", 1)
	_, ds = s.Fetch(t.Context(), Source{URL: with + "/x?token=t0ken-of-mine", Sub: ".", Pin: digest1})
	refused(t, ds, "Module cannot be fetched", "404 Not Found", answers.URL+"/x")
	_, ds = s.Fetch(t.Context(), Source{URL: with + "/page?token=t0ken-of-mine", Sub: ".", Pin: digest1})
	refused(t, ds, "Digest mismatch", "web page")
	answers.Close()
	_, ds = s.Fetch(t.Context(), Source{URL: with + "/x?token=t0ken-of-mine", Sub: ".", Pin: digest1})
	refused(t, ds, "Module cannot be fetched", "Fetching ", "refused")
	if strings.Contains(ds[0].Detail, "s3same") || strings.Contains(ds[0].Detail, "t0ken") {
		t.Errorf("a secret is in %s", ds[0].Detail)
	}
	nothingIn(t, s.dir)
}

func TestNetrc(t *testing.T) {
	file := filepath.Join(t.TempDir(), "netrc")
	if err := os.WriteFile(file, []byte("machine a.example.com login machine password one\nmachine b.example.com\n  login b account x\n  password two\ndefault login any password three\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("NETRC", file)
	for host, want := range map[string]string{"a.example.com": "machine one", "b.example.com": "b two", "c.example.com": "any three"} {
		if login, password, ok := netrc(host); login+" "+password != want || !ok {
			t.Errorf("%s: %s %s %v", host, login, password, ok)
		}
	}
	content := zipOf(t, module[1:])
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "three" {
			http.Error(w, "", http.StatusUnauthorized)
			return
		}
		_, _ = w.Write(content)
	}))
	defer srv.Close()
	s, _ := said(t.TempDir())
	src := Source{URL: srv.URL, Sub: ".", Pin: sumOf(content)}
	if _, ds := s.Fetch(t.Context(), src); ds != nil {
		t.Error(ds)
	}
	t.Setenv("NETRC", os.DevNull)
	s, _ = said(t.TempDir())
	_, ds := s.Fetch(t.Context(), src)
	refused(t, ds, "Module cannot be fetched", "401 Unauthorized", "~/.netrc")
}

func TestInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	srv := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done()
	}))
	defer srv.Close()
	s, _ := said(t.TempDir())
	_, ds := s.Fetch(ctx, Source{URL: srv.URL, Sub: ".", Pin: digest1})
	if refused(t, ds, "Interrupted"); ds[0].Kind != diag.Interrupted {
		t.Errorf("kind %v", ds[0].Kind)
	}
	nothingIn(t, s.dir)
}

// A module that was changed in the cache no longer matches its pin.
func TestChangedInCache(t *testing.T) {
	content := zipOf(t, module[1:])
	src := Source{URL: serve(t, content), Sub: ".", Pin: sumOf(content)}
	dir := t.TempDir()
	s, _ := said(dir)
	tree, ds := s.Fetch(t.Context(), src)
	if ds != nil {
		t.Fatal(ds)
	}
	file := filepath.Join(tree.Dir, "main.cf.hcl")
	if err := os.WriteFile(file, []byte("locals { }\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	s, lines := said(dir)
	if _, ds := s.Fetch(t.Context(), src); ds != nil || len(*lines) == 0 {
		t.Errorf("%v %v", ds, *lines)
	}
	if b, _ := os.ReadFile(file); string(b) != "locals {}\n" {
		t.Errorf("the file is still %q", b)
	}
}

func TestRunsAtATime(t *testing.T) {
	content := zipOf(t, module[1:])
	src := Source{URL: serve(t, content), Sub: ".", Pin: sumOf(content)}
	dir := t.TempDir()
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			s, _ := said(dir)
			if tree, ds := s.Fetch(t.Context(), src); ds != nil || !intact(filepath.Dir(tree.Dir)) {
				t.Errorf("one of several: %v", ds)
			}
		})
	}
	wg.Wait()
	if left, _ := os.ReadDir(dir); len(left) != 1 {
		t.Errorf("more than the module is left: %v", left)
	}
}

func TestNoModuleThere(t *testing.T) {
	content := zipOf(t, []entry{{name: "top/vpc/main.cf.hcl"}, {name: "top/dns/main.cf.hcl"}, {name: "top/dns/sub/main.cf.hcl"}, {name: "top/dns/x.cf.hcl"}, {name: "empty/x"}})
	s, _ := said(t.TempDir())
	for sub, part := range map[string]string{".": "At its top", "top/vcp": "Did you mean //top/vpc?", "empty": "There are modules in: top/dns, top/dns/sub, top/vpc."} {
		_, ds := s.Fetch(t.Context(), Source{URL: serve(t, content), Sub: sub, Pin: sumOf(content)})
		refused(t, ds, "No module there", part)
	}
}
