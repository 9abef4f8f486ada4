package view

import "github.com/clusterform/clusterform/plan"

// drawnBlocks is the largest number of blocks for which a drawing is useful.
const drawnBlocks = 60

// blocks lists the blocks with what each of them needs, and has them drawn where that is useful.
func (g *pager) blocks() part {
	link, worst, harms := g.links, map[string]plan.Risk{}, map[string]bool{}
	for _, sec := range g.sections {
		for _, e := range sec.es {
			b := e.Addr.Block()
			if r := felt(&e.OutlineItem); r.Level > worst[b].Level {
				worst[b] = r
			}
			harms[b] = harms[b] || e.harms()
		}
	}
	near := g.related(link, len(g.p.Blocks))
	if len(near) > drawnBlocks {
		near = g.related(link, 1)
	}
	var list parts
	edges := 0
	for _, b := range g.p.Blocks {
		if !near[b.Block] {
			continue
		}
		name, risk := el("span", g.text(b.Block)), "none"
		if to := link[b.Block]; to != "" {
			name, risk = el("a", attr{"href", "#" + to}, g.text(b.Block)), riskClass(worst[b.Block])
		}
		if harms[b.Block] {
			risk = "high"
		}
		var needs parts
		for _, n := range b.Needs {
			if near[n] {
				needs = append(needs, when(needs != nil, shown(", ")), el("b", g.text(n)))
				edges++
			}
		}
		list = append(list, parts{nl, el("li", class(risk), name, when(needs != nil, shown(" needs "), needs))})
	}
	const legend = "An arrow leads from a block to those that need it. Blocks with a dashed border don't change."
	draw, hidden := len(list) <= drawnBlocks, attr{"hidden", ""}
	return when(edges > 0, chapter("needs", "What depends on what",
		when(draw, el("p", id("legend"), hidden, shown(legend)), nl, el("div", id("graph"), hidden), nl),
		el("details", id("blocks"), when(draw, attr{"open", ""}), el("summary", shown("As a list")), nl,
			el("ul", class("blocks"), list, nl))))
}

// related are the blocks that change, and those within far dependencies of them.
func (g *pager) related(changed map[string]string, far int) map[string]bool {
	beside := map[string][]string{}
	for _, b := range g.p.Blocks {
		for _, n := range b.Needs {
			beside[b.Block], beside[n] = append(beside[b.Block], n), append(beside[n], b.Block)
		}
	}
	out := map[string]bool{}
	var next []string
	for b := range changed {
		out[b] = true
		next = append(next, b)
	}
	for ; far > 0 && len(next) > 0; far-- {
		var found []string
		for _, b := range next {
			for _, n := range beside[b] {
				if !out[n] {
					out[n] = true
					found = append(found, n)
				}
			}
		}
		next = found
	}
	return out
}
