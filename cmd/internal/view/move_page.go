package view

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/report"
)

// movePager renders a report. rows and tasks have the numbers in the anchors of its apps and tasks.
type movePager struct {
	*pager
	rows  map[plan.Addr]int
	tasks map[string]int
}

// MovePage renders the report as one HTML file, in the style of Page.
func MovePage(m Move, secrets *secret.Set) ([]byte, error) {
	tasks := m.Tasks()
	g := movePager{&pager{s: NewStream(nil)}, map[plan.Addr]int{}, taskNumbers(tasks)}
	g.s.Secrets = secrets
	for i, o := range m.Outlooks {
		g.rows[o.Addr] = i + 1
	}
	title := g.text(m.title())
	figures := each(m.shownVerdicts(), func(v verdict) part {
		return el("div", class(v.class), el("dt", shown(v.text)), el("dd", number(len(m.with(v)))))
	})
	var body parts
	for harm, c := range harms {
		if own := withHarm(tasks, report.Harm(harm)); own != nil {
			body = append(body, chapter(c.word, shown(c.title), el("ul", class("risks"), each(own, g.task))))
		}
	}
	body = append(body, chapter("apps", "Apps and jobs", g.table(m)))
	for _, c := range m.closingSections() {
		body = append(body, chapter(c.id, shown(c.title), when(c.id == wavesID, g.callGraph(m)),
			el("ul", class("risks"), each(c.findings, g.paragraph))))
	}
	return document(title, pageFile("page.css")+pageFile("move.css"), "",
		el("header", el("p", class("kind"), shown("clusterform app check-move")), el("h1", title),
			el("dl", class("figures"), figures)),
		el("main", body))
}

func (g movePager) task(t report.Task) part {
	reasons := each(reasonsOf(t), func(cases []report.Case) part {
		lines := each(cases, func(c report.Case) part {
			link := el("a", attr{"href", "#app-" + itoa(g.rows[c.Addr])}, g.text(string(c.Addr)))
			return el("li", link, shown(": "), g.text(placeOf(c.Finding)))
		})
		return parts{when(t.Advice != "", el("p", g.text(cases[0].Says))), el("ul", class("places"), lines)}
	})
	return el("li", class(harms[t.Harm].class), id("task-"+itoa(t.Number)), el("b", g.text(headOf(t))), reasons)
}

func (g movePager) paragraph(f finding) part {
	lines := el("pre", g.text(strings.Join(f.places, "\n")))
	return el("li", class("none"), g.text(f.says), when(f.places != nil, lines))
}

// table has a row for each app and job: by wave, and within one the easiest first.
func (g movePager) table(m Move) part {
	all := slices.Clone(m.Outlooks)
	slices.SortStableFunc(all, func(a, b report.Outlook) int { return cmp.Or(a.Wave-b.Wave, int(a.Fit-b.Fit)) })
	head := each([]shown{"Block", "Wave", "Verdict", "Findings"}, func(name shown) part { return el("th", name) })
	rows := each(all, func(o report.Outlook) part {
		v := verdictOf(o)
		return parts{el("tr", id("app-"+itoa(g.rows[o.Addr])),
			el("th", attr{"scope", "row"}, el("code", g.text(string(o.Addr)))),
			el("td", when(!o.There, number(o.Wave))),
			el("td", span("badge "+v.class, shown(v.text))),
			el("td", el("ul", class("risks"), each(o.Findings, g.finding)))), nl}
	})
	return el("table", class("apps"), el("thead", el("tr", head)), el("tbody", rows))
}

func (g movePager) finding(f app.Finding) part {
	task := itoa(g.tasks[report.TaskKey(f)])
	return el("li", class(harms[report.HarmOf(f)].class), el("code", g.text(placeOf(f))), el("br"), g.text(f.Says), sp,
		el("a", attr{"href", "#task-" + task}, shown("Task "+task)))
}
