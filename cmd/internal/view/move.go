package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/report"
)

// Move is the report of app check-move.
type Move struct {
	Name, To string // of the configuration, and the platform
	report.Report
}

// verdict is one of the outcomes of a move: its word in JSON, its words for people, and its class on a page.
type verdict struct{ word, text, class string }

var (
	verdicts = [...]verdict{
		app.Same:       {"same", "moves as it is", "low"},
		app.Differs:    {"differs", "moves with differences", "medium"},
		app.Impossible: {"needs_work", "needs work", "high"},
	}
	alreadyThere = verdict{"there", "is already there", "none"}
)

func verdictOf(o report.Outlook) verdict {
	if o.There {
		return alreadyThere
	}
	return verdicts[o.Fit]
}

// with returns the outlooks that have a verdict.
func (m Move) with(v verdict) []report.Outlook {
	return slices.DeleteFunc(slices.Clone(m.Outlooks), func(o report.Outlook) bool { return verdictOf(o) != v })
}

// shownVerdicts has alreadyThere only if it occurs.
func (m Move) shownVerdicts() []verdict {
	if len(m.with(alreadyThere)) == 0 {
		return verdicts[:]
	}
	return append(verdicts[:], alreadyThere)
}

func (m Move) title() string {
	count := map[string]int{}
	for _, o := range m.Outlooks {
		count[o.Kind]++
	}
	return fmt.Sprintf("Moving %s and %s of %s to %s",
		plural(count[app.Apps], "app"), plural(count[app.Jobs], "job"), m.Name, m.To)
}

// harms has, for each rank of tasks, its word in JSON, the title of its section, and its class on a page.
var harms = [...]struct{ word, title, class string }{
	report.LostData:   {"lost_data", "Data that would be lost", "high"},
	report.Work:       {"needs_work", "Work before the move", "high"},
	report.ByHand:     {"by_hand", "Steps that the report can't see, so it keeps naming them", "medium"},
	report.Difference: {"differs", "Differences after the move", "medium"},
}

func withHarm(tasks []report.Task, harm report.Harm) []report.Task {
	return providers.Filter(tasks, func(t report.Task) bool { return t.Harm == harm })
}

// taskNumbers returns them by report.TaskKey.
func taskNumbers(tasks []report.Task) map[string]int {
	out := map[string]int{}
	for _, t := range tasks {
		out[report.TaskKey(t.Cases[0].Finding)] = t.Number
	}
	return out
}

// headOf returns the number of a task, its advice or else its reason, and how many blocks it concerns.
func headOf(t report.Task) string {
	head := fmt.Sprintf("%d. %s", t.Number, report.TaskKey(t.Cases[0].Finding))
	if n := t.Workloads(); n > 1 {
		head += fmt.Sprintf(" (%d blocks)", n)
	}
	return head
}

// reasonsOf groups the cases of a task by their reasons.
func reasonsOf(t report.Task) (out [][]report.Case) {
	for _, c := range t.Cases {
		at := slices.IndexFunc(out, func(cases []report.Case) bool { return cases[0].Says == c.Says })
		if at < 0 {
			at, out = len(out), append(out, nil)
		}
		out[at] = append(out[at], c)
	}
	return out
}

// placeOf returns the setting of a finding with its value and its line.
func placeOf(f app.Finding) string {
	if f.Shown == "" || strings.Contains(f.Name, f.Shown+", ") || strings.Contains(f.Name, " for "+f.Shown) { // a call
		return fmt.Sprintf("%s (%s)", f.Name, fileAndLine(f.At))
	}
	return fmt.Sprintf("%s: %s (%s)", f.Name, f.Shown, fileAndLine(f.At))
}

// finding is a paragraph of a report, with the lines below it.
type finding struct {
	says   string
	places []string
}

// grouped adds a place to the finding with a text.
func grouped(list []finding, says, place string) []finding {
	at := slices.IndexFunc(list, func(r finding) bool { return r.says == says })
	if at < 0 {
		at, list = len(list), append(list, finding{says: says})
	}
	list[at].places = append(list[at].places, place)
	return list
}

func fileAndLine(at diag.Range) string { return fmt.Sprintf("%s:%d", at.File, at.Start.Line) }

