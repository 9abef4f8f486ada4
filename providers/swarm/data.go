package swarm

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/placement"
	"github.com/clusterform/clusterform/providers/onhost"
)

// Swarm places tasks without regard to their data. On another node, a task gets a new, empty volume
// of the same name, and it never moves back. This file finds the data that a change leaves behind.

// MovableLabel is a label of services. It lists the sources of mounts that tasks don't need to stay
// with, such as logs or a network file system, with commas between them.
const MovableLabel = "clusterform.movable"

// OnHost returns the constraint that only the node of a declared host meets.
func OnHost(name string) string { return "node.labels." + hostLabel + "==" + name }

type mount struct {
	Type, Source, Target string
	ReadOnly             bool
	VolumeOptions        struct {
		Subpath      string
		DriverConfig struct {
			Name    string
			Options volumeOptions
		}
	}
}

// notLocal are the types of mount(8) with which the driver local keeps nothing on a node's disk.
var notLocal = []string{"nfs", "nfs4", "cifs", "smb3", "ceph", "glusterfs", "tmpfs"}

func (m mount) isVolume() bool { return m.Type == "volume" }

// isLocal reports whether the mount has data that outlives a task, and that only one node has.
func (m mount) isLocal() bool {
	driver := m.VolumeOptions.DriverConfig
	switch {
	case m.Source == "":
		return false
	case m.isVolume():
		// The plugin local-persist is local too.
		onDisk := driver.Name == "" || strings.Contains(driver.Name, "local")
		return onDisk && !slices.Contains(notLocal, driver.Options.Type)
	case m.Type == "bind" || m.Type == "":
		return !m.ReadOnly && placement.MayHoldData(m.Source)
	}
	return false
}

// hasData reports whether the mount shows data that outlives a task, on any storage.
func (m mount) hasData() bool {
	if m.Type == "bind" || m.Type == "" {
		return m.isLocal() || m.Source != "" && providers.UseOf(m.Source) == providers.DataPath &&
			path.Dir(m.Source) != onhost.Dir
	}
	return m.Source != "" && m.VolumeOptions.DriverConfig.Options.Type != "tmpfs"
}

func (m mount) same(other mount) bool {
	return m.isVolume() == other.isVolume() && path.Clean(m.Source) == path.Clean(other.Source)
}

// samePath reports whether tasks find the same files at the same path.
func (m mount) samePath(other mount) bool {
	return m.same(other) && path.Clean(m.Target) == path.Clean(other.Target) &&
		m.VolumeOptions.Subpath == other.VolumeOptions.Subpath && m.storage() == other.storage()
}

// storage names where a node keeps a new volume.
func (m mount) storage() string {
	driver := m.VolumeOptions.DriverConfig
	return cmp.Or(driver.Name, "local") + " " + driver.Options.Device
}

func (m mount) String() string {
	if m.isVolume() {
		return "the volume " + m.Source
	}
	return "the directory " + m.Source
}

func (s ServiceSpec) mounts() []mount { return s.TaskTemplate.ContainerSpec.Mounts }

func (s ServiceSpec) movable(m mount) bool {
	return slices.ContainsFunc(strings.Split(s.Labels[MovableLabel], ","), func(source string) bool {
		return strings.TrimSpace(source) == m.Source
	})
}

// data returns the mounts that tasks must stay with.
func (s ServiceSpec) data() []mount {
	local := providers.Filter(s.mounts(), func(m mount) bool { return m.isLocal() && !s.movable(m) })
	return slices.CompactFunc(local, func(a, b mount) bool { // a volume may have several paths
		a.Target = b.Target
		return a == b
	})
}

// HasData reports whether tasks have local data.
func (s ServiceSpec) HasData() bool { return len(s.data()) > 0 }

// Alone reports whether the service has one task with local data, which stops before the next one starts.
func (s ServiceSpec) Alone() bool {
	r := s.Mode.Replicated
	return r != nil && r.Replicas == 1 && s.UpdateConfig.Order != "start-first" && s.HasData()
}

