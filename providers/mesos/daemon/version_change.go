package daemon

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/release"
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

var InstalledMesos = steps.Package{Name: "mesos"}

func (j *VersionChange) query() plan.Query {
	if j.Daemon.URL != "" {
		return j.Daemon
	}
	return InstalledMesos
}

// From returns the version that the host has, nil if it is unknown.
func (j *VersionChange) From(f plan.Facts) *version.Version {
	text := ""
	if j.Daemon.URL == "" {
		p, _ := InstalledMesos.In(f)
		text = linux.UpstreamVersion(p.Version)
	} else if a, ok := j.Daemon.In(f); ok && a.Status == 200 {
		var v struct {
			Version string `json:"version"`
		}
		if json.Unmarshal(a.Body, &v) == nil {
			text = linux.UpstreamVersion(v.Version)
		}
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
	if from == nil || from.Core().Equal(j.To.Core()) {
		return "", nil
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

func unset(v string, has bool) string {
	if !has {
		return "unset"
	}
	return v
}
