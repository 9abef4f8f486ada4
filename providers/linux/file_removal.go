package linux

import (
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Parents are the directories that were made for the files of a claim, the deepest first.
type Parents []steps.Listing

// ParentsOf returns none unless the claim has made its own.
func ParentsOf(c plan.Claim, files ...string) (dirs Parents) {
	if c.Data["parents"] != "true" || c.Adopted {
		return nil
	}
	for _, dir := range slices.Backward(providers.SortedSet(providers.Map(files, path.Dir))) {
		if !systemDirs[dir] {
			dirs = append(dirs, steps.Listing{Path: dir})
		}
	}
	return dirs
}

// Queries are those of Leftover.
func (dirs Parents) Queries() []plan.Query {
	return providers.Map(dirs, func(dir steps.Listing) plan.Query { return dir })
}

// Remove removes those that are empty by then.
func (dirs Parents) Remove() []plan.Operation {
	return providers.Map(dirs, func(dir steps.Listing) plan.Operation {
		return steps.Remove{Path: dir.Path, OnlyEmpty: true}
	})
}

// Leftover is the removal of files that are gone already. It only forgets them: a later removal of the same run may
// have emptied a directory, which mustn't fail the verification of this one.
func (dirs Parents) Leftover(f plan.Facts) plan.Change {
	isEmpty := func(dir steps.Listing) bool { in, _ := dir.In(f); return in.Exists && len(in.Entries) == 0 }
	if !slices.ContainsFunc(dirs, isEmpty) {
		return plan.NoChange()
	}
	return plan.Change{Action: plan.Forget, Why: []string{"it is gone, and its directory is empty"}, Ops: dirs.Remove()}
}

// removeFile restores the original if one was kept. Otherwise it removes the file, and the
// directory that was made for it once that is empty.
func removeFile(c plan.Orphan) plan.Spec {
	file, original := steps.File{Path: c.ID, Digest: true}, steps.File{Digest: true}
	r := providers.Removal{Asks: []plan.Query{file}}
	if before(c.Claim) && c.Data["original"] != "" {
		original.Path = c.Data["original"]
		r.Asks = append(r.Asks, original)
	}
	if c.Leaving.Moved && !wasSecret(c) {
		r.Asks = append(r.Asks, formerText(c))
	}
	parents := ParentsOf(c.Claim, c.ID)
	r.Asks = append(r.Asks, parents.Queries()...)
	r.Decide = func(f plan.Facts) plan.Change {
		have, _ := file.In(f)
		was, _ := original.In(f)
		switch {
		case original.Path != "" && was.Kind != steps.Absent && have.Kind != steps.Dir:
			if alike(have, was) {
				return plan.NoChange()
			}
			return plan.Change{
				Why: []string{"it is no longer declared; the " + string(was.Kind) + " that was there before is " +
					"restored"},
				Ops:    []plan.Operation{steps.Copy{From: original.Path, To: c.ID, Backup: true}},
				Guards: []plan.Guard{stillDeclared{path: c.ID}},
			}
		case have.Kind == steps.Absent:
			return parents.Leftover(f)
		case before(c.Claim):
			return providers.Stays("it existed before clusterform")
		case have.Kind == steps.Dir:
			return providers.Stays("now there is a directory at this path")
		}
		return plan.Change{Ops: append([]plan.Operation{steps.Remove{Path: c.ID, Backup: true}}, parents.Remove()...),
			Guards: []plan.Guard{stillDeclared{path: c.ID}}}
	}
	return r
}
