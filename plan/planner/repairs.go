package planner

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// repairsFirst moves changes with Repairs ahead of the rollouts, if these end tasks. An app depends
// on its cluster, so it would come last. A repair keeps its place if it needs a change outside the
// rollouts, such as an image.
func (p *draft) repairsFirst() {
	repairs := func(it *Item) bool { return it.Change.Repairs }
	if !slices.ContainsFunc(p.item, (*Item).endsTasks) || !slices.ContainsFunc(p.item, repairs) {
		return
	}
	before := p.ix.Edges.Reversed()
	for n, it := range p.item {
		if !repairs(it) || p.needsOtherChange(before.Reach(n)) {
			continue
		}
		for _, earlier := range before.Next(n) {
			p.ix.Edges.Cut(int(earlier), n)
		}
		for m, member := range p.item {
			if member.Group != "" && member.Change.IsChange() {
				p.ix.Edges.Edge(n, m)
			}
		}
		it.Change.Notes = append(it.Change.Notes,
			"this comes before the rollout: tasks that move now may not start again")
	}
}

// needsOtherChange reports whether one of the marked nodes is a change that belongs to no group.
func (p *draft) needsOtherChange(earlier []bool) bool {
	return len(p.nodes(func(n int, it *Item) bool { return earlier[n] && it.Group == "" && it.Change.IsChange() })) > 0
}

// departuresFirst orders deployments after the members that leave with tasks. Each of them counts
// on the whole budget of an app, so they can't run at the same time.
func (p *draft) departuresFirst() {
	leaving := p.nodes(func(_ int, it *Item) bool { return it.Removal && it.endsTasks() && p.Rules(it.Group) != nil })
	if len(leaving) == 0 {
		return
	}
	earlier := p.ix.Edges.Reversed().Reach(leaving...)
	for n, it := range p.item {
		if it.Group == "" && !it.Removal && !earlier[n] && it.Change.Risk.Level == plan.Drains {
			for _, member := range leaving {
				p.ix.Edges.Edge(member, n)
			}
		}
	}
}

// watchersFirst orders changes after those of their Watchers.
func (p *draft) watchersFirst() {
	changes := func(key string) (int, bool) {
		n, planned := p.ix.Node[key]
		return int(n), planned && p.item[n].Change.IsChange()
	}
	watched := map[int][]int{} // by watcher
	for _, n := range p.nodes(func(_ int, it *Item) bool { return it.Change.IsChange() }) {
		for _, key := range p.item[n].Watchers {
			if watcher, found := changes(key); found {
				watched[watcher] = append(watched[watcher], n)
			}
		}
	}
	if len(watched) == 0 {
		return
	}
	watchers := slices.Sorted(maps.Keys(watched))
	earlier := p.ix.Edges.Reversed().Reach(watchers...)
	for _, watcher := range watchers {
		p.tie([]int{watcher}, slices.DeleteFunc(watched[watcher], func(n int) bool { return earlier[n] }))
	}
}

func (it *Item) endsTasks() bool { return it.Disturbs() && it.Change.Risk.Level >= plan.Drains }

func (p *draft) nodes(fits func(int, *Item) bool) (out []int) {
	for n, it := range p.item {
		if fits(n, it) {
			out = append(out, n)
		}
	}
	return out
}
