package steps

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
)

// awkward are names that a careless rendering breaks.
var awkward = []string{"plain", "with space", "it's", `quo"te`, "new\nline", "*", "?[a]", "-rf", `back\slash`, "tab\there", "$HOME", "`id`", "ümlaut", "\xff\xfe", " lead", "trail ", "#x", "~", "a|b", "==> x <==", "!"}

func allBytes() []byte {
	b := make([]byte, 0, 512)
	for i := range 256 {
		b = append(b, byte(i))
	}
	return append(b, b...)
}

func TestWriteThenRead(t *testing.T) {
	needRoot(t)
	contents := map[string][]byte{
		"empty": {}, "text": []byte("a line\n"), "no newline": []byte("a"), "newlines": []byte("\n\n\n"),
		"bytes": allBytes(), "nul": {0}, "percent": []byte("%s %d \\n \\000 $x `y` ' '' \""), "zeros": make([]byte, 5000),
		"heading": []byte("\n==> /dev/null <==\n"), "big": bytes.Repeat([]byte("0123456789abcde\n"), 20000),
	}
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		for name, content := range contents {
			p := filepath.Join(dir, name)
			must(t, do(t, sh, dir, WriteFile{Path: p, Content: content, Mode: 0o640, Owner: "root", Group: "root"}))
			if got := mustRead(t, p); got != string(content) {
				t.Errorf("%s: written %d bytes, found %d: %.100q", name, len(content), len(got), got)
			}
			q := File{Path: p, Digest: true, Content: 1 << 20}
			f, ok := q.In(ask(t, sh, q).Facts)
			sum := sha256.Sum256(content)
			if !ok || f.Kind != Regular || f.Mode != 0o640 || f.Owner != "root" || f.Group != "root" || f.Error != "" || f.Truncated ||
				f.Size != int64(len(content)) || f.Digest != hex.EncodeToString(sum[:]) || !bytes.Equal(f.Content, content) {
				t.Errorf("%s: %+v", name, f)
			}
		}
		if left := names(t, dir); strings.Contains(left, "clusterform-tmp") {
			t.Errorf("left behind: %s", left)
		}
	})
}

// Content travels only where the digest is not the expected one.
func TestContentUnless(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		sum := func(text string) string {
			h := sha256.Sum256([]byte(text))
			return hex.EncodeToString(h[:])
		}
		names := append([]string{"gone", "dir"}, awkward...)
		os.Mkdir(filepath.Join(dir, "dir"), 0o755)
		var qs []plan.Query
		for i, n := range names {
			p := filepath.Join(dir, n)
			if i >= 2 {
				os.WriteFile(p, []byte("in "+n), 0o644)
			}
			q := File{Path: p, Digest: true, Content: 100, Unless: sum("in " + n)}
			if i%2 == 1 {
				q.Unless = sum("something else")
			}
			qs = append(qs, q)
		}
		// Another question about the same file wants it in any case.
		both := qs[4].(File)
		both.Unless = ""
		facts := ask(t, sh, append(qs, both)...).Facts
		for i, q := range qs {
			q := q.(File)
			f, ok := q.In(facts)
			want := "in " + names[i]
			switch {
			case i < 2:
				want = ""
			case q.Unless == sum(want):
				if !ok || len(f.Content) > 0 || f.Truncated || f.Digest != sum(want) || f.Size != int64(len(want)) {
					t.Errorf("%q, as expected: %+v", names[i], f)
				}
				continue
			}
			if !ok || string(f.Content) != want || f.Truncated || f.Error != "" || want != "" && f.Digest != sum(want) {
				t.Errorf("%q, not as expected: %+v", names[i], f)
			}
		}
		if f, _ := both.In(facts); string(f.Content) != "in "+names[4] {
			t.Errorf("in any case: %+v", f)
		}
	})
}

