package bundle

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"
)

func sum(text string) string {
	h := sha256.Sum256([]byte(text))
	return hex.EncodeToString(h[:])
}

// site serves texts by path, and counts what was asked for.
func site(t *testing.T, files map[string]string) (url string, asked *atomic.Int32) {
	t.Helper()
	asked = &atomic.Int32{}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		text, ok := files[r.URL.Path]
		if !ok {
			http.NotFound(w, r)
			return
		}
		http.ServeContent(w, r, "", files0, strings.NewReader(text))
	}))
	t.Cleanup(s.Close)
	return s.URL, asked
}

// save makes a bundle for a configuration with what is at paths of a site.
func save(t *testing.T, file, configuration, url string, texts ...string) {
	t.Helper()
	m, err := Make(file)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	var items []Item
	for _, text := range texts {
		got, size, err := m.Get(t.Context(), url+"/"+text, sum(text))
		if err != nil {
			t.Fatal(err)
		}
		items = append(items, Item{Kind: Download, Name: url + "/" + text, Version: "id of " + text,
			Digest: got, Size: size})
	}
	if _, err := m.Save(t.Context(), configuration, Content{Items: items}); err != nil {
		t.Fatal(err)
	}
}

func TestBundleGrows(t *testing.T) {
	url, asked := site(t, map[string]string{"/one": "one", "/two": "two", "/three": "three"})
	file := filepath.Join(t.TempDir(), "a.bundle")
	save(t, file, "apps", url, "one", "two")
	first, _ := os.ReadFile(file)
	save(t, file, "apps", url, "one", "two")
	if again, _ := os.ReadFile(file); !bytes.Equal(first, again) {
		t.Error("the same content gives another file")
	}
	save(t, file, "platform", url, "two", "three")
	if n := asked.Load(); n != 3 {
		t.Errorf("%d downloads for three files", n)
	}
	save(t, file, "apps", url, "two") // no longer needs the first one
	b, err := Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	if err := b.Check(); err != nil {
		t.Error(err)
	}
	if b.Has(sum("one")) || !b.Has(sum("two")) || !b.Has(sum("three")) || len(b.Of("apps").Items) != 1 || len(b.Of("platform").Items) != 2 || b.Of("other") != nil {
		t.Errorf("the bundle has %v for %v", b.blobs, b.Configurations())
	}
	if left, _ := filepath.Glob(file + ".*"); left != nil {
		t.Errorf("left behind: %v", left)
	}
}

func TestInterruptedDownloadContinues(t *testing.T) {
	text := strings.Repeat("0123456789", 1000)
	url, _ := site(t, map[string]string{"/long": text})
	file := filepath.Join(t.TempDir(), "a.bundle")
	m, err := Make(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(m.dir, "part-"+sum(text)), []byte(text[:9000]), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := m.Get(t.Context(), url+"/long", sum(text)); err != nil {
		t.Fatal(err)
	}
	if n := m.Got(); n != 1000 {
		t.Errorf("%d bytes were downloaded instead of the missing 1000", n)
	}
	if _, _, err := m.Get(t.Context(), url+"/long", sum("other")); err == nil || !strings.Contains(err.Error(), "expected "+sum("other")) {
		t.Errorf("another digest: %v", err)
	}
	if _, _, err := m.Get(t.Context(), url+"/none", sum("none")); !Gone(err) {
		t.Errorf("a missing file: %v", err)
	}
}

// TestSameContentAtOnce downloads what several repositories have, such as an empty list.
func TestSameContentAtOnce(t *testing.T) {
	url, _ := site(t, map[string]string{"/one": "one", "/other": "one"})
	m, err := Make(filepath.Join(t.TempDir(), "a.bundle"))
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	var g errgroup.Group
	for range 20 {
		for _, want := range []string{"", sum("one")} {
			for _, path := range []string{"/one", "/other"} {
				g.Go(func() error {
					_, _, err := m.Get(t.Context(), url+path, want)
					return err
				})
			}
		}
	}
	if err := g.Wait(); err != nil {
		t.Error(err)
	}
}

func TestUnusableFiles(t *testing.T) {
	url, _ := site(t, map[string]string{"/one": "one"})
	dir := t.TempDir()
	file := filepath.Join(dir, "a.bundle")
	save(t, file, "apps", url, "one")
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		content []byte
		want    string
	}{
		"empty":     {nil, "isn't a bundle"},
		"foreign":   {bytes.Repeat([]byte("text\n"), 1000), "isn't a bundle"},
		"truncated": {whole[:len(whole)-4*512], "is incomplete"},
		"damaged":   {bytes.Replace(whole, []byte("one\x00"), []byte("0ne\x00"), 1), "is damaged"},
	} {
		t.Run(name, func(t *testing.T) {
			at := filepath.Join(dir, name)
			if err := os.WriteFile(at, c.content, 0o600); err != nil {
				t.Fatal(err)
			}
			b, err := Open(at)
			if err == nil {
				err = b.Check()
				b.Close()
			}
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v, want %q", err, c.want)
			}
		})
	}
}

func TestProxy(t *testing.T) {
	url, _ := site(t, map[string]string{"/list": "list", "/deb": "deb"})
	file := filepath.Join(t.TempDir(), "a.bundle")
	save(t, file, "apps", url, "list", "deb")
	b, err := Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	p := newProxy(b, []Item{
		{Kind: Index, URL: "http://deb.example/debian/dists/stable/main/Packages.xz", Digest: sum("list")},
		{Kind: Package, URL: "http://deb.example/debian/pool/a_1+b_all.deb", Digest: sum("deb")},
		{Kind: Package, URL: "https://other.example/flat/x.deb", Digest: sum("deb")},
	})
	near := httptest.NewServer(p)
	defer near.Close()
	defer p.close()
	go func() { _ = p.http.Serve(p.tls) }()
	through := clientThrough(t, near.URL)
	for _, c := range []struct{ url, want string }{
		{"http://deb.example/debian/dists/stable/main/Packages.xz", "list"},
		{"http://deb.example/debian/dists/stable/main/by-hash/SHA256/" + sum("list"), "list"},
		{"http://deb.example/debian/dists/stable/main/by-hash/SHA256/" + sum("deb"), ""},
		{"http://deb.example/debian/pool/a_1%2bb_all.deb", "deb"},
		{"http://mirror.example/linux/debian/pool/a_1+b_all.deb", "deb"},
		{"https://mirror.example/linux/debian/pool/a_1+b_all.deb", "deb"},
		{"https://other.example/flat/./x.deb", "deb"},
		{"https://mirror.example/flat/x.deb", ""},
		{"http://deb.example/debian/pool/b_1_all.deb", ""},
	} {
		r, err := through.Get(c.url)
		if err != nil {
			t.Errorf("%s: %v", c.url, err)
			continue
		}
		text, _ := io.ReadAll(r.Body)
		r.Body.Close()
		if got := string(text); r.StatusCode == http.StatusOK && got != c.want || r.StatusCode != http.StatusOK && c.want != "" {
			t.Errorf("%s: %d %q, want %q", c.url, r.StatusCode, got, c.want)
		}
	}
	if missed := strings.Join(p.take(), " "); missed != "x.deb b_1_all.deb" {
		t.Errorf("missed: %s", missed)
	}
}
