package steps

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// Each run keeps its copies apart from those of others. Writing a ledger drops the copies that it
// doesn't refer to, unless it refers to some that an older release kept.
func TestCopiesOfRuns(t *testing.T) {
	eachShell(t, func(t *testing.T, shell []string) {
		dir := t.TempDir()
		paths, file := testPaths(dir), filepath.Join(dir, "f")
		write := func(run, content string, copies ...string) {
			t.Helper()
			op := WriteFile{Path: file, Content: []byte(content), Mode: 0o644, Backup: true}
			b := plan.Batch{Ledger: []byte("{}"), Into: run, Copies: copies, Steps: []plan.Step{{Key: "x", Ops: []plan.Operation{op}}}}
			m, decode, err := CompileBatch(b, paths)
			if err != nil {
				t.Fatal(err)
			}
			must(t, decode(send(t, shell, m))[0])
		}
		back := func(run, want string) {
			t.Helper()
			if must(t, do(t, shell, dir, Restore{Path: file, From: run})); mustRead(t, file) != want {
				t.Errorf("%q comes back from %q, want %q", mustRead(t, file), run, want)
			}
		}
		must(t, do(t, shell, dir, WriteFile{Path: file, Content: []byte("0"), Mode: 0o644}))
		write("", "1") // as an older release does
		write("r2", "2", "", "r2")
		write("r2", "3", "", "r2")
		back("", "0")
		back("r2", "1")
		write("r3", "4", "r2", "r3")
		if got := names(t, paths.Backup); got != "r2 r3" {
			t.Errorf("kept: %s", got)
		}
		write("r4", "5")
		if got := names(t, paths.Backup); got != "r4" {
			t.Errorf("kept: %s", got)
		}
		back("r4", "4")
	})
}

func TestHolds(t *testing.T) {
	file := FileFact{Kind: Regular, ModTime: time.Unix(1700000000, 5), Size: 5, Mode: 0o640, Owner: "u", Group: "g", Digest: "a"}
	with := func(change func(*FileFact)) FileFact {
		f := file
		change(&f)
		return f
	}
	later := with(func(f *FileFact) { f.ModTime = f.ModTime.Add(time.Second) })
	recorded := PathAs("/f", file)
	undigested := plan.ReplacedObject{Was: recorded.Was}
	for _, c := range []struct {
		name string
		t    plan.ReplacedObject
		f    FileFact
		want bool
	}{
		{"written again", recorded, later, true},
		{"other mode", recorded, with(func(f *FileFact) { f.Mode = 0o600 }), true},
		{"other content of the same time and size", recorded, with(func(f *FileFact) { f.Digest = "b" }), false},
		{"absent", recorded, FileFact{}, false},
		{"no digest", undigested, file, true},
		{"no digest, another time", undigested, later, false},
		{"link", PathAs("/f", FileFact{Kind: Symlink, Target: "a/b/c/d"}), FileFact{Kind: Symlink, Target: "a/b/c/d"}, true},
		{"directory of an older release", plan.ReplacedObject{Was: "directory"}, FileFact{Kind: Dir}, false},
	} {
		if Holds(c.t, c.f) != c.want {
			t.Errorf("%s: want %v", c.name, c.want)
		}
	}
	if PathAs("/f", later).Digest == recorded.Digest {
		t.Error("the digest shows that two hosts have the same file")
	}
	if f := ParseFileState(recorded.Was); f.Kind != Regular || f.Mode != 0o640 || f.Owner != "u" || f.Group != "g" {
		t.Errorf("read back: %+v", f)
	}
}
