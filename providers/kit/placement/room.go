package placement

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/clusterform/clusterform/providers"
)

// A scheduler places tasks one by one, in no fixed order, and never moves one to make room for another. So a workload
// can only count on the room that its rivals can't take.

// Schedule has the tasks of a state that keep their nodes, and those that look for one.
type Schedule struct {
	entries map[string]*entry // by the id of a workload
	seekers []*entry          // the least flexible first
}

// entry is a workload in a schedule.
type entry struct {
	Workload
	staying, moving int
	seeking         int     // its moving tasks, and those that already wait
	options         []*site // that it could use if they were empty
}

// site is a node with the sums of what its tasks use.
type site struct {
	Node
	used map[string]float64
}

// Schedule finds the tasks that must leave their nodes. Among equally flexible workloads, earlier ones go first.
func (s State) Schedule() Schedule {
	sites, byID := make([]*site, len(s.Nodes)), map[string]*site{}
	for i, n := range s.Nodes {
		sites[i] = &site{n, map[string]float64{}}
		byID[n.ID] = sites[i]
	}
	out := Schedule{entries: map[string]*entry{}}
	for _, w := range s.Workloads {
		e := enter(w, byID)
		out.entries[w.ID] = e
		if e.seeking > 0 {
			e.options = providers.Filter(sites, func(at *site) bool { return w.Takes(at.ID) })
			out.seekers = append(out.seekers, e)
		}
	}
	slices.SortStableFunc(out.seekers, func(a, b *entry) int { return cmp.Compare(len(a.options), len(b.options)) })
	return out
}

// enter counts the tasks of a workload, and adds those that stay to their sites.
func enter(w Workload, sites map[string]*site) *entry {
	e := &entry{Workload: w, moving: w.New, seeking: w.New}
	for _, t := range w.Tasks {
		switch at := sites[t.Node]; {
		case t.Node == "":
			e.seeking++
		case at == nil || !w.keeps(t.Node):
			e.seeking++
			e.moving++
		default:
			at.add(t.Uses, 1)
			if t.Serves {
				e.staying++
			}
		}
	}
	if w.Global {
		e.seeking = len(sites)
	}
	return e
}

// Takers returns the nodes that could take a task of a workload if they were empty; nil if no task looks for one.
func (s Schedule) Takers(workload string) []string {
	return providers.Map(s.entry(workload).options, func(at *site) string { return at.ID })
}

func (s Schedule) entry(workload string) *entry { return cmp.Or(s.entries[workload], new(entry)) }

// Fate is what is left of the tasks of a workload.
type Fate struct {
	// Staying tasks keep serving. Moving ones are new, or must leave their node.
	Staying, Moving int
	// Room is how many of the moving tasks are sure to find a node.
	Room int
	// Scarce has the resources that the others may lack; nil if no node could take them anyway.
	Scarce []string
}

// Stops reports whether the workload may lose its last task.
func (f Fate) Stops() bool { return f.Moving > 0 && f.Staying+f.Room == 0 }

// Fate returns the worst case for a workload, if it can't use the excluded nodes.
func (s Schedule) Fate(workload string, excluded ...string) Fate {
	e := s.entry(workload)
	f := Fate{Staying: e.staying, Moving: e.moving}
	placed := map[*entry]int{} // tasks of rivals
	for _, at := range e.options {
		if f.Room < f.Moving && !slices.Contains(excluded, at.ID) {
			room, scarce := s.contest(e, at, f.Moving-f.Room, placed)
			f.Room += room
			f.Scarce = append(f.Scarce, scarce...)
		}
	}
	f.Scarce = providers.SortedSet(f.Scarce)
	return f
}

// contest lets the rivals of a workload go first on a site, and returns the room that is left for the wanted tasks.
// It counts in placed only those rivals that have made a difference.
func (s Schedule) contest(e *entry, at *site, wanted int, placed map[*entry]int) (room int, scarce []string) {
	trial := site{at.Node, maps.Clone(at.used)}
	left := func() int { return min(wanted, trial.room(e.Demands...)) }
	var rivals []*entry
	for _, rival := range s.seekers {
		if rival == e || !overlap(e.Demands, rival.Demands) || !slices.Contains(rival.options, at) {
			continue
		}
		for left() > 0 && placed[rival] < rival.seeking && trial.room(rival.Demands...) > 0 {
			trial.add(rival.Demands, 1)
			rivals = append(rivals, rival)
			placed[rival]++
		}
	}
	room, scarce = left(), trial.scarce(e.Demands, wanted)
	for _, rival := range slices.Backward(rivals) {
		trial.add(rival.Demands, -1)
		if left() > room {
			trial.add(rival.Demands, 1)
		} else {
			placed[rival]--
		}
	}
	return room, scarce
}

func overlap(a, b []Demand) bool {
	return slices.ContainsFunc(a, func(d Demand) bool {
		return slices.ContainsFunc(b, func(other Demand) bool { return other.Resource == d.Resource })
	})
}

func (s site) add(demands []Demand, tasks float64) {
	for _, d := range demands {
		s.used[d.Resource] += tasks * d.Amount
	}
}

// room returns how many more tasks with these demands fit.
func (s site) room(demands ...Demand) int {
	room := float64(math.MaxInt32)
	for _, d := range demands {
		if known := d.Limit > 0 || s.Has != nil; known && d.Amount > 0 {
			total := cmp.Or(d.Limit, s.Has[d.Resource])
			room = min(room, (total-s.used[d.Resource])/d.Amount)
		}
	}
	return max(0, int(room))
}

// scarce returns the resources that don't suffice for so many more tasks.
func (s site) scarce(demands []Demand, tasks int) (resources []string) {
	for _, d := range demands {
		if s.room(d) < tasks {
			resources = append(resources, d.Resource)
		}
	}
	return resources
}
