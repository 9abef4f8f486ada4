package view

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan/planfile"
)

// overview is what changes, what users notice, and the order, in the words of the terminal.
func (g *pager) overview() part {
	v := g.p.Overview
	if v == nil {
		return parts(nil)
	}
	return parts{
		chapter("edits", "What changes", each(v.Blocks, g.block)),
		when(len(v.Impacts) > 0, chapter("effects", "Effects", el("table", class("rows"), g.impacts(v.Impacts), nl))),
		when(len(v.Order) > 0, chapter("order", "Order", g.order(v.Order)))}
}

func (g *pager) block(b planfile.Block) part {
	var name part = g.text(blockName(b))
	if to := g.links[b.Addr.Block()]; to != "" {
		name = el("a", attr{"href", "#" + to}, name)
	}
	place := fmt.Sprintf("%s:%d", b.Source.File, b.Source.Start.Line)
	var signs, facts, rows parts
	variants, omitted := map[string]int{}, 0
	for _, l := range b.Lines {
		switch variants[l.Field]++; {
		case l.Field == "":
			text := g.s.wholeText(l)
			signs = append(signs, actionSign(l.Action), sp)
			facts = append(facts, when(text != "", el("p", g.text(text))))
		case variants[l.Field] > namedVariants && len(l.Hosts) > 0:
			omitted++
		default:
			rows = append(rows, nl, g.edit(l))
		}
	}
	return parts{nl, el("div", class("edit"),
		el("h3", signs, name, when(!b.Source.IsZero(), sp, el("small", g.text(place)))), facts,
		when(rows != nil, el("table", class("rows"), rows, nl)),
		when(omitted > 0, el("p", shown(plural(omitted, "more value")+" on other hosts; see the resources below."))),
		each(foldedNotes(b.Notes), func(t string) part { return el("p", class("hint"), shown("Note: "), g.text(t)) }))}
}

func (g *pager) edit(l planfile.Line) part {
	text, aside := g.s.editText(l)
	var value, long part = g.text(text), parts(nil)
	switch {
	case l.Secret():
	case isLong(l.Delta) && l.Restates():
		long = el("pre", g.lines(prefixed("= ", g.s.Secrets.RedactPlan(l.After))))
	case isLong(l.Delta):
		long, _ = g.diff(g.s.Secrets.RedactPlan(l.Before), g.s.Secrets.RedactPlan(l.After))
	case l.Before != "" && l.After != "":
		value, _ = g.values(l.Action, l.Delta)
	}
	sign := actionSign(l.Action)
	if l.Restates() {
		sign = span("sign", attr{"title", restatedLegend}, shown(l.Symbol()))
	}
	return el("tr", el("th", sign, sp, el("code", g.text(l.Field))),
		el("td", value, when(aside != "", sp, el("small", g.text("("+aside+")"))), long))
}

var harmClasses = map[planfile.Harm]string{planfile.Harmless: "none", planfile.Restarting: "medium",
	planfile.Unavailable: "high", planfile.OpensAccess: "medium", planfile.LosesData: "high"}

func impactClass(x planfile.Impact) string {
	if x.Needs != "" {
		return "high"
	}
	return harmClasses[x.Harm]
}

func (g *pager) impacts(all []planfile.Impact) part {
	return each(all, func(x planfile.Impact) part {
		consent := when(x.Needs != "", sp, el("small", g.text("(needs consent to "+x.Needs+")")))
		return parts{nl, el("tr", el("th", span("badge "+impactClass(x), g.text(string(x.Kind)))),
			el("td", g.text(impactText(x)), consent))}
	})
}

func (g *pager) order(turns []planfile.Turn) part {
	least := strings.TrimSpace(leastTime(turns))
	rows := each(turns, func(t planfile.Turn) part {
		return parts{nl, el("tr", el("th", number(t.N), sp, el("code", g.text(someOf(t.Names, listedHosts)))),
			el("td", when(len(t.Hosts) > 0, el("b", g.text(someOf(t.Hosts, listedHosts))), sp), g.text(turnText(t))))}
	})
	return parts{el("table", class("rows"), rows, nl), when(least != "", el("p", shown(upperFirst(least)+".")))}
}

// outcomes are the figures for the worst that users notice, as in the last line of a plan.
func (g *pager) outcomes(v *planfile.Overview) part {
	worst := v.Worst()
	return each(worst[:min(len(worst), namedWorst)], func(w planfile.Worst) part {
		name := harmClasses[w.Harm]
		for _, x := range v.Impacts {
			if x.Kind == w.Kind && impactClass(x) == "high" {
				name = "high"
			}
		}
		return figure(g.text(string(w.Kind)), g.text(someOf(w.Objects, namedWorst)), name)
	})
}
