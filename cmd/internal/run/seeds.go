package run

import (
	"context"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/kit/daemon"
)

// TakeSeeds makes the logins of closed clusters those that their hosts have, also after a block or the configuration
// was renamed; see daemon.Seal. It reads no host that the limit excludes by name, and none without a secret.
func (s *Session) TakeSeeds(ctx context.Context, limit []string) diag.List {
	s.mu.Lock()
	defer s.mu.Unlock()
	within := focus{excludes: plan.Options{Limit: limit}.Excludes}
	seeds := daemon.Seeds(s.config.Desired.Resources, func(asked map[string][]plan.Query) map[string]plan.Facts {
		facts, _ := s.read(ctx, within.lanes(asked)) // the command itself reports the hosts that fail
		return facts
	})
	if len(seeds) == 0 {
		return nil
	}
	s.o.Seeds = seeds
	return s.open(ctx)
}

// Unapplied warns if daemons have the logins of another secret, or none yet.
func (s *Session) Unapplied(ctx context.Context) diag.List {
	s.mu.Lock()
	defer s.mu.Unlock()
	rs, facts := readReachable(daemon.Witnesses(s.config.Desired.Resources), statusQueries,
		func(asked map[string][]plan.Query) map[string]plan.Facts {
			facts, _ := s.read(ctx, asked) // logins are also needed to repair a host
			return facts
		})
	var others []string
	for _, r := range rs {
		if status(r, plan.Input{Facts: facts[r.Lane]}) != nil {
			others = union(others, []string{string(r.Addr.Instance())})
		}
	}
	if others == nil {
		return nil
	}
	return diag.Warnf(diag.Range{}, "Logins don't work", "This secret hasn't been applied to %s.",
		diag.Listed(others, 6))
}
