package configtest

import (
	"slices"
	"sync"
	"time"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
)

// This file lets the announced downtime of an app excuse the apps that depend on it, while it is down.

// neededApps returns the apps that an app depends on, also through others.
func neededApps(of *plan.Resource, planned *eval.Result) []*plan.Resource {
	found := []*plan.Resource{of}
	for i := 0; i < len(found); i++ {
		for _, r := range planned.Desired.Resources {
			_, isApp := r.Spec.(app.Resource)
			names := []string{r.Key(), string(r.Addr), r.Addr.Block()}
			isNeeded := slices.ContainsFunc(found[i].Needs, func(n string) bool { return slices.Contains(names, n) })
			if isApp && isNeeded && !slices.Contains(found, r) {
				found = append(found, r)
			}
		}
	}
	return found[1:]
}

// reconnectTime is how long an app may take to notice that the one that it needs is back.
const reconnectTime = 5 * time.Second

// stepTimes records when each resource was changed.
type stepTimes struct {
	mu    sync.Mutex
	spans map[plan.Addr][]span
}

// span has no end while its step runs.
type span struct{ start, end time.Time }

func (s *stepTimes) event(e plan.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.spans == nil {
		s.spans = map[plan.Addr][]span{}
	}
	switch spans := s.spans[e.Addr]; {
	case e.Type == plan.ApplyStart:
		s.spans[e.Addr] = append(spans, span{start: time.Now()})
	case e.Type == plan.ApplyDone && spans != nil:
		spans[len(spans)-1].end = time.Now()
	}
}

// covers reports whether a resource was being changed at a time, or just before it.
func (s *stepTimes) covers(addr plan.Addr, at time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.spans[addr], func(x span) bool {
		return !at.Before(x.start) && (x.end.IsZero() || at.Before(x.end.Add(reconnectTime)))
	})
}