// onePerNode reports whether no node runs two tasks, and any task can take the data of another.
func (s ServiceSpec) onePerNode() bool {
	if slices.ContainsFunc(s.data(), func(m mount) bool { return strings.Contains(m.Source, ".Task.") }) {
		return false
	}
	for _, p := range s.EndpointSpec.Ports {
		if p.PublishMode == "host" && p.PublishedPort != 0 {
			return true
		}
	}
	return s.TaskTemplate.Placement.MaxReplicas == 1
}

// admits reports whether a node meets the constraints.
func (s ServiceSpec) admits(n node) bool {
	traits := Traits{n.ID, n.address(), n.Spec.Role, n.Spec.Labels, n.Description}
	return traits.Meet(s.TaskTemplate.Placement.Constraints)
}

// leftBehind returns the effect for one mount. why completes a sentence.
func (s ServiceSpec) leftBehind(m mount, on node, why, remedy string) plan.Effect {
	e := placement.DataLeft(m.Source, s.nameOf(m), fmt.Sprintf("its data is on %s, and %s", on.name(), why),
		fmt.Sprintf("%s If tasks can move without this data, first %s.", remedy, s.howToMove(m)))
	e.FollowsTask = true
	return e
}

// nameOf names a mount in effects.
func (s ServiceSpec) nameOf(m mount) string { return fmt.Sprintf("%s of the service %s", m, s.Name) }

func (s ServiceSpec) howToMove(m mount) string {
	if s.Labels[OwnerLabel] != "" {
		return `apply data = "shared" or "disposable" in its volume block`
	}
	return fmt.Sprintf("give %s the label %s=%s", s.Name, MovableLabel, m.Source)
}

const (
	notAdmitted = "that node doesn't meet the constraints"
	copyFirst   = "Copy the data first."
)

// explain says why tasks go on without their data on a node, and how to prevent that; "" if they don't.
func (s ServiceSpec) explain(p placement.Parting, holder node) (why, remedy string) {
	switch p {
	case placement.NodeLeaves:
		return "that node leaves the swarm", copyFirst
	case placement.Excluded:
		return notAdmitted, copyFirst
	case placement.MayMove:
		return "the next task may start without it on another node", s.pinTo(holder)
	}
	return "", ""
}

func (s ServiceSpec) pinTo(n node) string {
	if r := s.Mode.Replicated; r != nil && r.Replicas > 1 {
		return fmt.Sprintf("To keep its tasks there, first give %s one task per node, and constraints that only the "+
			"nodes with its data meet.", s.Name)
	}
	return fmt.Sprintf("To keep the task there, first give %s the constraint node.hostname==%s.",
		s.Name, n.Description.Hostname)
}

// partings returns the data that the drain of a node parts from its tasks.
func (s *Swarm) partings(w workload, all nodes, id string, away absence) (effects []plan.Effect) {
	me, _ := all.find(func(n node) bool { return n.ID == id })
	possible := s.declaredChanges(nil).around(all)
	for _, x := range w.services {
		if !w.placed(x, id) || !x.Spec.HasData() {
			continue
		}
		if why, remedy := x.Spec.explain(w.parting(x, id, possible, away), me); why != "" {
			for _, m := range x.Spec.data() {
				effects = append(effects, x.Spec.leftBehind(m, me, why, remedy))
			}
		}
	}
	return effects
}

// Update is a change of a service.
type Update struct {
	From ServiceSpec
	// To is the spec that takes its place in the same swarm, nil for none.
	To *ServiceSpec
	// Nodes has the id of the node of each task.
	Nodes []string
	// Tasks is the number of tasks afterwards. Replaces says that all of them are new.
	Tasks    int
	Replaces bool
	// AfterNodes says that the run changes the swarm first.
	AfterNodes bool
	// Disposable are the mount points whose data the new tasks can do without.
	Disposable []string
}

