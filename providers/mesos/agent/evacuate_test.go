package agent

import (
	"strings"
	"testing"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

func TestEvacuationNeedsTheNumberOfTasks(t *testing.T) {
	var a State
	in := plan.Input{Facts: plan.Facts{a.Metrics.Key(): steps.HTTPFact{Status: 503}}}
	for _, a.MayKill = range []bool{false, true} {
		if e := a.Evacuate(process.Daemon{}, process.Running{}, in); e.Unsafe() == a.MayKill {
			t.Errorf("with allow_kills = %t, the change is %+v", a.MayKill, e.Change)
		}
	}
}

// The end of our drain would return the agent to service while the other operator works on it.
func TestNoDrainDuringAnother(t *testing.T) {
	view := &MastersView{Lanes: []string{"m1"}, Marker: MarkerOf("x")}
	a := State{WorkDir: "/w", Policy: "equal", Incompatible: "drain", Window: &Window{Marker: view.Marker},
		Masters: view}
	in := plan.Input{
		Facts: plan.Facts{
			a.Metrics.Key():  steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1}`)},
			a.Latest().Key(): steps.FileFact{Kind: steps.Symlink, Target: "d46f7d8e-3ef9-46c2-ae20-a42a9e47438f-S0"},
		},
		Lanes: map[string]plan.Facts{"m1": {AskAgents(view.Masters, "").Key(): answer(t, "agents-drained")}},
	}
	s := process.Daemon{Want: map[string]string{"hostname": "a1.example"}, Role: a,
		Jump: &process.VersionChange{To: version.Must(version.NewVersion("1.11.0"))}}
	replacement := plan.Change{Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}}
	a.Recovery(s, &replacement, map[string]string{}, in)
	for _, c := range []plan.Change{replacement, a.Evacuate(s, process.Running{}, in).Change} {
		if !c.Unsafe() || !strings.Contains(c.Problem(), "drained by somebody else") {
			t.Errorf("the change is %+v", c)
		}
	}
}

func TestUndrainWithoutAMarker(t *testing.T) {
	const id = "d46f7d8e-3ef9-46c2-ae20-a42a9e47438f-S0"
	const scheduled = `{"draining_machines": [{"id": {"hostname": "a1", "ip": "10.0.0.1"}}]}`
	view := &MastersView{Lanes: []string{"m1"}, Marker: MarkerOf("x")}
	a := State{WorkDir: "/w", Window: &Window{Marker: view.Marker}, Masters: view}
	s := process.Daemon{Want: map[string]string{"hostname": "a1", "ip": "10.0.0.1"}}
	for name, c := range map[string]struct{ id, marker, machines, want string }{
		"drained by hand":   {id: id, want: "drained " + id},
		"drained by a run":  {id: id, marker: "drained " + id},
		"scheduled by hand": {id: "S9", machines: scheduled, want: "a schedule without it"},
		"installed again":   {machines: scheduled, want: "vacating a1 10.0.0.1"},
	} {
		in := plan.Input{
			Facts: plan.Facts{view.Marker.Key(): steps.FileFact{Kind: steps.Regular, Content: []byte(c.marker)}},
			Lanes: map[string]plan.Facts{"m1": {AskAgents(view.Masters, "").Key(): answer(t, "agents-drained"),
				askMachines(view.Masters).Key(): steps.HTTPFact{Status: 200, Body: []byte(c.machines)}}}}
		if c.id != "" {
			in.Facts[a.Latest().Key()] = steps.FileFact{Kind: steps.Symlink, Target: c.id}
		}
		first := a.Evacuate(s, process.Running{}, in).Undrain
		got := first.Problem()
		for _, op := range first.Ops {
			got += op.(steps.Command).Script
		}
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestUndrainBringsAMachineUp(t *testing.T) {
	w, own := Window{Host: "a1"}, Machine{Hostname: "a1.example", IP: "10.0.0.21"}
	c := w.takeOver("id", standing{Machine: own, mode: machineDown}, nil)
	if len(c.Effects) != 1 || c.Effects[0].Needs != plan.AllowTakeover || len(c.Ops) != 1 {
		t.Fatalf("got %+v", c)
	}
	next := func(down string) steps.Move {
		answer := steps.HTTPFact{Status: 200, Body: []byte(`{"down_machines": [` + down + `]}`)}
		return c.Ops[0].(steps.Call).Next(plan.Facts{askMachines(w.Keeper).Key(): answer}, steps.Turn{})
	}
	const other = `{"hostname": "a2.example", "ip": "10.0.0.22"}`
	move := next(`{"hostname": "a1.example", "ip": "10.0.0.21"}, ` + other)
	if move.Send == nil || !strings.Contains(move.Send.Body, own.IP) || strings.Contains(move.Send.Body, "a2") {
		t.Errorf("it sends %+v", move.Send)
	}
	if !next(other).Done {
		t.Error("it waits for another machine")
	}
}
