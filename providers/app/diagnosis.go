package app

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// diagnosis makes the report of one app.
type diagnosis struct {
	Observer
	app   App
	block *Declaration // nil for an undeclared app
	name  string       // as commands take it
	state State
	seen  Observation
	lost  []string // the host of each running task that doesn't answer
}

// StatusQueries are those that every diagnosis of the app needs.
func (r Resource) StatusQueries() []plan.Query {
	observe := func(ask Ask) (Observation, error) { return r.App.Observe(Observer{Ask: ask}) }
	return slices.Concat(r.App.Queries(), plan.QueriesOf(observe))
}

// Diagnose says how the app is doing, and why. It sets o.Ask. differs reports whether deltas count as a difference from
// the configuration.
func (r Resource) Diagnose(addr plan.Addr, o Observer, differs func([]plan.Delta) bool) plan.Report {
	d := diagnosis{Observer: o, app: r.App, block: r.Written, name: strings.TrimPrefix(string(addr), "app.")}
	d.state = r.App.Compare(plan.Input{Facts: o.In.Facts, Owned: &plan.Claim{}})
	report := d.report(d.state.Exists && differs(d.state.Deltas))
	report.Service = string(addr)
	return report
}

// DiagnoseUndeclared is like Diagnose, but finds only notes: the app is somebody else's concern.
func DiagnoseUndeclared(a App, o Observer) plan.Report {
	d := diagnosis{Observer: o, app: a, name: a.Name(), state: a.Compare(plan.Input{Facts: o.In.Facts})}
	r := d.report(false)
	r.Kind, r.Findings, r.Notes = KindUndeclared, nil, append(r.Findings, d.risks()...)
	return r
}

func (d *diagnosis) report(differs bool) plan.Report {
	d.Ask = d.In.Asker(d.In.Lane)
	if d.state.Problem() == "" {
		d.observe()
	}
	r := plan.Report{Kind: Apps, Name: d.name, Serves: d.seen.Ready > 0 && d.lost == nil}
	state, symptom := d.summary()
	var why Reason
	if state != healthy {
		why = d.reason()
	}
	brief := cmp.Or(why.Text, state)
	if d.state.Unread != "" {
		brief = "unknown"
	}
	if differs {
		brief += differing
	}
	switch {
	case state != healthy:
		found := d.finding(state, why, differs)
		found.Symptom = symptom
		r.Findings = []plan.Finding{found}
	case len(d.seen.Failures) > 0:
		r.Notes = []plan.Finding{{Problem: "it runs again after " + d.history() + ": " + d.lastFailure().Text}}
	}
	if differs {
		state += differing
	}
	r.Notes = append(r.Notes, d.risks()...)
	if d.seen.Rights != "" {
		r.Open = []string{"app." + d.name + " (" + d.seen.Rights + ")"}
	}
	if d.Parts {
		r.Parts = d.parts()
	}
	r.Facts = append(append(d.facts(), d.size()...), plan.ReportField{Name: "state", Value: state, Text: brief},
		plan.ReportField{Name: "reason", Value: why.Text})
	if text := d.crowded(); text != "" {
		r.Facts = append(r.Facts, plan.ReportField{Name: "crowded", Value: text})
	}
	return r
}

const (
	healthy   = "healthy"
	differing = ", differs from the configuration"
)

func (d *diagnosis) observe() {
	var err error
	if d.seen, err = d.app.Observe(d.Observer); err != nil {
		d.seen = Observation{Ready: d.state.Running, Incomplete: true}
	}
	if d.seen.Stale {
		d.state.Running = 0
	}
	for _, name := range d.seen.Hosts {
		if host := d.Host(name); d.Lost[host] != nil {
			d.lost, d.seen.Ready = append(d.lost, host), max(0, d.seen.Ready-1)
		}
	}
	d.seen.Failures = providers.Filter(d.seen.Failures, func(f Failure) bool { return d.IsRecent(f.Ended) })
	slices.SortStableFunc(d.seen.Failures, func(a, b Failure) int { return a.Ended.Compare(b.Ended) })
}

