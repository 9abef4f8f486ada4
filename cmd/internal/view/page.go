package view

import (
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"strings"
	"unicode"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/secret"
)

// Page renders a plan as one HTML file for the reviewers of a change: it shows the same as the
// human view, loads nothing, and can be printed. p must come from plan.Kept.
func Page(p *planfile.Outline, secrets *secret.Set) ([]byte, error) {
	g := &pager{p: p, s: NewStream(nil)}
	g.s.Secrets = secrets
	return g.page().render()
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

// page is what render writes.
type page struct {
	Policy  string
	Style   string
	Script  string
	Name    shown
	Title   shown
	Summary shown
	Figures []pageFigure
	Made    []shown // the options that the plan was made with
	Risks   []pageRisk
	Hosts   []pageGroup
	Rollout pageRollout
	Blocks  []pageBlock
	Draw    bool // the blocks as a graph
	Changes int
	Changed []pageSection
	Notes   []shown
}

// pageFigure is one number of the summary.
type pageFigure struct {
	Value shown
	What  shown
	Class string
}

// pager makes the parts of a page, with the same wording as on a terminal.
type pager struct {
	p        *planfile.Outline
	s        *Stream
	sections []*section
	ids      map[*entry]string
}

func (g *pager) page() page {
	style, script := pageFile("page.css"), pageFile("dagre.js")+pageFile("page.js")
	out := page{Style: style, Script: script, Name: g.text(g.p.Name),
		// A style or script runs if it has this digest. Nothing else does, and nothing is loaded.
		Policy: fmt.Sprintf("default-src 'none'; style-src '%s'; script-src '%s'; img-src data:; base-uri 'none'; form-action 'none'", digestOf(style), digestOf(script))}
	var changed, noted []*planfile.OutlineItem
	for i := range g.p.Items {
		it := &g.p.Items[i]
		if it.Action.IsChange() {
			changed = append(changed, it)
		} else if len(it.Notes) > 0 {
			noted = append(noted, it)
		}
	}
	es := entries(changed, false)
	g.sections, g.ids = sectionsOf(es), map[*entry]string{}
	for _, sec := range g.sections {
		for _, e := range sec.es {
			g.ids[e] = "c" + itoa(len(g.ids)+1)
		}
	}
	out.Changes = len(es)
	out.Title, out.Summary, out.Figures = g.summary()
	out.Made = g.made()
	out.Risks = g.risks()
	out.Hosts = g.hosts()
	out.Rollout = g.rollout()
	out.Blocks, out.Draw = g.blocks()
	for i, sec := range g.sections {
		out.Changed = append(out.Changed, g.section(i, sec))
	}
	for _, e := range entries(noted, false) {
		for _, n := range e.Notes {
			out.Notes = append(out.Notes, g.text(fmt.Sprintf("%s on %s: %s", e.Addr, hostRanges(e.lanes), n)))
		}
	}
	return out
}

func digestOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
}

// text makes text of a user or a host fit for a page.
func (g *pager) text(t string) shown {
	t = strings.ToValidUTF8(g.s.Secrets.Redact(t), "\uFFFD")
	if strings.IndexFunc(t, shapeless) < 0 {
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

// summary is the title of the page with a sentence or the figures below it.
func (g *pager) summary() (title, sentence shown, figures []pageFigure) {
	sum := g.p.Summary()
	switch {
	case g.p.Destroy:
		title = g.text("Removal of " + g.p.Name)
	case g.p.Rollback:
		title = g.text("Rollback of " + g.p.Name)
	default:
		title = g.text("Changes to " + g.p.Name)
	}
	if !sum.Changes() {
		return title, g.text(g.s.summaryLine(g.p, sum, PlanOptions{})), nil
	}
	add := func(n int, what, class string) {
		if n > 0 {
			figures = append(figures, pageFigure{shown(itoa(n)), shown(what), class})
		}
	}
	add(sum.Add, "to add", "create")
	add(sum.Change, "to change", "update")
	add(sum.Remove, "to destroy", "delete")
	add(sum.Forget, "to forget", "")
	hosts := "hosts"
	if sum.Hosts == 1 {
		hosts = "host"
	}
	add(sum.Hosts, hosts, "")
	if n := len(g.p.Timeline); n > 1 {
		add(n, "steps", "")
	}
	figures = append(figures, pageFigure{g.text(riskText(sum.Risk)), "highest risk", riskClass(sum.Risk)})
	return title, "", figures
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
func (g *pager) made() []shown {
	var out []shown
	for _, o := range []struct {
		flag string
		list []string
	}{{"-target", g.p.Targets}, {"-limit", g.p.Limit}, {"-forget", g.p.Forget}, {"-allow", g.p.Allow}} {
		for _, v := range o.list {
			out = append(out, g.text(o.flag+"="+v))
		}
	}
	if g.p.AllowLost {
		out = append(out, "-allow-unreachable")
	}
	if g.p.Force {
		out = append(out, "-force")
	}
	return out
}
