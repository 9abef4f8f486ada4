package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// A finding stops a run if it is new, concerns a changed host, and lasts.

// subject is what a report is about.
type subject struct {
	of               plan.Addr
	kind, name, host string
}

// baseline has the reports from before a change. A subject that it lacks can't have become worse.
type baseline map[subject]plan.Report

func baselineOf(reports []plan.Report) baseline {
	b := baseline{}
	for _, r := range reports {
		if s := subjectOf(r); !r.Unknown {
			r.Findings = slices.Concat(b[s].Findings, r.Findings)
			b[s] = r
		}
	}
	return b
}

func subjectOf(r plan.Report) subject { return subject{r.Of, r.Kind, r.Name, r.Host} }

// earlier is what a report said before a change.
type earlier struct {
	faults []plan.Finding
	hosts  []string // that it concerned
	since  doings
}

// doings are the changes of a run that explain findings.
type doings struct {
	// endsTasks: missing tasks are no fault.
	endsTasks bool
	// deployed has the addresses of the apps that it has changed. They may answer differently on purpose.
	deployed []string
}

// of returns comparison.before.
func (b baseline) of(since doings) func(plan.Report) (earlier, bool) {
	return func(r plan.Report) (earlier, bool) {
		was, known := b[subjectOf(r)]
		return earlier{faults(was, since), was.Peers, since}, known
	}
}

// harm is something that worked before a change of these hosts, and no longer does.
type harm struct {
	// name is that of the check, and before how many findings it had.
	name    string
	before  int
	hosts   []string
	text    string
	symptom plan.Symptom
	// remedy is that of status. It is told when undoing the change is no longer the way out.
	remedy string
}

func (h harm) withRemedy() harm {
	if h.remedy != "" {
		h.text += "\n  " + strings.ReplaceAll(h.remedy, "\n", "\n  ")
	}
	return h
}

// comparison finds what has become worse on some hosts. It runs beside the walker, so it shares nothing with it.
type comparison struct {
	examine plan.Examiner
	before  func(plan.Report) (was earlier, known bool)
	hosts   []string
	// restarts: the run has restarted something since then.
	restarts bool
	// undone are blocks whose reports don't count; see planner.Plan.Undone.
	undone map[string]bool
	// passed are those of hosts that have passed a check since their change.
	passed []string
}

// lasting examines the hosts until nothing is worse than before, or something has stayed so for too long.
func (c comparison) lasting(ctx context.Context, read plan.Reader, waiting func(harm)) (harms []harm) {
	poll(ctx, func(lasts func(string, time.Duration) bool) (done bool) {
		harms = c.worse(read)
		done = len(harms) == 0
		for _, h := range harms {
			done = lasts(h.name, c.patience(h.symptom)) || done
		}
		if !done {
			waiting(harms[0])
		}
		return done
	})
	return harms
}

func (c comparison) patience(s plan.Symptom) time.Duration {
	switch {
	case s == plan.Unreachable, s == plan.RouteDown, s == plan.WrongAnswers:
		return unreachableLasts
	case c.restarts:
		return restartLasts
	}
	return faultLasts
}

// worse returns the subjects that have more findings than before. Texts can't tell: they have numbers and times.
func (c comparison) worse(read plan.Reader) (harms []harm) {
	told := map[string]bool{}
	for _, r := range c.examine(read, c.hosts) {
		was, known := c.before(r)
		old, now := was.faults, faults(r, was.since)
		if !known || len(now) <= len(old) || c.undone[r.Of.Block()] {
			continue
		}
		isNew := func(f plan.Finding) bool {
			return !slices.ContainsFunc(old, func(o plan.Finding) bool { return o.Problem == f.Problem })
		}
		f := now[max(0, slices.IndexFunc(now, isNew))]
		hosts := c.blamed(f, slices.Concat([]string{r.Host}, r.Peers, was.hosts))
		if len(hosts) == 0 {
			continue
		}
		if f.Symptom == plan.Unreachable && told[r.Host+f.Problem] {
			continue // one address has several names
		}
		told[r.Host+f.Problem] = true
		harms = append(harms, harm{nameOf(r), len(old), hosts, describe(r, f), f.Symptom, f.Remedy})
	}
	return harms
}

// blamed returns the hosts whose change may have caused a finding. The answers of an app depend on other hosts too, and
// show a harm only once a task has moved to it. So they blame the change wherever it hasn't been seen to work.
func (c comparison) blamed(f plan.Finding, concerned []string) []string {
	return slices.DeleteFunc(slices.Clone(c.hosts), func(h string) bool {
		return !slices.Contains(concerned, h) && (f.Symptom != plan.WrongAnswers || slices.Contains(c.passed, h))
	})
}

// faults returns the findings of a report that can stop this run.
func faults(r plan.Report, since doings) []plan.Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f plan.Finding) bool {
		ofTasks := f.Symptom == plan.TasksMissing || f.Symptom == plan.RouteDown
		intended := f.Symptom == plan.WrongAnswers &&
			slices.ContainsFunc(f.Lacks, func(app string) bool { return slices.Contains(since.deployed, app) })
		return f.OutOfService || f.Symptom == plan.Advisory || ofTasks && since.endsTasks || intended
	})
}

// nameOf names a report as a check. Ledgers store these names.
func nameOf(r plan.Report) string {
	name := strings.TrimSpace(r.Kind + " " + r.Name)
	if r.Host != "" && r.Host != r.Name {
		name = fmt.Sprintf("on %s, %s", r.Host, name)
	}
	return name
}

func describe(r plan.Report, f plan.Finding) string {
	text := nameOf(r) + ": " + strings.TrimSuffix(f.Problem, ".")
	if f.Quote != "" {
		text += " (" + f.Quote + ")"
	}
	return text
}