// LeftBehind returns the data that an update parts from its tasks. The facts must have the list of nodes.
func (s *Swarm) LeftBehind(f plan.Facts, u Update) (effects []plan.Effect) {
	effects = slices.Concat(u.unmounted(), u.movedDataDirs(), u.coveredFiles(), u.volumesOfTasks())
	if !u.From.HasData() {
		return effects
	}
	all := s.nodesIn(f)
	return append(effects, u.partings(all, s.declaredChanges(nil).madeTo(all))...)
}

// partings returns the data on nodes that the new tasks may not return to.
func (u Update) partings(before, after nodes) (effects []plan.Effect) {
	for _, holder := range u.holders(before) {
		for _, m := range u.From.data() {
			if why, remedy := u.parts(m, holder, after); why != "" {
				effects = append(effects, u.From.leftBehind(m, holder, why, remedy))
			}
		}
	}
	return effects
}

var mountChanges = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When: "After an update, a rename or a restore, a mount point shows other files, on any storage: the mount ends " +
		"or moves, a new volume hides a part of it, or a template in the mount, in a variable or in the host name " +
		"gets another label or service name.",
	Unless: "None if the `volume` block of that path has `data = \"disposable\"`, and for logs, caches and " +
		"temporary files."}

// unmounted returns the data that the new tasks don't have at its path, on whichever node they run.
func (u Update) unmounted() (effects []plan.Effect) {
	for _, m := range u.From.mounts() {
		if why, remedy := u.remounts(m); why != "" && m.hasData() {
			e := mountChanges.On(u.From.nameOf(m), why, remedy)
			if slices.Contains(u.Disposable, path.Clean(m.Target)) {
				e = e.Waived()
			}
			effects = append(effects, placement.Excuse(m.Source, e))
		}
	}
	return slices.CompactFunc(effects, plan.Effect.Equal) // a volume may have several paths
}

// remounts says why the new tasks don't show the files of a mount; "" if they do, or if the service ends.
func (u Update) remounts(m mount) (why, remedy string) {
	if u.To == nil {
		return "", ""
	}
	cover, hidden := providers.First(u.To.mounts(), func(next mount) bool {
		known := slices.ContainsFunc(u.From.mounts(), func(old mount) bool { return old.Target == next.Target })
		below := strings.HasPrefix(path.Clean(next.Target), path.Clean(m.Target)+"/")
		return below && !known && !next.ReadOnly
	})
	input, ofProgram := u.changedInput(m.templateText()), u.changedInput(u.To.templateText())
	switch {
	case !slices.ContainsFunc(u.To.mounts(), m.same):
		return "the new tasks don't mount it", "Declare it in a volume block."
	case !slices.ContainsFunc(u.To.mounts(), m.samePath):
		return "the new tasks don't have it at " + m.Target, "Keep its storage, and the path at which tasks have it."
	case input != "":
		return "its template depends on " + input + ", so the next tasks don't find it", "Keep " + input + "."
	case ofProgram != "" && !m.ReadOnly:
		return "a variable or the host name depends on " + ofProgram + ", so the next tasks may use other files in it",
			"Replace that template with its present value."
	case hidden:
		return "a new volume hides its files in " + cover.Target, copyFirst
	}
	return "", ""
}

// holders are the nodes with data. For a service without tasks, only its constraints can tell one.
func (u Update) holders(all nodes) nodes {
	if admitted := all.where(u.From.admits); len(u.Nodes) == 0 && len(admitted) == 1 {
		return admitted
	}
	return all.where(func(n node) bool { return slices.Contains(u.Nodes, n.ID) })
}

// parts says why tasks go on without a mount on a node; "" if they don't.
func (u Update) parts(m mount, holder node, after nodes) (why, remedy string) {
	if u.To == nil {
		return "the service ends", fmt.Sprintf("If only the label of its block is new, set name = %q there. "+
			"Otherwise, copy the data first if another app needs it.", u.From.Name)
	}
	if unmounted, _ := u.remounts(m); unmounted != "" || u.To.movable(m) {
		return "", ""
	}
	index := after.index()
	return u.From.explain(u.among(index).Parting(holder.ID, index.keys()), holder)
}
