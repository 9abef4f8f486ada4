package planner

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/ledger"
)

// A plan with -target or -limit leaves out removals, and so the predecessors of its resources. Most of these can keep
// running until a whole plan removes them. One with data or a schedule can't.

// refuseHalfMoves refuses to start an object if a whole plan would treat it differently because of its predecessor.
func (p *Plan) refuseHalfMoves(ctx context.Context) {
	if !p.Options.Partial() {
		return
	}
	starting := slices.DeleteFunc(slices.Clone(p.Items), func(it *Item) bool { return !it.startsBeside() })
	if len(starting) == 0 {
		return
	}
	omitted := p.omittedPredecessors(ctx, starting)
	var removals []*plan.Resource
	for _, it := range starting {
		for _, old := range omitted[it] {
			removals = append(removals, old.Removal)
		}
	}
	facts := maps.Clone(p.Read.Facts)
	for lane, more := range p.Read.Peek(ctx, fleet.QueriesByLane(removals)).Facts {
		facts[lane] = fleet.Merged(facts[lane], more)
	}
	for _, it := range starting {
		for _, old := range omitted[it] {
			if p.dependsOn(it, old, facts) {
				it.Change.Refusal = plan.Unsafef("It replaces %s, which this plan leaves out. That one has data, a "+
					"schedule or protections, so both must change together. Apply without -target and -limit.", old.ID)
			}
		}
	}
}

// startsBeside reports whether the change starts an object while its predecessor may still run.
func (it *Item) startsBeside() bool {
	starts := it.Change.Action == plan.Create || it.Change.Starts
	return starts && !it.Removal && it.Change.Refusal == nil && it.Spec.Claim().Declared.Coexists
}

// omittedPredecessors searches the ledgers of all platforms for the objects that items replace, and that the plan
// doesn't remove.
func (p *Plan) omittedPredecessors(ctx context.Context, items []*Item) map[*Item][]plan.Orphan {
	unread := map[string][]plan.Query{}
	for _, lane := range p.declared.Platforms {
		ownPlatform := slices.ContainsFunc(items, func(it *Item) bool { return slices.Contains(it.Via, lane) })
		if !ownPlatform && !slices.Contains(p.Read.Lanes, lane) {
			unread[lane] = nil
		}
	}
	ledgers := p.Read.Peek(ctx, unread).Ledgers
	maps.Copy(ledgers, p.Read.Ledgers)

	byAddr, found := map[string]*Item{}, map[*Item][]plan.Orphan{}
	for _, it := range items {
		byAddr[string(it.Addr)] = it
	}
	for _, e := range p.formerEntries(ledgers) {
		block, _, _ := strings.Cut(e.addr, ledger.WasSuffix)
		it := byAddr[block]
		removed := func(old plan.Orphan) bool { return old.ID == e.ID }
		if it == nil || !e.Shared || slices.ContainsFunc(it.Predecessors, removed) {
			continue
		}
		old := plan.Orphan{Claim: e.Claim}
		old.Removal = &plan.Resource{Addr: it.Addr, Lane: e.lane, Spec: p.removal(old)}
		found[it] = append(found[it], old)
	}
	return found
}

// dependsOn reports whether a predecessor makes a whole plan refuse the change of an item, add operations to it, or
// ask for a consent that the run doesn't give.
func (p *Plan) dependsOn(it *Item, old plan.Orphan, facts map[string]plan.Facts) bool {
	removal := old.Removal.Spec.Diff(plan.Input{Facts: facts[old.Removal.Lane], Lanes: facts, Owned: &old.Claim,
		Successor: it.Spec})
	in := plan.Input{Facts: facts[it.Lane], Lanes: facts, Force: p.Options.Force, Predecessors: []plan.Orphan{old}}
	if !it.New {
		it.Entry.Fill(&in)
	}
	whole := it.Compare(in)
	refused := func(c plan.Change) bool { return c.Refusal != nil || len(p.Options.RefusedEffects(c)) > 0 }
	return refused(removal) || whole.Refusal != nil || len(whole.Ops) > len(it.Change.Ops)
}
