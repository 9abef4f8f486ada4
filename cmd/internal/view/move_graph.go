package view

import (
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app/report"
)

// connected returns the apps and jobs that call another one or are called, by wave.
func (m Move) connected() (waves [][]report.Outlook) {
	called := map[plan.Addr]bool{}
	for _, o := range m.Outlooks {
		for _, c := range o.Calls {
			called[c.To] = true
		}
	}
	for _, o := range m.Outlooks {
		if o.Calls != nil || called[o.Addr] {
			waves = append(waves, make([][]report.Outlook, max(0, o.Wave-len(waves)))...)
			waves[o.Wave-1] = append(waves[o.Wave-1], o)
		}
	}
	return waves
}

// waves says in which order they move.
func (m Move) waves() (out []finding) {
	for i, wave := range m.connected() {
		f := finding{says: fmt.Sprintf("Wave %d", i+1)}
		for _, o := range wave {
			if o.Calls == nil && !o.There {
				f.places = append(f.places, string(o.Addr))
			}
			for _, c := range o.Calls {
				verb := "calls"
				if c.Dependency {
					verb = "depends on"
				}
				f.places = append(f.places, fmt.Sprintf("%s, which %s %s (%s)", o.Addr, verb, c.To, c.Address))
			}
		}
		if f.places = slices.Compact(f.places); f.places != nil {
			out = append(out, f)
		}
	}
	return out
}

// Sizes in the graph, in pixels. A letter is as wide as one of its font.
const letterWidth, nodeHeight, rowHeight, columnGap = 8, 24, 32, 90

type node struct{ x, y, width int }

// callGraph draws a column for each wave, and a row for each app, so that no arrow crosses one. An
// arrow leads from a caller to the app that it calls.
func (g *pager) callGraph(m Move) part {
	n := func(name string, value int) attr { return attr{name, itoa(value)} }
	nodes := map[plan.Addr]node{}
	var boxes, arrows parts
	x, rows := 2, 0
	for i, wave := range m.connected() {
		width := 0
		for _, o := range wave {
			width = max(width, (utf8.RuneCountInString(string(o.Addr))+2)*letterWidth)
		}
		boxes = append(boxes, el("text", n("x", x), n("y", rowHeight/2), shown("Wave "), number(i+1)))
		for _, o := range wave {
			rows++
			at := node{x, rows * rowHeight, width}
			nodes[o.Addr] = at
			boxes = append(boxes, el("g", class(verdictOf(o).class), el("title", shown(verdictOf(o).text)),
				el("rect", n("x", at.x), n("y", at.y), n("width", width), n("height", nodeHeight), n("rx", 4)),
				el("text", n("x", at.x+letterWidth), n("y", at.y+nodeHeight*2/3), g.text(string(o.Addr)))))
		}
		x += width + columnGap
	}
	for _, o := range m.Outlooks {
		for _, c := range o.Calls {
			kind := map[bool]string{true: "high", false: "none"}[c.Ends]
			arrows = append(arrows, el("path", class(kind), attr{"d", arrow(nodes[o.Addr], nodes[c.To])},
				el("title", g.text(fmt.Sprintf("%s of %s: %s", c.Setting, o.Addr, c.Address)))))
		}
	}
	return parts{el("div", class("calls"), el("svg", attr{"role", "img"}, attr{"aria-label", "Who calls whom"},
		n("width", x), n("height", (rows+1)*rowHeight), arrows, boxes)),
		el("p", shown("An arrow leads to the app that is called. A solid red one uses an address that ends with the "+
			"move, a dashed one an address that stays, or a dependency."))}
}

// arrow returns a path from the row of one node through the gap beside another one to its right edge.
func arrow(from, to node) string {
	endX, endY := to.x+to.width, to.y+nodeHeight/2
	startX, startY := from.x, from.y+nodeHeight/2
	turnX := endX + columnGap
	if from.x == to.x {
		startX, turnX = endX, endX
	}
	return fmt.Sprintf("M%d %dH%dC%d %[2]d %[4]d %[6]d %[5]d %[6]dm7 -4l-7 4l7 4",
		startX, startY, turnX, endX+columnGap/2, endX, endY)
}
