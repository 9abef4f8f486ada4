package swarm

import (
	"cmp"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/placement"
	"github.com/clusterform/clusterform/steps"
)

// This file describes a swarm to package placement, which decides for drains, labels, deployments and restores where
// tasks may run.

// key identifies a node in package placement, also one that has yet to join.
func (n node) key() string { return cmp.Or(n.ID, "new "+n.name()) }

// nodeIndex has nodes by their keys. A node that may or may not have changed yet is there in both forms.
type nodeIndex map[string]nodes

func (ns nodes) index() nodeIndex {
	index := nodeIndex{}
	for _, n := range ns {
		index[n.key()] = append(index[n.key()], n)
	}
	return index
}

func (i nodeIndex) keys() []string { return slices.Collect(maps.Keys(i)) }

// among returns a service without its tasks. open reports whether a node takes new tasks at all.
func (s ServiceSpec) among(index nodeIndex, open func(node) bool) placement.Workload {
	takes := func(n node) bool { return open(n) && s.suits(n) }
	return placement.Workload{Demands: s.uses(s.reserves()), Global: s.Mode.Global != nil, OnePerNode: s.onePerNode(),
		Keeps: func(key string) bool { return slices.ContainsFunc(index[key], s.admits) },
		Takes: func(key string) bool { return slices.ContainsFunc(index[key], takes) }}
}

func (w workload) tasksOf(x service) []placement.Task {
	return providers.Map(w.tasks[x.ID], func(t task) placement.Task {
		return placement.Task{Node: t.NodeID, Serves: t.serves(), Uses: x.Spec.uses(t.Spec.Resources.Reservations)}
	})
}

// schedule is a swarm in which only some nodes keep their tasks.
type schedule struct {
	placement.Schedule
	nodes nodes
}

// placeOn returns what becomes of a workload if only these nodes remain, with these labels and roles. Large tasks go
// first.
func (w workload) placeOn(remaining nodes) schedule {
	larger := func(a, b service) int {
		return cmp.Compare(b.Spec.reserves().MemoryBytes, a.Spec.reserves().MemoryBytes)
	}
	state, index := placement.State{Nodes: providers.Map(remaining, node.offer)}, remaining.index()
	for _, x := range slices.SortedStableFunc(slices.Values(w.services), larger) {
		next := x.Spec.among(index, node.unpaused)
		next.ID, next.Tasks = x.ID, w.tasksOf(x)
		state.Workloads = append(state.Workloads, next)
	}
	return schedule{state.Schedule(), remaining}
}

// takers returns the nodes that could take a displaced task of a service if they were empty.
func (p schedule) takers(x service) nodes {
	keys := p.Takers(x.ID)
	return providers.Filter(p.nodes, func(n node) bool { return slices.Contains(keys, n.key()) })
}

// absence says for how long a node takes no tasks.
type absence int

const (
	brief     absence = iota // it returns before the nodes that are declared as drained
	lasting                  // any other node may return first
	permanent                // it leaves the swarm
)

// parting says what becomes of a service's data on a node whose tasks stop. A task that none of the possible nodes can
// take waits for its own.
func (w workload) parting(x service, id string, possible nodes, away absence) placement.Parting {
	index := possible.index()
	index[id] = nil // the node is known, and takes no task
	if away == permanent {
		delete(index, id)
	}
	next := x.Spec.among(index, func(n node) bool { return away != brief || n.active() })
	next.Keeps = nil // other constraints of the node are another change
	next.Tasks = providers.Filter(w.tasksOf(x), func(t placement.Task) bool { return t.Node != id })
	next.New = 1 // a task and its waiting successor may come back as one
	return next.Parting(id, index.keys())
}

// among returns the service after the update. Swarm chooses the tasks that a scale-down ends, so none is sure to stay.
func (u Update) among(index nodeIndex) placement.Workload {
	next := u.To.among(index, node.active)
	if u.Replaces || u.Tasks < len(u.Nodes) || len(u.Nodes) == 0 {
		next.New = u.Tasks
	} else {
		next.Tasks = providers.Map(u.Nodes, func(id string) placement.Task { return placement.Task{Node: id} })
	}
	return next
}

// Room is what the nodes offer the tasks of an update now.
type Room struct {
	// Admitted counts the active nodes that meet the constraints. Suited of these have the platform and the plugins.
	Admitted, Suited int
	// All is the fate of all wanted tasks in place of the old ones, and Spare that of one more beside them.
	All, Spare placement.Fate
}

// AskTasks lists the tasks that run, wait or are being removed.
func (s *Swarm) AskTasks() steps.Ask {
	return Get(s.API(), "/tasks"+filter("desired-state", "ready", "running", "remove"))
}

// Room checks an update. ending names a service that is removed first. The facts must have the lists of nodes,
// services and networks, and AskTasks.
func (s *Swarm) Room(f plan.Facts, u Update, ending string) Room {
	services, _ := Shared[[]service](f, Get(s.API(), "/services")) // the caller has read them too
	tasks, _ := Shared[[]task](f, s.AskTasks())
	w := newWorkload(services, providers.Filter(tasks, func(t task) bool { return t.DesiredState != "remove" }))
	spec := *u.To
	spec.networkDrivers = s.networkDrivers(f, spec)
	admitted := s.nodesIn(f).inService().where(node.active).where(spec.admits)
	suited := admitted.where(spec.suits)
	if spec.Mode.Global != nil {
		u.Tasks = len(suited)
	}
	return Room{Admitted: len(admitted), Suited: len(suited),
		All: w.start(spec, u.Tasks, suited, ending, spec.Name), Spare: w.start(spec, 1, suited, ending)}
}

// start returns the fate of new tasks on some nodes, beside the tasks there of all services but the ended ones.
func (w workload) start(spec ServiceSpec, tasks int, on nodes, ended ...string) placement.Fate {
	index := on.index()
	present := placement.Workload{ID: "present"}
	isThere := func(t placement.Task) bool { return index[t.Node] != nil }
	for _, x := range w.services {
		if !slices.Contains(ended, x.Spec.Name) {
			present.Tasks = append(present.Tasks, providers.Filter(w.tasksOf(x), isThere)...)
		}
	}
	next := spec.among(index, node.active)
	next.ID, next.New = "next", tasks
	state := placement.State{Nodes: providers.Map(on, node.offer), Workloads: []placement.Workload{present, next}}
	return state.Schedule().Fate(next.ID)
}

// movable returns the services that lose tasks on these nodes, and that the schedule expects to keep running. Swarm may
// still find no node for them, because it has rules that the model lacks.
func (w workload) movable(all nodes) []service {
	p := w.placeOn(all.inService())
	return providers.Filter(w.services, func(x service) bool {
		f := p.Fate(x.ID)
		return f.Moving > 0 && !f.Stops()
	})
}

// unscheduled describes one of the services that is down because no node takes its task; "" for none.
func (w workload) unscheduled(services []service) string {
	for _, x := range services {
		tasks := w.tasks[x.ID]
		if at := slices.IndexFunc(tasks, task.unplaced); at >= 0 && !slices.ContainsFunc(tasks, task.serves) {
			return x.Spec.Name + ": " + tasks[at].Status.Err
		}
	}
	return ""
}
