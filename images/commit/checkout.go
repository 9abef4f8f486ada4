package commit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// checkoutLimit is how long git may take to write the files of a commit.
const checkoutLimit = 10 * time.Minute

// ErrNoDirectory says that a directory is newer than a revision.
var ErrNoDirectory = errors.New("the directory doesn't exist there")

// Checkout is a revision in a directory of its own.
type Checkout struct {
	// Dir is the counterpart of the directory that it was made for.
	Dir string
	// Top is the counterpart of the top of the repository.
	Top string
	// Borrowed are the files of the work tree that it has too, relative to that directory.
	Borrowed []string
	// MovedFrom is the place of that directory in the revision, if Git sees that it has moved since.
	MovedFrom string
	// Ahead says that the revision has commits that the work tree lacks.
	Ahead bool

	git, original string
}

// CheckOut writes a revision of the repository around a directory below the empty directory into. The repository
// doesn't change, and no hook runs.
//
// Git lacks some files that the revision needs, such as packages and keys. So the checkout borrows the files that Git
// ignores, and has links to everything beside the repository.
func CheckOut(ctx context.Context, git, dir, revision, into string) (*Checkout, error) {
	ctx, cancel := context.WithTimeout(ctx, checkoutLimit)
	defer cancel()
	dir, err := filepath.Abs(dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return nil, err
	}
	if !inRepository(dir) {
		return nil, fmt.Errorf("%s isn't in a Git repository", dir)
	}
	top, err := run(ctx, git, dir, "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, err
	}
	id, err := resolve(ctx, git, top, revision)
	if err != nil {
		return nil, err
	}
	c := &Checkout{Dir: filepath.Join(into, dir), Top: filepath.Join(into, top), git: git, original: dir}
	if within, _ := filepath.Rel(top, dir); within != "." { // both are absolute
		if _, err := run(ctx, git, top, "cat-file", "-e", id+":"+within); err != nil {
			if c.MovedFrom = c.origin(ctx, top, id, within); c.MovedFrom == "" {
				return nil, ErrNoDirectory
			}
			c.Dir = filepath.Join(c.Top, c.MovedFrom)
		}
	}
	base, err := run(ctx, git, top, "merge-base", id, "HEAD")
	c.Ahead = err == nil && base != id // a shallow clone may not know
	if err := c.write(ctx, top, id, c.Top); err != nil {
		return nil, err
	}
	for inner := top; inner != filepath.Dir(inner); inner = filepath.Dir(inner) {
		entries, _ := os.ReadDir(filepath.Dir(inner)) // the configuration may not be allowed to read it either
		for _, e := range entries {
			if path := filepath.Join(filepath.Dir(inner), e.Name()); e.Name() != ".git" {
				_ = os.Symlink(path, filepath.Join(into, path)) // it fails for the way to the checkout itself
			}
		}
	}
	return c, nil
}

// origin returns the directory of a revision from which files have moved into another, "" if there is none. A
// directory that still has files of their type hasn't moved, but given some away.
func (c *Checkout) origin(ctx context.Context, top, id, dir string) string {
	renames, _ := run(ctx, c.git, top, "diff-index", "--name-status", "--find-renames", "--diff-filter=R", "-z", id)
	for rename := range slices.Chunk(strings.Split(renames, "\x00"), 3) {
		if len(rename) < 3 || filepath.Dir(rename[2]) != dir {
			continue
		}
		old, kind := filepath.Dir(rename[1]), filepath.Ext(rename[1])
		left, _ := os.ReadDir(filepath.Join(top, old))
		if !slices.ContainsFunc(left, func(e os.DirEntry) bool { return filepath.Ext(e.Name()) == kind }) {
			return old
		}
	}
	return ""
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
	return "", fmt.Errorf("this clone has no commit %s. Check the name, or fetch it; "+
		"a shallow clone needs git fetch --unshallow", revision)
}

// write makes a linked work tree that the repository at top doesn't know of; see gitrepository-layout(5).
func (c *Checkout) write(ctx context.Context, top, id, tree string) error {
	git := c.git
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
		if err := c.write(ctx, filepath.Join(top, path), sub, filepath.Join(tree, path)); err != nil {
			return fmt.Errorf("submodule %s: %w", path, err)
		}
	}
	ignored, err := run(ctx, git, top, "ls-files", "--others", "--ignored", "--exclude-standard", "-z")
	for path := range strings.SplitSeq(ignored, "\x00") {
		if _, absent := os.Lstat(filepath.Join(tree, path)); err != nil || absent == nil {
			continue
		}
		shown, _ := filepath.Rel(c.original, filepath.Join(top, path)) // both are absolute
		c.Borrowed = append(c.Borrowed, shown)
		err = duplicate(filepath.Join(top, path), filepath.Join(tree, path))
	}
	return err
}

// duplicate gives a file a second name, unless the revision has a file in place of its directory. A build can't follow
// a symbolic link out of its context, so that is only for what isn't a regular file.
func duplicate(from, to string) error {
	info, err := os.Lstat(from)
	if err != nil {
		return err
	}
	if os.MkdirAll(filepath.Dir(to), 0o755) != nil {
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
