package planner_test

import (
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

func TestMaintenanceBesideAnotherConfiguration(t *testing.T) {
	for name, c := range map[string]struct {
		o                Options
		renamed, refused bool
	}{
		"reboot":     {o: Options{Maintenance: "reboot"}, refused: true},
		"consent":    {o: Options{Maintenance: "reboot", Allow: []string{AllowTakeover}}},
		"undrain":    {o: Options{Maintenance: Undrain}},
		"a new name": {o: Options{Maintenance: "reboot"}, renamed: true},
	} {
		w, step := servingDaemons(t), NewThing("b", "boot", "2")
		switchConfiguration(w)
		if c.renamed {
			MustWalk(t, MustMake(t, daemons("test", "zk", "1"), w, Options{}), w)
			step.Group = "zk"
		}
		_, ds := planner.Make(t.Context(), Declare(step), w, c.o)
		if ds.HasErrors() != c.refused || c.refused && !strings.Contains(ds.Error(), `in the configuration "prod"`) {
			t.Errorf("%s: %v", name, ds)
		}
	}
}

func TestDrainOutlivesTheHostsLedger(t *testing.T) {
	w, d := NewWorld("a", "b", "c"), daemons("prod", "", "1")
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	maintain := func(operation string) {
		steps := Declare(NewThing("c", operation, "1"))
		steps.Name, steps.Members = d.Name, d.Members
		o := Options{Maintenance: operation, Drain: &Drain{Host: "c"}, EvenIfDrained: []string{"c"}}
		MustWalk(t, MustMake(t, steps, w, o), w)
	}
	maintain("drain")
	w.Lanes["c"].Ledger, w.Lanes["c"].Values = nil, map[string]string{}
	for _, limit := range [][]string{nil, {"c"}} {
		if !MustMake(t, d, w, Options{Limit: limit}).Empty() {
			t.Errorf("with the limit %v, the plan installs the drained host", limit)
		}
	}
	MustWalk(t, MustMake(t, d, w, Options{EvenIfDrained: []string{"c"}}), w)
	if !MustMake(t, d, w, Options{}).Read.Paused["c"] {
		t.Error("the host's new ledger has ended the drain")
	}
	if maintain(Undrain); MustMake(t, d, w, Options{}).Read.Paused["c"] {
		t.Error("the host is still drained")
	}
}
