package linux

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// asideDir has copies of other people's files. clusterform never removes them.
const asideDir = "/var/backups/clusterform"

// listedFiles is how many entries of a directory an effect names.
const listedFiles = 20

// relative lists paths as seen from a directory.
func relative(dir string, paths []string) string {
	names := providers.Map(paths, func(p string) string { return strings.TrimPrefix(p, dir+"/") })
	return diag.Listed(names, listedFiles)
}

// inside reports whether p is one of the directories, or below one.
func inside(p string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return p == dir || strings.HasPrefix(p, dir+"/") })
}

// transient matches the paths of logs, caches and temporary files, which programs add all the time.
var transient = regexp.MustCompile(`^/(tmp|run|var/(log|cache|tmp|run))/|/(logs?|\.?cache|tmp)/[^/]+$|` +
	`\.(log([.-][^/]*)?|tmp|pid|lock|sock)$|\.clusterform-tmp-`)

// lasting returns the plan.Effect.Contents for some paths in a directory, which may be relative to it.
func lasting(dir string, paths []string) []string {
	names := []string{}
	for _, p := range paths {
		if name := strings.TrimPrefix(p, dir+"/"); !transient.MatchString(path.Join(dir, name)) {
			names = append(names, name)
		}
	}
	return names
}

// deletion finds what goes with a directory.
type deletion struct {
	dir string
	// of is the address that asked for the deletion in case of its own removal.
	of plan.Addr
	// unasked is set if nobody asked for the deletion.
	unasked bool
	// undone are the paths that a rollback takes back one by one.
	undone []string
}

func (d deletion) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	list := steps.Listing{Path: d.dir}
	f, _ := q.Facts(lane, list)
	e := plan.Effect{Kind: plan.Deletes, Object: d.dir, Remedy: "Move the data away first."}
	have, read := list.In(f)
	have.Entries = providers.Filter(have.Entries, func(e steps.Entry) bool {
		return e.Kind == steps.Dir || !slices.Contains(d.undone, path.Join(d.dir, e.Name))
	})
	switch {
	case !read || have.Error != "":
		e.Detail, e.Needs = "its contents are unknown", plan.AllowDataLoss
		return []plan.Effect{e}
	case len(have.Entries) == 0:
		return nil
	}
	names := providers.Map(have.Entries, func(e steps.Entry) string { return e.Name })
	e.Detail, e.Contents = "with "+relative(d.dir, names), lasting(d.dir, names)
	if d.unasked || d.staysDeclared(q) {
		files := steps.Search{Dir: d.dir}
		if f, read := q.Facts(lane, files); !read || len(files.Holders(f)) > 0 {
			e.Needs = plan.AllowDataLoss
		}
	}
	return []plan.Effect{e}
}

// staysDeclared reports whether the user's block only leaves this host. For a block in a module, that
// is the module.
func (d deletion) staysDeclared(q *plan.Inquiry) bool {
	module := string(d.of.Whole().Whole()) + "."
	return d.of != "" && !q.Destroy && slices.ContainsFunc(q.Declared, func(r *plan.Resource) bool {
		return r.Addr == d.of || strings.HasPrefix(string(r.Addr), module)
	})
}

// change removes the directory with its contents.
func (d deletion) change() plan.Change {
	c := plan.Change{Risk: plan.Risk{Level: plan.Irreversible}, Ends: deletes(d.dir),
		Finders: []plan.EffectFinder{d, stillDeclared{path: d.dir, tree: true}, otherOwners{d.dir}},
		Ops:     []plan.Operation{steps.Remove{Path: d.dir, Recursive: true}}}
	if d.dir == dockerDir {
		c.Finders = append(c.Finders, dockerVolumes{})
	}
	return c
}

// Debian's package of Docker empties its directory when it is purged. That comes before the removal of the
// directory, which therefore can't be set aside.
const dockerDir, dockerPackage = "/var/lib/docker", "docker.io"

// dockerVolumes finds the volumes that go with dockerDir.
type dockerVolumes struct{}

