package planner

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// repairsFirst moves changes with Repairs ahead of the rollouts, if these end tasks. An app depends
// on its cluster, so it would come last. A repair keeps its place if it needs a change outside the
// rollouts, such as an image.
func (p *Plan) repairsFirst() {
	endsTasks := func(it *Item) bool { return it.Disturbs() && it.Change.Risk.Level >= plan.Drains }
	repairs := func(it *Item) bool { return it.Change.Repairs }
	if !slices.ContainsFunc(p.item, endsTasks) || !slices.ContainsFunc(p.item, repairs) {
		return
	}
	before := p.ix.Edges.Reversed()
	for n, it := range p.item {
		if !repairs(it) || p.needsOtherChange(before.Next, n) {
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

// needsOtherChange reports whether a node comes after a change that belongs to no group.
func (p *Plan) needsOtherChange(before func(int) []int32, node int) bool {
	seen := make([]bool, p.ix.Edges.Len())
	for todo := slices.Clone(before(node)); len(todo) > 0; todo = todo[1:] {
		n := int(todo[0])
		if seen[n] {
			continue
		}
		if seen[n] = true; n < len(p.item) && p.item[n].Group == "" && p.item[n].Change.IsChange() {
			return true
		}
		todo = append(todo, before(n)...)
	}
	return false
}
