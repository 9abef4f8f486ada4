package run

import (
	"context"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/kit/daemon"
)

// TakeSeeds makes the logins of closed clusters those that their hosts have, also after a block or the configuration
// was renamed; see daemon.Seal. It reads no host that the limit excludes by name, and none without a secret.
func (s *Session) TakeSeeds(ctx context.Context, limit []string) diag.List {
	s.mu.Lock()
	defer s.mu.Unlock()
	// The command itself reports the hosts that fail.
	s.seals, _ = s.read(ctx, within(limit, daemon.SealQueries(s.config.Desired.Resources)))
	seeds := daemon.Seeds(s.config.Desired.Resources, s.seals)
	if len(seeds) == 0 {
		return nil
	}
	s.o.Seeds = seeds
	return s.open(ctx)
}

// refuseOtherSecret refuses each change with another secret than the cluster's. Any block may derive a login from it,
// so a plan that leaves out the sealed daemons could still lock them out.
func (s *Session) refuseOtherSecret(p *planner.Plan, ds diag.List) diag.List {
	o := p.Options
	consents := func(allow string) bool { return plan.ParseConsent(allow).Danger == plan.AllowAccess }
	blocks := daemon.ForeignBlocks(s.config.Desired.Resources, s.seals)
	if len(blocks) == 0 || !o.Partial() || o.Rollback || p.Empty() || ds.HasErrors() ||
		slices.ContainsFunc(o.Allow, consents) {
		return ds
	}
	return append(ds, diag.Diagnostic{Kind: diag.Refused, Summary: "Another secret than the cluster's",
		Detail: fmt.Sprintf("Another secret has closed %s, so this plan would write logins that don't work there. "+
			"Get the cluster's secret from whoever has it. To replace it, apply the whole configuration with "+
			"-allow=access.", diag.Listed(blocks, 5))})
}

// Unapplied warns if daemons have the logins of another secret, or none yet.
func (s *Session) Unapplied(ctx context.Context) diag.List {
	s.mu.Lock()
	defer s.mu.Unlock()
	others := s.diagnosis(ctx).Objecting(daemon.Witnesses(s.config.Desired.Resources))
	if others == nil {
		return nil
	}
	return diag.Warnf(diag.Range{}, "Logins don't work", "This secret hasn't been applied to %s.",
		diag.Listed(others, 6))
}