// edits groups the apps and jobs by the lines that they need.
func (m Move) edits() (out []finding) {
	for _, o := range m.Outlooks {
		if o.Write != nil {
			out = grouped(out, strings.Join(o.Write, "\n"), string(o.Addr))
		}
	}
	return out
}

const wavesID = "waves"

// moveSection is a part of the report, with its id on a page.
type moveSection struct {
	id, title string
	findings  []finding
}

// closingSections returns those after the tasks that aren't empty.
func (m Move) closingSections() []moveSection {
	usual := providers.Map(m.Usual, func(e app.Equal) finding { return finding{says: e.Text()} })
	return slices.DeleteFunc([]moveSection{
		{wavesID, "Order: an app moves after those that it calls, the others at any time", m.waves()},
		{"usual", "Differences for all", usual},
		{"edits", "Lines to add, so that the defaults of the present platform move too", m.edits()},
	}, func(c moveSection) bool { return len(c.findings) == 0 })
}

// PrintMove shows the report, the summary first.
func (s *Stream) PrintMove(m Move, asJSON bool) {
	if asJSON {
		s.printMoveJSON(m)
		return
	}
	var b strings.Builder
	b.WriteString(s.paint(bold, m.title()) + "\n")
	for _, v := range m.shownVerdicts() {
		var names []string
		for _, o := range m.with(v) {
			names = append(names, string(o.Addr))
		}
		fmt.Fprintf(&b, "\n  %s: %d\n", v.text, len(names))
		if names != nil {
			b.WriteString(wrap(strings.Join(names, ", "), s.width(), "    "))
		}
	}
	tasks := m.Tasks()
	for i, t := range tasks {
		if i == 0 || tasks[i-1].Harm != t.Harm {
			b.WriteString("\n" + s.paint(bold, harms[t.Harm].title) + "\n")
		}
		b.WriteString("\n" + s.task(t))
	}
	for _, c := range m.closingSections() {
		b.WriteString("\n" + s.paint(bold, c.title) + "\n")
		for _, r := range c.findings {
			if b.WriteString("\n" + wrap(r.says, s.width(), "  ")); r.places != nil {
				b.WriteString(wrap(strings.Join(r.places, "\n"), 0, "    "))
			}
		}
	}
	s.Print(b.String())
}

// task returns its advice, and below each of its reasons the settings.
func (s *Stream) task(t report.Task) string {
	var text strings.Builder
	text.WriteString(wrap(headOf(t), s.width(), "  "))
	for _, cases := range reasonsOf(t) {
		if t.Advice != "" {
			text.WriteString(wrap(cases[0].Says, s.width(), "    "))
		}
		lines := providers.Map(cases, func(c report.Case) string { return string(c.Addr) + ": " + placeOf(c.Finding) })
		text.WriteString(wrap(strings.Join(lines, "\n"), 0, "      "))
	}
	return text.String()
}

func (s *Stream) printMoveJSON(m Move) {
	summary := map[string]any{"type": "move_summary", "to": m.To,
		"for_all": append([]string{}, providers.Map(m.Usual, app.Equal.Text)...)}
	tasks := taskNumbers(m.Tasks())
	for _, v := range append(verdicts[:], alreadyThere) {
		summary[v.word] = len(m.with(v))
	}
	s.object(summary)
	for _, o := range m.Outlooks {
		findings := []map[string]any{}
		for _, f := range o.Findings {
			findings = append(findings, map[string]any{"setting": f.Name, "verdict": verdicts[f.Fit].word,
				"text": f.Text(), "file": f.At.File, "line": f.At.Start.Line, "value": f.Shown,
				"advice": f.Advice.Text, "harm": harms[report.HarmOf(f)].word, "task": tasks[report.TaskKey(f)]})
		}
		calls := []map[string]any{}
		for _, c := range o.Calls {
			calls = append(calls, map[string]any{"to": c.To, "address": c.Address, "setting": c.Setting,
				"ends": c.Ends})
		}
		s.object(map[string]any{"type": "move", "address": o.Addr, "kind": o.Kind, "name": o.Name,
			"platform": o.Platform, "verdict": verdictOf(o).word, "findings": findings,
			"calls": calls, "wave": o.Wave, "write": strings.Join(o.Write, "\n")})
	}
}
