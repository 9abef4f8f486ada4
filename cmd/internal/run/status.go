package run

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/linux"
)

// Status reports the health of hosts and of everything that is declared on them, as their providers see it: see
// plan.StatusReporter. It queries the hosts of a healthy platform once, and can be called repeatedly.
// With a limit, it shows only the selected hosts, and doesn't read those that are excluded by name.
func (s *Session) Status(ctx context.Context, limit ...string) ([]plan.Report, diag.List) {
	selects, ds := s.selected(limit)
	if ds != nil {
		return nil, ds
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reconnectIfLost()
	within := focus{excludes: plan.Options{Limit: limit}.Excludes}
	found := s.diagnose(ctx, append(s.allReporters(), s.meters(selects)...), within)
	s.lost = len(found.errs) > 0
	s.askRoutes(&found, func(asked map[string][]plan.Query) map[string]plan.Facts {
		got, _ := s.readings(ctx, within.lanes(asked))
		return factsOf(got)
	})
	found.reports = append(found.reports, s.unfinishedPasses(ctx, found.ledgers)...)
	elsewhere := func(r plan.Report) bool { return r.Host != "" && !selects(r.Host) }
	return slices.DeleteFunc(explain(found.reports), elsewhere), Ended(ctx, nil)
}

// explain relates the findings of a whole diagnosis to each other.
func explain(reports []plan.Report) []plan.Report {
	return withCauses(withCutOffHosts(withRivals(reports)))
}

// focus says what a diagnosis looks at more or less closely. The zero value is the overview.
type focus struct {
	parts    bool    // see app.Observer.Parts
	earlier  samples // for rates
	excludes func(lane string) bool
}

// lanes returns the queries for the lanes that may be read.
func (f focus) lanes(asked map[string][]plan.Query) map[string][]plan.Query {
	maps.DeleteFunc(asked, func(lane string, _ []plan.Query) bool { return f.excludes != nil && f.excludes(lane) })
	return asked
}

func (o *opened) allReporters() []*plan.Resource {
	return append(o.reporters(o.config.Desired), o.config.Desired.Reporters...)
}

// survey is a whole diagnosis.
type survey struct {
	*diagnosis
	reporters []*plan.Resource
	reports   []plan.Report
	errs      map[string]error // of the lanes that don't answer
}

// diagnose reads what some reporters need, and then whatever explains their findings.
func (o *opened) diagnose(ctx context.Context, rs []*plan.Resource, within focus) (s survey) {
	var ledgers map[string]*ledger.Ledger
	var took time.Duration
	began := time.Now()
	read := func(asked map[string][]plan.Query) map[string]plan.Facts {
		got, failed := o.readings(ctx, within.lanes(asked))
		if ledgers == nil {
			ledgers, s.errs, took = ledgersOf(got), failed, time.Since(began)
		}
		return factsOf(got)
	}
	rs, facts := readReachable(rs, statusQueries, read)
	s.diagnosis = o.diagnosis(facts, began)
	s.reporters, s.ledgers, s.diagnosis.lost = rs, ledgers, s.errs
	s.use, s.parts = samplesOf(rs, facts, within.earlier), within.parts
	all := slices.Concat(s.explained(rs, read), clocks(facts, began, took),
		lastChange(ledgers, len(facts)), lost(s.errs))
	all = slices.DeleteFunc(all, func(r plan.Report) bool { return r.Kind == reach.Route && r.Well() })
	s.reports = withDrains(merge(withOpen(all)), ledgers)
	return s
}

// withOpen joins what is open to strangers in one report.
func withOpen(list []plan.Report) []plan.Report {
	var open []string
	for _, r := range list {
		open = union(open, r.Open)
	}
	list = slices.DeleteFunc(list, func(r plan.Report) bool { return r.Kind == "" })
	if open == nil {
		return list
	}
	return append(list, plan.Report{Kind: "access", Name: "open", Facts: []plan.ReportField{
		{Name: "open", Value: open, Text: diag.Listed(open, 6)}}})
}

// reporters are the hosts, the resources that have a status to report, and the apps.
func (o *opened) reporters(d *plan.Desired) []*plan.Resource {
	rs := append(o.hosts(), watched(d)...)
	for _, r := range d.Resources {
		if _, isApp := r.Spec.(app.Resource); isApp {
			rs = append(rs, r)
		}
	}
	return rs
}

// readReachable asks for resources in one round trip. Those of an API whose host doesn't answer move to another of its
// hosts, which takes a second one.
func readReachable(rs []*plan.Resource, queries func(*plan.Resource) []plan.Query,
	read plan.Reader) ([]*plan.Resource, map[string]plan.Facts) {
	asked := map[string][]plan.Query{}
	for _, r := range rs {
		asked[r.Lane] = append(asked[r.Lane], queries(r)...)
		for _, lane := range r.Via {
			asked[lane] = slices.Clip(asked[lane]) // to learn whether it answers
		}
	}
	facts := read(asked)
	moved := plan.AssignReachableLanes(rs, func(lane string) bool { return facts[lane] != nil })
	again := map[string][]plan.Query{}
	for i, r := range moved {
		if r != rs[i] {
			again[r.Lane] = append(again[r.Lane], queries(r)...)
		}
	}
	for lane, more := range read(again) {
		maps.Copy(facts[lane], more)
	}
	return moved, facts
}

// ledgersOf returns the readable ledgers of the lanes that have answered. A plan tells what is wrong with the others.
func ledgersOf(read map[string]plan.Reading) map[string]*ledger.Ledger {
	ledgers := map[string]*ledger.Ledger{}
	for lane, r := range read {
		if l, err := ledger.Parse(r.Ledger); err == nil && r.Facts != nil {
			ledgers[lane] = l
		}
	}
	return ledgers
}

// hosts are resources with the queries that every host gets, whatever is declared on it.
func (o *opened) hosts() []*plan.Resource {
	var out []*plan.Resource
	dirs := map[string][]string{}
	if d := o.config.Desired; d != nil { // doctor also runs on a configuration with errors
		for _, r := range d.Resources {
			if dir, ok := r.Spec.(linux.Directory); ok {
				dirs[r.Lane] = append(dirs[r.Lane], dir.Path)
			}
		}
	}
	for _, name := range o.config.Members() {
		h := o.config.Hosts[name]
		out = append(out, &plan.Resource{Addr: h.Addr, Lane: name, Source: h.Range, Spec: linux.Host{Dirs: dirs[name]}})
	}
	return out
}

// watched are the resources that have a status to report. A service is left out if its gate
// reports how it works. Apps have their own reports, and image doctor covers builders.
func watched(d *plan.Desired) []*plan.Resource {
	all, told := d.Resources, map[string]bool{}
	var gates, others []*plan.Resource
	for _, r := range all {
		if _, tells := r.Spec.(plan.StatusReporter); r.Gate && tells {
			for _, key := range r.Triggers {
				told[key] = true
			}
		}
	}
	for _, r := range all {
		_, isApp := r.Spec.(app.Resource)
		switch {
		case r.NotAHost && d.APIs[r.Lane] == nil || isApp || r.Return || told[r.Key()] || len(statusQueries(r)) == 0:
		case r.Gate:
			gates = append(gates, r)
		default:
			others = append(others, r)
		}
	}
	return append(gates, others...) // daemons, which have gates, before what they keep and what they need
}

func statusQueries(r *plan.Resource) []plan.Query {
	if s, ok := r.Spec.(interface{ StatusQueries() []plan.Query }); ok {
		return s.StatusQueries()
	}
	if r.Gate {
		return r.Spec.Queries()
	}
	return nil
}

// status returns the reports of a resource. For a gate without reports, these are the notes that a
// plan would show.
func status(r *plan.Resource, in plan.Input) []plan.Report {
	if s, ok := r.Spec.(plan.StatusReporter); ok {
		return s.Status(in)
	}
	out := plan.Report{Kind: "check", Name: strings.TrimSuffix(string(r.Addr), ".gate")}
	for _, note := range r.Spec.Diff(in).Notes {
		out.Findings = append(out.Findings, plan.Finding{Problem: note})
	}
	return []plan.Report{out}
}

// placed adds the host to the reports of a resource. If the host can't be read, they say only that
// the resource exists.
func placed(r *plan.Resource, list []plan.Report, lost bool) []plan.Report {
	for i := range list {
		x := &list[i]
		if x.Host == "" && len(r.Via) == 0 {
			x.Host = r.HostName()
		}
		if x.Name = cmp.Or(x.Name, x.Host); r.NotAHost {
			x.Name = cmp.Or(x.Name, r.Lane)
		}
		for n := range x.Findings {
			x.Findings[n].Remedy = strings.ReplaceAll(x.Findings[n].Remedy, linux.OwnHost, r.Lane)
		}
		if lost {
			x.Facts, x.Findings, x.Notes, x.Unknown = nil, nil, nil, true
		}
	}
	return list
}

// merge joins the reports of several resources about the same thing on a host.
func merge(list []plan.Report) []plan.Report {
	var out []plan.Report
	at := map[[3]string]int{}
	for _, r := range list {
		key := [3]string{r.Kind, r.Name, r.Host}
		i, known := at[key]
		if !known || r.Host == "" {
			at[key] = len(out)
			out = append(out, r)
			continue
		}
		out[i].Facts = union(out[i].Facts, r.Facts)
		out[i].Findings = union(out[i].Findings, r.Findings)
		out[i].Notes = union(out[i].Notes, r.Notes)
		out[i].Unknown = out[i].Unknown || r.Unknown
		out[i].Leads = out[i].Leads || r.Leads
	}
	return out
}

// union adds the elements that aren't there yet.
func union[T any](list, more []T) []T {
	for _, x := range more {
		if !slices.ContainsFunc(list, func(have T) bool { return reflect.DeepEqual(have, x) }) {
			list = append(list, x)
		}
	}
	return list
}

// lastChange reports the latest run in any ledger, and the hosts where the last run didn't finish.
func lastChange(ledgers map[string]*ledger.Ledger, asked int) []plan.Report {
	var last *ledger.Ledger
	hosts, out := 0, missedChanges(ledgers)
	runs := ledger.Runs(ledgers)
	for _, name := range slices.Sorted(maps.Keys(ledgers)) {
		l := ledgers[name]
		if l.Run == "" {
			continue
		}
		rolledBack := func(r ledger.Run) bool { return r.Run == l.Run && r.RolledBack() }
		out = append(out, openTurns(name, l)...)
		if l.Checks != nil {
			out = append(out, pendingChecks(name, l.Checks))
		} else if l.Unsettled && !slices.ContainsFunc(runs, rolledBack) {
			out = append(out, plan.Report{Kind: "host", Name: name, Host: name, Findings: []plan.Finding{{Problem: "the last run didn't finish here",
				Remedy: "If no run is at work (clusterform lock status), finish it: clusterform apply"}}})
		}
		switch {
		case last != nil && l.Run == last.Run:
			hosts++
		case last == nil || isLater(l, last, runs):
			last, hosts = l, 1
		}
	}
	if last == nil || last.At.IsZero() {
		return out
	}
	at, by := last.At.UTC().Format(time.RFC3339), "by "+last.By
	if last.By == "" {
		by = ""
	}
	return append(out, plan.Report{Kind: "last change", Name: at, Facts: []plan.ReportField{
		{Name: "by", Value: last.By, Text: by},
		{Name: "hosts", Value: hosts, Text: fmt.Sprintf("on %d of %d hosts", hosts, asked)},
		{Name: "run", Value: last.Run, Text: "run " + last.Run},
	}})
}

// isLater reports whether a ledger was written after another one. The times of runs may be wrong.
func isLater(a, b *ledger.Ledger, runs []ledger.Run) bool {
	place := func(l *ledger.Ledger) int {
		return slices.IndexFunc(runs, func(r ledger.Run) bool { return r.Run == l.Run })
	}
	if place(a) < 0 || place(b) < 0 {
		return a.At.After(b.At)
	}
	return place(a) < place(b)
}

// missedChanges reports the hosts that answer again after an apply has gone on without them.
func missedChanges(ledgers map[string]*ledger.Ledger) (out []plan.Report) {
	var hosts []string
	for _, l := range ledgers {
		hosts = append(hosts, l.Missed...)
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(hosts))) {
		if ledgers[name] != nil {
			out = append(out, plan.Report{Kind: "host", Name: name, Host: name, Findings: []plan.Finding{{
				Problem: "it was unreachable during an apply, and may lack its changes",
				Remedy:  "Bring it up to date: clusterform apply"}}})
		}
	}
	return out
}
