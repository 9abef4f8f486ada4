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

var dataElsewhere = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When: "A new app with volumes starts while another platform, on which it may have data, doesn't answer."}

// checkPredecessors guards the start of objects whose predecessors the plan leaves out or can't read.
func (p *draft) checkPredecessors(ctx context.Context) {
	starting := slices.DeleteFunc(slices.Clone(p.Items), func(it *Item) bool { return !it.startsBeside() })
	if len(starting) == 0 {
		return
	}
	ledgers, unreachable := p.platformLedgers(ctx, starting)
	var omitted map[*Item][]plan.Orphan
	facts := p.Read.Facts
	if p.Options.Partial() {
		omitted = p.omittedPredecessors(ledgers, starting)
		facts = p.factsOfOmitted(ctx, omitted)
	}
	for _, it := range starting {
		for _, old := range omitted[it] {
			if p.dependsOn(it, old, facts) || p.losesData(ctx, it, old, facts) {
				it.Change.Refusal = plan.Unsafef("It replaces %s, which this plan leaves out. That one has data, a "+
					"schedule or protections, so both must change together. Apply without -target and -limit.", old.ID)
			}
		}
		if it.Change.Action != plan.Create || !it.Spec.Claim().Declared.Stateful {
			continue
		}
		if why := it.blindSpot(slices.Concat(it.Predecessors, omitted[it]), facts, unreachable); why != "" {
			effect := dataElsewhere.On("any data that it has elsewhere", why,
				"It would start with empty volumes. Apply when the other platforms answer.")
			it.Change.Effects = append(it.Change.Effects, effect.Assumed(why))
		}
	}
}

// blindSpot says why the plan can't tell whether a predecessor of the item has data, "" if it can.
func (it *Item) blindSpot(predecessors []plan.Orphan, facts map[string]plan.Facts, unreachable []string) string {
	for _, old := range predecessors {
		if facts[old.Removal.Lane] == nil || it.removalOf(old, facts).Action == plan.Unknown {
			return "it replaces " + old.ID + ", whose platform doesn't answer"
		}
	}
	for _, lane := range unreachable {
		if len(predecessors) == 0 && !slices.Contains(it.Via, lane) {
			return lane + " is unreachable, and may run it for another platform"
		}
	}
	return ""
}

// factsOfOmitted returns the plan's facts, and those that the removal of omitted predecessors needs.
func (p *draft) factsOfOmitted(ctx context.Context, omitted map[*Item][]plan.Orphan) map[string]plan.Facts {
	var removals []*plan.Resource
	for _, it := range p.Items {
		for _, old := range omitted[it] {
			removals = append(removals, old.Removal)
		}
	}
	facts := maps.Clone(p.Read.Facts)
	p.peekInto(ctx, facts, fleet.QueriesByLane(removals))
	return facts
}

// peekInto adds answers to facts, without making them a part of the plan.
func (p *draft) peekInto(ctx context.Context, facts map[string]plan.Facts, queries map[string][]plan.Query) {
	for lane, more := range p.Read.Peek(ctx, queries).Facts {
		facts[lane] = fleet.Merged(facts[lane], more)
	}
}

// startsBeside reports whether the change starts an object while its predecessor may still run.
func (it *Item) startsBeside() bool {
	return it.Change.Starts() && !it.Removal && it.Change.Refusal == nil && it.Spec.Claim().Declared.Coexists
}

// platformLedgers returns the plan's ledgers with those of all other platforms, and the unreachable lanes of platforms.
func (p *draft) platformLedgers(ctx context.Context, items []*Item) (map[string]*ledger.Ledger, []string) {
	unread := map[string][]plan.Query{}
	for _, lane := range p.declared.Platforms {
		ownPlatform := slices.ContainsFunc(items, func(it *Item) bool { return slices.Contains(it.Via, lane) })
		if p.Options.Partial() && !ownPlatform && !slices.Contains(p.Read.Lanes, lane) {
			unread[lane] = nil
		}
	}
	others := p.Read.Peek(ctx, unread)
	maps.Copy(others.Ledgers, p.Read.Ledgers)
	unreachable := slices.DeleteFunc(slices.Sorted(slices.Values(p.declared.Platforms)), func(lane string) bool {
		return p.Read.Errs[lane] == nil && others.Errs[lane] == nil
	})
	return others.Ledgers, unreachable
}

// omittedPredecessors searches ledgers for the objects that items replace, and that the plan doesn't remove.
func (p *draft) omittedPredecessors(ledgers map[string]*ledger.Ledger, items []*Item) map[*Item][]plan.Orphan {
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
func (p *draft) dependsOn(it *Item, old plan.Orphan, facts map[string]plan.Facts) bool {
	in := plan.Input{Facts: facts[it.Lane], Lanes: facts, Force: p.Options.Force, Predecessors: []plan.Orphan{old}}
	if !it.New {
		it.Entry.Fill(&in)
	}
	whole := it.Compare(in)
	removal := it.removalOf(old, facts)
	refused := removal.Refusal != nil || len(p.OptionsFor(old.Removal).RefusedEffects(removal)) > 0
	return refused || whole.Refusal != nil || len(whole.Ops) > len(it.Change.Ops)
}

// losesData reports whether the finders of a predecessor's removal find data that the item would go on without, and
// the run doesn't allow that. It adds what they need to facts.
func (p *draft) losesData(ctx context.Context, it *Item, old plan.Orphan, facts map[string]plan.Facts) bool {
	removal := &Item{Resource: old.Removal, Change: it.removalOf(old, facts)}
	if len(removal.Change.Guards) == 0 || p.OptionsFor(old.Removal).Allows(plan.AllowDataLoss) {
		return false
	}
	planned := append(p.planned(), plan.Planned{Resource: removal.Resource, Change: removal.Change, Replaced: true})
	var effects []plan.Effect
	fleet.Inquire(func() plan.Missing {
		q := p.inquiry(p.fates(), planned)
		q.Known = facts
		effects = removal.findEffects(q)
		return q.Missing
	}, p.peeking(ctx, facts, p.reachable))
	return slices.ContainsFunc(effects, func(e plan.Effect) bool { return e.Needs == plan.AllowDataLoss })
}

// removalOf returns the change of a predecessor in a whole plan.
func (it *Item) removalOf(old plan.Orphan, facts map[string]plan.Facts) plan.Change {
	return old.Removal.Spec.Diff(plan.Input{Facts: facts[old.Removal.Lane], Lanes: facts, Owned: &old.Claim,
		Successor: it.Spec})
}
