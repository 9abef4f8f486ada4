package apply_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/planner"
)

// killer is a thing whose change ends tasks.
type killer struct {
	Thing
	Tasks  int
	agreed bool
}

func (k killer) Diff(in Input) Change {
	c := k.Thing.Diff(in)
	if c.IsChange() {
		c.Risk, c.Agreed, c.Agree = Risk{Level: Kills, Tasks: k.Tasks}, k.agreed, "agree = true in its block"
	}
	return c
}

func TestKillsAreRefused(t *testing.T) {
	make1 := func(agreed bool, o Options) (*planner.Plan, diag.List) {
		w := NewWorld("a1", "a2")
		d := Declare(NewThing("a1", "x", "1"), NewThing("a2", "y", "1"))
		d.Groups = []*Group{{Name: "agents", Health: ServesIf(func(Facts) bool { return true }),
			Decide: FixedRule(0, OneByOne),
			Size:   2, What: "agents"}}
		for _, r := range d.Resources {
			r.Group = "agents"
		}
		d.Resources[1].Spec = killer{Thing{Name: "y", Value: "1"}, 3, agreed}
		return planner.Make(context.Background(), d, w, o)
	}
	_, ds := make1(false, Options{})
	if len(ds) != 1 || ds[0].Kind != diag.Refused || ds[0].Host != "a2" {
		t.Fatalf("not refused: %v", ds)
	}
	for _, words := range []string{"thing.y on host a2 (step 2 of the rollout) would end 3 tasks instead of moving them", "-allow=kills", "agree = true in its block"} {
		if !strings.Contains(ds[0].Detail, words) {
			t.Errorf("%q is not in %q", words, ds[0].Detail)
		}
	}
	if _, ds := make1(true, Options{}); ds.HasErrors() {
		t.Errorf("the block agrees: %v", ds)
	}
	p, ds := make1(false, Options{Allow: []string{AllowKills}})
	if ds.HasErrors() {
		t.Fatalf("the run allows it: %v", ds)
	}
	b, err := p.Redacted(".", func(s string) string { return s }, nil).Encode()
	if err != nil {
		t.Fatal(err)
	}
	saved, err := planfile.Load(b)
	if err != nil || len(saved.Options().Allow) != 1 {
		t.Errorf("a saved plan does not keep what was allowed: %v %v", saved, err)
	}
}

func TestTasksComeAndGo(t *testing.T) {
	prints := func(level Level, tasks int, more ...Risk) planfile.Fingerprints {
		p := &planner.Plan{}
		for i, r := range append([]Risk{{Level: level, Tasks: tasks}}, more...) {
			p.Items = append(p.Items, &planner.Item{Resource: &Resource{Addr: "thing.x", Lane: fmt.Sprint("a", i)},
				Change: Change{Action: Update, Risk: r}})
		}
		return p.Fingerprints()
	}
	for _, x := range []struct {
		then, now planfile.Fingerprints
		moved     int
	}{
		{prints(Drains, 3), prints(Drains, 4), 0},
		{prints(Restart, 0), prints(Drains, 1), 1}, // nobody was told that tasks move
		{prints(Restart, 0, Risk{Level: Drains, Tasks: 2}), prints(Drains, 1, Risk{Level: Drains, Tasks: 1}), 0},
		{prints(Kills, 3), prints(Kills, 2), 0},
		{prints(Kills, 3), prints(Kills, 4), 1},
		{prints(Restart, 0), prints(Kills, 1), 1},
		{prints(Safe, 0), prints(Restart, 0), 1},
	} {
		if got := planfile.ChangedSincePlanned(x.then, x.now); len(got) != x.moved {
			t.Errorf("from %v to %v: %q", x.then.Risks, x.now.Risks, got)
		}
	}
}
