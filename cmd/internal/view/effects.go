package view

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// listedEffects is how many effects that need no consent an entry lists before it counts.
const listedEffects = 40

// effects writes those of one entry. It never omits one that needs consent.
func (s *Stream) effects(b *strings.Builder, effects []plan.Effect, o PlanOptions) {
	omitted := 0
	for i, e := range effects {
		line := wrap(s.Secrets.RedactPlan(e.String()), s.width(), "        ")
		switch {
		case needsConsent(e):
			b.WriteString(s.paint(bold+red, line))
		case i < listedEffects || o.Expand:
			b.WriteString(s.paint(yellow, line))
		default:
			omitted++
		}
	}
	if omitted > 0 {
		fmt.Fprintf(b, "        … and %d more (-expand shows all)\n", omitted)
	}
}

func needsConsent(e plan.Effect) bool { return e.Needs != "" }

func effectTexts(effects []plan.Effect) []string {
	var texts []string
	for _, e := range effects {
		texts = append(texts, e.String())
	}
	return texts
}
