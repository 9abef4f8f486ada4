package planner

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/graph"
)

// planDestroy turns every declared resource into its removal, in the reverse
// order of how they are made; what only the ledger knows comes first.
func (p *draft) planDestroy(ctx context.Context, kept []*plan.Resource, orphans []*Item) diag.List {
	forward := depend.New(kept)
	n := len(kept)
	items := make([]*Item, 0, n+len(orphans))
	rs := make([]*plan.Resource, 0, n+len(orphans))
	made := map[string][]string{}
	for lane, l := range p.Read.Ledgers {
		made[lane] = madePaths(l)
	}
	for _, r := range kept {
		claim := r.Spec.Claim()
		it := &Item{Removal: true, Resource: &plan.Resource{Addr: r.Addr, Lane: r.Lane, Source: r.Source,
			Within: r.Within, NotAHost: p.declared.APIs[r.Lane] != nil,
			Group: "", PreventDestroy: r.PreventDestroy}}
		// Without a ledger entry, the object may be older than clusterform: remove it as
		// carefully as an adopted one.
		claim.Adopted = true
		owned := false
		if l := p.Read.Ledgers[r.Lane]; l != nil {
			if e, ok := l.EntryOf(r, claim); ok {
				owned, it.Entry, claim = true, e, e.Claim
			}
		}
		if from := p.inherited(r); from != nil && !owned {
			claim.Adopted, claim.Existed = from.Adopted, from.Existed
		}
		if r.Gate || claim.IsZero() && !owned {
			it.Spec = nothing{}
		} else {
			leaving := plan.Leaving{Addr: r.Addr, Destroy: true, Made: made[r.Lane]}
			it.Spec = p.removal(plan.Orphan{Claim: claim, Leaving: leaving})
		}
		if !owned {
			it.Entry = plan.Entry{Claim: claim}
			it.New = true
		}
		items, rs = append(items, it), append(rs, it.Resource)
	}
	for _, it := range orphans {
		items, rs = append(items, it), append(rs, it.Resource)
	}
	p.ix = &depend.Graph{Resources: rs, Node: map[string]int32{}, Edges: reversedWith(forward, orphans, n)}
	p.ix.Names = make([]string, p.ix.Edges.Len())
	for i, r := range rs {
		p.ix.Node[r.Key()], p.ix.Names[i] = int32(i), r.Key()
	}
	p.item = items
	p.keepParts(items)
	ds := append(p.parts(kept), p.readFor(ctx, items)...)
	order, ok := p.ix.Edges.Topo()
	if !ok {
		panic("plan: destroy made a cycle")
	}
	for _, at := range order {
		if at >= len(items) {
			continue
		}
		it := items[at]
		p.removeDiff(it)
		if it.Change.Action == plan.Delete {
			it.Change.Why = nil // everything goes: that is the reason
		}
		p.Items = append(p.Items, it)
	}
	return ds
}

// parts refuses to destroy only some members of a group. To remove them in a safe order, the
// user applies a configuration without them.
func (p *draft) parts(kept []*plan.Resource) diag.List {
	if len(p.Options.Targets)+len(p.Options.Limit) == 0 {
		return nil
	}
	all, going := membersOf(p.declared.Resources), membersOf(kept)
	var ds diag.List
	for _, g := range p.declared.Groups {
		if n := len(going[g.Name]); n > 0 && n < len(all[g.Name]) {
			ds = append(ds, diag.Diagnostic{Kind: diag.Refused, Summary: "Only some members of a group would be destroyed", Subject: g.Source.Ptr(),
				Detail: fmt.Sprintf("%s has %d members, and this would remove %s without moving tasks or keeping a quorum. Nothing was changed.\n\nRemove these hosts from the configuration and apply it: they then leave in a safe order. destroy is for all members at once.",
					g.Name, len(all[g.Name]), diag.Listed(slices.Sorted(maps.Keys(going[g.Name])), 12))})
		}
	}
	return ds
}

// membersOf are the lanes of each group.
func membersOf(rs []*plan.Resource) map[string]map[string]bool {
	out := map[string]map[string]bool{}
	for _, r := range rs {
		if r.Group == "" {
			continue
		}
		if out[r.Group] == nil {
			out[r.Group] = map[string]bool{}
		}
		out[r.Group][r.Lane] = true
	}
	return out
}

// nothing is the removal of a gate or a command.
type nothing struct{}

func (nothing) Queries() []plan.Query       { return nil }
func (nothing) Claim() plan.Claim           { return plan.Claim{} }
func (nothing) Diff(plan.Input) plan.Change { return plan.NoChange() }

// reversedWith reverses the graph of n declared resources and inserts the orphans' nodes where
// their items are: after the resources, before the barriers. Within a lane, orphans keep their
// own order.
func reversedWith(forward *depend.Graph, orphans []*Item, n int) *graph.Graph {
	g := graph.New(forward.Edges.Len() + len(orphans))
	at := func(node int) int {
		if node >= n {
			return node + len(orphans)
		}
		return node
	}
	for a := range forward.Edges.Len() {
		for _, b := range forward.Edges.Next(a) {
			g.Edge(at(int(b)), at(a))
		}
	}
	last := map[string]int{}
	for i, it := range orphans {
		if prev, ok := last[it.Lane]; ok {
			g.Edge(prev, n+i)
		}
		last[it.Lane] = n + i
	}
	return g
}
