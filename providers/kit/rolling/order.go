package rolling

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/rollout"
	"github.com/clusterform/clusterform/providers"
)

// Order decides in which batches members are changed. Members that don't serve come first, since nobody misses them.
// The others get turns, and rollout.Pace divides these.
func (r Policy) Order(all []Server) [][]string {
	room := r.room(all)
	of := Sort(providers.Filter(all, func(s Server) bool { return s.Changing }))
	var b Batches
	for _, rack := range r.racks(of.New) {
		b.Together(rack)
	}
	var hosts []rollout.Host
	room = min(room, r.AtMost(len(of.Serving)+len(of.Leaving)))
	for turn, list := range r.turns(of) {
		for _, s := range list {
			hosts = append(hosts, rollout.Host{Lane: s.Lane, Turn: turn, Suspect: s.Suspect, Tasks: s.Tasks,
				Loads: []rollout.Load{{Of: "members", Takes: 1, Room: room}}})
		}
	}
	if r.canary > 0 || len(r.batches) > 0 || r.max.All() {
		return append(b, r.sized(rollout.Sorted(hosts), of, room)...)
	}
	for _, batch := range new(rollout.Pace).Batches(hosts) {
		b = append(b, rollout.Lanes(batch))
	}
	return b
}

// turns begins with the members on which a change has failed before. Then come those that keep their tasks, so that
// tasks of others can move there and stay. Members that are removed are next, or tasks of the remaining ones would move
// there and have to move again. With an order by a label, each of its values has a turn instead.
func (r Policy) turns(of Roles) [][]Server {
	if r.label != "" {
		return slices.Concat(r.racks(of.Leaving), r.racks(of.Serving))
	}
	const suspects, keepers, leaving, others = 0, 1, 2, 3
	turns := [][]Server{leaving: of.Leaving, others: nil}
	moves := slices.ContainsFunc(slices.Concat(of.Serving, of.Leaving), func(s Server) bool { return s.Moves })
	for _, s := range of.Serving {
		turn := others
		if s.Suspect {
			turn = suspects
		} else if moves && !s.Moves {
			turn = keepers
		}
		turns[turn] = append(turns[turn], s)
	}
	return turns
}

// sized divides turns into the batches that the block asks for. The first members that stay are the canaries.
func (r Policy) sized(hosts []rollout.Host, of Roles, room int) (batches [][]string) {
	n, batch, canaries := len(hosts), 0, r.canary
	for len(hosts) > 0 {
		size := r.size(batch, n)
		leaves := slices.ContainsFunc(of.Leaving, func(s Server) bool { return s.Lane == hosts[0].Lane })
		if canaries > 0 && !leaves {
			size = min(canaries, r.AtMost(n))
		}
		size = min(size, room, len(hosts))
		for hosts[size-1].Turn != hosts[0].Turn {
			size--
		}
		if canaries > 0 && !leaves {
			canaries -= size
		} else {
			batch++
		}
		batches, hosts = append(batches, rollout.Lanes(hosts[:size])), hosts[size:]
	}
	return batches
}

// room is how many members may be disturbed in addition to those that are down and stay down.
func (r Policy) room(all []Server) int {
	members, down := 0, 0
	for _, s := range all {
		switch {
		case s.Leaving:
			continue
		case !s.Serving && !s.Changing:
			down++
		}
		members++
	}
	return max(1, r.AtMost(members)-down)
}

// size is how many of n members that change are worked on in a batch, counted
// from 0.
func (r Policy) size(batch, n int) int {
	if len(r.batches) == 0 {
		return r.AtMost(n)
	}
	return min(r.AtMost(n), r.batches[min(batch, len(r.batches)-1)].Of(n))
}

// racks groups members by the label that orders them, sorted by its value. Members whose host no
// longer has a value come last.
func (r Policy) racks(all []Server) [][]Server {
	by := map[string][]Server{}
	for _, s := range all {
		by[r.rack(s.Lane)] = append(by[r.rack(s.Lane)], s)
	}
	var out [][]Server
	for _, v := range slices.Sorted(maps.Keys(by)) {
		if v != "" {
			out = append(out, by[v])
		}
	}
	if rest := by[""]; len(rest) > 0 {
		out = append(out, rest)
	}
	return out
}

// Workers returns the rules of a group whose members have no votes: the policy alone orders them.
func Workers(policy Policy, size int) func([]plan.Member, map[string]plan.Facts) plan.Decision {
	return func(ms []plan.Member, _ map[string]plan.Facts) plan.Decision {
		return plan.Decision{Need: max(0, size-policy.AtMost(size)), Batches: policy.Order(providers.Map(ms, Of))}
	}
}