func (dockerVolumes) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	search := steps.Search{Dir: dockerDir + "/volumes", Depth: 2} // NAME/_data
	f, read := q.Facts(lane, search)
	dirs := providers.SortedSet(providers.Map(search.Holders(f), path.Dir))
	if !read {
		dirs = []string{search.Dir}
	}
	return providers.Map(dirs, func(dir string) plan.Effect {
		e := plan.Effect{Kind: plan.Deletes, Object: dir, Detail: "a volume with data",
			Remedy: "Keep the engine in a docker block, or remove its volumes first."}
		if !q.Destroy {
			e.Needs = plan.AllowDataLoss
		}
		return e
	})
}

// leftBehind is the effect of a block that would delete its directory if it were removed, and only changes.
func leftBehind(dir string) []plan.Effect {
	return []plan.Effect{{Kind: plan.LeavesBehind, Object: dir,
		Detail: "remove it by hand when it is no longer needed"}}
}

// siblings is what setAside must know.
func siblings(dir string) steps.Listing { return steps.Listing{Path: path.Dir(dir)} }

// setAside renames a directory instead of removing it, for the sake of some paths in it.
func setAside(dir string, precious []string, f plan.Facts) plan.Change {
	beside, _ := siblings(dir).In(f)
	to := dir + ".removed"
	taken := func(e steps.Entry) bool { return e.Name == path.Base(to) }
	for n := 2; slices.ContainsFunc(beside.Entries, taken); n++ {
		to = fmt.Sprintf("%s.removed-%d", dir, n)
	}
	return plan.Change{Risk: plan.Risk{Level: plan.Restart}, Ends: deletes(dir),
		Ops: []plan.Operation{steps.SetAside{Path: dir, To: to}},
		Effects: []plan.Effect{{Kind: plan.SetsAside, Object: dir,
			Detail: fmt.Sprintf("to %s, because it holds %s", to, relative(dir, precious))}}}
}

// DataLayout says what a daemon keeps in a directory that goes with it.
type DataLayout struct {
	// Own are patterns for the names of the daemon's entries.
	Own []string
	// Volumes finds the data of the daemon's clients. Its Dir is relative, and "" for none.
	Volumes steps.Search
}

// Remove makes the removal of such a directory. It is set aside if it has other entries, or if it has
// volumes and the user didn't ask to destroy everything.
func (l DataLayout) Remove(c plan.Orphan) plan.Spec {
	plain := directoryRemoval(c)
	if before(c.Claim) || c.Leaving.Moved {
		return plain
	}
	r := providers.Removal{Asks: append(slices.Clone(plain.Asks), siblings(c.ID))}
	volumes := l.Volumes
	volumes.Dir = path.Join(c.ID, volumes.Dir)
	if l.Volumes.Dir != "" {
		r.Asks = append(r.Asks, volumes)
	}
	r.Decide = func(f plan.Facts) plan.Change {
		out := plain.Decide(f)
		if len(out.Ends) == 0 {
			return out
		}
		precious := l.strangers(c, f)
		if !c.Leaving.Destroy {
			precious = append(precious, volumes.Holders(f)...)
		}
		if len(precious) > 0 {
			return setAside(c.ID, precious, f)
		}
		for _, v := range volumes.Holders(f) {
			out.Effects = append(out.Effects, plan.Effect{Kind: plan.Deletes, Object: v, Detail: "a volume with data"})
		}
		return out
	}
	return r
}

// strangers returns the paths of the entries that neither the daemon nor the configuration made.
func (l DataLayout) strangers(c plan.Orphan, f plan.Facts) (paths []string) {
	list, _ := steps.Listing{Path: c.ID}.In(f)
	for _, e := range list.Entries {
		p := path.Join(c.ID, e.Name)
		own := slices.ContainsFunc(l.Own, func(pattern string) bool {
			matches, _ := path.Match(pattern, e.Name) // the patterns are constants
			return matches
		})
		made := slices.ContainsFunc(c.Leaving.Made, func(made string) bool { return inside(made, p) })
		if !own && !made && !strings.Contains(e.Name, ".clusterform-tmp-") {
			paths = append(paths, p)
		}
	}
	return paths
}
