package run

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/providers/maintenance"
)

// pendingChecks reports a host that hasn't passed its checks since a run changed it.
func pendingChecks(host string, c *ledger.Checks) plan.Report {
	f := plan.Finding{Problem: fmt.Sprintf("the run %s changed it, and hasn't checked it since", c.Run),
		Remedy: "If no run is at work (clusterform lock status), check it: clusterform verify " + host}
	if len(c.Failed) > 0 {
		f.Problem = fmt.Sprintf("since the run %s changed it, it fails these checks: %s", c.Run,
			diag.Listed(slices.Sorted(maps.Keys(c.Failed)), 3))
		f.Remedy = "See why, or confirm its repair: clusterform verify " + host
	}
	return plan.Report{Kind: "host", Name: host, Host: host, Findings: []plan.Finding{f}}
}

// recheck runs the pending checks of some hosts, or of all, and reports whether there are any.
func (s *Session) recheck(ctx context.Context, hosts []string) (found bool, ds diag.List) {
	asked := map[string][]plan.Query{}
	for _, host := range s.config.Members() {
		if len(hosts) == 0 || slices.Contains(hosts, host) {
			asked[host] = nil
		}
	}
	got, _ := s.readings(ctx, asked) // the test tasks tell which agents are missing
	o := plan.Options{Maintenance: plan.Verify, AllowUnreachable: true}
	for host, l := range ledgersOf(got) {
		if l.Checks != nil {
			o.Limit = append(o.Limit, host)
		}
	}
	if slices.Sort(o.Limit); len(o.Limit) == 0 {
		return false, nil
	}
	d := maintenance.Request{Operation: plan.Verify}.Desired(s.config.Desired)
	d.Resources = append(d.Resources, s.hosts()...) // a host may only have members of other configurations
	p, ds := s.makePlan(ctx, d, o)
	if ds.HasErrors() || p.Recheck == nil {
		return true, ds
	}
	s.view.Say("Running the pending checks of " + diag.Listed(p.Recheck.Hosts, 10) + ".")
	if _, ds = apply.Walk(ctx, p, s.lanes, apply.Options{Holder: Holder(), Program: s.o.Program}); !ds.HasErrors() {
		s.view.Say("They have passed.")
	}
	return true, ds
}
