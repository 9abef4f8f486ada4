package view

import (
	"cmp"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/secret"
)

// Page renders a plan as one HTML file for the reviewers of a change: it shows the same as the
// human view, loads nothing, and can be printed. p must come from plan.Kept.
func Page(p *planfile.Outline, secrets *secret.Set) ([]byte, error) {
	g := &pager{p: p, s: NewStream(nil), ids: map[*entry]string{}, links: map[string]string{}}
	g.s.Secrets = secrets
	changes, others := changedAndNoted(p)
	changed, noted := entries(changes, false), entries(others, false)
	g.sections = sectionsOf(changed)
	for i, sec := range g.sections {
		for _, e := range sec.es {
			g.ids[e] = "c" + itoa(len(g.ids)+1)
			g.links[e.Addr.Block()] = cmp.Or(g.links[e.Addr.Block()], "b"+itoa(i+1))
		}
	}
	var notes []shown
	for _, e := range noted {
		for _, n := range e.Notes {
			notes = append(notes, g.text(fmt.Sprintf("%s on %s: %s", e.Addr, hostRanges(e.lanes), n)))
		}
	}
	title := g.text("Changes to " + p.Name)
	if p.Destroy {
		title = g.text("Removal of " + p.Name)
	} else if p.Rollback {
		title = g.text("Rollback of " + p.Name)
	}
	const footer = "This page contains no secrets and no content of files that only some users of their host may " +
		"read. It loads nothing."
	return document(title, pageFile("page.css"), pageFile("dagre.js")+pageFile("page.js"),
		el("a", class("skip"), attr{"href", "#changes"}, shown("Skip to the resources")), nl,
		el("header", nl, el("p", class("kind"), shown("clusterform plan")), nl, el("h1", title), nl,
			g.summary(), nl, g.made()), nl,
		el("main", g.overview(), g.risks(), when(len(changed) > 0, g.hosts(), g.rollout(), g.changes(), g.blocks()),
			when(len(notes) > 0, chapter("notes", "Notes", el("ul", items(notes))))), nl,
		el("footer", el("p", shown(footer))), nl)
}

//go:embed page
var pageFiles embed.FS

func pageFile(name string) string {
	b, err := pageFiles.ReadFile("page/" + name)
	if err != nil {
		panic("view: " + err.Error())
	}
	return string(b)
}

// shown is text that a page may show: without secrets, and with a visible name for every
// character that has no shape, or that changes the direction of others. Only text and the
// words of this program become shown.
type shown string

// pager makes the parts of a page, with the same wording as on a terminal.
type pager struct {
	p        *planfile.Outline
	s        *Stream
	sections []*section
	ids      map[*entry]string
	links    map[string]string // the id of the first section of each block
}

func digestOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
}

// text makes text of a user or a host fit for a page.
func (g *pager) text(t string) shown {
	t = strings.ToValidUTF8(g.s.Secrets.RedactPlan(t), "\uFFFD")
	if !strings.ContainsFunc(t, shapeless) {
		return shown(t)
	}
	var b strings.Builder
	for _, r := range t {
		if shapeless(r) {
			fmt.Fprintf(&b, "<U+%04X>", r)
		} else {
			b.WriteRune(r)
		}
	}
	return shown(b.String())
}

func shapeless(r rune) bool {
	return r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.In(r, unicode.Cf, unicode.Zl, unicode.Zp))
}

func (g *pager) texts(list []string) []shown {
	out := make([]shown, len(list))
	for i, t := range list {
		out[i] = g.text(t)
	}
	return out
}

// summary is the figures below the title, or a sentence if nothing changes.
func (g *pager) summary() part {
	sum := g.p.Summary()
	if !sum.Changes() {
		return el("p", g.text(g.s.summaryLine(g.p, sum, PlanOptions{})))
	}
	count := func(n int, what shown, name string) part { return when(n > 0, figure(number(n), what, name)) }
	hosts := shown("hosts")
	if sum.Hosts == 1 {
		hosts = "host"
	}
	return el("dl", class("figures"), count(sum.Add, "to add", "create"), count(sum.Change, "to change", "update"),
		count(sum.Remove, "to destroy", "delete"), count(sum.Forget, "to forget", ""), count(sum.Hosts, hosts, ""),
		count(len(g.p.Unreachable), "unreachable", "high"), g.headline())
}

func figure(value, what shown, name string) part {
	return el("div", class(name), el("dt", what), el("dd", value))
}

// headline is the worst that users notice. Plans of earlier releases have only risks and rollouts to tell it.
func (g *pager) headline() part {
	if g.p.Overview != nil {
		return g.outcomes(g.p.Overview)
	}
	var down []string
	for _, a := range g.appsDown() {
		down = append(down, a.Name)
	}
	var worst plan.Risk
	for _, it := range g.p.Items {
		if r := felt(&it); it.Action.IsChange() && r.Level > worst.Level {
			worst = r
		}
	}
	return parts{when(down != nil, figure("downtime", g.text(someOf(down, namedWorst)), "high")),
		when(worst.Level > plan.Safe, figure(stateTexts[worst.Level], "highest risk", riskClass(worst)))}
}

// inAPI reports whether a platform has the object of a change. Its host only passes the requests on.
func inAPI(it *planfile.OutlineItem) bool {
	names := plan.Addr(it.Addr.Block()).Parts()
	return len(names) > 1 && slices.Contains([]string{"app", "job", "manifest"}, names[len(names)-2])
}

// felt returns the risk of a change as users notice it: an app keeps serving while its tasks are replaced.
func felt(it *planfile.OutlineItem) plan.Risk {
	if it.Risk.Level == plan.Drains && inAPI(it) {
		return plan.Risk{}
	}
	return it.Risk
}

// riskText words the risk of several changes. The number of drained tasks is a minimum: a task may
// move to an agent that is drained later.
func riskText(r plan.Risk) string {
	if r.Level == plan.Drains {
		return "drains at least " + plural(r.Tasks, "task")
	}
	return r.String()
}

func riskClass(r plan.Risk) string {
	switch {
	case r.Level >= plan.Kills:
		return "high"
	case r.Level >= plan.Restart:
		return "medium"
	}
	return "low"
}

// made are the options that decide what is in the plan.
func (g *pager) made() part {
	var out parts
	add := func(option string) { out = append(out, el("code", g.text(option)), sp) }
	for _, o := range []struct {
		flag string
		list []string
	}{{"-target", g.p.Targets}, {"-limit", g.p.Limit}, {"-forget", g.p.Forget}, {"-allow", g.p.Allow}} {
		for _, v := range o.list {
			add(o.flag + "=" + v)
		}
	}
	if g.p.AllowLost {
		add("-allow-unreachable")
	}
	if g.p.Force {
		add("-force")
	}
	if g.p.Renew {
		add("-renew")
	}
	return when(out != nil, el("p", shown("Made with "), out), nl)
}
