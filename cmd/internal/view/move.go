package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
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

// finding is one difference or obstacle, with everything that it concerns.
type finding struct {
	says   string
	places []string
}

// findings groups the findings with a fit, the most frequent first.
func (m Move) findings(fit app.Fit) (out []finding) {
	for _, o := range m.Outlooks {
		for _, f := range o.Findings {
			if f.Fit == fit {
				out = grouped(out, f.Says, fmt.Sprintf("%s: %s (%s)", o.Addr, f.Name, fileAndLine(f.At)))
			}
		}
	}
	slices.SortStableFunc(out, func(a, b finding) int { return len(b.places) - len(a.places) })
	return out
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

// moveSection is a part of the report, with its id and class on a page.
type moveSection struct {
	id, class, title string
	findings         []finding
}

// sections returns those that have findings.
func (m Move) sections() []moveSection {
	work, differs := verdicts[app.Impossible], verdicts[app.Differs]
	var usual []finding
	for _, text := range m.Usual {
		usual = append(usual, finding{says: text})
	}
	return slices.DeleteFunc([]moveSection{
		{work.word, work.class, "Work before the move", m.findings(app.Impossible)},
		{differs.word, differs.class, "Differences after the move", m.findings(app.Differs)},
		{wavesID, alreadyThere.class, "Order: an app moves after those that it calls, the others at any time",
			m.waves()},
		{"usual", differs.class, "Differences for all", usual},
		{"edits", alreadyThere.class, "Lines to add, so that the defaults of the present platform move too", m.edits()},
	}, func(c moveSection) bool { return c.findings == nil })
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
	for _, c := range m.sections() {
		b.WriteString("\n" + s.paint(bold, c.title) + "\n")
		for _, r := range c.findings {
			if b.WriteString("\n" + wrap(r.says, s.width(), "  ")); r.places != nil {
				b.WriteString(wrap(strings.Join(r.places, "\n"), 0, "    "))
			}
		}
	}
	s.Print(b.String())
}

func (s *Stream) printMoveJSON(m Move) {
	summary := map[string]any{"type": "move_summary", "to": m.To}
	for _, v := range append(verdicts[:], alreadyThere) {
		summary[v.word] = len(m.with(v))
	}
	s.object(summary)
	for _, o := range m.Outlooks {
		findings := []map[string]any{}
		for _, f := range o.Findings {
			findings = append(findings, map[string]any{"setting": f.Name, "verdict": verdicts[f.Fit].word,
				"text": f.Says, "file": f.At.File, "line": f.At.Start.Line})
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

// MovePage renders the report as one HTML file, in the style of Page.
func MovePage(m Move, secrets *secret.Set) ([]byte, error) {
	g := &pager{s: NewStream(nil)}
	g.s.Secrets = secrets
	title := g.text(m.title())
	figures := each(m.shownVerdicts(), func(v verdict) part {
		return el("div", class(v.class), el("dt", shown(v.text)), el("dd", number(len(m.with(v)))))
	})
	cards := each(m.shownVerdicts(), func(v verdict) part {
		names := each(m.with(v), func(o report.Outlook) part { return el("li", g.text(string(o.Addr))) })
		return el("div", class("card "+v.class), el("h3", shown(diag.Capitalize(v.text))), el("ul", names))
	})
	body := parts{chapter("apps", "Apps and jobs", el("div", class("cards"), cards))}
	for _, c := range m.sections() {
		items := each(c.findings, func(r finding) part {
			places := el("details", when(len(r.places) < 6, attr{"open", ""}),
				el("summary", shown(plural(len(r.places), "place"))), el("pre", g.text(strings.Join(r.places, "\n"))))
			return el("li", class(c.class), g.text(r.says), when(r.places != nil, places))
		})
		body = append(body, chapter(c.id, shown(c.title), when(c.id == wavesID, g.callGraph(m)),
			el("ul", class("risks"), items)))
	}
	return document(title, pageFile("page.css")+pageFile("move.css"), "",
		el("header", el("p", class("kind"), shown("clusterform app check-move")), el("h1", title),
			el("dl", class("figures"), figures)),
		el("main", body))
}