func TestAwkwardNames(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		var ops []plan.Operation
		var qs []plan.Query
		for _, n := range awkward {
			p := filepath.Join(dir, n)
			ops = append(ops, WriteFile{Path: p, Content: []byte("in " + n), Mode: 0o600, Backup: true})
			qs = append(qs, File{Path: p, Digest: true, Content: 100}, File{Path: p + "-absent", Digest: true, Content: 100})
		}
		must(t, do(t, sh, dir, ops...))
		if err := os.Symlink("to\nnowhere ", filepath.Join(dir, "link")); err != nil {
			t.Fatal(err)
		}
		qs = append(qs, File{Path: filepath.Join(dir, "link")}, File{Path: dir}, File{Path: filepath.Join(dir, "plain", "below")}, Listing{Path: dir}, Listing{Path: filepath.Join(dir, "none")})
		facts := ask(t, sh, qs...).Facts
		for _, n := range awkward {
			p := filepath.Join(dir, n)
			f, _ := File{Path: p, Digest: true, Content: 100}.In(facts)
			sum := sha256.Sum256([]byte("in " + n))
			if f.Kind != Regular || string(f.Content) != "in "+n || f.Error != "" || f.Digest != hex.EncodeToString(sum[:]) {
				t.Errorf("%q: %+v", n, f)
			}
			if a, ok := (File{Path: p + "-absent", Digest: true, Content: 100}).In(facts); !ok || a.Kind != Absent || a.Error != "" {
				t.Errorf("%q absent: %+v", n, a)
			}
		}
		if f, _ := (File{Path: filepath.Join(dir, "link")}).In(facts); f.Kind != Symlink || f.Target != "to\nnowhere " {
			t.Errorf("link: %+v", f)
		}
		if f, _ := (File{Path: dir}).In(facts); f.Kind != Dir {
			t.Errorf("directory: %+v", f)
		}
		if f, ok := (File{Path: filepath.Join(dir, "plain", "below")}).In(facts); !ok || f.Kind != Absent || f.Error != "" {
			t.Errorf("below a file: %+v", f)
		}
		l, _ := Listing{Path: dir}.In(facts)
		got := map[string]Kind{}
		for _, e := range l.Entries {
			got[e.Name] = e.Kind
		}
		for _, n := range awkward {
			if got[n] != Regular {
				t.Errorf("%q is listed as %q", n, got[n])
			}
		}
		if !l.Exists || got["link"] != Symlink || got["state"] != Dir || len(got) != len(awkward)+2 {
			t.Errorf("list: %+v", l)
		}
		if l, ok := (Listing{Path: filepath.Join(dir, "none")}).In(facts); !ok || l.Exists || l.Error != "" {
			t.Errorf("no directory: %+v", l)
		}
	})
}

func TestSecretFile(t *testing.T) {
	needRoot(t)
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		p := filepath.Join(dir, "s")
		must(t, do(t, sh, dir, WriteFile{Path: p, Secret: secret.New("it's\x00 secret\n"), Mode: 0o400}))
		if got := mustRead(t, p); got != "it's\x00 secret\n" {
			t.Errorf("%q", got)
		}
		if st, _ := os.Stat(p); st.Mode().Perm() != 0o400 {
			t.Errorf("mode %v", st.Mode())
		}
	})
}

// What was in a directory before is kept as a whole, and comes back over what is there.
func TestCopyAll(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, nil)
		flags, kept := h.root+"/etc/flags", h.root+"/state/c/original/x"
		h.write(t, "etc/flags/quorum", "1", 0o644)
		h.write(t, "etc/flags/?no-logger", "", 0o600)
		h.write(t, "etc/flags/attributes/rack", "r1", 0o644)
		keep := CopyAll{From: flags, To: kept, IfAbsent: true}
		must(t, h.do(t, sh, keep, CopyAll{From: h.root + "/missing", To: h.root + "/also-missing", IfAbsent: true}))
		h.write(t, "etc/flags/quorum", "2", 0o644)
		must(t, h.do(t, sh, keep, Remove{Path: flags + "/attributes", Recursive: true}, Remove{Path: flags + "/?no-logger"},
			CopyAll{From: kept, To: flags}, CopyAll{From: h.root + "/missing", To: h.root + "/also-missing"}))
		for name, want := range map[string]string{"quorum": "1", "?no-logger": "", "attributes/rack": "r1"} {
			if got := mustRead(t, flags+"/"+name); got != want {
				t.Errorf("%s: %q, want %q", name, got, want)
			}
		}
		dir, err := os.Stat(flags + "/attributes")
		secret, err2 := os.Stat(flags + "/?no-logger")
		if err != nil || err2 != nil || dir.Mode().Perm() != 0o755 || secret.Mode().Perm() != 0o600 {
			t.Errorf("%v %v %v %v", dir, err, secret, err2)
		}
		if private, err := os.Stat(h.root + "/state/c/original"); err != nil || private.Mode().Perm() != 0o700 {
			t.Errorf("%v %v", private, err)
		}
		if _, err := os.Stat(h.root + "/also-missing"); err == nil {
			t.Error("something was made of nothing")
		}
	})
}