// summary returns the state of the app, and what that means for a run. Its platform has a report of its own, others may
// deploy at any time, and failures from before the run are among the recent ones: none of these stops a run.
func (d *diagnosis) summary() (string, plan.Symptom) {
	switch s := d.state; {
	case s.Unread != "":
		return s.Problem(), plan.Advisory
	case !s.Exists:
		return s.Problem(), plan.TasksMissing
	case d.seen.Stale:
		return "its tasks have ended", plan.TasksMissing
	case d.lost != nil:
		return plan.CountTasks(len(d.lost)) + " in an unknown state", plan.Advisory
	case s.Deployment.ID != "":
		return "changing: deployment " + s.Deployment.ID, plan.Advisory
	case s.Unconfirmed > 0:
		return plan.CountTasks(s.Unconfirmed) + " on unregistered agents", plan.TasksMissing
	case s.Unhealthy != "":
		return s.Unhealthy, plan.TasksMissing
	case s.Instances == 0 && s.Wanted > 0:
		return "scaled to 0", plan.Advisory
	case d.keepsFailing():
		return "its tasks keep failing", plan.Advisory
	}
	return healthy, plan.Advisory
}

// An app has recovered when its youngest task has run for minStable, and outlived the failed ones by this factor.
const (
	minStable    = 30 * time.Second
	stableFactor = 3
)

// keepsFailing reports whether the replacement of a failed task has failed too, and the app hasn't recovered.
func (d *diagnosis) keepsFailing() bool {
	all := d.seen.Failures
	if len(all) < 2 || d.seen.Started.Before(all[0].Ended) { // no running task replaces a failed one
		return false
	}
	last := d.lastFailure()
	stable := max(minStable, stableFactor*last.Ended.Sub(last.Started))
	return !last.Started.Before(all[0].Ended) && d.Now.Sub(last.Ended) < stable
}

func (d *diagnosis) lastFailure() Failure { return d.seen.Failures[len(d.seen.Failures)-1] }

// reason explains an app that isn't healthy.
func (d *diagnosis) reason() Reason {
	switch {
	case d.state.Unread != "" && d.block != nil:
		return Reason{Advice: "Look at its platform: clusterform doctor", Lacks: []string{d.block.Address}}
	case !d.state.Exists:
		return Reason{Advice: "Run clusterform plan. If its platform has lost its state, restore a backup first"}
	case d.state.Instances == 0:
		return Reason{}
	case d.lost != nil:
		hosts := providers.SortedSet(d.lost)
		return Reason{Text: "unknown: no answer from " + diag.Listed(hosts, 3), Lacks: providers.Map(hosts, HostService),
			Advice: "Look at its hosts: clusterform doctor"}
	case d.seen.Obstacle.Text != "" && !d.failedWithin(justNow):
		return d.seen.Obstacle
	case d.failedWithin(longestBackoff), d.keepsFailing(), d.seen.Progress.Text == "" && d.failedWithin(Recently):
		return d.explained(d.lastFailure())
	}
	return d.quoted(d.seen.Progress, d.seen.Unready)
}

// justNow is the time that a platform may need to find a place for the replacement of a task.
// longestBackoff is a little more than Marathon and Kubernetes wait between two tries.
const justNow, longestBackoff = 10 * time.Second, 6 * time.Minute

func (d *diagnosis) failedWithin(limit time.Duration) bool {
	return len(d.seen.Failures) > 0 && d.Now.Sub(d.lastFailure().Ended) < limit
}

// quoted completes a reason from the stderr of a task, or from the logs of its host.
func (d *diagnosis) quoted(why Reason, task Instance) Reason {
	if why.Logged == "" || d.MayReadLog == nil || !d.MayReadLog() {
		return why
	}
	var lines []string
	for _, unit := range why.Daemons {
		q := steps.Logs(unit)
		f, _ := d.In.Ask(d.Host(task.Host), q)
		log, _ := q.In(f)
		lines = append(lines, strings.Split(log.String(), "\n")...)
	}
	if why.Daemons == nil {
		text, _ := lastBytes(d.app, d.Ask, task, Stderr) // the sandbox may be gone
		lines = wholeLines(text)
	}
	why.Quote = cmp.Or(linux.LastLogged(lines, why.Logged), why.Quote)
	return why
}

func (d *diagnosis) explained(f Failure) Reason {
	if f.Advice == "" && d.block != nil {
		f.Advice = "Read its output: clusterform logs -failed -stderr " + shellescape.Quote(d.name)
	}
	if f.Daemons != nil { // the host failed to start it
		f.Lacks = append(slices.Clip(f.Lacks), daemon.Engine(d.Host(f.Task.Host)))
	}
	return d.quoted(f.Reason, f.Task)
}

