package configtest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
)

// Sources are the texts of test files, as messages quote them.
func Sources(files []*config.Test) view.Sources {
	return func(name string) []byte {
		for _, t := range files {
			if t.File == name {
				return t.Source
			}
		}
		return nil
	}
}

// Files reads the test files of a directory that a filter names, or all.
func Files(dir string, filter []string) (files []*config.Test, ds diag.List) {
	names, err := config.ListTests(os.DirFS(dir))
	if err != nil {
		return nil, run.Problems(err, "Directory cannot be read")
	}
	var known []string
	hit := map[string]bool{}
	for _, n := range names {
		shown := filepath.Join(dir, n)
		src, err := limits.ReadPath(shown, limits.MostBytes)
		if err != nil {
			return files, append(ds, run.FileProblem(shown, "File cannot be read", err)...)
		}
		t, tds := config.ParseTest(src, shown)
		short := strings.TrimSuffix(n, ".cftest.hcl")
		known = append(known, short)
		last := -1
		for i, r := range t.Runs {
			known = append(known, r.Name)
			if slices.Contains(filter, r.Name) {
				last, hit[r.Name] = i, true
			}
		}
		for _, same := range []string{n, short, shown} {
			if slices.Contains(filter, same) {
				last, hit[same] = len(t.Runs)-1, true
			}
		}
		if len(filter) > 0 {
			t.Runs = t.Runs[:last+1]
		}
		if len(filter) == 0 || last >= 0 {
			files, ds = append(files, t), append(ds, tds...)
		}
	}
	for _, name := range filter {
		if !hit[name] && !ds.HasErrors() && len(names) > 0 {
			ds = append(ds, run.Problem("No such test",
				"-filter=%s: there is no test file and no run with this name. There are: %s.", name, strings.Join(known, ", "))...)
		}
	}
	return files, ds
}
