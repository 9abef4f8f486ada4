// Package report says how the declared apps and jobs would move to a platform, for clusterform app check-move. It
// contacts no host, and judges by the same translation as a plan.
//
// Start reading at CheckMove. calls.go finds who calls whom, and the waves that follow from that. tasks.go groups the
// findings, lines.go finds them in JSON files, and values.go says what they show.
package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// Outlook says how an app or a job would move to a platform.
type Outlook struct {
	Addr       plan.Addr
	Kind, Name string // Apps or Jobs, and its name on its platform
	Platform   string // where it is now
	// There says that it doesn't have to move.
	There bool
	// Fit is the worst of the findings, which are its differences and obstacles, by their Harm.
	Fit      app.Fit
	Findings []app.Finding
	// Write are the lines that its block needs, so that the defaults of its platform move too.
	Write []string
	// Calls are those to other apps. Wave is from 1, and higher than that of these apps unless they call it back.
	Calls []Call
	Wave  int
}

// Report says how all apps and jobs would move.
type Report struct {
	Outlooks []Outlook
	// Usual says what changes for the whole cluster.
	Usual []app.Equal
}

var (
	filesOfTasks   = app.Equal{Says: "Files that a task has written outside its volumes don't move."}
	readersOfMesos = app.Equal{
		Says: "Other programs that find tasks through Marathon, Mesos or the agents no longer see an app " +
			"that has moved.",
		Advice: app.Remind("Check your own load balancers, service registries and monitoring.")}
	unscaled = app.Equal{Says: "An app without instances starts with one task.",
		Advice: app.Advise("Set instances in those that have another number, a move block or data to copy.")}
)

// CheckMove judges all apps and jobs by the same translation as a plan does.
func CheckMove(rs []*plan.Resource, t app.Target, files Files) (report Report, _ error) {
	var all []party
	var ks app.Kinds
	names, inFiles, routers := map[string]plan.Addr{}, files.objects(), app.Routers(rs)
	for i, r := range rs {
		d := inFiles.located(app.WrittenOf(r))
		if d == nil || d.Move != nil {
			continue
		}
		ks = d.Kinds
		target, lacks, err := d.On(t)
		if err != nil {
			return Report{}, err
		}
		// An app with a move block is judged as it runs on the platform that it moves to.
		if second := app.WrittenOf(rs[min(i+1, len(rs)-1)]); second != nil && second.Move != nil && second.Is(t.To) {
			target = inFiles.located(second)
		}
		outlook := &Outlook{Addr: r.Addr, Kind: d.In.Type, Name: app.WorkloadOf(r).Name(), Platform: d.Address}
		p := party{Outlook: outlook, written: d, texts: app.TextsOf(d.In.Body, "", nil)}
		switch {
		case d.Is(t.To) && target.Move == nil:
			own, _ := d.Translate(app.Kind{})
			p.There, p.texts, p.kept = true, d.Texts(own), d.KeptAddresses(own.In.Body)
			p.routes = d.ProxiedRoutes(own.In.Body, d)
		case target.Kind.Block == "":
			p.add(app.Setting{Name: "platform", At: d.In.Range}.Judged(
				app.Work(strings.TrimSpace(fmt.Sprintf("%s doesn't run %ss. %s", t.To, p.Kind, lacks)),
					app.Advise("Move the %s to another platform, or replace it and remove its block.", p.Kind))))
		default:
			report.Usual = append(report.Usual, app.Equal{Says: target.Kind.Usual}, filesOfTasks)
			if p.Kind == app.Apps && d.OnMesos() && !target.OnMesos() {
				report.Usual = append(report.Usual, readersOfMesos)
			}
			name := p.judge(target, d, routers)
			if other := names[p.Kind+" "+name]; other != "" && name != "" {
				p.add(app.Setting{Name: "name", At: d.In.Range, Given: name}.Judged(
					app.Work(fmt.Sprintf("It would have the same name as %s.", other),
						app.Advise("Change name in %s or %s.", other, p.Addr))))
			}
			names[p.Kind+" "+name] = p.Addr
		}
		all = append(all, p)
	}
	nameHostCalls(all, app.Callees(rs))
	connect(all, ks)
	nameRefusedRoutes(all, routers)
	for _, p := range all {
		p.showValues()
		report.Outlooks = append(report.Outlooks, *p.Outlook)
		report.Usual = append(report.Usual, p.general...)
	}
	report.Usual = distinct(report.Usual)
	return report, nil
}

// distinct sorts rows by their texts, and drops the empty and the repeated ones.
func distinct(rows []app.Equal) []app.Equal {
	rows = providers.Filter(rows, func(e app.Equal) bool { return e.Says != "" })
	slices.SortFunc(rows, func(a, b app.Equal) int { return strings.Compare(a.Text(), b.Text()) })
	return slices.CompactFunc(rows, func(a, b app.Equal) bool { return a.Text() == b.Text() })
}

// judge fills in how a workload fits the platform of d. now is its present one. It returns the name that it would
// have, "" if that isn't known.
func (o *party) judge(d, now *app.Declaration, routers []app.Router) (name string) {
	from := now.Kind
	t, write, ds := d.AsItRuns(from)
	o.texts, o.kept = d.Texts(t), d.KeptAddresses(t.In.Body)
	o.routes = d.ProxiedRoutes(t.In.Body, now)
	if settings, _ := from.Settings(&now.In); from.Block != d.Kind.Block { // asItRuns has the same errors
		o.addresses = providers.Filter(settings, func(s app.Setting) bool { return s.Feature == app.Address })
		o.dependencies, _ = providers.First(settings, func(s app.Setting) bool { return s.Feature == app.Dependencies })
	}
	if o.Write = write; o.Kind == app.Apps && from.Block != d.Kind.Block {
		if !app.Sets(t.In.Body, "instances") {
			o.general = append(o.general, unscaled)
		}
		t.Findings = append(t.Findings, now.LabelFindings(t.In.Body, routers)...)
	}
	refused := false
	for _, f := range t.Findings {
		if f.General {
			o.general = append(o.general, app.Equal{Says: f.Says, Advice: f.Advice})
			continue
		}
		o.add(f.Setting)
		refused = refused || f.Fit == app.Impossible && !f.Guess && f.Feature != app.LocalData
	}
	if !ds.HasErrors() {
		name, ds = d.Try(&t.In, refused)
	}
	for _, e := range ds {
		if e.Severity == diag.Error {
			o.addError(e.Summary, e, d.In.Range)
		}
	}
	return name
}

// add keeps the findings in their order.
func (o *Outlook) add(s app.Setting) {
	if s.Fit != app.Same {
		o.Fit, o.Findings = max(o.Fit, s.Fit), append(o.Findings, app.Finding{Setting: s})
		slices.SortStableFunc(o.Findings, func(a, b app.Finding) int { return cmp.Compare(HarmOf(a), HarmOf(b)) })
	}
}

// addError adds an error that the plan of the move would have. Its detail has its own remedy.
func (o *Outlook) addError(name string, e diag.Diagnostic, block diag.Range) {
	o.add(app.Setting{Name: name, At: *cmp.Or(e.Subject, &block)}.Judged(app.Work(e.Detail, app.Advice{})))
}
