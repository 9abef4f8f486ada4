package harness

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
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
	return Build(ctx, source, dir)
}
