package mesos

import (
	"path"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/master"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// A master that holds the registry alone can't become one of several: its log must not meet empty
// ones. With the user's consent clusterform removes the log, all masters start with an empty
// registry, and clusterform restores what the old registry held besides agents. Agents register by
// themselves, with their tasks (Mesos docs/operational-guide.md).

// registryOn saves and restores the registry of the master on n; nil without consent.
func (c *deployment) registryOn(n cluster.Node) *master.SoleRegistry {
	if !c.Masters.Rebuild || c.Masters.Quorum < 2 {
		return nil
	}
	return &master.SoleRegistry{Masters: c.Leader(), Marker: steps.File{Path: path.Join("/var/lib/clusterform", c.in.World.Name, "registry"), Content: 1 << 20},
		Master: master.State{WorkDir: c.Masters.WorkDir, Quorum: c.Masters.Quorum}, Unit: c.Masters.Service,
		V1: release.QuotaLimits.In(c.Version), Host: n.Host.Name}
}

// starting reports whether a registry is being given up, or was in a run that did not finish, so
// that all masters start together.
func (c *deployment) starting(ms []plan.Member) bool {
	for _, m := range ms {
		for _, n := range c.Masters.Nodes {
			if r := c.registryOn(n); r != nil && n.Host.Name == m.Lane {
				mark, _ := r.Marker.In(m.Facts)
				if r.Alone(m.Facts) || mark.Kind == steps.Regular && !m.Serving {
					return true
				}
			}
		}
	}
	return false
}
