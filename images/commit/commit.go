// Package commit tells what git knows of a directory: the last commit that touched it, and
// where the repository comes from. It changes no repository and fetches nothing. Start reading at
// Last.
package commit

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/limits"
)

// Commit is the last one that touched a directory.
type Commit struct {
	ID   string
	Time int64 // seconds since 1970
}

// patience is how long git may take to look through the history.
const patience = 20 * time.Second

// Last asks the program git for the last commit that touched a directory. It returns the zero
// Commit if there is none or it isn't known. doubt says why another checkout of the same commit
// may give another answer; "" means that none can. Settings of the user or of the repository make
// no difference.
func Last(ctx context.Context, git, dir string) (c Commit, doubt string) {
	if !inRepository(dir) {
		return c, ""
	}
	if git == "" {
		return c, "git isn't installed here"
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	ask := func(args ...string) (string, error) { return run(ctx, git, dir, args...) }
	shallow, err := ask("rev-parse", "--git-path", "shallow")
	if err != nil {
		return c, err.Error()
	}
	out, err := ask("rev-list", "-1", "--timestamp", "HEAD", "--", ".")
	if err != nil {
		if _, none := ask("rev-parse", "-q", "--verify", "HEAD"); none != nil && ctx.Err() == nil {
			return c, "" // there is no commit yet
		}
		return c, err.Error()
	}
	at, id, ok := strings.Cut(out, " ")
	if !ok {
		return c, ""
	}
	if c.Time, err = strconv.ParseInt(at, 10, 64); err != nil {
		return Commit{}, "git answers with " + strconv.Quote(out)
	}
	c.ID = id
	if !filepath.IsAbs(shallow) {
		shallow = filepath.Join(dir, shallow)
	}
	if ends, err := limits.ReadSmall(shallow); err == nil && slices.Contains(strings.Fields(string(ends)), id) {
		return c, "this clone is shallow and may lack the commit. Run \"git fetch --unshallow\""
	}
	return c, ""
}

// Head returns the commit that is checked out around a directory, "" if git can't tell, and whether
// tracked files differ from it.
func Head(ctx context.Context, git, dir string) (id string, modified bool) {
	if abs, err := filepath.Abs(dir); err != nil || !inRepository(abs) {
		return "", false
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	out, err := run(ctx, git, dir, "--no-optional-locks", "status", "--porcelain=v2", "--branch", "--untracked-files=no")
	for line := range strings.Lines(out) {
		if oid, ok := strings.CutPrefix(line, "# branch.oid "); ok {
			id = strings.TrimSpace(oid)
		}
		modified = modified || !strings.HasPrefix(line, "#")
	}
	if err != nil || id == "(initial)" {
		return "", false
	}
	return id, modified
}

// CheckedOut returns the commit of the work tree that begins at a directory, "" if none does or git can't tell.
func CheckedOut(ctx context.Context, git, dir string) string {
	if _, err := os.Lstat(filepath.Join(dir, ".git")); err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	// With --git-dir, it also reads a clone of another user, as in the containers of CI.
	id, _ := run(ctx, git, dir, "--git-dir=.git", "rev-parse", "-q", "--verify", "HEAD")
	return id
}

// Uncommitted returns the paths below a directory that are changed, untracked or ignored. Those of whole directories
// end with a slash. If git can't tell, that is all of the directory.
func Uncommitted(ctx context.Context, git, dir string) []string {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	changed, err := run(ctx, git, dir, "--no-optional-locks", "diff", "-z", "--name-only", "--relative", "HEAD")
	others, also := run(ctx, git, dir, "ls-files", "-z", "--others", "--directory", "--no-empty-directory")
	if err != nil || also != nil {
		return []string{"./"}
	}
	return strings.FieldsFunc(changed+others, func(r rune) bool { return r == 0 })
}

func run(ctx context.Context, git, dir string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, git, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "GIT_NO_LAZY_FETCH=1") // a partial clone would fetch a missing commit
	out, err := cmd.Output()
	if ctx.Err() != nil {
		err = fmt.Errorf("git took longer than %s", patience)
	}
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		first, more, _ := strings.Cut(string(failed.Stderr), "\n")
		err = fmt.Errorf("git can't read the repository (%s)", strings.TrimSpace(first))
		for line := range strings.Lines(more) {
			if command, ok := strings.CutPrefix(line, "\tgit "); ok { // what git itself advises
				err = fmt.Errorf("%w. Run \"git %s\"", err, strings.TrimSpace(command))
			}
		}
	}
	return strings.TrimSpace(string(out)), err
}

// Source is where the repository of a directory comes from, as a browser opens it: without
// the user, the password and the port of its remote "origin". It is "" where there is none,
// or only a path.
func Source(ctx context.Context, git, dir string) string {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	remote, err := run(ctx, git, dir, "config", "--get", "remote.origin.url")
	if err != nil {
		return ""
	}
	return page(remote)
}

// Place names an absolute directory in the same way in all clones of its repository: by the Source,
// or else the first commit, and the path within. It is "" if git can't tell.
func Place(ctx context.Context, git, dir string) string {
	if !inRepository(dir) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	within, err := run(ctx, git, dir, "rev-parse", "--show-prefix")
	repository := Source(ctx, git, dir)
	if err == nil && repository == "" {
		repository, err = run(ctx, git, dir, "rev-list", "--first-parent", "--max-parents=0", "HEAD")
	}
	if err != nil {
		return ""
	}
	return repository + "//" + within
}

func page(remote string) string {
	if !strings.Contains(remote, "://") {
		host, path, ok := strings.Cut(remote, ":") // git@example.com:team/web.git
		if !ok || strings.Contains(host, "/") {
			return ""
		}
		remote = "ssh://" + host + "/" + strings.TrimPrefix(path, "/")
	}
	u, err := url.Parse(remote)
	if err != nil || u.Hostname() == "" {
		return ""
	}
	out := url.URL{Scheme: "https", Host: u.Hostname(), Path: strings.TrimSuffix(strings.TrimSuffix(u.Path, "/"), ".git")}
	if u.Scheme == "http" || u.Scheme == "https" {
		out.Scheme, out.Host = u.Scheme, u.Host
	}
	return out.String()
}

// inRepository reports whether a directory belongs to the work tree of a repository.
func inRepository(dir string) bool {
	for {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return true
		}
		up := filepath.Dir(dir)
		if up == dir {
			return false
		}
		dir = up
	}
}
