package steps

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

// An unreadable path isn't reported as absent.
func TestUnreadableIsNotAbsent(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("becoming another user needs root")
	}
	eachShell(t, func(t *testing.T, sh []string) {
		dir, err := os.MkdirTemp("", "unreadable")
		if err != nil {
			t.Fatal(err)
		}
		defer os.RemoveAll(dir)
		p := func(n string) string { return filepath.Join(dir, n) }
		os.Chmod(dir, 0o755)
		os.Mkdir(p("closed"), 0o700)
		os.WriteFile(p("closed/f"), []byte("x"), 0o644)
		os.WriteFile(p("secret"), []byte("x"), 0o600)
		os.WriteFile(p("open"), []byte("y"), 0o644)
		os.Symlink("closed/sub", p("inward"))
		os.Symlink("loop", p("loop"))
		os.Symlink("none/sub", p("dangling"))
		var qs []plan.Query
		for _, n := range []string{"closed/f", "none", "secret", "open", "closed/none", "open/below",
			"inward/f", "loop/f", "dangling/f"} {
			qs = append(qs, File{Path: p(n), Digest: true, Content: 10})
		}
		qs = append(qs, Listing{p("closed")}, Listing{p("none")}, Listing{p("closed/sub")})
		read := func(ledger string) (plan.Reading, error) {
			m, decode := CompileRead(qs, ledger)
			var out, errs bytes.Buffer
			cmd := exec.Command(sh[0], sh[1:]...)
			cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(m.Encode(testNonce)), &out, &errs
			cmd.Dir = "/"
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
			if err := cmd.Run(); err != nil {
				t.Fatal(err, errs.String())
			}
			d := NewDecoder(testNonce, len(m.Items), nil)
			d.Stdout(out.Bytes())
			d.Stderr(errs.Bytes())
			return decode(d.Results())
		}
		r, err := read(p("none"))
		if err != nil || r.Ledger != nil || !strings.Contains(r.ReadOnly, "can't write to "+dir+"/. Set sudo = true") {
			t.Fatalf("%v %q %q", err, r.Ledger, r.ReadOnly)
		}
		os.Mkdir(p("own"), 0o777)
		os.Chmod(p("own"), 0o777)
		if r, err := read(p("own/x/ledger")); err != nil || r.ReadOnly != "" {
			t.Errorf("%v %q", err, r.ReadOnly)
		}
		for n, want := range map[string]FileFact{
			"closed/f": {Error: "Permission denied"}, "closed/none": {Error: "Permission denied"}, "none": {}, "open/below": {},
			"secret": {Kind: Regular, Error: "Permission denied"}, "open": {Kind: Regular, Content: []byte("y")},
			"inward/f": {Error: "Permission denied"}, "dangling/f": {},
			"loop/f": {Error: "Too many levels of symbolic links"},
		} {
			f, ok := File{Path: p(n), Digest: true, Content: 10}.In(r.Facts)
			if !ok || f.Kind != want.Kind || f.Error != want.Error || string(f.Content) != string(want.Content) {
				t.Errorf("%s: %+v", n, f)
			}
		}
		for n, want := range map[string]ListingFact{"closed": {Exists: true, Error: "Permission denied"}, "none": {}, "closed/sub": {Exists: true, Error: "Permission denied"}} {
			if l, ok := (Listing{p(n)}).In(r.Facts); !ok || l.Exists != want.Exists || l.Error != want.Error {
				t.Errorf("%s: %+v", n, l)
			}
		}
		for _, ledger := range []string{p("closed/ledger"), p("secret")} {
			if _, err := read(ledger); err == nil || !strings.Contains(err.Error(), "Permission denied. Set sudo = true") {
				t.Errorf("ledger %s: %v", ledger, err)
			}
		}
	})
}

func TestWithoutStat(t *testing.T) {
	needRoot(t)
	dir := t.TempDir()
	h := newFakeHost(t, nil)
	path := tools(t, h)
	os.Remove(filepath.Join(path, "stat"))
	h.env = []string{"PATH=" + path}
	os.WriteFile(filepath.Join(dir, "it's\nf"), []byte("abc"), 0o640)
	os.Mkdir(filepath.Join(dir, "d"), 0o755)
	os.Chmod(filepath.Join(dir, "d"), 0o755|os.ModeSticky|os.ModeSetgid)
	os.Symlink("d", filepath.Join(dir, "l"))
	var qs []plan.Query
	for _, n := range []string{"it's\nf", "d", "l", "none"} {
		qs = append(qs, File{Path: filepath.Join(dir, n), Digest: true, Content: 9})
	}
	facts := h.ask(t, []string{"dash"}, qs...)
	for n, w := range map[string]FileFact{"it's\nf": {Kind: Regular, Mode: 0o640, Size: 3, Content: []byte("abc")}, "d": {Kind: Dir, Mode: 0o3755}, "l": {Kind: Symlink, Mode: 0o777, Target: "d"}, "none": {}} {
		f, ok := File{Path: filepath.Join(dir, n), Digest: true, Content: 9}.In(facts)
		if !ok || f.Kind != w.Kind || f.Mode != w.Mode || f.Error != "" || f.Target != w.Target || string(f.Content) != string(w.Content) || w.Kind == Regular && (f.Size != 3 || f.Owner != "root") {
			t.Errorf("%s: %+v", n, f)
		}
	}
}

// Five hundred paths are more than one call, and none is lost.
func TestManyPaths(t *testing.T) {
	dir := t.TempDir()
	var qs []plan.Query
	for i := range 900 {
		p := filepath.Join(dir, strings.Repeat("x", i%90), string(rune('a'+i%26))+strings.Repeat("y", i/26))
		os.MkdirAll(filepath.Dir(p), 0o755)
		if i%3 > 0 {
			os.WriteFile(p, []byte(p), 0o644)
		}
		qs = append(qs, File{Path: p, Digest: true, Content: 1000})
	}
	facts := ask(t, []string{"dash"}, qs...).Facts
	for i, q := range qs {
		f, ok := q.(File).In(facts)
		if !ok || (f.Kind == Regular) != (i%3 > 0) || f.Kind == Regular && string(f.Content) != q.(File).Path {
			t.Fatalf("%d %s: %+v", i, q.Key(), f)
		}
	}
}
