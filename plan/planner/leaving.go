package planner

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
)

// formerAddr returns the address that declared an entry of a ledger.
func formerAddr(addr string) plan.Addr {
	was, _, _ := strings.Cut(addr, ledger.WasSuffix)
	return plan.Addr(was)
}

// madePaths returns plan.Leaving.Made for a ledger that may be nil.
func madePaths(l *ledger.Ledger) (paths []string) {
	if l == nil {
		return nil
	}
	for _, e := range l.Owned {
		if !e.Adopted && !e.Existed && !e.Shared {
			paths = append(paths, e.Paths()...)
		}
	}
	slices.Sort(paths)
	return paths
}

// keepParts lets the daemons that survive a destroy keep their parts.
func (p *draft) keepParts(removals []*Item) {
	survivors := map[string]plan.Survivor{}
	for _, it := range removals {
		if s, ok := it.Spec.(plan.Survivor); ok {
			survivors[plan.Key(it.Addr.Whole(), it.Lane)] = s
		}
	}
	for _, it := range removals {
		var s plan.Survivor
		for whole := formerAddr(string(it.Addr)).Whole(); s == nil && whole != ""; whole = whole.Whole() {
			s = survivors[plan.Key(whole, it.Lane)]
		}
		if _, itself := it.Spec.(plan.Survivor); s != nil && !itself && !it.Entry.IsZero() {
			it.Spec = s.Keep(plan.Orphan{Claim: it.Entry.Claim, Configuration: p.Name})
		}
	}
}
