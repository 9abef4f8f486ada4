package diagnosis

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

// Apps reports on some apps and on those without a block, with what their tasks use.
func (c *Config) Apps(ctx context.Context, apps []*plan.Resource) Survey {
	finds := func(r *plan.Resource) bool { _, is := r.Spec.(Bystanders); return is }
	meters := c.meters(func(string) bool { return true })
	return c.diagnose(slices.Concat(apps, providers.Filter(c.Desired.Reporters, finds), meters),
		focus{parts: true, earlier: c.sample(ctx, meters)})
}

// Workload reports on an app or a job, with its parts and its past. It reads only one host of the platform, and the
// hosts of the tasks. The error says why the past is incomplete, unless a finding does.
func (c *Config) Workload(ctx context.Context, r *plan.Resource, ask plan.Ask) (Survey, error) {
	one := *r
	one.Via = nil // its lane is the first that answers
	w, name := app.WorkloadOf(r), c.Namer()
	tasks, _ := w.Tasks(ask, false) // the diagnosis reports a silent platform
	hosts := providers.Map(tasks, func(t app.Instance) string { return name(t.Host) })
	meters := c.meters(func(host string) bool { return slices.Contains(hosts, host) })

	found := c.diagnose(append(meters, &one), focus{parts: true, earlier: c.sample(ctx, meters)})
	var list []plan.Report
	for _, report := range withCauses(found.Reports) {
		for i := range report.Parts {
			report.Parts[i].Facts = withoutText(report.Parts[i].Facts, "of")
		}
		if report.Of == r.Addr || !report.Well() {
			list = slices.Concat(list, []plan.Report{report}, report.Parts)
		}
	}
	if found.Reports = list; found.Lost[r.Lane] != nil {
		return found, nil
	}
	o := found.observer(plan.Input{Lanes: found.facts}.On(r.Lane), nil)
	o.Ask = ask
	past, err := app.Past(w, "", o)
	if slices.ContainsFunc(list, func(r plan.Report) bool { return !r.Well() }) {
		err = nil
	}
	found.Reports = append(list, past...)
	return found, err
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

// Host reports on a host, its services, its tasks and its past; nothing if it is unknown. It reads all hosts, because
// only its peers can tell whether a member counts.
func (c *Config) Host(ctx context.Context, host string, services []string) Survey {
	meters := c.meters(func(h string) bool { return h == host })
	reporters := append(c.allReporters(), meters...)
	if services != nil {
		reporters = append(reporters, &plan.Resource{Lane: host, Spec: daemons{names: services}})
	}
	found := c.diagnose(reporters, focus{parts: true, earlier: c.sample(ctx, meters)})

	var list, tasks []plan.Report
	unclaimed := maps.Clone(found.use[host])
	for _, r := range explain(found.Reports) {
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
		return Survey{Lost: found.Lost}
	}
	for i := range tasks {
		tasks[i].Facts = withoutText(tasks[i].Facts, "host")
	}
	now := found.observer(plan.Input{Facts: found.facts[host]}, nil).Now
	found.Reports = slices.Concat(list, tasks, changesOn(host, found.ledgers[host], now))
	return found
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
		list = append(list, plan.Report{Kind: plan.KindChange, Name: r.Run, Host: host, Facts: []plan.ReportField{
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
		list = append(list, plan.Report{Kind: plan.KindDaemon, Name: name, Facts: []plan.ReportField{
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
func (c *Config) meters(wanted func(host string) bool) (list []*plan.Resource) {
	for _, r := range c.Desired.Resources {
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
func (c *Config) sample(ctx context.Context, meters []*plan.Resource) samples {
	asked := map[string][]plan.Query{}
	for _, r := range meters {
		asked[r.Lane] = statusQueries(r)
	}
	first := samplesOf(meters, c.facts(asked), nil) // the diagnosis reports the hosts that don't answer
	if slices.ContainsFunc(meters, func(r *plan.Resource) bool { return len(first[r.Lane]) > 0 }) {
		fleet.Sleep(ctx, sampleInterval, nil)
	}
	return first
}
