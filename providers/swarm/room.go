package swarm

import (
	"cmp"
	"math"
	"slices"
)

// reservation is what the scheduler sets aside for tasks.
type reservation struct{ NanoCPUs, MemoryBytes float64 }

func (r reservation) plus(x service) reservation {
	more := x.Spec.TaskTemplate.Resources.Reservations
	return reservation{r.NanoCPUs + more.NanoCPUs, r.MemoryBytes + more.MemoryBytes}
}

// reservations has the sum for each node, by its id.
type reservations map[string]reservation

func (w workload) reservations() reservations {
	all := reservations{}
	for _, x := range w.services {
		for _, t := range w.tasks[x.ID] {
			all[t.NodeID] = all[t.NodeID].plus(x)
		}
	}
	return all
}

// place reserves room for one more task of a service, and reports whether one of the nodes had it. The size of a node
// that has yet to join is unknown, so it has room.
func (r reservations) place(x service, candidates nodes) bool {
	for _, n := range candidates.where(x.Spec.admits) {
		sum, total := r[n.ID].plus(x), n.Description.Resources
		if n.ID == "" || sum.NanoCPUs <= total.NanoCPUs && sum.MemoryBytes <= total.MemoryBytes {
			r[n.ID] = sum
			return true
		}
	}
	return false
}

// remainder says what is left of a service when some nodes no longer take tasks.
type remainder struct{ staying, moving, room int }

// remainderOf counts the tasks of a service on the nodes with these ids as moving.
func (w workload) remainderOf(x service, leaving []string, candidates nodes, reserved reservations) (r remainder) {
	for _, t := range w.tasks[x.ID] {
		if t.serves() && slices.Contains(leaving, t.NodeID) {
			r.moving++
		} else if t.serves() {
			r.staying++
		}
	}
	free := candidates.where(func(n node) bool { return x.Spec.admits(n) && w.vacancies(x, n) > 0 })
	if x.Spec.Mode.Global != nil { // its tasks don't move, so they reserve nothing elsewhere
		r.room = len(free)
		return r
	}
	vacancies := 0
	for _, n := range free {
		vacancies += min(r.moving, w.vacancies(x, n))
	}
	for r.room < min(r.moving, vacancies) && reserved.place(x, free) {
		r.room++
	}
	return r
}

// vacancies returns how many more tasks of a service its limit per node and its fixed ports allow on a node.
func (w workload) vacancies(x service, n node) int {
	most := cmp.Or(x.Spec.TaskTemplate.Placement.MaxReplicas, math.MaxInt)
	if x.Spec.fixedPorts(hostMode) != nil {
		most = 1
	}
	there, _ := w.serving(x, n.ID)
	return most - there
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