// history counts the failures.
func (d *diagnosis) history() string {
	last := d.lastFailure()
	when := fmt.Sprintf("%s ago on %s", Age(d.Now.Sub(last.Ended)), d.Host(last.Task.Host))
	if n := len(d.seen.Failures); n > 1 {
		return fmt.Sprintf("%d failures in %s, the last %s", n, Age(d.Now.Sub(d.seen.Failures[0].Ended)), when)
	}
	if d.seen.Incomplete {
		return "at least one failure, " + when
	}
	return "a failure " + when
}

func (d *diagnosis) finding(state string, why Reason, differs bool) plan.Finding {
	found := plan.Finding{Problem: state, Quote: why.Quote, Remedy: why.Advice, Lacks: why.Lacks}
	if d.state.Deployment.ID != "" && why.Text != "" {
		found.Problem = "its deployment is unfinished"
	}
	if why.Text != "" {
		found.Problem += "; " + why.Text
	}
	if len(d.seen.Failures) > 0 && why.Text == d.lastFailure().Text {
		found.Problem += " (" + d.history() + ")"
	}
	if d.seen.Backoff > 0 {
		found.Problem += "; next try in " + Age(d.seen.Backoff)
	}
	if why.Attribute != "" {
		found.Remedy += " " + why.Attribute + d.place(why.Attribute)
	}
	switch {
	case differs && (found.Remedy == "" || len(found.Lacks) == 0):
		found.Remedy = "It differs from the configuration. Deploy the declared app: clusterform apply"
	case d.block == nil:
		found.Remedy = cmp.Or(found.Remedy, "Tell its owner")
	case found.Remedy == "":
		found.Remedy = "Read the logs of its tasks: clusterform logs " + shellescape.Quote(d.name)
	}
	if d.seen.Backoff > time.Minute && d.block != nil {
		found.Remedy += "\nOnce the cause is gone, end the delay: clusterform app restart " + shellescape.Quote(d.name)
	}
	return found
}

// place says where an attribute stands, or else the block that could have it.
func (d *diagnosis) place(attribute string) string {
	if d.block == nil {
		return " in its definition"
	}
	at := cmp.Or(rangeIn(d.block.In.Body, attribute), rangeIn(d.block.In.Body, "json"), d.block.In.Range)
	return fmt.Sprintf(" (%s:%d)", at.File, at.Start.Line)
}

// rangeIn finds an attribute or a nested block, at any depth.
func rangeIn(body providers.Body, name string) diag.Range {
	at := body.Attrs[name].At
	for _, b := range body.Blocks {
		if b.Type == name {
			at = cmp.Or(at, b.Body.Range)
		}
		at = cmp.Or(at, rangeIn(b.Body, name))
	}
	return at
}

// facts leaves out the values that aren't known. Only "running" always has one, which -json promises.
func (d *diagnosis) facts() []plan.ReportField {
	ready := plan.ReportField{Name: "ready", Text: "?"}
	failed := plan.ReportField{Name: "recent_failures", Text: "?"}
	age := plan.ReportField{Name: "age_seconds", Text: "?"}
	if n := len(d.seen.Failures); d.state.Unread == "" {
		ready.Value, ready.Text = d.seen.Ready, fmt.Sprintf("%d/%d", d.seen.Ready, d.state.Instances)
		if age.Text = "-"; d.lost != nil {
			ready.Text = fmt.Sprintf("?/%d", d.state.Instances)
		}
		if !d.seen.Incomplete {
			failed.Value, failed.Text = n, fmt.Sprint(n)
		} else if n > 0 {
			failed.Value, failed.Text = n, fmt.Sprint(n, "+")
		}
	}
	if !d.seen.Started.IsZero() {
		age = AgeField(d.Now, d.seen.Started)
	}
	hosts := providers.SortedSet(providers.Map(d.seen.Hosts, d.Host))
	return []plan.ReportField{{Name: "running", Value: d.state.Running}, {Name: "instances", Value: d.state.Wanted},
		ready, failed, age, {Name: "hosts", Value: append([]string{}, hosts...), Text: diag.Listed(hosts, 2)},
		{Name: "urls", Value: append([]string{}, urlsOf(d.seen.Endpoints)...)}}
}

// Age returns a duration in one unit, such as "90s" or "5m".
func Age(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d < 2*time.Minute:
		return fmt.Sprintf("%ds", max(0, d)/time.Second)
	case d < 2*time.Hour:
		return fmt.Sprintf("%dm", d/time.Minute)
	case d < 2*day:
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return fmt.Sprintf("%dd", d/day)
}
