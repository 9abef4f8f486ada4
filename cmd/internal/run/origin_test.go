package run

import (
	"os/exec"
	"path/filepath"
	"testing"
)

func TestOriginOfClones(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	dir := t.TempDir()
	setup := exec.Command("sh", "-ec", `
		for name in ssh https other; do git init -q $name; mkdir -p $name/shop/deploy $name/blog/deploy; done
		git -C ssh remote add origin git@example.com:ops/platform.git
		git -C https remote add origin https://ci:token@example.com/ops/platform
		git -C other remote add origin https://example.com/web/platform`)
	setup.Dir = dir
	if out, err := setup.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	first := originOf(t.Context(), filepath.Join(dir, "ssh/shop/deploy"))
	for path, same := range map[string]bool{
		"https/shop/deploy": true,
		"ssh/blog/deploy":   false,
		"other/shop/deploy": false,
	} {
		got := originOf(t.Context(), filepath.Join(dir, path))
		if (got.Repository == first.Repository) != same || got.Path == first.Path {
			t.Errorf("%s has the origin %+v, and the first clone %+v", path, got, first)
		}
	}
}
