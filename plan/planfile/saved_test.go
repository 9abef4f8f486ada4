package planfile

import (
	"reflect"
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

type operation string

func (o operation) Describe() string { return string(o) }

func TestWhatMakesAPlanStale(t *testing.T) {
	restart := func(level plan.Level, tasks int, op operation) plan.Change {
		return plan.Change{Action: plan.Update, Risk: plan.Risk{Level: level, Tasks: tasks}, Ops: []plan.Operation{op}}
	}
	of := func(changes ...plan.Change) Fingerprints {
		p := NewFingerprints("config")
		for i, c := range changes {
			key := []string{"agent@a1", "agent@a2"}[i]
			p.Add(key, Digest(key, c), c.Risk, nil)
		}
		return p
	}
	shown := restart(plan.Kills, 2, "restart")
	for want, now := range map[string]Fingerprints{
		"": of(restart(plan.Kills, 1, "restart")),
		"agent@a1: kills 3 tasks, where it was kills 2 tasks": of(restart(plan.Kills, 3, "restart")),
		"agent@a1: would change otherwise":                    of(restart(plan.Kills, 2, "wipe")),
		"agent@a1: has nothing to change any more":            of(),
		"agent@a2: would change now too":                      of(shown, restart(plan.Safe, 0, "write")),
	} {
		got := ChangedSincePlanned(of(shown), now)
		if want == "" && got != nil || want != "" && !slices.Equal(got, []string{want}) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSavedPlanKeepsItsOptions(t *testing.T) {
	want := plan.Options{Destroy: true, Rollback: true, Force: true, AllowUnreachable: true,
		Allow: []string{"kills"}, Targets: []string{"file.a"}, Limit: []string{"a1"}, Forget: []string{"a2"}}
	saved := Outline{Destroy: true, Rollback: true, Force: true, AllowLost: true,
		Allow: want.Allow, Targets: want.Targets, Limit: want.Limit, Forget: want.Forget}
	if got := saved.Options(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestSummaryCountsEachAction(t *testing.T) {
	var o Outline
	for _, action := range comparedActions {
		o.Items = append(o.Items, OutlineItem{Addr: "file.a", Lane: "a1", Action: action})
	}
	want := Summary{Add: 2, Change: 1, Remove: 2, Forget: 1, Unknown: 1, Hosts: 1, At: []string{"file.a"}}
	if got := o.Summary(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
