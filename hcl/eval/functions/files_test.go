package functions

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"

	"github.com/clusterform/clusterform/hcl/guard"
)

// TestGitCommit reads what labels of images are made of, and never the token of a remote.
func TestGitCommit(t *testing.T) {
	git, err := exec.LookPath("git")
	if err != nil {
		t.Skip("git is missing")
	}
	dir := t.TempDir()
	for _, args := range []string{"init -q", "remote add origin https://me:token@git.example.com/team/web.git", "-c user.name=a -c user.email=a@example.com commit -q --allow-empty -m one", "add f", "-c user.name=a -c user.email=a@example.com commit -q -m two"} {
		if err := os.WriteFile(dir+"/f", nil, 0o644); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(git, strings.Fields(args)...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GIT_COMMITTER_DATE=2024-01-01T01:00:00+01:00")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v\n%s", args, err, out)
		}
	}
	files := NewFiles()
	ctx := &hcl.EvalContext{Functions: Table(Env{Dir: dir, Files: files})}
	for attribute, want := range map[string]string{"created": "2024-01-01T00:00:00Z", "source": "https://git.example.com/team/web"} {
		if got := eval(t, ctx, `gitcommit(".").`+attribute).AsString(); got != want {
			t.Errorf("%s is %q, want %q", attribute, got, want)
		}
	}
	if got := eval(t, ctx, `length(gitcommit(".").revision)`); got.AsBigFloat().String() != "40" {
		t.Errorf("revision has %v characters", got)
	}
	if len(files.Read()) != 1 {
		t.Errorf("a saved plan does not notice another commit: %v", files.Read())
	}
}

func TestLargeFiles(t *testing.T) {
	dir := t.TempDir()
	for name, size := range map[string]int64{"large": guard.MostText + 1, "huge": 3 << 30} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.WriteFile(path, nil, 0o644), os.Truncate(path, size)); err != nil {
			t.Fatal(err)
		}
	}
	e := Env{Dir: dir, Files: NewFiles()}
	if _, err := e.read("huge"); err == nil || !strings.Contains(err.Error(), "limit of 256 MB") {
		t.Errorf("read: got %v", err)
	}
	zeros := make([]byte, guard.MostText+1)
	want := md5.Sum(zeros)
	for range 2 {
		if got, err := e.digest("large", "md5", md5.New()); err != nil || !bytes.Equal(got, want[:]) {
			t.Errorf("digest: got %x, %v; want %x", got, err, want)
		}
	}
	if read := e.Files.Read(); len(read) != 1 || read[0].Digest != fmt.Sprintf("%x", sha256.Sum256(zeros)) {
		t.Errorf("the configuration's digest would cover %v", read)
	}
}
