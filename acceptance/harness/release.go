package harness

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
)

// ErrNoCommit is the error of BuildRelease in a shallow clone or an archive of the source.
var ErrNoCommit = errors.New("the history of this checkout lacks the commit")

// BuildRelease returns the clusterform of an earlier commit. It is built once for all runs on this machine.
func BuildRelease(ctx context.Context, root, commit string) (string, error) {
	if exec.CommandContext(ctx, "git", "-C", root, "cat-file", "-e", commit).Run() != nil {
		return "", fmt.Errorf("%w %s", ErrNoCommit, commit)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "clusterform-acceptance", commit)
	if binary, err := exec.LookPath(filepath.Join(dir, "clusterform")); err == nil {
		return binary, nil
	}
	const unpack = `mkdir -p "$2" && git -C "$0" archive "$1" | tar -x -C "$2"`
	source := filepath.Join(dir, "source")
	defer os.RemoveAll(source)
	cmd := exec.CommandContext(ctx, "sh", "-c", unpack, root, commit, source)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("unpacking %s: %w\n%s", commit, err, out)
	}
	if err := lockToOwnGo(ctx, source); err != nil {
		return "", fmt.Errorf("building the programs of %s: %w", commit, err)
	}
	return Build(ctx, source, dir)
}

// lockToOwnGo lets the releases 0.3.0 and 0.4.0 build their programs for hosts and images on this machine. They only
// accept the bytes in a lock file, which one patch release of Go makes.
func lockToOwnGo(ctx context.Context, source string) error {
	file := filepath.Join(source, "plan/programs/built/lock.json")
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var locks map[string]map[string]any
	if err := cmp.Or(err, json.Unmarshal(text, &locks)); err != nil {
		return err
	}
	for _, lock := range locks {
		lock["toolchain"], lock["files"] = runtime.Version(), map[string]struct{}{runtime.GOARCH: {}}
	}
	text, _ = json.Marshal(locks) // it was JSON
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "-C", source, "run", "./cmd/internal/generate", "-lock")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}
