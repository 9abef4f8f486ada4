package app

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

func TestMoveNamesAMissingHealthCheck(t *testing.T) {
	for _, c := range []struct {
		move                       *Move
		replaces, checked, isNamed bool
	}{{replaces: true, isNamed: true}, {move: &Move{}, isNamed: true}, {replaces: true, checked: true}, {}} {
		r, s := Resource{Written: &Declaration{Move: c.move}}, State{Replacing: c.replaces}
		s.NoHealthCheck = !c.checked
		if notes := r.uncheckedStart(s); (notes != nil) != c.isNamed {
			t.Errorf("%+v has the notes %q", c, notes)
		}
	}
}

func TestRunningAppLeavesForOneWithoutInstances(t *testing.T) {
	for running := range 2 {
		c := leaving(State{Asked: true, Exists: true, Running: running}, moving{idle: true})
		if len(c.Effects) != running || running > 0 && c.Effects[0].Needs != plan.AllowInUse {
			t.Errorf("with %d tasks, the effects are %+v", running, c.Effects)
		}
	}
}

func TestSideStopsWhileTheOtherStarts(t *testing.T) {
	other := Resource{App: knownApp{}, Written: &Declaration{In: providers.Instance{Addr: "app.db"}}}
	stopping := other
	stopping.idle = true
	s := State{Asked: true, Exists: true, Running: 1, Instances: 1, Deltas: []plan.Delta{{Field: "instances"}}}
	finder := stopping.decide(plan.Input{}, s).Guards[0]
	for action, want := range map[plan.Action]int{plan.Create: 1, plan.Update: 0} {
		planned := plan.Planned{Resource: &plan.Resource{Spec: other}, Change: plan.Change{Action: action}}
		if effects := finder.Effects(&plan.Inquiry{Planned: []plan.Planned{planned}}, ""); len(effects) != want {
			t.Errorf("beside the action %v, the effects are %+v", action, effects)
		}
	}
}
