package swarm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Docker uses the driver and options of a mount only to create its volume. A volume that exists keeps its own, so only
// the node can tell where the data is.

// volumeOptions are those of the driver local. O may contain a password.
type volumeOptions struct{ Type, Device, O string }

// hostOf returns the name of the host of a node, and whether it is declared.
func (s *Swarm) hostOf(n node) (string, bool) {
	declared, is := providers.First(s.Nodes, func(x Node) bool { return x.was(n) })
	return declared.Name, is
}

// nodeVolume is a volume that a node has.
type nodeVolume struct {
	Driver  string
	Options volumeOptions
}

// volumeOn returns the zero value for a missing volume, which Docker creates as its mount says.
func (s *Swarm) volumeOn(q *plan.Inquiry, host, name string) nodeVolume {
	ask := s.local("/volumes/" + name)
	f, _ := q.AskBeyond(host, ask)
	have, _ := Read[nodeVolume](f, ask)
	return have
}

// overridden returns the volume of the driver local that a host has in place of the one that a mount describes.
func (s *Swarm) overridden(q *plan.Inquiry, host string, m mount) (actual mount, differs bool) {
	want := m.VolumeOptions.DriverConfig
	plugin := cmp.Or(want.Name, "local") != "local"
	describes := plugin || want.Options != volumeOptions{}
	if !m.isVolume() || m.Source == "" || !describes || strings.Contains(fmt.Sprint(m.Source, want), "{{") {
		return m, false
	}
	have := s.volumeOn(q, host, m.Source)
	m.VolumeOptions.DriverConfig.Name = have.Driver
	m.VolumeOptions.DriverConfig.Options = have.Options
	return m, have.Driver == "local" && (plugin || have.Options != want.Options)
}

// hiddenData returns a mount as a host has it, and why it has local data although its definition says otherwise. That
// is "" if it has none.
func (s *Swarm) hiddenData(q *plan.Inquiry, host string, m mount) (actual mount, why string) {
	if m.isLocal() {
		return m, ""
	}
	if actual, differs := s.overridden(q, host, m); differs && actual.isLocal() {
		return actual, "; the volume existed before its mount, so Docker ignores the mount's driver and options"
	}
	if empty := s.emptyCopies(q, host, m); empty != nil {
		m.ReadOnly = false
		return m, "; that directory is empty on " + diag.Listed(empty, 3)
	}
	return m, ""
}

// emptyCopies returns the nodes on which a mounted directory is empty, although it has files on a host.
func (s *Swarm) emptyCopies(q *plan.Inquiry, host string, m mount) (hosts []string) {
	if cmp.Or(m.Type, "bind") != "bind" || !m.hasData() || len(listing(q, host, m.Source).Entries) == 0 {
		return nil
	}
	for _, n := range s.Nodes {
		if other := listing(q, n.Name, m.Source); other.Exists && other.Error == "" && len(other.Entries) == 0 {
			hosts = append(hosts, n.Name)
		}
	}
	return hosts
}

// hiddenPartings finds the hidden data that the drain of a node parts from its tasks.
func (v vacancy) hiddenPartings(q *plan.Inquiry, lane string, w workload, all nodes) (effects []plan.Effect) {
	for _, x := range providers.Filter(w.services, func(x service) bool { return w.placed(x, v.id) }) {
		for _, m := range x.Spec.mounts() {
			actual, why := v.operator.Swarm.hiddenData(q, lane, m)
			if why == "" {
				continue
			}
			x.Spec.TaskTemplate.ContainerSpec.Mounts = []mount{actual}
			alone := workload{services: []service{x}, tasks: w.tasks}
			for _, e := range v.operator.Swarm.partings(alone, all, v.id, v.away) {
				e.Detail += why
				effects = append(effects, e)
			}
		}
	}
	return effects
}

// existingVolumes finds the options that the update sets in vain, and the hidden data that it leaves behind.
func (d Deployment) existingVolumes(q *plan.Inquiry, after nodes) (effects []plan.Effect) {
	u := d.update
	for i, n := range d.nodes {
		host, declared := d.swarm.hostOf(n)
		if declared && u.To.admits(after[i]) {
			effects = append(effects, d.ignored(q, host)...)
		}
		if !declared || !slices.Contains(u.Nodes, n.ID) {
			continue
		}
		for _, found := range d.bypassedByImage(q, host) {
			if !slices.ContainsFunc(effects, found.Equal) { // every node finds the same variables
				effects = append(effects, found)
			}
		}
		for _, m := range u.From.mounts() {
			why, remedy := u.parts(m, n, after)
			if why == "" {
				continue
			}
			if _, hidden := d.swarm.hiddenData(q, host, m); hidden != "" {
				effects = append(effects, u.From.leftBehind(m, n, why+hidden, remedy))
			}
		}
	}
	return effects
}

// unforeseen returns what LeftBehind misses, because the run doesn't change all nodes as declared.
func (d Deployment) unforeseen(after nodes) []plan.Effect {
	found := d.update.partings(d.nodes, after)
	if found == nil {
		return nil
	}
	return plan.Unshown(d.update.partings(d.nodes, d.swarm.declaredChanges(nil).madeTo(d.nodes)), found)
}

var volumeKeepsOptions = plan.Rule{Kind: plan.Drops, Needs: plan.AllowDrops,
	When: "A mount gets a new driver or new options, but a declared node already has its volume. Docker doesn't " +
		"change an existing volume.",
	Unchecked: "mounts with templates"}

// ignored returns the effects of the new and changed mounts whose volumes a host has with other options.
func (d Deployment) ignored(q *plan.Inquiry, host string) (effects []plan.Effect) {
	for _, m := range d.update.To.mounts() {
		if slices.Contains(d.update.From.mounts(), m) {
			continue
		}
		if _, differs := d.swarm.overridden(q, host, m); differs {
			effects = append(effects, volumeKeepsOptions.On(fmt.Sprintf("the new options of %s on %s", m, host),
				"Docker doesn't change an existing volume, so tasks there keep the old storage",
				"Give the volume a new name."))
		}
	}
	return effects
}
