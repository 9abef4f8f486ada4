package run

import (
	"context"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
)

// finishTurns returns to service what earlier runs have left out, unless a plan does that itself. With did, that plan
// must be made again. The view has already shown all errors.
func (s *Session) finishTurns(ctx context.Context, of *planner.Plan, how How) (did bool, ds diag.List) {
	d, o := of.Finishing()
	if d == nil || how.DryRun || ctx.Err() != nil {
		return false, nil
	}
	of.Release()
	s.view.Say("An earlier run didn't finish. This plan returns what it left out of service; yours follows.")
	p, ds := s.makePlan(ctx, d, o)
	if s.show(p, ds, view.PlanOptions{Expand: how.Expand}); ds.HasErrors() {
		return true, ds
	}
	if !how.Approved {
		if ds := how.Confirm(ctx, question(o, false)); ds != nil {
			s.view.Diagnostics(ds)
			return true, ds
		}
	}
	ds, _ = s.walk(ctx, p, How{LockTimeout: how.LockTimeout}, false)
	// After a failure, the turn stays open and counts. The user's plan may be the repair.
	return true, slices.DeleteFunc(ds, func(d diag.Diagnostic) bool { return d.Kind != diag.Interrupted })
}

// unfinishedPasses reports a change in passes that the last apply has left halfway. A plan says what remains.
func (s *Session) unfinishedPasses(ctx context.Context, ledgers map[string]*ledger.Ledger) (out []plan.Report) {
	last, _ := providers.First(ledger.Runs(ledgers), func(r ledger.Run) bool { return r.Later || !r.Partial })
	if last.Record == nil || !last.Later {
		return nil
	}
	p, _ := s.makePlan(ctx, s.config.Desired, plan.Options{AllowUnreachable: true, Allow: plan.Dangers()})
	if p == nil || p.Empty() {
		return nil
	}
	what := "the last pass"
	if p.Later() {
		what = fmt.Sprintf("the pass %q of %s", p.Passes[0].Passes[0].Title, p.Passes[0].Block)
	}
	return []plan.Report{{Kind: "cluster", Name: s.config.Name, Findings: []plan.Finding{{
		Problem: fmt.Sprintf("run %s has left a change in passes unfinished; next is %s", last.Run, what),
		Remedy:  "If no run is at work (clusterform lock status), continue it: clusterform apply"}}}}
}
