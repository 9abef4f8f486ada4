package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
)

// A host that an earlier run changed may not have passed its checks since. The next run would take its state for the
// one before, and carry the change to the next host. So that change waits for these checks. All others come first: any
// may be the repair.

// Recheck is the step that runs the pending checks of hosts.
type Recheck struct {
	Barrier int
	Hosts   []string
	// Held are the changes of other hosts that wait for it.
	Held []*Item
}

// Holds names the blocks and hosts that wait, "" for none.
func (r *Recheck) Holds() string {
	blocks, hosts := map[string]bool{}, map[string]bool{}
	for _, it := range r.Held {
		blocks[cmp.Or(it.Words.Command, it.Addr.Block())], hosts[it.Lane] = true, true
	}
	if len(hosts) == 0 {
		return ""
	}
	return diag.Listed(slices.Sorted(maps.Keys(blocks)), 5) + " on " + diag.Listed(slices.Sorted(maps.Keys(hosts)), 10)
}

// pendingChecks returns those of a lane, unless the configuration has switched them off since.
func (p *Plan) pendingChecks(lane string) *ledger.Checks {
	l := p.Read.Ledgers[lane]
	if l == nil || l.Checks == nil {
		return nil
	}
	waived := slices.ContainsFunc(p.Items, func(it *Item) bool {
		if it.Lane != lane || !it.Ungated {
			return false
		}
		return it.ChangesHost() || it.isAmong(l) || slices.Contains(l.Checks.Changes, removalDigest(l, it.Addr))
	})
	if waived {
		return nil
	}
	return l.Checks
}

// isSuspect reports whether a change has failed on a lane, or hasn't passed there. It then changes first, so that a
// retry reaches no further host.
func (p *Plan) isSuspect(lane string) bool {
	return p.pendingChecks(lane) != nil || p.Read.Ledgers[lane].HasFailed()
}

// ChangeDigest identifies the change of an item in a ledger; "" for a reaction, which is the same after any change.
func (it *Item) ChangeDigest(l *ledger.Ledger) string {
	switch {
	case it.Removal:
		return removalDigest(l, it.Addr)
	case it.input != nil && len(it.input.Changed) > 0 && !slices.ContainsFunc(it.Change.Deltas, isDifference):
		return ""
	}
	return l.Digest(it.Spec)
}

func removalDigest(l *ledger.Ledger, a plan.Addr) string { return l.Keyed("remove " + keyless(a)) }

func (it *Item) isAmong(l *ledger.Ledger) bool {
	return slices.Contains(l.Checks.Changes, it.ChangeDigest(l))
}

func keyless(a plan.Addr) string { return plan.WithoutKeys(a.Parts()) }

// toRecheck returns the hosts whose pending checks this plan can run.
func (p *draft) toRecheck() (hosts []string) {
	if p.Desired.Examiner == nil || p.Options.Destroy {
		return nil
	}
	for _, lane := range slices.Sorted(maps.Keys(p.Read.Ledgers)) {
		inScope := p.Desired.Declares(lane) && !p.Read.Beside[lane] && p.Read.Answered(lane)
		if inScope && !p.Read.Drained[lane] && p.pendingChecks(lane) != nil {
			hosts = append(hosts, lane)
		}
	}
	return hosts
}

// repeats returns whether an item of another host is one of the changes in the pending checks of a lane. Specs may
// differ by host, so it also is if the lane's own spec at that address is still the same.
func (p *draft) repeats(lane string) func(*Item) bool {
	l, same, sameBlock := p.Read.Ledgers[lane], map[plan.Addr]bool{}, map[string]bool{}
	if slices.Contains(l.Checks.Changes, ledger.UnknownDigest) {
		return func(*Item) bool { return true }
	}
	for _, it := range p.Items {
		if it.Lane == lane {
			same[it.Addr] = it.isAmong(l)
			sameBlock[keyless(it.Addr)] = sameBlock[keyless(it.Addr)] || same[it.Addr]
		}
	}
	return func(it *Item) bool {
		if is, declaredThere := same[it.Addr]; declaredThere {
			return is && !it.Removal || it.isAmong(l)
		}
		return sameBlock[keyless(it.Addr)] && !it.Removal || it.isAmong(l)
	}
}

// tieRecheck puts the pending checks before the changes that they hold back, and after all others.
func (p *draft) tieRecheck() diag.List {
	r := &Recheck{Hosts: p.toRecheck()}
	if len(r.Hosts) == 0 {
		return nil
	}
	var repeats []func(*Item) bool
	for _, lane := range r.Hosts {
		repeats = append(repeats, p.repeats(lane))
	}
	held := p.nodes(func(_ int, it *Item) bool {
		serves := len(p.tenants[it.Lane]) > 0 && !slices.Contains(r.Hosts, it.Lane)
		return serves && it.ChangesHost() && !it.Drift && !it.Ungated && !p.Options.Rollback &&
			slices.ContainsFunc(repeats, func(repeats func(*Item) bool) bool { return repeats(it) })
	})
	for _, n := range held {
		r.Held = append(r.Held, p.item[n])
	}
	later := p.ix.Edges.Reach(held...)
	earlier := p.nodes(func(n int, _ *Item) bool { return p.rows[n].Todo && !later[n] && !slices.Contains(held, n) })
	r.Barrier, p.Recheck = int(p.ix.Barrier("pending checks")), r
	p.tie(earlier, []int{r.Barrier})
	p.tie([]int{r.Barrier}, held)

	detail := fmt.Sprintf("An earlier run changed %s, and didn't see the checks pass there. They run again",
		diag.Listed(r.Hosts, 10))
	if len(earlier) > 0 {
		detail += " after the other changes"
	}
	if len(held) > 0 {
		detail += ", and the same change waits for them: " + r.Holds()
	}
	return diag.Warnf(diag.Range{}, "Checks are pending", "%s.", detail)
}
