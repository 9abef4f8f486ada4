package diagnosis

import (
	"cmp"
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

// Status reports on the hosts and all that is declared on them. It measures the tasks of the selected hosts. more adds
// the reports that take a plan.
func (c *Config) Status(selects func(host string) bool, more func(map[string]*ledger.Ledger) []plan.Report) Survey {
	found := c.diagnose(append(c.allReporters(), c.meters(selects)...), focus{})
	c.askRoutes(&found)
	elsewhere := func(r plan.Report) bool { return r.Host != "" && !selects(r.Host) }
	found.Reports = slices.DeleteFunc(explain(append(found.Reports, more(found.ledgers)...)), elsewhere)
	return found
}

// Of reports on some resources alone.
func (c *Config) Of(rs []*plan.Resource) Survey { return c.diagnose(rs, focus{}) }

// explain relates the findings of a whole diagnosis to each other.
func explain(reports []plan.Report) []plan.Report {
	return withCauses(withCutOffHosts(withRivals(reports)))
}

// focus says what a diagnosis looks at more or less closely. The zero value is the overview.
type focus struct {
	parts   bool    // see app.Observer.Parts
	earlier samples // for rates
}

func (c *Config) allReporters() []*plan.Resource {
	return append(c.reporters(c.Desired), c.Desired.Reporters...)
}

// Survey is a whole diagnosis.
type Survey struct {
	*diagnosis
	reporters []*plan.Resource
	Reports   []plan.Report
	Lost      map[string]error // of the lanes that don't answer
}

// diagnose reads what some reporters need, and then whatever explains their findings.
func (c *Config) diagnose(rs []*plan.Resource, within focus) (s Survey) {
	var ledgers map[string]*ledger.Ledger
	var took time.Duration
	began := time.Now()
	read := func(asked map[string][]plan.Query) map[string]plan.Facts {
		got, failed := c.Read(asked)
		if ledgers == nil {
			ledgers, s.Lost, took = Ledgers(got), failed, time.Since(began)
		}
		return factsOf(got)
	}
	rs, facts := readReachable(rs, statusQueries, read)
	s.diagnosis = c.diagnosis(facts, began)
	s.reporters, s.ledgers, s.diagnosis.lost = rs, ledgers, s.Lost
	s.use, s.parts = samplesOf(rs, facts, within.earlier), within.parts
	all := slices.Concat(s.explained(rs, read), clocks(facts, began, took),
		lastChange(ledgers, len(facts)), lost(s.Lost))
	all = slices.DeleteFunc(all, func(r plan.Report) bool { return r.Kind == reach.Route && r.Well() })
	s.Reports = withDrains(merge(withOpen(all)), ledgers)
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
func (c *Config) reporters(d *plan.Desired) []*plan.Resource {
	rs := append(c.HostResources(), watched(d)...)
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

// HostResources have the queries that every host gets, whatever is declared on it.
func (c *Config) HostResources() []*plan.Resource {
	var out []*plan.Resource
	dirs := map[string][]string{}
	if d := c.Desired; d != nil { // doctor also runs on a configuration with errors
		for _, r := range d.Resources {
			if dir, ok := r.Spec.(linux.Directory); ok {
				dirs[r.Lane] = append(dirs[r.Lane], dir.Path)
			}
		}
	}
	for _, name := range c.Members {
		h := c.Hosts[name]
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

// facts is Read for those who need no ledgers and errors.
func (c *Config) facts(asked map[string][]plan.Query) map[string]plan.Facts {
	got, _ := c.Read(asked)
	return factsOf(got)
}

func factsOf(read map[string]plan.Reading) map[string]plan.Facts {
	facts := make(map[string]plan.Facts, len(read))
	for lane, r := range read {
		facts[lane] = r.Facts
	}
	return facts
}

// Objecting returns the blocks of those reporters that have anything to report.
func (c *Config) Objecting(rs []*plan.Resource) (blocks []string) {
	rs, facts := readReachable(rs, statusQueries, c.facts)
	for _, r := range rs {
		if status(r, plan.Input{Facts: facts[r.Lane]}) != nil {
			blocks = union(blocks, []string{string(r.Addr.Instance())})
		}
	}
	return blocks
}
