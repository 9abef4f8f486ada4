package process

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// VersionChange is the change from the version that a host has now. The package tells that version, or the
// daemon if its programs aren't from a package.
type VersionChange struct {
	To     *version.Version
	Of     release.Component
	Want   map[string]string // flags
	Daemon steps.HTTP        // asked for its version; without a URL the package tells
}

func (j *VersionChange) queries() []plan.Query {
	if j.Daemon.URL != "" {
		return []plan.Query{j.Daemon}
	}
	return source.AskInstalled()
}

// From returns the version that the host has, nil if it is unknown.
func (j *VersionChange) From(f plan.Facts) *version.Version {
	text := ""
	if j.Daemon.URL == "" {
		name, installed := source.InstalledMesos(f)
		if source.FamilyOf("", name, installed) == source.ClusterD {
			return release.ClusterD(release.ClusterDRelease(installed))
		}
		text = linux.UpstreamVersion(installed)
	} else if said, err := j.Daemon.Decode[struct{ Version string }](f); err == nil {
		text = linux.UpstreamVersion(said.Version)
	}
	v, err := version.NewVersion(text)
	if text == "" || err != nil {
		return nil
	}
	return v
}

// Drains reports whether the masters can drain the agent, by its version. Agents before 1.9 can't
// be drained, whatever version their masters have.
func (j *VersionChange) Drains(f plan.Facts) bool {
	v := j.To
	if from := j.From(f); from != nil && from.LessThan(v) {
		v = from
	}
	return release.Draining.In(v)
}

// Look refuses a jump that Mesos doesn't allow, and notes what an allowed one silently changes.
func (j *VersionChange) Look(f plan.Facts) (problem string, notes []string) {
	from := j.From(f)
	if from == nil {
		return "", nil
	}
	if problem, notes = j.clusterD(from); problem != "" || from.Core().Equal(j.To.Core()) {
		return problem, notes
	}
	var r *release.Refusal
	if err := release.CheckUpgrade(from, j.To); errors.As(err, &r) {
		problem = fmt.Sprintf("This host has Mesos %s, but %s is declared. %s", from.Core(), j.To.Core(), r.Why)
		if r.Next != nil {
			problem += fmt.Sprintf(" Set version = %q, apply, and continue from there; \"clusterform mesos upgrade-path %s %s\" shows all stops and what changes on the way.", r.Next, from.Core(), j.To.Core())
		}
		return problem, nil
	}
	if j.To.Core().LessThan(from.Core()) {
		notes = append(notes, fmt.Sprintf("this downgrades from %s to %s: a master fails to start when the registry uses features of the later version (drained agents, quota limits)", from.Core(), j.To.Core()))
	}
	for _, row := range release.Flags().Of(j.Of, j.To) {
		if _, set := j.Want[row.Name]; set || !row.In(from) || row.Name == "allocator" {
			continue // the allocator has two names, and is the same
		}
		was, had := row.DefaultAt(from)
		is, has := row.DefaultAt(j.To)
		if was != is || had != has {
			notes = append(notes, fmt.Sprintf("the default of %s changes to %s; it was %s", row.Name, unset(is, has), unset(was, had)))
		}
	}
	return "", notes
}

// clusterD compares releases of ClusterD, which all have one version. If none is declared, the
// installed one stays and must know the flags.
func (j *VersionChange) clusterD(from *version.Version) (problem string, notes []string) {
	to, is := release.OfClusterD(j.To)
	_, was := release.OfClusterD(from)
	switch {
	case j.Daemon.URL != "": // a daemon doesn't tell its release
	case was && is && to == "":
		for _, name := range slices.Sorted(maps.Keys(j.Want)) {
			if _, found := release.Flags().Lookup(j.Of, name, from); found.Status == release.NotYet {
				return found.Problem() + " This host has that release. Declare a later one, such as " +
					"version = \"1.11.0-0.9.0\".", nil
			}
		}
	case (was || is) && release.Name(from) != release.Name(j.To):
		notes = []string{fmt.Sprintf("%s replaces %s", release.Name(j.To), release.Name(from))}
		notes = append(notes, release.ClusterDChanges(j.Of, from, j.To)...)
	}
	return "", notes
}

// changesFamily reports whether the host moves to ClusterD's packages, or away from them.
func (j *VersionChange) changesFamily(f plan.Facts) bool {
	from := j.From(f)
	if from == nil || j.Daemon.URL != "" {
		return false
	}
	_, was := release.OfClusterD(from)
	_, is := release.OfClusterD(j.To)
	return was != is
}

func unset(v string, has bool) string {
	if !has {
		return "unset"
	}
	return v
}
