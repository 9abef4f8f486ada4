package shards

import (
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// window is how much older than HEAD a commit of the same landing can be. A clean clone doesn't
// know which commits were tested before, and one landing brings many.
const window = 4 * time.Hour

// A Checkout is the project's directory, with or without a git history.
type Checkout string

func (c Checkout) git(args ...string) (string, error) {
	out, err := exec.Command("git", append([]string{"-C", string(c)}, args...)...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("git %s: %s", args[0], strings.TrimSpace(string(exit.Stderr)))
	}
	return strings.TrimSpace(string(out)), err
}

// Turn is the position in the rotation: the number of commits, so that the next commit gets the
// next shard. A shallow clone uses the commit's hash, and a directory without git counts as one commit.
func (c Checkout) Turn() int {
	if shallow, _ := c.git("rev-parse", "--is-shallow-repository"); shallow == "false" {
		count, _ := c.git("rev-list", "--count", "HEAD")
		if n, err := strconv.Atoi(count); err == nil {
			return n
		}
	}
	if hash, err := c.git("rev-parse", "HEAD"); err == nil {
		n, _ := strconv.ParseInt(hash[:7], 16, 32) // a hash is hexadecimal
		return int(n)
	}
	return 1
}

// Base is the commit before the landing: where the branch left its upstream if it is ahead, and
// otherwise the last commit outside the window. It is empty if the history doesn't reach it.
func (c Checkout) Base() string {
	head, err := c.git("log", "-1", "--format=%H %ct")
	if err != nil {
		return ""
	}
	hash, committed, _ := strings.Cut(head, " ")
	if fork, err := c.git("merge-base", "HEAD", "@{upstream}"); err == nil && fork != hash {
		return fork
	}
	seconds, _ := strconv.ParseInt(committed, 10, 64) // %ct is a number
	before := time.Unix(seconds, 0).Add(-window).Format(time.RFC3339)
	base, _ := c.git("rev-list", "-1", "--first-parent", "--before="+before, "HEAD")
	return base
}

// Since compares the working tree with a commit.
func (c Checkout) Since(base string) (Change, error) {
	changed, err := c.git("diff", "--name-only", "--no-renames", "-z", "--end-of-options", base, "--")
	if err != nil {
		return Change{}, err
	}
	untracked, err := c.git("ls-files", "-z", "--others", "--exclude-standard")
	if err != nil {
		return Change{}, err
	}
	all, err := c.git("ls-files", "-z")
	isEnd := func(r rune) bool { return r == 0 }
	return Change{strings.FieldsFunc(changed+untracked, isEnd), strings.FieldsFunc(all, isEnd), c.Turn()}, err
}
