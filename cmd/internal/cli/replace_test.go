package cli

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/clusterform/clusterform/hcl/write"
)

func TestReplaceFileKeepsOwner(t *testing.T) {
	file := filepath.Join(t.TempDir(), "a.cf.hcl")
	if err := os.WriteFile(file, []byte("old"), 0o640); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(file, 1234, 1235); err != nil {
		t.Skip("only root can give a file away")
	}
	if err := replaceFile(file, []byte("new"), 0o644); err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	if own := info.Sys().(*syscall.Stat_t); own.Uid != 1234 || own.Gid != 1235 || info.Mode() != 0o640 || info.Size() != 3 {
		t.Errorf("%d:%d %v", own.Uid, own.Gid, info.Mode())
	}
}

func TestFailedRewriteChangesNoFile(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("a.cf.hcl", []byte("old"), 0o644); err != nil {
		t.Fatal(err)
	}
	files := []write.File{{Name: "a.cf.hcl", Content: "new"}, {Name: "missing/b.cf.hcl"}, {Name: write.SecretsFile}}
	if ds := new(app).saveFiles(files); !ds.HasErrors() {
		t.Fatal("a file in a missing directory was accepted")
	}
	text, _ := os.ReadFile("a.cf.hcl")
	if left, _ := filepath.Glob("*"); len(left) != 1 || string(text) != "old" {
		t.Errorf("the files are %q, and a.cf.hcl has %q", left, text)
	}
}
