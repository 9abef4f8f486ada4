package rolling

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// Order decides in which batches members are changed. Members that don't serve come first, since
// nobody misses them. Then come those that keep their tasks, so that tasks of others can move there
// and stay. Members that are removed are next, or tasks of the remaining ones would move there and
// have to move again. The others come last. The first members are the canaries. All batches have the
// sizes asked for, within the number that may be unavailable. With an order by a label, a batch has
// only one value of it, and among the members that stay, one value is completed before the next one
// begins.
func (r Policy) Order(all []Server) [][]string {
	room := r.room(all)
	all = slices.DeleteFunc(slices.Clone(all), func(s Server) bool { return !s.Changing })
	of := Sort(all)
	n := len(of.Serving) + len(of.Leaving)
	batch, canaries := 0, r.canary
	var b Batches
	for _, rack := range r.racks(of.New) {
		b.Together(rack)
	}
	inBatches := func(list []Server) {
		for len(list) > 0 {
			size := min(room, r.size(batch, n), len(list))
			b.Together(list[:size])
			list = list[size:]
			batch++
		}
	}
	stay := func(list []Server) {
		for _, rack := range r.racks(list) {
			first := min(canaries, len(rack))
			b.AtMost(min(room, r.AtMost(n)), rack[:first])
			canaries -= first
			inBatches(rack[first:])
		}
	}
	moving := of.Serving
	if r.label == "" && slices.ContainsFunc(all, func(s Server) bool { return s.Moves }) {
		moves := func(s Server) bool { return s.Moves }
		stay(slices.DeleteFunc(slices.Clone(moving), moves))
		moving = slices.DeleteFunc(slices.Clone(moving), func(s Server) bool { return !moves(s) })
	}
	for _, rack := range r.racks(of.Leaving) {
		inBatches(rack)
	}
	stay(moving)
	return b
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
