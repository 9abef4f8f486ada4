package view

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
)

// orderLog follows an apply without a terminal. It prints one line for each step of the plan's order and host, in the
// words of the plan, and with the checks that have passed there.
type orderLog struct {
	steps []*loggedStep
	byKey map[string]*loggedStep // by the key of each of their items
	// checks are those of the items, by key and operation.
	checks map[string][]string
	digits int // of the highest number
	begun  bool
}

type loggedStep struct {
	planfile.Step
	member
	keys     []string
	untested []string // why checks were inconclusive
	printed  bool
}

// asBefore is what the check of a host after its step has shown.
const asBefore = "nothing is worse than before"

func newOrderLog(p *planfile.Outline) *orderLog {
	o := &orderLog{byKey: map[string]*loggedStep{}, checks: map[string][]string{}}
	for _, step := range p.Overview.Steps {
		s := &loggedStep{Step: step, row: &orderRow{}, left: len(step.Items)}
		for _, n := range step.Items {
			key := plan.Key(p.Items[n].Addr, p.Items[n].Lane)
			s.keys, o.byKey[key], o.checks[key] = append(s.keys, key), s, slices.Clone(p.Items[n].Checks)
		}
		if o.steps = append(o.steps, s); step.N > 0 {
			o.digits = max(o.digits, len(itoa(step.N)))
		}
	}
	return o
}

// event takes an event in, and returns what is printed instead of its line. Failures and warnings keep theirs.
func (o *orderLog) event(e plan.Event, line string, now time.Time) string {
	switch s := o.byKey[e.Key]; {
	case e.Type == plan.Checked:
		return o.lines(func(s *loggedStep) bool { return s.isDone() && s.Host == e.Lane }, asBefore)
	case s == nil:
	case e.Type == plan.ApplyStart:
		s.start(now)
	case e.Type == plan.ApplyError:
		s.fail()
	case e.Type == plan.ApplyDone:
		if s.succeed(now); s.isDone() && !s.AwaitsCheck {
			return o.line(s, "")
		}
		return ""
	case e.Warning:
		o.doubt(e)
	case e.Type == plan.Waiting && strings.HasPrefix(e.Line, plan.NotTested):
		o.doubt(e)
		s.untested = append(s.untested, oneLine(e.Line))
	}
	return line
}

// doubt takes back the check of an operation that succeeds without it.
func (o *orderLog) doubt(e plan.Event) {
	if checks := o.checks[e.Key]; e.OpN > 0 && e.OpN <= len(checks) {
		checks[e.OpN-1] = ""
	}
}

// leftOver returns the lines of the steps that an apply has begun, and that have none yet.
func (o *orderLog) leftOver() string {
	return o.lines(func(s *loggedStep) bool { return !s.row.began.IsZero() }, "")
}

func (o *orderLog) lines(due func(*loggedStep) bool, check string) string {
	var lines []string
	for _, s := range o.steps {
		if !s.printed && due(s) {
			lines = append(lines, o.line(s, check))
		}
	}
	return strings.Join(lines, "\n")
}

// line says what a step has done. check is one more that it has passed, or "".
func (o *orderLog) line(s *loggedStep, check string) string {
	s.printed = true
	number, text := "", s.Name
	if s.N > 0 {
		number = itoa(s.N)
	}
	if s.Host != "" {
		text += " on " + s.Host
	}
	text = fmt.Sprintf("  %-*s  %s: ", o.digits, number, oneLine(text))
	if s.failed {
		return text + "failed"
	} else if !s.isDone() {
		return text + "not finished"
	}
	var checks []string
	for _, key := range s.keys {
		checks = append(checks, o.checks[key]...)
	}
	parts := []string{strings.Join(s.Verbs, ", ")}
	if checks = distinct(append(checks, check)); checks != nil {
		parts = append(parts, "checked: "+strings.Join(checks, ", "))
	}
	return text + oneLine(strings.Join(distinct(append(parts, s.untested...)), "; ")) + took(s.worked)
}

// distinct leaves out texts that are empty or repeated.
func distinct(texts []string) (out []string) {
	for _, text := range texts {
		if text != "" && !slices.Contains(out, text) {
			out = append(out, text)
		}
	}
	return out
}

// laneText calls what a host does by its step, and doesn't count resources.
func (o *orderLog) laneText(l laneProgress, now time.Time) string {
	if s := o.byKey[plan.Key(plan.Addr(l.what), l.lane)]; s != nil {
		l.what, l.open = s.Name, 1
	}
	return l.text(now, false)
}
