package mesos

import (
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/master"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// A master that holds the registry alone can't become one of several: its log must not meet empty
// ones. With the user's consent clusterform removes the log, all masters start with an empty
// registry, and clusterform restores what the old registry held besides agents. Agents register by
// themselves, with their tasks (Mesos docs/operational-guide.md).

// registry saves and restores the registry of a master; nil without consent.
func (c *deployment) registry() *master.SoleRegistry {
	if !c.Masters.Rebuild || c.Masters.Quorum < 2 {
		return nil
	}
	return &master.SoleRegistry{Masters: c.Leader(), Marker: steps.File{Path: path.Join("/var/lib/clusterform", c.in.World.Name, "registry"), Content: 1 << 20},
		Master: master.State{WorkDir: c.Masters.WorkDir, Quorum: c.Masters.Quorum}, Unit: c.Masters.Service,
		V1: release.QuotaLimits.In(c.Version)}
}

// starting reports whether a registry is being given up, or was in a run that did not finish, so
// that all masters start together.
func (c *deployment) starting(ms []plan.Member) bool {
	r := c.registry()
	return r != nil && slices.ContainsFunc(ms, func(m plan.Member) bool {
		mark, _ := r.Marker.In(m.Facts)
		return slices.Contains(c.masterHosts(), m.Lane) && (r.Alone(m.Facts) || mark.Kind == steps.Regular && !m.Serving)
	})
}
