package planfile

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestPlanIsStaleIfItDeletesMore(t *testing.T) {
	outline := func(program string, kind plan.EffectKind) Fingerprints {
		p := (&Outline{Program: program}).Fingerprints()
		p.Add("claim", "1", plan.Risk{}, []plan.Effect{{Kind: kind, Object: "the volume"}})
		return p
	}
	for _, x := range []struct {
		program   string
		then, now plan.EffectKind
		stale     bool
	}{
		{"1", plan.LeavesBehind, plan.Deletes, true},
		{"1", plan.Deletes, plan.Deletes, false},
		{"1", plan.Deletes, plan.LeavesBehind, false},
		{"", "", plan.Deletes, false},
	} {
		if moved := ChangedSincePlanned(outline(x.program, x.then), outline("1", x.now)); (moved != nil) != x.stale {
			t.Errorf("%+v: %q", x, moved)
		}
	}
}
