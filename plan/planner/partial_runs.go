package planner

import (
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
)

// keptByEarlierRuns names the hosts that got a change in the partial runs just before the last rollout. Each of these
// was a rollout of its own, so a rollback leaves the hosts different. undone is by key.
func (p *draft) keptByEarlierRuns(undone map[string]plan.Snapshot) diag.List {
	onAnyHost := func(a plan.Addr) string { return plan.WithoutKeys(a.Parts()) }
	goesBack := map[string]bool{}
	for key := range undone {
		goesBack[onAnyHost(plan.Addr(key[:strings.LastIndexByte(key, '@')]))] = true
	}
	hosts, blocks := map[string]bool{}, map[string]bool{}
	for _, run := range p.partialRunsBefore(p.Last.Run) {
		for lane, r := range run.On {
			for _, c := range r.Changes {
				_, here := undone[plan.Key(c.Addr, lane)]
				if !here && goesBack[onAnyHost(c.Addr)] && c.Outcome == "" && !r.Restored {
					hosts[lane], blocks[c.Addr.Block()] = true, true
				}
			}
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	return diag.Warnf(diag.Range{}, "Some hosts keep the change", "The change of %s stays on %s: an earlier run made "+
		"it there, and a rollback undoes only the last rollout. To undo it everywhere, restore the previous "+
		"configuration, and apply.",
		diag.Listed(slices.Sorted(maps.Keys(blocks)), 5), diag.Listed(slices.Sorted(maps.Keys(hosts)), 10))
}

// partialRunsBefore returns the partial applies between a run and the last whole apply or rollback before it.
func (p *draft) partialRunsBefore(id string) (partial []ledger.Run) {
	earlier := false
	for _, r := range ledger.Runs(p.Read.Ledgers) {
		switch {
		case !earlier:
			earlier = r.Run == id
		case !r.Partial:
			return partial
		case r.Operation == ledger.Apply:
			partial = append(partial, r)
		}
	}
	return partial
}
