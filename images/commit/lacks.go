package commit

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// objectID keeps other text from a ledger out of git's arguments.
var objectID = regexp.MustCompile(`^[0-9a-f]{40,64}$`)

// Describe adds the tree and the time to the id of a commit, if the repository around a directory has it.
func Describe(ctx context.Context, git, dir, id string) plan.Revision {
	r := plan.Revision{Commit: id}
	if !objectID.MatchString(id) {
		return r
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if out, err := run(ctx, git, dir, "rev-list", "-1", "--format=%T %ct", id, "--"); err == nil {
		_, line, _ := strings.Cut(out, "\n")
		_, _ = fmt.Sscan(line, &r.Tree, &r.Time) // they stay unknown
	}
	return r
}

// Lacks returns a function that reports whether the history of HEAD lacks a revision; nil outside a repository. The
// answer is false if git can't tell. A commit with the same files counts, as after a squash.
func Lacks(ctx context.Context, git, dir string) func(plan.Revision) bool {
	if abs, err := filepath.Abs(dir); err != nil || !inRepository(abs) {
		return nil
	}
	return func(r plan.Revision) bool { return objectID.MatchString(r.Commit) && lacks(ctx, git, dir, r) }
}

func lacks(ctx context.Context, git, dir string, r plan.Revision) bool {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	ask := func(args ...string) (string, error) { return run(ctx, git, dir, args...) }
	if _, err := ask("merge-base", "--is-ancestor", r.Commit, "HEAD"); err == nil {
		return false
	}
	if r.Tree == "" {
		if known := Describe(ctx, git, dir, r.Commit); known.Tree != "" {
			r = known
		}
	}
	// An earlier commit with the same files doesn't count: the revision may be a revert.
	since := fmt.Sprint("--max-age=", r.Time)
	trees, err := ask("rev-list", since, "--format=%T", "HEAD", "--")
	if err != nil || r.Tree != "" && strings.Contains(trees, r.Tree) {
		return false
	}
	if shallow, _ := ask("rev-parse", "--is-shallow-repository"); shallow != "true" {
		return true
	}
	// The revision may be in the part that was cut off, unless all of that is older.
	ends, err := ask("rev-list", since, "--max-parents=0", "HEAD", "--")
	return err == nil && ends == ""
}
