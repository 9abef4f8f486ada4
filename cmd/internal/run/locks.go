package run

import (
	"context"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// Unknown says which of these hosts are not declared.
func (s *Session) Unknown(hosts []string) diag.List {
	known := slices.Sorted(maps.Keys(s.Config().Hosts))
	var ds diag.List
	for _, n := range hosts {
		if !slices.Contains(known, n) {
			ds = append(ds, Problem("Unknown host", "The configuration declares no host %q.%s", n, meant(n, known))...)
		}
	}
	return ds
}

// Locks returns who holds the locks of these hosts, or of all hosts. With free, it breaks the
// locks.
func (s *Session) Locks(ctx context.Context, hosts []string, free bool) ([]view.Lock, diag.List) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ask := s.lanes.LockStatus
	if free {
		ask = s.lanes.BreakLock
	}
	if len(hosts) == 0 {
		hosts = s.config.Members()
	}
	states, errs := atOnce(hosts, func(host string) (plan.LockState, error) { return ask(ctx, host) })
	var ds diag.List
	var known []view.Lock
	for _, n := range hosts {
		if st, ok := states[n]; ok {
			known = append(known, view.Lock{Host: n, State: st, Broken: free && st.Held})
		} else {
			ds = append(ds, HostProblem(n, errs[n]))
		}
	}
	return known, Ended(ctx, ds)
}
