package run

import (
	"context"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/diagnosis"
	"github.com/clusterform/clusterform/providers/maintenance"
)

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
	for host, l := range diagnosis.Ledgers(got) {
		if l.Checks != nil {
			o.Limit = append(o.Limit, host)
		}
	}
	if slices.Sort(o.Limit); len(o.Limit) == 0 {
		return false, nil
	}
	d := maintenance.Request{Operation: plan.Verify}.Desired(s.config.Desired)
	// A host may only have members of other configurations.
	d.Resources = append(d.Resources, s.diagnosis(ctx).HostResources()...)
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
