package swarm

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/clusterform/clusterform/providers"
)

// All tasks that a plan displaces compete for the nodes that remain. Swarm places them one by one, in no fixed order,
// and never moves one to make room for another. So a service can only count on the room that its rivals can't take.

// placement is a swarm in which only some nodes keep their tasks.
type placement struct {
	sites   []site             // the nodes that take new tasks
	staying map[string]int     // by the id of a service: the tasks that keep serving
	moving  map[string]int     // the same for the tasks that must leave their node
	seekers []seeker           // the least flexible first
	options map[string][]*site // by the id of a seeker: the sites that it could use if they were empty
}

// site is a node with what its remaining tasks use.
type site struct {
	node
	used usage
}

// seeker is a service with tasks that look for a node.
type seeker struct {
	service
	tasks int
}

// placeOn returns what becomes of a workload if only these nodes remain, with these labels and roles.
func (w workload) placeOn(remaining nodes) placement {
	p := placement{staying: map[string]int{}, moving: map[string]int{}, options: map[string][]*site{}}
	byID := map[string]site{}
	for _, n := range remaining {
		byID[n.ID] = site{n, usage{}}
		if n.Spec.Availability != paused {
			p.sites = append(p.sites, byID[n.ID])
		}
	}
	delete(byID, "") // nodes that have yet to join have no tasks
	for _, x := range w.services {
		seeking := 0
		for _, t := range w.tasks[x.ID] {
			at, remains := byID[t.NodeID]
			stays := remains && x.Spec.admits(at.node)
			switch {
			case stays && t.serves():
				p.staying[x.ID]++
			case !stays && t.NodeID != "":
				p.moving[x.ID]++
			}
			if stays {
				at.used.add(x.demands(at.node), 1)
			} else {
				seeking++
			}
		}
		if x.Spec.Mode.Global != nil {
			seeking = len(p.sites)
		}
		if seeking > 0 {
			p.seek(seeker{x, seeking})
		}
	}
	slices.SortStableFunc(p.seekers, func(a, b seeker) int {
		return cmp.Or(cmp.Compare(len(p.options[a.ID]), len(p.options[b.ID])),
			cmp.Compare(b.Spec.reserves().MemoryBytes, a.Spec.reserves().MemoryBytes))
	})
	return p
}

func (p *placement) seek(x seeker) {
	p.seekers = append(p.seekers, x)
	for i := range p.sites {
		if x.Spec.suits(p.sites[i].node) {
			p.options[x.ID] = append(p.options[x.ID], &p.sites[i])
		}
	}
}

// takers returns the nodes that could take a displaced task of a service if they were empty.
func (p placement) takers(x service) nodes {
	return providers.Map(p.options[x.ID], func(at *site) node { return at.node })
}

// fate is what is left of the tasks of a service.
type fate struct {
	staying, moving int
	room            int      // how many of the moving tasks are sure to find a node
	scarce          []string // what the others may lack; nil if no node could take them anyway
}

func (f fate) stops() bool { return f.moving > 0 && f.staying+f.room == 0 }

// fateOf returns the worst case for a service, if it can't use the excluded nodes.
func (p placement) fateOf(x service, excluded ...string) fate {
	f := fate{staying: p.staying[x.ID], moving: p.moving[x.ID]}
	placed := map[string]int{} // tasks of rivals, by their service
	for _, at := range p.options[x.ID] {
		if f.room < f.moving && !slices.Contains(excluded, at.name()) {
			room, scarce := p.contest(x, at, f.moving-f.room, placed)
			f.room, f.scarce = f.room+room, append(f.scarce, scarce...)
		}
	}
	f.scarce = providers.SortedSet(f.scarce)
	return f
}

// contest lets the rivals of a service go first on a site, and returns the room that is left for the wanted tasks.
// It counts in placed only those rivals that have made a difference.
func (p placement) contest(x service, at *site, wanted int, placed map[string]int) (room int, scarce []string) {
	own, used := x.demands(at.node), maps.Clone(at.used)
	left := func() int { return min(wanted, used.room(own)) }
	var rivals []service
	for _, rival := range p.seekers {
		needs := rival.demands(at.node)
		if rival.ID == x.ID || !overlap(own, needs) || !slices.Contains(p.options[rival.ID], at) {
			continue
		}
		for left() > 0 && placed[rival.ID] < rival.tasks && used.room(needs) > 0 {
			used.add(needs, 1)
			rivals = append(rivals, rival.service)
			placed[rival.ID]++
		}
	}
	room, scarce = left(), used.scarce(own, wanted)
	for _, rival := range slices.Backward(rivals) {
		if used.add(rival.demands(at.node), -1); left() > room {
			used.add(rival.demands(at.node), 1)
		} else {
			placed[rival.ID]--
		}
	}
	return room, scarce
}

// usage has the sums of demands, by their resource.
type usage map[string]float64

func (u usage) add(demands []demand, tasks float64) {
	for _, d := range demands {
		u[d.resource] += tasks * d.amount
	}
}

// room returns how many more tasks with these demands fit.
func (u usage) room(demands []demand) int {
	room := float64(math.MaxInt32)
	for _, d := range demands {
		room = min(room, (d.total-u[d.resource])/d.amount)
	}
	return max(0, int(room))
}

// scarce returns the resources that don't suffice for so many more tasks.
func (u usage) scarce(demands []demand, tasks int) (resources []string) {
	for _, d := range demands {
		if u.room([]demand{d}) < tasks {
			resources = append(resources, d.resource)
		}
	}
	return resources
}

// movable returns the services that lose tasks on these nodes, and that a placement expects to keep running. Swarm may
// still find no node for them, because it has rules that a placement lacks.
func (w workload) movable(all nodes) []service {
	p := w.placeOn(all.inService())
	return providers.Filter(w.services, func(x service) bool { return p.moving[x.ID] > 0 && !p.fateOf(x).stops() })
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
