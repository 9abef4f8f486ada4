package planner

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/graph"
)

// Hooks are items of their member. Only the finished diffs tell whether the member has a turn, so hooks are decided
// last.

// hookPair has the hooks of one member.
type hookPair struct {
	group         *plan.Group
	before, after *plan.Resource
}

// findHooks notes the hooks of the members among some resources.
func (p *draft) findHooks(kept []*plan.Resource) {
	p.hooks = nil
	for _, g := range p.declared.Groups {
		if g.Hooks == nil || p.Options.Destroy {
			continue
		}
		seen := map[string]bool{}
		for _, r := range kept {
			if !seen[r.Lane] && len(r.Via) == 0 && slices.Contains(r.Groups(), g.Name) {
				before, after := g.Hooks(r.Lane)
				seen[r.Lane], p.hooks = true, append(p.hooks, hookPair{g, before, after})
			}
		}
	}
}

// hookResources returns the hooks of all members.
func (p *draft) hookResources() (list []*plan.Resource) {
	for _, h := range p.hooks {
		if list = append(list, h.before); h.after != nil {
			list = append(list, h.after)
		}
	}
	return list
}

// decideHooks decides the hooks, and puts them around the changes of their members.
func (p *draft) decideHooks() {
	if len(p.hooks) == 0 || len(p.item) == 0 {
		return
	}
	work := map[string][]int{} // by member
	for n, it := range p.item {
		if it.Change.IsChange() || it.Change.Action == plan.Wait {
			for _, group := range it.Groups() {
				member := plan.MemberKey(group, it.Lane)
				work[member] = append(work[member], n)
			}
		}
	}
	earlier := p.ix.Edges.Reversed()
	for _, h := range p.hooks {
		if p.Read.Answered(h.before.Lane) {
			p.decideHook(h, work[plan.MemberKey(h.group.Name, h.before.Lane)], earlier)
		}
	}
	if order, ok := p.ix.Edges.Topo(); ok { // rollouts reports a cycle
		p.Items = p.Items[:0]
		for _, n := range order {
			if n < len(p.item) {
				p.Items = append(p.Items, p.item[n])
			}
		}
	}
}

// decideHook gets the nodes of a member's changes and gates.
func (p *draft) decideHook(h hookPair, work []int, earlier *graph.Graph) {
	lane, returns := h.before.Lane, p.Options.Maintenance == plan.Undrain
	turn := slices.DeleteFunc(slices.Clone(work), func(n int) bool {
		it := p.item[n]
		isCommand := it.Words.Command != "" && it.Change.IsChange()
		return returns || !it.Disturbs() && !isCommand
	})
	in := plan.Input{Facts: p.Read.Facts[lane], Lanes: p.Read.Facts}
	for _, n := range turn {
		in.Changed = append(in.Changed, p.item[n].Key())
	}
	first := int(p.ix.Node[h.before.Key()])
	if len(turn) > 0 {
		p.diffHook(p.item[first], in, p.item[turn[0]])
		p.precede(first, turn, earlier)
	}
	staysOut := (p.Options.Drain != nil || p.Read.Drained[lane]) && !returns
	if h.after == nil || staysOut || len(work) == 0 && !h.group.HealthOf(lane, p.Read.Facts).AwaitsReturn {
		return
	}
	last, member := int(p.ix.Node[h.after.Key()]), p.item[first]
	if len(turn) == 0 && len(work) > 0 {
		member = p.item[work[0]]
	}
	p.diffHook(p.item[last], in, member)
	p.item[first].FinishedBy = last
	p.tie(work, []int{last})
}

// diffHook decides a hook, which then obeys the same groups as another item of its member.
func (p *draft) diffHook(it *Item, in plan.Input, like *Item) {
	r := *it.Resource
	r.Group, r.OtherGroups = like.Group, like.OtherGroups
	it.Resource, it.input, it.Change = &r, &in, r.Compare(in)
}

// precede puts a node directly before others: it also waits for what these wait for.
func (p *draft) precede(first int, nodes []int, earlier *graph.Graph) {
	later := p.ix.Edges.Reach(nodes...)
	for _, n := range nodes {
		for _, m := range earlier.Next(n) {
			if !later[m] && !slices.Contains(nodes, int(m)) {
				p.ix.Edges.Edge(int(m), first)
			}
		}
		p.ix.Edges.Edge(first, n)
	}
}
