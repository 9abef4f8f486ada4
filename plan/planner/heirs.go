package planner

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
)

// formerEntry is an entry of a lane's ledger whose claim no resource has.
type formerEntry struct {
	lane, addr string
	plan.Entry
}

// inherited returns the entry that the object of a resource has under another claim, or nil; see plan.Heir.
func (p *draft) inherited(r *plan.Resource) *formerEntry {
	heir, is := r.Spec.(plan.Heir)
	if !is {
		return nil
	}
	if p.former == nil {
		p.former = p.formerEntries(p.Read.Ledgers)
	}
	for _, e := range p.former {
		if heir.Inherits(e.Claim, p.Read.Facts[r.Lane]) && p.sameCluster(e.lane, r.Lane) {
			return e
		}
	}
	return nil
}

// formerEntries doesn't return nil.
func (p *draft) formerEntries(ledgers map[string]*ledger.Ledger) []*formerEntry {
	declared := map[claimKey]bool{}
	for _, r := range p.declared.Resources {
		declared[keyOf(r.Lane, r.Spec.Claim())] = true
	}
	out := []*formerEntry{}
	for _, lane := range slices.Sorted(maps.Keys(ledgers)) {
		owned := ledgers[lane].Owned
		for _, addr := range slices.Sorted(maps.Keys(owned)) {
			if e := owned[addr]; !declared[keyOf(lane, e.Claim)] {
				out = append(out, &formerEntry{lane, addr, e})
			}
		}
	}
	return out
}

// keyOf identifies the object of a claim. A shared one is the same from all lanes.
func keyOf(lane string, c plan.Claim) claimKey {
	if c.Shared {
		lane = ""
	}
	return claimKey{lane, c.Kind, c.ID}
}

// sameCluster reports whether two lanes reach one cluster, or are both hosts.
func (p *draft) sameCluster(a, b string) bool {
	first, _ := plan.Identity{}.In(p.Read.Facts[a])
	second, _ := plan.Identity{}.In(p.Read.Facts[b])
	return first == second || first.ID != "" && first.ID == second.ID
}

func (it *Item) inherit(from *formerEntry) {
	if from != nil {
		it.Inherited = &from.Entry
	}
}
