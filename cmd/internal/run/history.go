package run

import (
	"context"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/providers"
)

// History returns the runs that these hosts have recorded, the newest first. It reads each host
// once, and returns what the others know if some fail.
func (s *Session) History(ctx context.Context, hosts []string) ([]*view.PastRun, diag.List) {
	s.mu.Lock()
	defer s.mu.Unlock()
	asked := map[string][]plan.Query{}
	for _, host := range hosts {
		asked[host] = nil
	}
	read, errs := s.readings(ctx, asked)
	runs, ledgers := map[string]*view.PastRun{}, map[string]*ledger.Ledger{}
	for _, host := range slices.Sorted(maps.Keys(read)) {
		l, err := ledger.Parse(read[host].Ledger)
		if err != nil {
			errs[host] = err
			continue
		}
		ledgers[host] = l
		for _, r := range l.History {
			if r == nil {
				continue
			}
			if runs[r.Run] == nil {
				runs[r.Run] = &view.PastRun{}
			}
			runs[r.Run].Add(host, r)
			for _, c := range r.Changes {
				addLabels(s.config.Secrets, c.Addr)
			}
			for _, removed := range r.Removed {
				s.config.Secrets.AddName(removed)
			}
		}
	}
	newestFirst := providers.Map(ledger.Runs(ledgers), func(r ledger.Run) *view.PastRun { return runs[r.Run] })
	return newestFirst, Ended(ctx, HostProblems(errs))
}
