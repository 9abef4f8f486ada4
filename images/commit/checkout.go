package commit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// checkoutLimit is how long git may take to write the files of a commit.
const checkoutLimit = 10 * time.Minute

// Checkout writes a revision of the repository around a directory below the empty directory into, and returns that
// directory's counterpart there. The repository doesn't change, and no hook runs.
//
// Git lacks some files that the revision needs, such as packages and keys. So the checkout also has those untracked
// files that share accepts, and links to everything beside the repository.
func Checkout(ctx context.Context, git, dir, revision, into string, share func(path string) bool) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, checkoutLimit)
	defer cancel()
	dir, err := filepath.Abs(dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return "", err
	}
	if !inRepository(dir) {
		return "", fmt.Errorf("%s isn't in a Git repository", dir)
	}
	top, err := run(ctx, git, dir, "rev-parse", "--show-toplevel")
	if err != nil {
		return "", err
	}
	id, err := resolve(ctx, git, top, revision)
	if err != nil {
		return "", err
	}
	if err := checkOut(ctx, git, top, id, filepath.Join(into, top), share); err != nil {
		return "", err
	}
	if _, err := os.Stat(filepath.Join(into, dir)); err != nil {
		return "", fmt.Errorf("the directory %s doesn't exist in %s", strings.TrimPrefix(dir, top+"/"), revision)
	}
	for inner := top; inner != filepath.Dir(inner); inner = filepath.Dir(inner) {
		entries, _ := os.ReadDir(filepath.Dir(inner)) // the configuration may not be allowed to read it either
		for _, e := range entries {
			if path := filepath.Join(filepath.Dir(inner), e.Name()); e.Name() != ".git" {
				_ = os.Symlink(path, filepath.Join(into, path)) // it fails for the way to the checkout itself
			}
		}
	}
	return filepath.Join(into, dir), nil
}

// resolve returns the id of a revision's commit.
func resolve(ctx context.Context, git, dir, revision string) (string, error) {
	find := func(name string) (string, error) {
		return run(ctx, git, dir, "rev-parse", "-q", "--verify", "--end-of-options", name+"^{commit}")
	}
	if id, err := find(revision); err == nil {
		return id, nil
	}
	if _, err := find("origin/" + revision); err == nil {
		return "", fmt.Errorf("this clone has no branch %s. Write origin/%[1]s", revision)
	}
	return "", fmt.Errorf("this clone has no commit %s. Check the name, or fetch it with git fetch", revision)
}

// checkOut makes a linked work tree that the repository at top doesn't know of; see gitrepository-layout(5).
func checkOut(ctx context.Context, git, top, id, tree string, share func(path string) bool) error {
	common, err := run(ctx, git, top, "rev-parse", "--git-common-dir")
	if err != nil {
		return err
	}
	if !filepath.IsAbs(common) {
		common = filepath.Join(top, common)
	}
	own := filepath.Join(tree, ".git")
	err = errors.Join(os.MkdirAll(own, 0o700),
		os.WriteFile(filepath.Join(own, "HEAD"), []byte(id+"\n"), 0o600),
		os.WriteFile(filepath.Join(own, "commondir"), []byte(common+"\n"), 0o600))
	if err != nil {
		return err
	}
	_, err = run(ctx, git, tree, "--git-dir="+own, "--work-tree="+tree, "-c", "core.hooksPath="+os.DevNull,
		"read-tree", "--no-recurse-submodules", "--reset", "-u", "HEAD")
	if err != nil {
		return err
	}
	entries, err := run(ctx, git, top, "ls-tree", "-r", "-d", "-z", id)
	if err != nil {
		return err
	}
	for entry := range strings.SplitSeq(entries, "\x00") {
		kind, path, _ := strings.Cut(entry, "\t")
		sub, isSubmodule := strings.CutPrefix(kind, "160000 commit ")
		if _, absent := os.Lstat(filepath.Join(top, path, ".git")); !isSubmodule || absent != nil {
			continue
		}
		if err := checkOut(ctx, git, filepath.Join(top, path), sub, filepath.Join(tree, path), share); err != nil {
			return fmt.Errorf("submodule %s: %w", path, err)
		}
	}
	untracked, err := run(ctx, git, top, "ls-files", "--others", "-z")
	for path := range strings.SplitSeq(untracked, "\x00") {
		if err == nil && path != "" && share(path) {
			err = duplicate(filepath.Join(top, path), filepath.Join(tree, path))
		}
	}
	return err
}

// duplicate gives a file a second name, unless the revision has something there. A build can't follow a symbolic link
// out of its context, so that is only for what isn't a regular file.
func duplicate(from, to string) error {
	info, err := os.Lstat(from)
	if err != nil {
		return err
	}
	if _, err := os.Lstat(to); err == nil || os.MkdirAll(filepath.Dir(to), 0o755) != nil {
		return nil
	}
	switch {
	case os.Link(from, to) == nil:
		return nil
	case !info.Mode().IsRegular():
		return os.Symlink(from, to)
	}
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, info.Mode())
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Close())
}
