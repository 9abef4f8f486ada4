package linux

import (
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// additions asks for the files in the directory of an archive that didn't come with it.
func additions(dir string) steps.Search {
	return steps.Search{Dir: dir, After: path.Join(dir, steps.TreeMark)}
}

// addedFiles reads the answer to additions, without the files of the configuration.
func addedFiles(dir string, f plan.Facts, ours []string) []string {
	found, _ := additions(dir).In(f)
	return providers.Filter(found.Files, func(p string) bool { return p == dir || !slices.Contains(ours, p) })
}

// declaredPaths returns the paths at which the configuration puts something on a lane.
func declaredPaths(q *plan.Inquiry, lane string) []string {
	return q.Once("linux: declared paths", func() map[string][]string {
		paths := map[string][]string{}
		for _, r := range q.Declared {
			paths[r.Lane] = append(paths[r.Lane], placeOf(r.Spec).Paths()...)
		}
		return paths
	})[lane]
}

var addedFilesGo = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "An `exclusive` archive is replaced or rolled back, and files in its directory were added or changed " +
		"since it was unpacked.",
	Unchecked: "Python's caches; if clusterform 0.1.0 unpacked the archive, files that are older than it"}

// replacedTree finds what is lost when the whole directory of an archive is replaced.
type replacedTree struct{ dir string }

func (t replacedTree) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	f, read := q.Ask(lane, additions(t.dir))
	if !read {
		return []plan.Effect{addedFilesGo.On(t.dir, "its contents are unknown", "").Assumed(noAnswer(lane))}
	}
	if files := addedFiles(t.dir, f, declaredPaths(q, lane)); len(files) > 0 {
		e := addedFilesGo.On(t.dir, "with files that were added or changed since it was unpacked: "+
			relative(t.dir, files), "Move these files out of the archive's directory.")
		e.Contents = lasting(t.dir, files)
		e.OnlyTransient = len(e.Contents) == 0
		effects = append(effects, e)
	}
	return effects
}

var filesOverlaid = plan.Rule{Kind: plan.SetsAside,
	When: "An archive that isn't `exclusive` is unpacked among other files. Those that it replaces are copied " +
		"below `/var/backups/clusterform`, except for unchanged files of an earlier version."}

var filesGetOwner = plan.Rule{Kind: plan.TakesOver,
	When: "An archive with `owner` or `group` is unpacked among other files, which get that owner too."}

// overlay finds what an archive does to the other files in its directory. Only the host can tell which
// of them it replaces, once it has the archive.
type overlay struct{ Archive }

func (s overlay) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	f, read := q.Ask(lane, additions(s.Dir))
	if read && len(addedFiles(s.Dir, f, declaredPaths(q, lane))) == 0 {
		return nil
	}
	effects := []plan.Effect{
		filesOverlaid.On("the files in "+s.Dir+" that the archive replaces", "to "+s.aside(), "")}
	if s.Owner != "" || s.Group != "" {
		effects = append(effects, filesGetOwner.On(s.Dir, "its other files also get the archive's owner and group", ""))
	}
	return effects
}

func (s Archive) aside() string {
	return path.Join(asideDir, "before-"+s.digest()[:min(12, len(s.digest()))], s.Dir)
}

var archiveTakesDirectory = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowDataLoss,
	When: "An archive becomes `exclusive`, so its next version or its removal deletes all files in its " +
		"directory."}

// becomesExclusive returns the effect of an archive that has shared its directory until now. Nothing
// tells its files from those that were there before it.
func (s Archive) becomesExclusive(in plan.Input) []plan.Effect {
	if !s.Exclusive || in.Owned == nil || in.Owned.Data["mark"] == "" || in.Owned.Data["exclusive"] != "" {
		return nil
	}
	list, _ := steps.Listing{Path: s.Dir}.In(in.Facts)
	names := providers.Map(list.Entries, func(e steps.Entry) string { return e.Name })
	return []plan.Effect{archiveTakesDirectory.On(s.Dir,
		"another archive, or the removal of this one, deletes "+relative(s.Dir, names),
		"Give the archive a new path instead.")}
}
