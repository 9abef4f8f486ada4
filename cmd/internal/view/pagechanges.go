package view

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/clusterform/clusterform/plan"
)

// The page folds a series of changes of the same resource on different hosts if it has at least
// this many, and shows only the first.
const alikeChanges = 6

// Limits of a page: lines of one text, and columns of a change's summary.
const (
	pageTextLines = 2000
	gistWidth     = 90
)

// changes lists the changes by block, with the tools to search them.
func (g *pager) changes() part {
	var blocks parts
	for i, sec := range g.sections {
		blocks = append(blocks, nl, el("section", class("block"), id("b"+itoa(i+1)), nl,
			el("h3", g.text(sec.head), sp, el("small", g.text(sec.place))), g.section(sec.es), nl))
	}
	return parts{nl, el("section", attr{"aria-labelledby", "changes"}, nl,
		el("h2", id("changes"), attr{"tabindex", "-1"}, shown("Resources")), nl,
		el("form", id("tools"), attr{"role", "search"}, attr{"hidden", ""}, nl,
			el("label", attr{"for", "search"}, shown("Search")), nl,
			el("input", id("search"), attr{"type", "search"}, attr{"autocomplete", "off"}, attr{"spellcheck", "false"},
				attr{"placeholder", "words, or host:a1"}, attr{"aria-describedby", "found"}), nl,
			el("button", attr{"type", "button"}, id("fold"), attr{"aria-pressed", "false"}, shown("Unfold all")), nl,
			el("output", id("found"), attr{"for", "search"}), nl),
		blocks, nl)}
}

func (g *pager) section(es []*entry) (out parts) {
	for series := range RunsOf(es, alike) {
		if len(series) < alikeChanges {
			out = append(out, each(series, g.change))
			continue
		}
		var on []string
		for _, e := range series[1:] {
			on = append(on, e.lanes...)
		}
		out = append(out, g.change(series[0]), nl, el("details", class("alike"),
			el("summary", number(len(series)-1), shown(" more like this, each with its own content, on "),
				g.text(hostRanges(on))),
			each(series[1:], g.change)))
	}
	return out
}

// alike reports whether entries are the same resource on other hosts.
func alike(a, b *entry) bool {
	return a.Action == b.Action && a.Risk.Level == b.Risk.Level && hostless(string(a.Addr), a.Lane) == hostless(string(b.Addr), b.Lane)
}

// change is one change, on one host or the same on several.
func (g *pager) change(e *entry) part {
	var fields parts
	var gists []string
	add := func(name string, value part) { fields = append(fields, nl, el("dt", g.text(name)), el("dd", value)) }
	access := e.access()
	for i, d := range e.Deltas {
		if i == access {
			add("access", el("ins", g.text(d.After+" "+e.Deltas[i+1].After+":"+e.Deltas[i+2].After)))
		}
		if access < 0 || i < access || i >= access+3 {
			value, gist := g.field(e, i)
			add(d.Field, value)
			gists = append(gists, d.Field+" "+gist)
		}
	}
	ops := each(e.Ops, func(op string) part {
		if len(e.lanes) > 1 {
			op = ownName(op, e.Lane)
		}
		return el("li", g.text(op))
	})
	gist := g.gist(gists)
	return parts{nl, el("details", class("change"), id(g.ids[e]), nl,
		el("summary",
			actionSign(e.Action), sp,
			el("code", g.text(string(e.Addr))),
			when(!strings.Contains(string(e.Addr), e.Path), sp, el("code", class("path"), g.text(e.Path))), sp,
			span("on", shown("on "), span("names", g.text(hostRanges(e.lanes))),
				when(len(e.lanes) > 1, shown(" ("), number(len(e.lanes)), shown(" hosts)"))),
			when(e.Risk.Level > plan.Safe, sp, span("badge "+riskClass(felt(&e.OutlineItem)), g.text(badgeText(e)))),
			when(len(e.UsedBy) > 0, sp, span("badge high", shown("in use"))),
			when(e.Drift, sp, span("badge medium", shown("changed on the host"))),
			when(gist != "", span("gist", gist))), nl,
		el("div", class("body"), nl,
			when(fields != nil, el("dl", fields, nl), nl),
			when(e.ownName, el("p", shown("<host> stands for the host's own name.")), nl),
			each(e.Why, func(t string) part { return parts{el("p", shown("Because "), g.text(t)), nl} }),
			each(e.Notes, func(t string) part { return parts{el("p", class("note"), shown("Note: "), g.text(t)), nl} }),
			when(len(e.UsedBy) > 0, el("h4", shown("In use by")), el("ul", items(g.texts(e.UsedBy))), nl),
			when(len(e.Effects) > 0, el("h4", shown("Effects")), el("ul", items(g.texts(effectTexts(e.Effects)))), nl),
			when(len(e.Ops) > 0, el("h4", shown("What runs on each host")), el("ol", ops), nl),
			when(len(e.lanes) > listedHosts,
				el("p", class("hosts"), shown("On "), span("names", g.text(strings.Join(e.lanes, ", ")))), nl)), nl)}
}

