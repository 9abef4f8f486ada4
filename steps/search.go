package steps

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// Search asks for regular files in a directory tree: a few examples for each path that is Depth
// levels below Dir. It may read the whole tree, so only plans that put these files at risk ask it.
type Search struct {
	Dir   string
	Depth int
	// After limits it to files that arrived or changed after this one, if this one exists. Python's
	// caches don't count then. If it is a TreeMark, files that its TreeFiles lacks count too.
	After string
	// Local finds nothing on a network file system.
	Local bool
}

func (q Search) Key() string {
	return fmt.Sprintf("search:%d:%v:%q:%s", q.Depth, q.Local, q.After, q.Dir)
}

func (q Search) In(f plan.Facts) (SearchFact, bool) { return fact[SearchFact](q, f) }

// SearchFact answers Search with sorted, absolute paths. A directory that can't be read counts as a file.
type SearchFact struct{ Files []string }

// Holders returns the paths at Depth that have files.
func (q Search) Holders(f plan.Facts) (paths []string) {
	found, _ := q.In(f)
	for _, file := range found.Files {
		parts := strings.Split(strings.TrimPrefix(strings.TrimPrefix(file, q.Dir), "/"), "/")
		paths = append(paths, path.Join(q.Dir, path.Join(parts[:min(q.Depth, len(parts))]...)))
	}
	return slices.Compact(paths)
}

func (r *reader) compileSearches() {
	for _, q := range asked[Search](r) {
		script := "cf_search" + words([]string{q.Dir, fmt.Sprint(q.Depth), q.After, flag(q.Local)})
		r.add("the files in "+q.Dir, script, func(res Result, out *plan.Reading) error {
			var found SearchFact
			for line := range strings.SplitSeq(strings.ToValidUTF8(string(res.Stdout), "?"), "\n") {
				if strings.HasPrefix(line, q.Dir) {
					found.Files = append(found.Files, path.Clean(line))
				}
			}
			if res.Status != 0 {
				found.Files = append(found.Files, q.Dir)
			}
			slices.Sort(found.Files)
			found.Files = slices.Compact(found.Files)
			out.Facts[q.Key()] = found
			return nil
		})
	}
}
