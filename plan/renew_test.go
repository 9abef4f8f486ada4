package plan_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
)

// agent restarts for a new value. The tasks that it has at that time are moved first, or killed
// if nobody can move them.
type agent struct{ Value, Moves string }

func (a agent) Queries() []Query { return []Query{get{"agent"}, get{"tasks"}} }
func (a agent) Claim() Claim     { return Claim{Kind: "agent", ID: "agent"} }
func (a agent) Diff(in Input) Change {
	if in.Facts["agent"] == a.Value {
		return NoChange()
	}
	c := Change{Action: Update, Risk: Risk{Level: Restart}}
	if text, _ := in.Facts["tasks"].(string); text != "" {
		n, _ := strconv.Atoi(text)
		c.Risk = Risk{Level: Kills, Tasks: n}
		moves := in.Lanes["m"]["moves"]
		if moves == nil {
			moves = in.Lanes["n"]["moves"]
		}
		if moves == a.Moves {
			c.Risk.Level = Drains
			c.Ops = append(c.Ops, set{name: "tasks"})
		}
	}
	c.Ops = append(c.Ops, set{name: "agent", value: a.Value})
	return c
}

// agents are three of them behind a master, which is the one that moves tasks.
func agents(value string) *Desired {
	master := res("m", "moves", "yes")
	rs := []*Resource{master}
	for i := range 3 {
		r := res(fmt.Sprint("a", i+1), "agent", "")
		r.Spec, r.Group = agent{value, "yes"}, "agents"
		rs = append(rs, r)
	}
	d := desired(rs...)
	d.Groups = []*Group{{Name: "agents", Size: 3, What: "agents", Shared: []*Resource{master},
		Decide: rule(2, oneByOne), Serving: func(f Facts) bool { return f["agent"] != nil }}}
	return d
}

// Tasks that are moved away from one agent land on the next one, which had none when the
// plan was made: they are moved once more, and are not lost.
func TestStepCostsWhatItsMemberHasWhenItBegins(t *testing.T) {
	begin := func() (*fakeWorld, *planner.Plan) {
		w := newWorld("m", "a1", "a2", "a3")
		mustWalk(t, mustMake(t, agents("1"), w, Options{}), w)
		w.lanes["a1"].vals["tasks"] = "2"
		w.log = nil
		w.then = func(l *fakeLane, done set) {
			if next := w.lanes["a"+string(l.name[1]+1)]; done.name == "tasks" && next != nil {
				next.vals["tasks"] = "2"
			}
		}
		return w, mustMake(t, agents("2"), w, Options{})
	}
	w, p := begin()
	mustWalk(t, p, w)
	if got, want := fmt.Sprint(w.log), "[a1:tasks= a1:agent=2 a2:tasks= a2:agent=2 a3:tasks= a3:agent=2]"; got != want {
		t.Errorf("did %s, want %s", got, want)
	}

	// The master stops moving tasks after the first agent: those of the second would end.
	w, p = begin()
	moved := w.then
	w.then = func(l *fakeLane, done set) {
		moved(l, done)
		w.lanes["m"].vals["moves"] = "no"
	}
	r, ds := apply.Walk(context.Background(), p, w, apply.Options{})
	if len(ds) != 1 || ds[0].Kind != diag.Refused || r.Done != 1 || r.Skipped != 1 || len(r.PutBack) > 0 ||
		!strings.Contains(ds[0].Detail, "it would now end 2 tasks; the plan said: restart") {
		t.Errorf("%+v %v", r, ds)
	}
	if got, want := fmt.Sprint(w.log), "[a1:tasks= a1:agent=2]"; got != want {
		t.Errorf("did %s, want %s", got, want)
	}

	// With consent the run goes on.
	w, p = begin()
	moved, p.Options.Allow = w.then, []string{AllowKills}
	w.then = func(l *fakeLane, done set) {
		moved(l, done)
		w.lanes["m"].vals["moves"] = "no"
	}
	if r, ds := apply.Walk(context.Background(), p, w, apply.Options{}); ds.HasErrors() || r.Done != 3 {
		t.Errorf("%+v %v", r, ds)
	}
}

// A resource outside the group may change on a member's lane in the member's step.
func TestStepWithNeighbour(t *testing.T) {
	w := newWorld("m", "a1", "a2", "a3")
	mustWalk(t, mustMake(t, agents("1"), w, Options{}), w)
	w.log = nil
	d := agents("2")
	gate := res("a3", "gate", "1")
	gate.Group, gate.Gate, gate.Needs = "agents", true, []string{d.Resources[3].Key()}
	app := res("a3", "app", "1")
	app.Needs = []string{gate.Key()}
	d.Resources = append(d.Resources, gate)
	d.Resources = append(d.Resources, app)
	mustWalk(t, mustMake(t, d, w, Options{}), w)
	if got, want := fmt.Sprint(w.log), "[a1:agent=2 a2:agent=2 a3:agent=2 a3:gate=1 a3:app=1]"; got != want {
		t.Errorf("did %s, want %s", got, want)
	}
}
