package linux

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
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
var transient = lazy.Compile(`^/(tmp|run|var/(log|cache|tmp|run))/|/(logs?|\.?cache|tmp)/[^/]+$|` +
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

// noAnswer is the reason for an effect that is assumed because a query of a host has no answer.
func noAnswer(lane string) string { return "no answer from " + lane }

var directoryGoes = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "A directory with files is deleted: its block or module leaves the host, a rollback takes it back, " +
		"it is a home that existed before its user, it is unknown in a daemon's settings, or the script of a " +
		"purged package removes it below `/var/lib`, `/srv` or a similar place.",
	Unless: "None if it has no files, or if you asked for it: with `remove_unknown`, or by removing or destroying " +
		"a block with `remove_all` or `remove_home`, or a daemon. A `destroy` also asks for the data of its " +
		"packages.",
	Unchecked: "paths that a package's script computes; whether a home existed before, in the ledgers of 0.1.0"}

var unlistedDirectoryGoes = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "A directory is deleted whose entries the login can't list."}

// deletion finds what goes with a directory.
type deletion struct {
	dir string
	// of is the address that asked for the deletion in case of its own removal.
	of plan.Addr
	// unasked is set if nobody asked for the deletion.
	unasked bool
	// unpacked says that it has only the files of an archive.
	unpacked bool
	// undone are the paths that a rollback takes back one by one.
	undone []string
}

func (d deletion) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	list := steps.Listing{Path: d.dir}
	f, _ := q.Ask(lane, list)
	const remedy = "Move the data away first."
	have, read := list.In(f)
	have.Entries = providers.Filter(have.Entries, func(e steps.Entry) bool {
		return e.Kind == steps.Dir || !slices.Contains(d.undone, path.Join(d.dir, e.Name))
	})
	switch {
	case !read || have.Error != "":
		return []plan.Effect{unlistedDirectoryGoes.On(d.dir, "its contents are unknown", remedy)}
	case len(have.Entries) == 0:
		return nil
	}
	names := providers.Map(have.Entries, func(e steps.Entry) string { return e.Name })
	e := directoryGoes.On(d.dir, "with "+relative(d.dir, names), remedy)
	e.Contents = lasting(d.dir, names)
	if d.unasked || d.staysDeclared(q) {
		files := steps.Search{Dir: d.dir}
		if f, read := q.Ask(lane, files); !read || len(files.Holders(f)) > 0 {
			return []plan.Effect{e}
		}
	}
	e.OnlyTransient = d.unpacked
	return []plan.Effect{e.Waived()}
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
		Guards: []plan.Guard{d, stillDeclared{path: d.dir, tree: true}, otherOwners{d.dir}},
		Ops:    []plan.Operation{steps.Remove{Path: d.dir, Recursive: true}}}
	if d.dir == dockerDir {
		c.Guards = append(c.Guards, dockerVolumes{})
	}
	return c
}

// Debian's package of Docker empties its directory when it is purged. That comes before the removal of the
// directory, which therefore can't be set aside.
const dockerDir, dockerPackage = "/var/lib/docker", "docker.io"

var dockerVolumeGoes = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When:   "Docker's directory is deleted, or its package is purged, while a volume has files.",
	Unless: "None in a `destroy`."}

// dockerVolumes finds the volumes that go with dockerDir.
type dockerVolumes struct{}

func (dockerVolumes) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	search := steps.Search{Dir: dockerDir + "/volumes", Depth: 2} // NAME/_data
	f, read := q.Ask(lane, search)
	dirs := providers.SortedSet(providers.Map(search.Holders(f), path.Dir))
	detail := "a volume with data"
	if !read {
		dirs, detail = []string{search.Dir}, "it is unknown whether it has volumes"
	}
	return providers.Map(dirs, func(dir string) plan.Effect {
		e := dockerVolumeGoes.On(dir, detail, "Keep the engine in a docker block, or remove its volumes first.")
		if q.Destroy {
			return e.Waived()
		}
		return e
	})
}

var dockerDirEmptied = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When:   "Debian's package of Docker is purged, which empties `/var/lib/docker` even if the directory stays.",
	Unless: "None if it has only Docker's own entries."}

// dockerEntries are those that the engine makes in dockerDir, from version 1.10 to 28.
var dockerEntries = []string{"aufs", "btrfs", "builder", "buildkit", "containerd", "containers", "devicemapper",
	"engine-id", "fuse-overlayfs", "image", "lost+found", "network", "nuke-graph-directory.sh", "overlay", "overlay2",
	"plugins", "rootfs", "runtimes", "swarm", "tmp", "trust", "vfs", "volumes", "zfs"}

// purgedDockerDir returns what a purge takes out of a dockerDir that stays.
func purgedDockerDir(q *plan.Inquiry, lane string) []plan.Effect {
	list := steps.Listing{Path: dockerDir}
	f, _ := q.Ask(lane, list)
	have, _ := list.In(f) // dockerVolumes asks for consent if the directory can't be read
	effects := dockerVolumes{}.Effects(q, lane)
	if len(have.Entries) == 0 {
		return effects
	}
	names := providers.Map(have.Entries, func(e steps.Entry) string { return e.Name })
	foreign := providers.Filter(names, func(name string) bool { return !slices.Contains(dockerEntries, name) })
	e := dockerDirEmptied.On("the contents of "+dockerDir, "purging "+dockerPackage+" empties it, with all images",
		"Move your own files away first.")
	if len(foreign) == 0 {
		return append(effects, e.Waived())
	}
	e.Detail += " and " + relative(dockerDir, foreign)
	return append(effects, e)
}

var oldDirectoryStays = plan.Rule{Kind: plan.LeavesBehind,
	When: "A block with `remove_all` or `remove_home` gets another path or name, and the old directory isn't " +
		"empty."}

// leftBehind is the effect of a block that would delete its directory if it were removed, and only changes.
func leftBehind(dir string) []plan.Effect {
	return []plan.Effect{oldDirectoryStays.On(dir, "remove it by hand when it is no longer needed", "")}
}

// siblings is what setAside must know.
func siblings(dir string) steps.Listing { return steps.Listing{Path: path.Dir(dir)} }

var directoryRenamed = plan.Rule{Kind: plan.SetsAside,
	When: "The directory of a removed daemon or `exclusive` archive has files of others, or persistent volumes. " +
		"It is renamed to `DIR.removed`."}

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
		Effects: []plan.Effect{
			directoryRenamed.On(dir, fmt.Sprintf("to %s, because it holds %s", to, relative(dir, precious)), "")}}
}

// DataLayout says what a daemon keeps in a directory that goes with it.
type DataLayout struct {
	// Own are patterns for the names of the daemon's entries.
	Own []string
	// Volumes finds the data of the daemon's clients. Its Dir is relative, and "" for none.
	Volumes steps.Search
	// Owner returns the plan.Effect.Owner of such a volume. May be nil.
	Owner func(dir string) string
}

var volumeDestroyed = plan.Rule{Kind: plan.Deletes,
	When: "`destroy` removes a daemon whose directory has persistent volumes."}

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
			e := volumeDestroyed.On(v, "a volume with data", "")
			if l.Owner != nil {
				e.Owner = l.Owner(v)
			}
			out.Effects = append(out.Effects, e)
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
