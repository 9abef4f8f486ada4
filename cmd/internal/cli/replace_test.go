package cli

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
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
