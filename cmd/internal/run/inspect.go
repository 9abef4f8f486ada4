package run

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

// Inspect is Status for one app, job or host, with its parts and its past. A limit selects the hosts of tasks.
func (s *Session) Inspect(ctx context.Context, name string, limit ...string) ([]plan.Report, diag.List) {
	selects, ds := s.selected(limit)
	if ds != nil {
		return nil, ds
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reconnectIfLost()
	var list []plan.Report
	if r := s.findWorkload(ctx, "", name); r != nil {
		list, ds = s.inspectWorkload(ctx, r)
	} else {
		list, ds = s.inspectHost(ctx, name)
	}
	list = slices.DeleteFunc(list, func(r plan.Report) bool { return r.Kind == app.KindTask && !selects(r.Host) })
	return list, Ended(ctx, ds)
}

// inspectWorkload reads only one host of the platform, and the hosts of the tasks.
func (s *Session) inspectWorkload(ctx context.Context, r *plan.Resource) ([]plan.Report, diag.List) {
	one := *r
	one.Via = nil // its lane is the first that answers
	ask, w := s.asking(ctx, r), workload(r)
	names := s.diagnosis(nil, time.Now())
	tasks, _ := w.Tasks(ask, false) // the diagnosis reports a silent platform
	hosts := providers.Map(tasks, func(t app.Instance) string { return names.observer(plan.Input{}, nil).Host(t.Host) })
	meters := s.meters(func(host string) bool { return slices.Contains(hosts, host) })

	found := s.diagnose(ctx, append(meters, &one), focus{parts: true, earlier: s.sample(ctx, meters)})
	s.lost = len(found.errs) > 0
	var list []plan.Report
	for _, report := range withCauses(found.reports) {
		for i := range report.Parts {
			report.Parts[i].Facts = withoutText(report.Parts[i].Facts, "of")
		}
		if report.Of == r.Addr || !report.Well() {
			list = slices.Concat(list, []plan.Report{report}, report.Parts)
		}
	}
	if found.errs[r.Lane] != nil {
		return list, nil
	}
	o := found.observer(plan.Input{Lanes: found.facts}.On(r.Lane), nil)
	o.Ask = ask
	past, err := app.Past(w, "", o)
	if err != nil && !slices.ContainsFunc(list, func(r plan.Report) bool { return !r.Well() }) {
		return append(list, past...), diag.Warnf(diag.Range{}, "History is incomplete", "%s: %s", r.Addr, Sentence(err))
	}
	return append(list, past...), nil
}

// withoutText keeps a fact out of tables.
func withoutText(facts []plan.ReportField, name string) []plan.ReportField {
	for i := range facts {
		if facts[i].Name == name {
			facts[i].Text = ""
		}
	}
	return facts
}

// inspectHost reads all hosts, because only its peers can tell whether a member counts.
func (s *Session) inspectHost(ctx context.Context, name string) ([]plan.Report, diag.List) {
	host := cmp.Or(s.declaredHost(name), name)
	meters := s.meters(func(h string) bool { return h == host })
	reporters := append(s.allReporters(), meters...)
	if names := daemonsOf(s.config)[host]; names != nil {
		reporters = append(reporters, &plan.Resource{Lane: host, Spec: daemons{names: names}})
	}
	found := s.diagnose(ctx, reporters, focus{parts: true, earlier: s.sample(ctx, meters)})
	s.lost = len(found.errs) > 0

	var list, tasks []plan.Report
	unclaimed := maps.Clone(found.use[host])
	for _, r := range explain(found.reports) {
		if r.Host == host || r.Name == host && r.Kind == "agent" {
			list = append(list, r)
		}
		for _, task := range providers.Filter(r.Parts, func(p plan.Report) bool { return p.Host == host }) {
			delete(unclaimed, fmt.Sprint(task.Fact("id").Value))
			tasks = append(tasks, task)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(unclaimed)) { // of jobs, and of other frameworks
		task := app.LiveTask{ID: id, Host: host, State: "running"}
		tasks = append(tasks, task.Report(strings.Split(id, ".")[0], found.now, unclaimed[id]))
	}
	if list == nil && tasks == nil {
		return nil, unknownSubject(s.config, name)
	}
	for i := range tasks {
		tasks[i].Facts = withoutText(tasks[i].Facts, "host")
	}
	now := found.observer(plan.Input{Facts: found.facts[host]}, nil).Now
	return slices.Concat(list, tasks, changesOn(host, found.ledgers[host], now)), nil
}

// mostChanges is how many runs the status of a host lists.
const mostChanges = 5

// changesOn reports the last runs that a ledger records, the newest first.
func changesOn(host string, l *ledger.Ledger, now time.Time) (list []plan.Report) {
	if l == nil {
		return nil
	}
	for _, r := range slices.Backward(l.History) {
		if r == nil || len(list) == mostChanges {
			continue
		}
		var blocks []string
		for _, c := range r.Changes {
			blocks = append(blocks, c.Addr.Block())
		}
		list = append(list, plan.Report{Kind: view.KindChange, Name: r.Run, Host: host, Facts: []plan.ReportField{
			app.AgeField(now, r.Begun), app.TextField("by", r.By), app.TextField("operation", r.Operation),
			app.TextField("outcome", r.Outcome),
			app.TextField("blocks", strings.Join(providers.SortedSet(blocks), ", "))}})
	}
	return list
}

// reporter is the base of specs that only status has.
type reporter struct{}

func (reporter) Queries() []plan.Query       { return nil }
func (reporter) Claim() plan.Claim           { return plan.Claim{} }
func (reporter) Diff(plan.Input) plan.Change { return plan.NoChange() }

// daemons reports the processes of a host's services. Other reports judge them.
type daemons struct {
	reporter
	names []string
}

func (d daemons) StatusQueries() []plan.Query {
	services := providers.Map(d.names, func(name string) plan.Query { return steps.Service{Name: name} })
	return append(services, steps.Clock{})
}

func (d daemons) Status(in plan.Input) (list []plan.Report) {
	clock, _ := steps.Clock{}.In(in.Facts)
	for _, name := range d.names {
		s, _ := steps.Service{Name: name}.In(in.Facts)
		state := s.Active
		if s.Running() {
			state = "running"
		}
		list = append(list, plan.Report{Kind: view.KindDaemon, Name: name, Facts: []plan.ReportField{
			app.TextField("state", state), app.AgeField(clock.Now, s.StartedAt),
			{Name: "restarts", Value: s.Restarts, Text: fmt.Sprint(s.Restarts)}}})
	}
	return list
}

// meter has the diagnosis read what the tasks of a host use.
type meter struct {
	reporter
	app.Meter
}

func (m meter) StatusQueries() []plan.Query   { return []plan.Query{m.AskUse()} }
func (meter) Status(plan.Input) []plan.Report { return nil }

// meters returns a reporter for each of some hosts that measures its tasks.
func (o *opened) meters(wanted func(host string) bool) (list []*plan.Resource) {
	for _, r := range o.config.Desired.Resources {
		if m, measures := r.Spec.(app.Meter); measures && m.AskUse() != nil && wanted(r.Lane) {
			list = append(list, &plan.Resource{Lane: r.Lane, Spec: meter{Meter: m}})
		}
	}
	return list
}

// samples has what tasks use, by their hosts and ids.
type samples = map[string]map[string]app.Use

// samplesOf reads the answers to the meters among some reporters.
func samplesOf(rs []*plan.Resource, facts map[string]plan.Facts, earlier samples) samples {
	all := samples{}
	for _, r := range rs {
		if m, measures := r.Spec.(meter); measures {
			all[r.Lane] = m.Use(facts[r.Lane])
			for id, use := range all[r.Lane] {
				all[r.Lane][id] = use.Since(earlier[r.Lane][id])
			}
		}
	}
	return all
}

// sampleInterval is the least time over which the use of CPUs is averaged.
const sampleInterval = time.Second

// sample takes the first of the two samples that a rate needs.
func (o *opened) sample(ctx context.Context, meters []*plan.Resource) samples {
	asked := map[string][]plan.Query{}
	for _, r := range meters {
		asked[r.Lane] = statusQueries(r)
	}
	facts, _ := o.read(ctx, asked) // the diagnosis reports the hosts that don't answer
	first := samplesOf(meters, facts, nil)
	if slices.ContainsFunc(meters, func(r *plan.Resource) bool { return len(first[r.Lane]) > 0 }) {
		fleet.Sleep(ctx, sampleInterval, nil)
	}
	return first
}
