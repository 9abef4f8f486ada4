package configtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/images/commit"
	"github.com/clusterform/clusterform/plan/diag"
)

// versions are the other configurations that the runs of a file name in from.
type versions struct {
	// dirs lacks those in which the configuration doesn't exist yet.
	dirs map[string]string
	// checkouts has the temporary directory of each commit, and tops the top of the repository in it.
	checkouts, tops map[string]string
	notes           []string
}

// NamesDirectory reports whether the value of from is a path. No revision of Git begins like one.
func NamesDirectory(from string) bool { return strings.HasPrefix(from, ".") || filepath.IsAbs(from) }

// find checks the commits out. dir has the configuration beside the file.
func (v *versions) find(ctx context.Context, dir string, runs []*config.TestRun) diag.List {
	v.dirs, v.checkouts, v.tops = map[string]string{}, map[string]string{}, map[string]string{}
	for _, r := range runs {
		from := r.From.Text
		if from == "" || v.dirs[from] != "" || v.checkouts[from] != "" {
			continue
		}
		var err error
		switch {
		case filepath.IsAbs(from):
			v.dirs[from] = from
		case NamesDirectory(from):
			v.dirs[from] = filepath.Join(dir, from)
		default:
			v.dirs[from], err = v.checkOut(ctx, dir, from)
		}
		if errors.Is(err, commit.ErrNoDirectory) && r.IfPossible {
			delete(v.dirs, from)
			continue
		}
		if err == nil {
			_, err = os.Stat(v.dirs[from])
		}
		if err != nil {
			return within(r, diag.Errorf(r.From.Range, "Other version can't be read", "clusterform can't read %s: %s. "+
				"To name a directory, begin its path with ./, ../ or /.", from, run.Reason(err)))
		}
	}
	return nil
}

func (v *versions) checkOut(ctx context.Context, dir, revision string) (string, error) {
	into, err := os.MkdirTemp("", "clusterform-test-")
	if err != nil {
		return "", err
	}
	v.checkouts[revision] = into
	c, err := commit.CheckOut(ctx, "git", dir, revision, into)
	if err != nil {
		return "", err
	}
	v.tops[revision] = c.Top
	if c.Borrowed != nil {
		// Those of the configuration's own directory come first.
		slices.SortStableFunc(c.Borrowed, func(a, b string) int { return strings.Count(a, "/") - strings.Count(b, "/") })
		v.note("%s gets the files that Git ignores from the working tree, so their changes aren't tested: %s.",
			revision, diag.Listed(c.Borrowed, 6))
	}
	if c.MovedFrom != "" {
		v.note("%s has this configuration in %s.", revision, c.MovedFrom)
	}
	if c.Ahead {
		v.note("%s has commits that this branch lacks, so the test undoes them. Merge or rebase first.", revision)
	}
	return c.Dir, nil
}

// lacks reports whether the version of a run wasn't checked out.
func (v *versions) lacks(r *config.TestRun) bool {
	return r.From.Text != "" && v.dirs[r.From.Text] == ""
}

// variables returns variables whose files are those of another version. They are relative to the configuration in
// home. A commit goes without a file that it lacks, because that file is part of the change.
func (v *versions) variables(from, home string, vars []eval.Var) (own []eval.Var) {
	for _, given := range vars {
		relative, err := filepath.Rel(absolute(home), absolute(given.File))
		if given.File == "" || err != nil {
			own = append(own, given)
			continue
		}
		counterpart := filepath.Join(v.dirs[from], relative)
		if _, err := os.Stat(counterpart); err == nil {
			given.File = counterpart
		} else if !NamesDirectory(from) {
			v.note("%s doesn't have %s, so it goes without these variables.", from, given.File)
			continue
		}
		own = append(own, given)
	}
	return own
}

// asInWorkingTree rewrites the paths in a commit's checkout, such as path.module. home has the configuration.
func (v *versions) asInWorkingTree(from, home string) *strings.Replacer {
	root := v.checkouts[from]
	if root == "" {
		return strings.NewReplacer()
	}
	up, _ := filepath.Rel(v.dirs[from], root) // both are absolute
	return strings.NewReplacer(root, strings.TrimSuffix(filepath.Join(absolute(home), up), "/"))
}

// note adds a note, once.
func (v *versions) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(v.notes, text) {
		v.notes = append(v.notes, text)
	}
}

func (v *versions) remove() {
	for _, dir := range v.checkouts {
		_ = os.RemoveAll(dir) // it is among the temporary files
	}
}

// named returns a result whose errors name the files of commits as Git does: main:prod/apps.cf.hcl. Files
// outside the repository get their own paths.
func (v *versions) named(r view.TestResult) view.TestResult {
	for revision, top := range v.tops {
		root, label := v.checkouts[revision], revision+":"
		short := strings.NewReplacer(top+"/", label, root+"/", "/")
		for i, d := range r.Diagnostics {
			r.Diagnostics[i].Detail = short.Replace(d.Detail)
			if d.Subject != nil {
				at := *d.Subject
				at.File = short.Replace(at.File)
				r.Diagnostics[i].Subject = &at
			}
		}
		sources := r.Sources
		r.Sources = func(name string) []byte {
			if rest, own := strings.CutPrefix(name, label); own {
				return sources(top + "/" + rest)
			}
			if text := sources(name); text != nil {
				return text
			}
			return sources(root + name)
		}
	}
	return r
}
