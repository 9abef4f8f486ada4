package app

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Outlook says how an app or a job would move to a platform.
type Outlook struct {
	Addr       plan.Addr
	Kind, Name string // Apps or Jobs, and its name on its platform
	Platform   string // where it is now
	// There says that it doesn't have to move.
	There bool
	// Fit is the worst of the findings, which are its differences and obstacles, the worst first.
	Fit      Fit
	Findings []Finding
	// Write are the lines that its block needs, so that the defaults of its platform move too.
	Write []string
	// Calls are those to other apps. Wave is from 1, and higher than that of these apps unless they call it back.
	Calls []Call
	Wave  int
}

// Report says how all apps and jobs would move.
type Report struct {
	Outlooks []Outlook
	// Usual says what changes for all of them.
	Usual []string
}

const filesOfTasks = "Files that a task has written outside its volumes don't move."

const readersOfMesos = "Other programs that find tasks through Marathon, Mesos or the agents no longer see an app " +
	"that has moved. Check your own load balancers, service registries and monitoring."

// CheckMove judges all apps and jobs by the same translation as a plan does.
func CheckMove(rs []*plan.Resource, t Target) (report Report, _ error) {
	var all []party
	var ks kinds
	names := map[string]plan.Addr{}
	for i, r := range rs {
		d := writtenOf(r)
		if d == nil || d.move != nil {
			continue
		}
		ks = d.kinds
		target, lacks, err := d.on(t)
		if err != nil {
			return Report{}, err
		}
		// An app with a move block is judged as it runs on the platform that it moves to.
		if second := writtenOf(rs[min(i+1, len(rs)-1)]); second != nil && second.move != nil && second.is(t.To) {
			target = second
		}
		p := party{Outlook: &Outlook{Addr: r.Addr, Kind: d.in.Type, Name: workloadOf(r).Name(), Platform: d.address},
			written: d, texts: textsOf(d.in.Body, "", nil)}
		switch {
		case d.is(t.To) && target.move == nil:
			own, _ := d.translate(Kind{})
			p.There, p.texts, p.kept = true, d.texts(own), d.keptAddresses(own.in.Body)
			p.routes = d.proxiedRoutes(own.in.Body, d)
		case target.kind.Block == "":
			p.add(Setting{Name: "platform", At: d.in.Range, Fit: Impossible,
				Says: strings.TrimSpace(fmt.Sprintf("%s doesn't run %ss. %s", t.To, p.Kind, lacks))})
		default:
			report.Usual = append(report.Usual, target.kind.Usual, filesOfTasks)
			if p.Kind == Apps && d.onMesos() && !target.onMesos() {
				report.Usual = append(report.Usual, readersOfMesos)
			}
			name := p.judge(target, d)
			if other := names[p.Kind+" "+name]; other != "" && name != "" {
				p.add(Setting{Name: "name", At: d.in.Range, Fit: Impossible,
					Says: fmt.Sprintf("It would have the same name as %s. Change name in one of them.", other)})
			}
			names[p.Kind+" "+name] = p.Addr
		}
		all = append(all, p)
	}
	nameHostCalls(all, Callees(rs))
	connect(all, ks)
	nameRefusedRoutes(all, Routers(rs))
	for _, p := range all {
		report.Outlooks = append(report.Outlooks, *p.Outlook)
	}
	report.Usual = slices.DeleteFunc(providers.SortedSet(report.Usual), func(s string) bool { return s == "" })
	return report, nil
}

// judge fills in how a workload fits the platform of d. now is its present one. It returns the name that it would
// have, "" if that isn't known.
func (o *party) judge(d, now *declaration) (name string) {
	from := now.kind
	t, write, ds := d.asItRuns(from)
	o.texts, o.kept = d.texts(t), d.keptAddresses(t.in.Body)
	o.routes = d.proxiedRoutes(t.in.Body, now)
	if settings, _ := from.describe(&now.in); from.Block != d.kind.Block { // asItRuns has the same errors
		o.addresses = providers.Filter(settings, func(s Setting) bool { return s.Feature == Address })
		o.dependencies, _ = providers.First(settings, func(s Setting) bool { return s.Feature == Dependencies })
	}
	if o.Write = write; o.Kind == Apps && from.Block != d.kind.Block {
		if !Sets(t.in.Body, "instances") {
			o.add(Setting{Name: "instances", At: d.in.Range, Fit: Differs,
				Says: "Without instances, it starts with one task. If it has another number, a move block or data " +
					"to copy, the plan asks you to set instances."})
		}
		t.findings = append(t.findings, labelFindings(t.in.Body)...)
	}
	refused := false
	for _, f := range t.findings {
		o.add(f.Setting)
		refused = refused || f.Fit == Impossible && !f.Guess && f.Feature != LocalData
	}
	if !refused && !ds.HasErrors() { // the platform would say the same in other words
		name, ds = d.try(&t.in)
	}
	for _, e := range ds {
		if e.Severity == diag.Error {
			o.add(Setting{Name: e.Summary, At: *cmp.Or(e.Subject, &d.in.Range), Fit: Impossible, Says: e.Detail})
		}
	}
	return name
}

// add keeps the findings in their order.
func (o *Outlook) add(s Setting) {
	if s.Fit != Same {
		o.Fit, o.Findings = max(o.Fit, s.Fit), append(o.Findings, Finding{Setting: s})
		slices.SortStableFunc(o.Findings, func(a, b Finding) int { return int(b.Fit - a.Fit) })
	}
}
