package run

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

// diagnosis turns facts into reports, for status, doctor, app list, the metrics and the checks of a run.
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

// bystanders is the spec of a reporter that finds the apps of a platform which no block declares.
type bystanders interface {
	Undeclared(plan.Facts) []app.App
	// Room says whether all apps would fit without the largest host. name returns the declared name of a host.
	Room(f plan.Facts, name func(string) string) []plan.Report
}

// mostLogs limits the apps whose logs are read: each takes three requests.
const mostLogs = 10

// mostRounds limits the further readings. The longest chain leads from a list of tasks to the end of a log.
const mostRounds = 5

func (o *opened) diagnosis(facts map[string]plan.Facts, now time.Time) *diagnosis {
	d := &diagnosis{facts: facts, now: now, hosts: map[string]string{}, differs: o.config.Differs,
		logs: map[string]bool{}}
	for _, host := range o.config.Members() {
		for _, name := range o.config.Hosts[host].Names() {
			d.hosts[name] = host
		}
	}
	return d
}

// of returns the reports of one reporter. It performs no I/O.
func (d *diagnosis) of(r *plan.Resource) (out []plan.Report) {
	in := plan.Input{Facts: d.facts[r.Lane], Lanes: d.facts}
	switch spec := r.Spec.(type) {
	case app.Resource:
		report := plan.Report{Kind: app.Apps, Name: strings.TrimPrefix(string(r.Addr), "app."), Unknown: true}
		if in.Facts != nil && spec.Written == nil {
			report = app.DiagnoseUndeclared(spec.App, in.Facts, d.observer(r.Lane, spec.App))
		} else if in.Facts != nil {
			report = spec.Diagnose(r.Addr, in.Facts, d.observer(r.Lane, spec.App), d.differs)
		}
		out = append(out, report)
	case bystanders:
		for _, a := range spec.Undeclared(in.Facts) {
			out = append(out, app.DiagnoseUndeclared(a, in.Facts, d.observer(r.Lane, a)))
		}
		out = append(out, spec.Room(in.Facts, d.observer(r.Lane, nil).Host)...)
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

func (d *diagnosis) observer(lane string, a app.App) app.Observer {
	clock, _ := steps.Clock{}.In(d.facts[lane])
	o := app.Observer{Now: cmp.Or(clock.Now, d.now), Hosts: d.hosts, Lanes: d.facts, Lost: d.lost, Use: d.use,
		Parts: d.parts}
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

// explained returns the reports of some reporters, after reading what these reports want.
func (d *diagnosis) explained(rs []*plan.Resource, read plan.Reader) []plan.Report {
	reports := make([][]plan.Report, len(rs))
	for i, r := range rs {
		reports[i] = d.of(r)
	}
	suspects := suspectsAmong(rs, reports)
	for range mostRounds {
		asked := map[string][]plan.Query{}
		for _, r := range suspects {
			d.ask(asked, r.Lane, checkerOf(r).CheckQueries())
		}
		for i, r := range rs {
			for _, report := range reports[i] {
				d.ask(asked, r.Lane, report.Wants)
			}
		}
		answers := read(asked)
		if len(answers) == 0 {
			break
		}
		for lane, more := range answers {
			maps.Copy(d.facts[lane], more)
		}
		for i, r := range rs {
			if slices.ContainsFunc(reports[i], func(x plan.Report) bool { return len(x.Wants) > 0 }) {
				reports[i] = d.of(r)
			}
		}
	}
	return append(slices.Concat(reports...), slices.DeleteFunc(checked(suspects, d.facts, nil), plan.Report.Well)...)
}

// ask adds the queries that a reachable lane hasn't answered yet.
func (d *diagnosis) ask(asked map[string][]plan.Query, lane string, queries []plan.Query) {
	for _, q := range queries {
		lane := lane
		if on, is := q.(app.HostQuery); is {
			lane, q = on.Host, on.Query
		}
		if _, answered := d.facts[lane][q.Key()]; !answered && d.facts[lane] != nil {
			asked[lane] = append(asked[lane], q)
		}
	}
}

// suspectsAmong returns the members of groups if a daemon or an app lacks something: a firewall may be the cause.
func suspectsAmong(rs []*plan.Resource, reports [][]plan.Report) []*plan.Resource {
	lacks := func(r plan.Report) bool {
		return slices.ContainsFunc(r.Findings, func(f plan.Finding) bool { return len(f.Lacks) > 0 })
	}
	if !slices.ContainsFunc(reports, func(list []plan.Report) bool { return slices.ContainsFunc(list, lacks) }) {
		return nil
	}
	return providers.Filter(rs, func(r *plan.Resource) bool { return r.Group != "" && checkerOf(r) != nil })
}
