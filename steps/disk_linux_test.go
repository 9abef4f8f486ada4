package steps

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
)

// A full disk: what was there stays, nothing else does, and the reason is said.
func TestDiskFull(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("mounting a small file system needs root")
	}
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		small := filepath.Join(dir, "small")
		if err := os.Mkdir(small, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := syscall.Mount("tmpfs", small, "tmpfs", 0, "size=256k"); err != nil {
			t.Skipf("no file system can be mounted here: %v", err)
		}
		defer syscall.Unmount(small, 0)
		p := filepath.Join(small, "f")
		must(t, do(t, sh, dir, WriteFile{Path: p, Content: []byte("old"), Mode: 0o644}))
		for _, op := range []plan.Operation{
			WriteFile{Path: p, Content: make([]byte, 400<<10), Mode: 0o644},
			WriteFile{Path: p, Content: []byte(strings.Repeat("text\n", 100<<10)), Mode: 0o644},
			WriteFile{Path: p, Secret: secret.New(strings.Repeat("text\n", 100<<10)), Mode: 0o600},
		} {
			o := do(t, sh, dir, op)
			if o.Failed != 0 || !strings.Contains(fmt.Sprint(o.Err), "no space left on device") || mustRead(t, p) != "old" || names(t, small) != "f" {
				t.Errorf("%v\n%s\n%s", o.Err, o.Output, names(t, small))
			}
		}
		// The output of a long command is kept on that disk. The command must still reach its end.
		long := Command{Long: true, Script: "cd " + Quote(small) + `
head -c 400000 /dev/zero >copy
head -c 400000 /dev/zero >&2 && rm copy
exit 1`}
		o := do(t, sh, small, long)
		if !strings.Contains(fmt.Sprint(o.Err), "is full") || strings.Contains(names(t, small), "copy") {
			t.Errorf("a long command: %v; it left %s", o.Err, names(t, small))
		}
	})
}

// Reading leaves no trace: no time, no name, no content changes.
func TestReadingChangesNothing(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		os.WriteFile(dir+"/f", []byte("x"), 0o600)
		os.Mkdir(dir+"/d", 0o700)
		syscall.Mkfifo(dir+"/pipe", 0o600)
		snapshot := func() (s string) {
			filepath.WalkDir(dir, func(p string, d fs.DirEntry, err error) error {
				st, _ := os.Lstat(p)
				c := st.Sys().(*syscall.Stat_t)
				s += fmt.Sprint(p, st.Mode(), st.ModTime().UnixNano(), c.Ctim, "\n")
				return nil
			})
			return s
		}
		before := snapshot()
		var qs []plan.Query
		for _, n := range []string{"f", "d", "pipe", "none"} {
			qs = append(qs, File{Path: dir + "/" + n, Digest: true, Content: 10})
		}
		qs = append(qs, Listing{dir}, System{}, User{"root"}, Clock{})
		facts := askVars(t, sh, nil, nil, dir+"/ledger", qs...).Facts
		if after := snapshot(); after != before {
			t.Errorf("before\n%safter\n%s", before, after)
		}
		if f, _ := (File{Path: dir + "/pipe", Digest: true, Content: 10}).In(facts); f.Kind != Other || f.Error != "" {
			t.Errorf("%+v", f)
		}
	})
}

func TestManyFilesOnAFullDisk(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("mounting a small file system needs root")
	}
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		small := filepath.Join(dir, "small")
		os.Mkdir(small, 0o755)
		if err := syscall.Mount("tmpfs", small, "tmpfs", 0, "size=64k"); err != nil {
			t.Skipf("no file system can be mounted here: %v", err)
		}
		defer syscall.Unmount(small, 0)
		b := plan.Batch{Steps: []plan.Step{{Key: "bad", Ops: []plan.Operation{Command{Script: "exit 1"}}}}}
		for i := range 5 {
			b.Steps = append(b.Steps, plan.Step{Key: fmt.Sprint(i), Ops: []plan.Operation{plain(filepath.Join(small, fmt.Sprint(i)), strings.Repeat("x", 30<<10))}})
		}
		b.Steps[5].After = []int{0}
		out := batch(t, sh, dir, b)
		for i, o := range out[1:] {
			if i == 4 {
				if !o.Skipped {
					t.Errorf("%+v", o)
				}
			} else if o.Failed != 0 || !strings.Contains(o.Err.Error(), "nothing of 5 files was written: ") || !strings.Contains(o.Err.Error(), "no space left") {
				t.Errorf("%d: %+v", i, o)
			}
		}
		if names(t, small) != "" {
			t.Errorf("left: %s", names(t, small))
		}
	})
}
