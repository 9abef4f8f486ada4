package fleet

import (
	"context"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
)

// drains finds the drained hosts, and adds a warning to ds for those that the plan leaves out. These
// may be switched off. A drain doesn't protect a host from being removed.
func (r *State) drains(ctx context.Context, d *plan.Desired, o plan.Options, ds diag.List) diag.List {
	ledgers := r.Ledgers
	if slices.ContainsFunc(r.Lanes, r.lacksLedger) {
		ledgers = r.AllLedgers(ctx)
	}
	r.Drains = ledger.Drains(ledgers)
	for _, host := range r.Lanes {
		drain, drained := r.Drains[host]
		if !drained || !d.Declares(host) || o.Destroy {
			continue
		}
		if r.Drained[host] = true; !slices.Contains(o.EvenIfDrained, host) {
			r.Paused[host] = true
			ds = slices.DeleteFunc(ds, func(x diag.Diagnostic) bool {
				return x.Kind == diag.Unreachable && x.Host == host
			})
			ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Summary: "Host is drained", Host: host,
				Detail: fmt.Sprintf("Host %s was %s\n\nIt is left out of this plan, and counts as down. "+
					"To return it to service: clusterform undrain %[1]s", host, drain)})
		}
	}
	return ds
}

// lacksLedger reports whether only other hosts can tell if a host of the plan is drained.
func (r *State) lacksLedger(lane string) bool {
	_, isHost := r.desired.Members[lane]
	return isHost && r.Planned(lane) && !r.Ledgers[lane].Exists()
}

// Reinstalled reports whether a host has lost its ledger since it was drained.
func (r *State) Reinstalled(host string) bool { return r.Drained[host] && r.lacksLedger(host) }

// Unpaused returns the resources without those on paused hosts. Objects in an API aren't on the
// host that reaches it.
func (r *State) Unpaused(rs []*plan.Resource) []*plan.Resource {
	if len(r.Paused) == 0 {
		return rs
	}
	return slices.DeleteFunc(slices.Clone(rs), func(x *plan.Resource) bool {
		return len(x.Via) == 0 && r.Pauses(x.Lane, x.Spec.Claim())
	})
}

// Pauses reports whether the plan must leave an object alone because its host is drained.
func (r *State) Pauses(lane string, c plan.Claim) bool { return r.Paused[lane] && !c.Shared }
