// Package diagnosis turns facts into reports, for status, doctor, app list, the metrics and the checks of a run. Each
// provider reports on its own things; see plan.StatusReporter. This package finds the reporters, adds what only several
// hosts can tell, and follows findings to their causes. Start reading at Config.Status.
package diagnosis

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

// Config is a configuration, with the way to its lanes.
type Config struct {
	Desired *plan.Desired // nil if it has errors
	Hosts   map[string]*providers.Host
	Members []string // the hosts that it reads
	// Differs reports whether deltas count as a difference from it.
	Differs func([]plan.Delta) bool
	// Read asks all lanes at once. It may leave some out without an error.
	Read func(map[string][]plan.Query) (map[string]plan.Reading, map[string]error)
}

// Namer returns a function that gives the declared name of a host that a platform names.
func (c *Config) Namer() func(string) string { return app.Observer{Hosts: c.names()}.Host }

// names returns the hosts by all their names.
func (c *Config) names() map[string]string {
	hosts := map[string]string{}
	for _, host := range c.Members {
		for _, name := range c.Hosts[host].Names() {
			hosts[name] = host
		}
	}
	return hosts
}

// diagnosis makes the reports of one set of facts.
type diagnosis struct {
	facts   map[string]plan.Facts
	ledgers map[string]*ledger.Ledger
	lost    map[string]error  // the lanes that don't answer
	now     time.Time         // for lanes without a clock
	hosts   map[string]string // by all their names
	differs func([]plan.Delta) bool
	// logs has the apps whose logs it reads.
	logs map[string]bool
	// See app.Observer for these.
	use   samples
	parts bool
}

// Bystanders is the spec of a reporter that finds the apps of a platform which no block declares.
type Bystanders interface {
	Undeclared(plan.Facts) []app.App
	// Room says whether all apps would fit without the largest host. name returns the declared name of a host.
	Room(f plan.Facts, name func(string) string) []plan.Report
}

// mostLogs limits the apps whose logs are read: each takes three requests.
const mostLogs = 10

func (c *Config) diagnosis(facts map[string]plan.Facts, now time.Time) *diagnosis {
	return &diagnosis{facts: facts, now: now, hosts: c.names(), differs: c.Differs, logs: map[string]bool{}}
}

// of returns the reports of one reporter. It performs no I/O. missing may be nil.
func (d *diagnosis) of(r *plan.Resource, missing plan.Missing) (out []plan.Report) {
	in := plan.Input{Lanes: d.facts, Missing: missing}.On(r.Lane)
	switch spec := r.Spec.(type) {
	case app.Resource:
		report := plan.Report{Kind: app.Apps, Name: strings.TrimPrefix(string(r.Addr), "app."), Unknown: true}
		if in.Facts != nil && spec.Written == nil {
			report = app.DiagnoseUndeclared(spec.App, d.observer(in, spec.App))
		} else if in.Facts != nil {
			report = spec.Diagnose(r.Addr, d.observer(in, spec.App), d.differs)
		}
		out = append(out, report)
	case Bystanders:
		for _, a := range spec.Undeclared(in.Facts) {
			out = append(out, app.DiagnoseUndeclared(a, d.observer(in, a)))
		}
		out = append(out, spec.Room(in.Facts, d.observer(in, nil).Host)...)
	default:
		if l := d.ledgers[r.Lane]; l != nil && r.NotAHost {
			if entry, known := l.Owned[string(r.Addr)]; known {
				entry.Fill(&in)
			}
		}
		out = placed(r, status(r, in), in.Facts == nil)
	}
	for i := range out {
		out[i].Of = r.Addr
	}
	return out
}

func (d *diagnosis) observer(in plan.Input, a app.App) app.Observer {
	clock, _ := steps.Clock{}.In(in.Facts)
	o := app.Observer{Now: cmp.Or(clock.Now, d.now), Hosts: d.hosts, In: in, Lost: d.lost, Use: d.use, Parts: d.parts}
	if a == nil {
		return o
	}
	o.MayReadLog = func() bool {
		if len(d.logs) < mostLogs {
			d.logs[a.Name()] = true
		}
		return d.logs[a.Name()]
	}
	return o
}

// explained returns the reports of some reporters, after reading what they ask for.
func (d *diagnosis) explained(rs []*plan.Resource, read plan.Reader) []plan.Report {
	reports, done := make([][]plan.Report, len(rs)), make([]bool, len(rs))
	suspects := sync.OnceValue(func() []*plan.Resource { return suspectsAmong(rs, reports) }) // of the first reports
	fleet.Inquire(func() plan.Missing {
		all, own := plan.Missing{}, plan.Missing{}
		for i, r := range rs {
			if clear(own); !done[i] {
				reports[i] = d.of(r, own)
			}
			done[i] = len(own) == 0
			for lane, qs := range own {
				all.Add(lane, d.facts[lane].Lacks(qs...)...)
			}
		}
		for _, r := range suspects() {
			all.Add(r.Lane, d.facts[r.Lane].Lacks(checksOf(r).StatusQueries()...)...)
		}
		return all
	}, fleet.Source{Covers: func(lane string) bool { return d.facts[lane] != nil },
		Read: func(asked map[string][]plan.Query) {
			for lane, more := range read(asked) {
				maps.Copy(d.facts[lane], more)
			}
		}})
	return append(slices.Concat(reports...), slices.DeleteFunc(checked(suspects(), d.facts, nil), plan.Report.Well)...)
}

// suspectsAmong returns the members of groups if a daemon or an app lacks something: a firewall may be the cause.
func suspectsAmong(rs []*plan.Resource, reports [][]plan.Report) []*plan.Resource {
	lacks := func(r plan.Report) bool {
		return slices.ContainsFunc(r.Findings, func(f plan.Finding) bool { return len(f.Lacks) > 0 })
	}
	if !slices.ContainsFunc(reports, func(list []plan.Report) bool { return slices.ContainsFunc(list, lacks) }) {
		return nil
	}
	return providers.Filter(rs, func(r *plan.Resource) bool { return r.Group != "" && checksOf(r) != nil })
}
