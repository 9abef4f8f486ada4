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
	f, _ := q.FactsBeyond(host, ask)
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
type hiddenPartings struct {
	operator
	id   string
	away absence
}

// Effects implements plan.EffectFinder.
func (h hiddenPartings) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	w, all := h.survey(q, lane)
	for _, x := range providers.Filter(w.services, func(x service) bool { return w.placed(x, h.id) }) {
		for _, m := range x.Spec.mounts() {
			actual, why := h.hiddenData(q, lane, m)
			if why == "" {
				continue
			}
			x.Spec.TaskTemplate.ContainerSpec.Mounts = []mount{actual}
			for _, e := range h.partings(workload{services: []service{x}, tasks: w.tasks}, all, h.id, h.away) {
				e.Detail += why
				effects = append(effects, e)
			}
		}
	}
	return effects
}

// survey returns the tasks and nodes of the swarm. It asks through a lane only if the plan hasn't read them.
func (o operator) survey(q *plan.Inquiry, lane string) (workload, nodes) {
	w, err := o.workload(q.Known)
	if all := o.plannedView(q.Known).nodes; err == nil && all != nil {
		return w, all
	}
	f, _ := q.Facts(lane, append(askWorkload(o.api), o.nodes())...)
	w, _ = readWorkload(f, o.api) // workloadFinder reports the errors
	all, _ := Read[nodes](f, o.nodes())
	return w, all
}

// ExistingVolumes returns the finder of the options that an update sets in vain, and of the hidden or idle data that
// it leaves behind. The facts must have the list of nodes.
func (s *Swarm) ExistingVolumes(f plan.Facts, u Update) plan.EffectFinder {
	all := s.nodesIn(f)
	return existingVolumes{s, u, all}
}

type existingVolumes struct {
	swarm  *Swarm
	update Update
	nodes  nodes
}

// Effects implements plan.EffectFinder.
func (e existingVolumes) Effects(q *plan.Inquiry, _ string) (effects []plan.Effect) {
	u, after := e.update, e.swarm.changesIn(q).madeTo(e.nodes)
	for i, n := range e.nodes {
		host, declared := e.swarm.hostOf(n)
		if declared && u.To.admits(after[i]) {
			effects = append(effects, e.ignored(q, host)...)
		}
		if !declared || !slices.Contains(u.Nodes, n.ID) {
			continue
		}
		for _, found := range e.bypassedByImage(q, host) {
			if !slices.ContainsFunc(effects, found.Equal) { // every node finds the same variables
				effects = append(effects, found)
			}
		}
		for _, m := range u.From.mounts() {
			why, remedy := u.parts(m, n, after)
			if why == "" {
				continue
			}
			if _, hidden := e.swarm.hiddenData(q, host, m); hidden != "" {
				effects = append(effects, u.From.leftBehind(m, n, why+hidden, remedy))
			}
		}
	}
	return slices.Concat(effects, e.idle(q, after), e.unforeseen(after))
}

// unforeseen returns what LeftBehind misses, because the run doesn't change all nodes as declared.
func (e existingVolumes) unforeseen(after nodes) []plan.Effect {
	found := e.update.partings(e.nodes, after)
	if found == nil {
		return nil
	}
	return plan.Unannounced(e.update.partings(e.nodes, e.swarm.declaredChanges(nil).madeTo(e.nodes)), found)
}

var volumeKeepsOptions = plan.Rule{Kind: plan.Drops, Needs: plan.AllowDrops,
	When: "A mount gets a new driver or new options, but a declared node already has its volume. Docker doesn't " +
		"change an existing volume.",
	Unchecked: "mounts with templates"}

// ignored returns the effects of the new and changed mounts whose volumes a host has with other options.
func (e existingVolumes) ignored(q *plan.Inquiry, host string) (effects []plan.Effect) {
	for _, m := range e.update.To.mounts() {
		if slices.Contains(e.update.From.mounts(), m) {
			continue
		}
		if _, differs := e.swarm.overridden(q, host, m); differs {
			effects = append(effects, volumeKeepsOptions.On(fmt.Sprintf("the new options of %s on %s", m, host),
				"Docker doesn't change an existing volume, so tasks there keep the old storage",
				"Give the volume a new name."))
		}
	}
	return effects
}
