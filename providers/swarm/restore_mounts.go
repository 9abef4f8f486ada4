package swarm

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// mountRecord says where a service has its data. Its JSON is census.Workload.Storage.
type mountRecord struct {
	Mounts []mount `json:"mounts,omitempty"`
	// Labels has only MovableLabel and those that the templates of mounts use.
	Labels     map[string]string `json:"labels,omitempty"`
	Nodes      []string          `json:"nodes,omitempty"`
	OnePerNode bool              `json:"one_per_node,omitempty"`
	// DataDirs are by the names of their variables, and nil if they are unknown.
	DataDirs map[string]string `json:"data_dirs,omitzero"`
}

// recordMounts returns census.Workload.Storage for a service whose tasks are on the nodes with these ids.
func (s ServiceSpec) recordMounts(ids []string) json.RawMessage {
	r := mountRecord{Labels: map[string]string{}, Nodes: providers.SortedSet(ids), OnePerNode: s.onePerNode(),
		DataDirs: s.dataDirs()}
	for _, m := range s.mounts() {
		m.VolumeOptions.DriverConfig.Options.O = "" // may contain a password
		r.Mounts = append(r.Mounts, m)
		for _, key := range append(labelsIn(m.templateText()), MovableLabel) {
			if value, set := s.Labels[key]; set {
				r.Labels[key] = value
			}
		}
	}
	text, _ := json.Marshal(r) // these types always encode
	return text
}

// update returns the change that takes a service back to a backup. From is empty if the service was removed.
func (r mountRecord) update(then census.Workload, now workload) Update {
	u := Update{To: &ServiceSpec{Name: then.Name, Labels: r.Labels}, Tasks: then.Wanted, Replaces: true}
	u.To.TaskTemplate.ContainerSpec.Mounts = r.Mounts
	u.To.TaskTemplate.Placement.Constraints = then.Constraints
	if r.OnePerNode {
		u.To.TaskTemplate.Placement.MaxReplicas = 1
	}
	if then.Kind == census.PerNode {
		u.To.Mode.Global = &struct{}{}
	}
	x, _ := providers.First(now.services, func(x service) bool { return x.Spec.Name == then.Name })
	u.From, u.Nodes = x.Spec, providers.Map(now.tasks[x.ID], func(t task) string { return t.NodeID })
	dirs := r.DataDirs
	if dirs == nil {
		dirs = x.Spec.dataDirs()
	}
	for name, dir := range dirs {
		env := &u.To.TaskTemplate.ContainerSpec.Env
		*env = append(*env, variable{name: name, dataDir: dir})
	}
	for _, m := range x.Spec.mounts() {
		if m.isVolume() && m.isLocal() && x.Spec.movable(m) { // other movable mounts may be shared storage
			u.Disposable = append(u.Disposable, path.Clean(m.Target))
		}
	}
	return u
}

// revertedMounts finds the data that services lose, miss or share when they get their mounts and their
// placement from a backup, and the ports that this opens.
func (c comparison) revertedMounts() (effects []plan.Effect) {
	if !c.listed {
		return nil
	}
	before := c.nodes.where(func(n node) bool {
		_, recorded := c.then.NodeStates[n.ID]
		return recorded
	})
	for _, then := range c.backup {
		var record mountRecord
		if json.Unmarshal(then.Storage, &record) != nil {
			continue // earlier releases record no mounts
		}
		u := record.update(then, c.now)
		for _, e := range append(u.unmounted(), u.movedDataDirs()...) {
			e.Remedy = "After the restore, give the service its present mounts and variables again before clients " +
				"write to it."
			effects = append(effects, e)
		}
		for i, n := range c.restored {
			effects = append(effects, c.shared(u, before[i], n)...)
			effects = append(effects, u.reopenedPorts(then.Published, before[i], n)...)
			if u.Tasks > 0 && slices.Contains(record.Nodes, n.ID) {
				effects = append(effects, c.missed(u, n)...)
			}
		}
	}
	return effects
}

// missed returns the unused data on a node that a restored task may start without. newerTasks finds the data in use.
func (c comparison) missed(u Update, holder node) (effects []plan.Effect) {
	start := Update{From: *u.To, To: u.To, Tasks: u.Tasks}
	volumes := Deployment{swarm: c.Swarm, update: start}
	_, declared := c.Swarm.hostOf(holder)
	for _, m := range u.To.data() {
		inUse := slices.Contains(u.Nodes, holder.ID) && slices.ContainsFunc(u.From.mounts(), m.same)
		why, _ := start.parts(m, holder, c.restored)
		if why == "" || inUse || u.From.movable(m) {
			continue
		}
		if m.isVolume() && declared && holder.ready() && !volumes.holds(c.q, holder, m) {
			continue
		}
		e := u.To.leftBehind(m, holder, why, "")
		e.Remedy = pinAfterRestore
		effects = append(effects, e)
	}
	return effects
}

// shared returns the data on a node that a restored task may write beside a container. Other services don't count,
// because they go back to the backup too.
func (c comparison) shared(u Update, before, after node) (effects []plan.Effect) {
	host, declared := c.Swarm.hostOf(before)
	if !declared || after.Spec.Availability != active {
		return nil
	}
	second := Deployment{swarm: c.Swarm, update: u}
	for _, m := range u.arrivals(before, after) {
		if writers := second.writers(c.q, before, m); writers != nil {
			e := second.sharing(m, before, writers)
			e.Remedy = fmt.Sprintf("Stop the other writer on %s first.", host)
			effects = append(effects, e)
		}
	}
	return effects
}