func actionSign(a plan.Action) part {
	return span("sign "+string(a), attr{"title", string(a)}, shown(a.Symbol()))
}

func badgeText(e *entry) string {
	switch {
	case e.Risk.Level != plan.Drains:
		return e.risk()
	case inAPI(&e.OutlineItem):
		return "replaces " + plural(e.Risk.Tasks, "task")
	}
	return "moves " + plural(e.Risk.Tasks, "task")
}

// gist says in a line which fields change, as far as they fit in.
func (g *pager) gist(fields []string) shown {
	text := ""
	for i, f := range fields {
		f = string(g.text(f))
		next := f
		if text != "" {
			next = text + "; " + f
		}
		if utf8.RuneCountInString(next) > gistWidth {
			if more := len(fields) - i; text != "" {
				return shown(text + "; " + plural(more, "more field"))
			}
			return shown([]rune(f)[:gistWidth]) + "…"
		}
		text = next
	}
	return shown(text)
}

// field is the value of the i-th field of an entry, and what it is in a few words.
func (g *pager) field(e *entry, i int) (value part, gist string) {
	if list := e.differ[i]; list != nil {
		var perHost parts
		for n, d := range list {
			perHost = append(perHost, g.text(e.lanes[n]+": "+g.s.values(e.Action, d.Redacted())), nl)
		}
		return el("pre", perHost), "(each host its own)"
	}
	d := e.Deltas[i].Redacted()
	if d.Secret() || !isLong(d) {
		return g.values(e.Action, d)
	}
	before, after := g.s.Secrets.RedactPlan(d.Before), g.s.Secrets.RedactPlan(d.After)
	if e.ownName {
		before, after = ownName(before, e.Lane), ownName(after, e.Lane)
	}
	return g.diff(before, after)
}

// values shows a short value before and after.
func (g *pager) values(a plan.Action, d plan.Delta) (value part, gist string) {
	before, after := g.s.pair(a, d)
	arrow := ""
	if before != "" && after != "" {
		arrow = " → "
	}
	return parts{when(before != "", el("del", g.text(before))), shown(arrow),
		when(after != "", el("ins", g.text(after)))}, before + arrow + after
}

// diff shows the lines that differ between two texts.
func (g *pager) diff(before, after string) (value part, gist string) {
	lines, diff := changedLines(before, after)
	count := map[byte]int{}
	for _, l := range lines {
		count[l[0]]++
	}
	switch {
	case !diff:
		gist = plural(len(lines), "line")
	case count['+']+count['-'] > 0:
		gist = fmt.Sprintf("+%d −%d lines", count['+'], count['-'])
	default:
		gist = plural(min(len(lines), pageTextLines), "difference")
	}
	more := len(lines) - pageTextLines
	return parts{el("pre", g.lines(lines[:min(len(lines), pageTextLines)])), when(more > 0, el("p", number(more),
		shown(" more lines: "), el("code", shown("clusterform plan -expand")), shown(" shows them.")))}, gist
}

// lines joins those with the same sign, so that a page stays small.
func (g *pager) lines(lines []string) (out parts) {
	classes := map[byte]string{'+': "ins", '-': "del", '@': "at", '~': "mod"}
	for same := range RunsOf(lines, func(a, b string) bool { return classes[a[0]] == classes[b[0]] }) {
		text := g.text(strings.ReplaceAll(strings.Join(same, "\n")+"\n", "\r\n", "\n"))
		if name := classes[same[0][0]]; name == "ins" || name == "del" {
			out = append(out, el(name, text))
		} else {
			out = append(out, span(name, text))
		}
	}
	return out
}
