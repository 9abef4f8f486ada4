package planfile

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestPlanIsStaleIfItDeletesMore(t *testing.T) {
	outline := func(kind plan.EffectKind) Fingerprints {
		p := (&Outline{}).Fingerprints()
		p.Add("claim", "1", plan.Risk{}, []plan.Effect{{Kind: kind, Object: "the volume"}})
		return p
	}
	for _, x := range []struct {
		then, now plan.EffectKind
		stale     bool
	}{
		{plan.LeavesBehind, plan.Deletes, true},
		{plan.Deletes, plan.Deletes, false},
		{plan.Deletes, plan.LeavesBehind, false},
	} {
		if moved := ChangedSincePlanned(outline(x.then), outline(x.now)); (moved != nil) != x.stale {
			t.Errorf("%+v: %q", x, moved)
		}
	}
}

func TestPlanIsStaleIfAnObjectHoldsMore(t *testing.T) {
	for _, needs := range []string{"", plan.AllowDataLoss} {
		deleting := func(contents []string) *Outline {
			e := plan.Effect{Kind: plan.Deletes, Object: "/srv", Contents: contents, Needs: needs}
			return &Outline{Format: Format, Program: "1", Name: "shop", ConfigDigest: "1",
				Lanes: []string{"h"},
				Items: []OutlineItem{{Addr: "directory.srv", Lane: "h", Action: plan.Delete, Digest: "1",
					Effects: []plan.Effect{e}}}}
		}
		const added = "now also deletes b in /srv"
		for _, x := range []struct {
			then, now []string
			want      string
		}{
			{[]string{"a"}, []string{"a", "b"}, added},
			{[]string{}, []string{"b"}, added},
			{[]string{"a", "b"}, []string{"b"}, ""},
			{nil, []string{"b"}, ""},
		} {
			shown := deleting(x.then)
			shown.Redact(strings.Clone, nil)
			file, err := shown.Encode()
			if err != nil {
				t.Fatal(err)
			}
			saved, err := Load(file)
			if err != nil {
				t.Fatal(err)
			}
			moved := ChangedSincePlanned(saved.Fingerprints(), deleting(x.now).Fingerprints())
			if _, got, _ := strings.Cut(strings.Join(moved, "\n"), ": "); got != x.want {
				t.Errorf("%+v, with the consent %q: %q", x, needs, moved)
			}
		}
	}
}
