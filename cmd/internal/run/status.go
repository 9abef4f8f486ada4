package run

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/diagnosis"
)

// diagnosis returns that of the configuration. It doesn't read the hosts that a limit excludes by name.
func (o *opened) diagnosis(ctx context.Context, limit ...string) *diagnosis.Config {
	return &diagnosis.Config{Desired: o.config.Desired, Hosts: o.config.Hosts, Members: o.config.Members(),
		Differs: o.config.Differs,
		Read: func(asked map[string][]plan.Query) (map[string]plan.Reading, map[string]error) {
			return o.readings(ctx, within(limit, asked))
		}}
}

// within drops the queries of the hosts that a limit excludes by name.
func within(limit []string, asked map[string][]plan.Query) map[string][]plan.Query {
	maps.DeleteFunc(asked, func(lane string, _ []plan.Query) bool { return plan.Options{Limit: limit}.Excludes(lane) })
	return asked
}

// Status reports the health of hosts and of everything that is declared on them. It queries the hosts of a healthy
// platform once, and can be called repeatedly. With a limit, it shows only the selected hosts.
func (s *Session) Status(ctx context.Context, limit ...string) ([]plan.Report, diag.List) {
	selects, ds := s.selected(limit)
	if ds != nil {
		return nil, ds
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reconnectIfLost()
	found := s.diagnosis(ctx, limit...).Status(selects,
		func(ledgers map[string]*ledger.Ledger) []plan.Report { return s.unfinishedPasses(ctx, ledgers) })
	s.lost = len(found.Lost) > 0
	return found.Reports, Ended(ctx, nil)
}

// Inspect is Status for one app, job or host, with its parts and its past. A limit selects the hosts of tasks.
func (s *Session) Inspect(ctx context.Context, name string, limit ...string) ([]plan.Report, diag.List) {
	selects, ds := s.selected(limit)
	if ds != nil {
		return nil, ds
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reconnectIfLost()
	var found diagnosis.Survey
	if r := s.findWorkload(ctx, "", name); r != nil {
		var err error
		if found, err = s.diagnosis(ctx).Workload(ctx, r, s.asking(ctx, r)); err != nil {
			ds = diag.Warnf(diag.Range{}, "History is incomplete", "%s: %s", r.Addr, Sentence(err))
		}
	} else {
		host := cmp.Or(s.declaredHost(name), name)
		if found = s.diagnosis(ctx).Host(ctx, host, daemonsOf(s.config)[host]); found.Reports == nil {
			ds = unknownSubject(s.config, name)
		}
	}
	s.lost = len(found.Lost) > 0
	elsewhere := func(r plan.Report) bool { return r.Kind == app.KindTask && !selects(r.Host) }
	return slices.DeleteFunc(found.Reports, elsewhere), Ended(ctx, ds)
}

// Doctor looks for problems that prevent the configuration from being applied or from working: in the connections to
// hosts, on the hosts, in the connections between them, and in everything that a plan would reject. If the
// configuration has errors, it checks only the hosts that could be read from it.
func (s *Session) Doctor(ctx context.Context) ([]plan.Report, diag.List) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broken {
		return s.diagnosis(ctx).Doctor(nil), Ended(ctx, nil)
	}
	var stopped diag.List
	reports := s.diagnosis(ctx).Doctor(func(d *plan.Desired) (*planner.Plan, diag.List) {
		p, ds := s.makePlan(ctx, d, plan.Options{AllowUnreachable: true, Events: s.view.Event})
		if ctx.Err() != nil {
			p, stopped = nil, ds
		}
		return p, ds
	})
	return reports, Ended(ctx, stopped)
}
