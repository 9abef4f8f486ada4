package view

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan/planfile"
)

// passes tells that a plan is for a pass on the way to what is declared, why, and
// what follows.
func (s *Stream) passes(b *strings.Builder, p *planfile.Outline, o PlanOptions) {
	if o.Drift {
		return
	}
	for _, n := range p.Passes {
		place := ""
		if !n.Source.IsZero() {
			place = s.paint(dim, fmt.Sprintf("  %s:%d", n.Source.File, n.Source.Start.Line))
		}
		fmt.Fprintf(b, "\n%s%s\n", s.paint(bold, fmt.Sprintf("%s takes %d passes", n.Block, len(n.Passes))), place)
		for i, x := range n.Passes {
			mark := "then"
			if i == 0 {
				mark = "now"
			}
			line := fmt.Sprintf("%d. %s: %s.", i+1, mark, x.Title)
			if x.Why != "" {
				line += " " + x.Why
			}
			b.WriteString(wrap(line, s.width(), "  "))
		}
		text := "This plan is for the first of them. Apply continues with the others, each planned from the state of the hosts at that time; it asks again only if other changes are needed."
		if n.Passes[0].Stop {
			text = "This plan is for the first of them, and apply stops after it; -through continues."
		}
		b.WriteString(wrap(text, s.width(), "  "))
	}
}

// firstPassText says in the last line of a plan that other passes follow.
func firstPassText(notes []planfile.PassNote) string {
	passes := 0
	for _, n := range notes {
		passes = max(passes, len(n.Passes))
	}
	if passes == 0 {
		return ""
	}
	return fmt.Sprintf(", in the first of %d passes", passes)
}
