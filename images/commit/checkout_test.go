package commit

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckout(t *testing.T) {
	git, err := exec.LookPath("git")
	if err != nil {
		t.Skip("git isn't installed")
	}
	root := t.TempDir()
	shell := func(script string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
		cmd.Dir = root
		cmd.Env = append(cmd.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull, "GIT_AUTHOR_NAME=a", "GIT_COMMITTER_NAME=a",
			"GIT_AUTHOR_EMAIL=a@example.com", "GIT_COMMITTER_EMAIL=a@example.com")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return string(out)
	}
	shell(`mkdir debs; echo package >debs/mesos.deb
		git init -q -b main lib; (cd lib; echo old >module; git add .; git commit -qm old)
		git init -q -b main repo; cd repo; mkdir prod; echo old >prod/main; echo old >prod/removed
		git -c protocol.file.allow=always submodule -q add ../lib lib; git add .; git commit -qm old
		git switch -qc change; echo new >prod/main; git rm -q prod/removed; mkdir next; echo new >next/main
		(cd lib; echo new >module; git commit -qam new); git add .; git commit -qm new
		git update-ref refs/remotes/origin/far main
		echo key >>.git/info/exclude; echo secret >prod/key; echo new >prod/added`)
	const state = `cd repo; find .git -type f | sort | xargs cksum`
	before := shell(state)
	checkout := func(dir, revision string) (*Checkout, error) {
		return CheckOut(t.Context(), git, filepath.Join(root, "repo", dir), revision, t.TempDir())
	}

	main, err := checkout("prod", "main")
	if err != nil || strings.Join(main.Borrowed, " ") != "key" {
		t.Fatal(main, err)
	}
	dir := main.Dir
	for path, want := range map[string]string{"main": "old", "removed": "old", "key": "secret", "added": "",
		"../lib/module": "old", "../../debs/mesos.deb": "package"} {
		if got, _ := os.ReadFile(filepath.Join(dir, path)); strings.TrimSpace(string(got)) != want {
			t.Errorf("%s has %q, want %q", path, got, want)
		}
	}
	if info, err := os.Lstat(filepath.Join(dir, "key")); err != nil || !info.Mode().IsRegular() {
		t.Errorf("a build couldn't copy an untracked file: %v", err)
	}
	// Images take their time from the commit.
	if last, doubt := Last(t.Context(), git, dir); last.ID+"\n" != shell("git -C repo rev-parse main") {
		t.Errorf("the checkout is at %q: %s", last.ID, doubt)
	}
	if shell(state) != before {
		t.Error("the repository has changed")
	}
	if main.Ahead || main.MovedFrom != "" {
		t.Errorf("main is behind, and in its place: %+v", main)
	}
	for _, c := range [][3]string{{"prod", "far", "Write origin/far"}, {"prod", "--all", "has no commit"},
		{"next", "main", "doesn't exist there"}} {
		if _, err := checkout(c[0], c[1]); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s in %s: %v", c[0], c[1], err)
		}
	}

	shell(`cd repo; git switch -q main; git commit -q --allow-empty -m later; git switch -qc move HEAD~
		mkdir envs; git mv prod envs/prod`)
	moved, err := checkout("envs/prod", "main")
	if err != nil || moved.MovedFrom != "prod" || !moved.Ahead {
		t.Fatalf("after a move on a branch that is behind: %+v, %v", moved, err)
	}
	if got, _ := os.ReadFile(filepath.Join(moved.Dir, "main")); string(got) != "old\n" {
		t.Errorf("the moved directory had %q", got)
	}
}
