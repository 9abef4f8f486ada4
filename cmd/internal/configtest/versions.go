package configtest

import (
	"context"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/images/commit"
	"github.com/clusterform/clusterform/plan/diag"
)

// versions are the other configurations that the runs of a file name in from.
type versions struct {
	dirs map[string]string
	// checkouts has the temporary directory of each commit.
	checkouts map[string]string
}

// NamesDirectory reports whether the value of from is a path. No revision of Git begins like one.
func NamesDirectory(from string) bool { return strings.HasPrefix(from, ".") || filepath.IsAbs(from) }

// find checks the commits out. dir has the configuration beside the file.
func (v *versions) find(ctx context.Context, dir string, runs []*config.TestRun) diag.List {
	v.dirs, v.checkouts = map[string]string{}, map[string]string{}
	for _, r := range runs {
		from := r.From.Text
		if from == "" || v.dirs[from] != "" {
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
	// A configuration file that isn't committed yet belongs to the change.
	return commit.Checkout(ctx, "git", dir, revision, into, func(untracked string) bool {
		return !config.IsConfigFile(path.Base(untracked))
	})
}

func (v *versions) remove() {
	for _, dir := range v.checkouts {
		_ = os.RemoveAll(dir) // it is among the temporary files
	}
}

// named returns a result whose errors name the files of commits as Git does: main:apps.cf.hcl.
func (v *versions) named(r view.TestResult) view.TestResult {
	for revision := range v.checkouts {
		dir, label := v.dirs[revision]+"/", revision+":"
		for i, d := range r.Diagnostics {
			r.Diagnostics[i].Detail = strings.ReplaceAll(d.Detail, dir, label)
			if d.Subject != nil && strings.HasPrefix(d.Subject.File, dir) {
				at := *d.Subject
				at.File = label + strings.TrimPrefix(at.File, dir)
				r.Diagnostics[i].Subject = &at
			}
		}
		sources := r.Sources
		r.Sources = func(name string) []byte {
			if rest, own := strings.CutPrefix(name, label); own {
				name = dir + rest
			}
			return sources(name)
		}
	}
	return r
}
