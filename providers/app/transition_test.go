package app

import (
	"reflect"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

// republished is an app that changes its published port from 80 to 81.
type republished struct{ knownApp }

func (republished) Outlines(plan.Facts) (present, declared Outline) {
	return Outline{Published: []int{80}}, Outline{Published: []int{81}}
}

func (republished) Capacity(plan.Input, State) (c Capacity) {
	c.Transition = "deployment"
	return c
}

func (republished) Removal(plan.Facts) (e Ending, found bool) {
	e.Transition = "removal"
	return e, false
}

func TestTransitions(t *testing.T) {
	running := func(wanted, deltas int) State {
		return State{Asked: true, Exists: true, Instances: 1, Wanted: wanted, Deltas: make([]plan.Delta, deltas)}
	}
	updated, relabelled, silent := running(1, 1), running(1, 1), running(1, 1)
	updated.Replaces = true
	relabelled.Replaces, relabelled.OnlyLabels = true, true
	silent.Unread = "timeout"
	declared := func(r Resource) plan.Spec { return r }
	scaled := func(r Resource) plan.Spec { return r.Scaled(5) }
	gone := func(r Resource) plan.Spec { return Removal(r.App, plan.Orphan{}) }
	adopted := func(r Resource) plan.Spec { return Removal(r.App, plan.Orphan{Adopted: true}) }
	for name, c := range map[string]struct {
		state State
		spec  func(Resource) plan.Spec
		want  Transition
		frees bool
	}{
		"new":              {State{Asked: true}, declared, Transition{Arrives: true}, true},
		"scaled":           {running(2, 1), declared, Transition{}, false},
		"scaled, and more": {running(2, 2), declared, Transition{Redefines: true}, true},
		"updated":          {updated, declared, Transition{Redefines: true, Replaces: true, NewVersion: true}, true},
		"relabelled":       {relabelled, declared, Transition{Redefines: true, Replaces: true}, true},
		"unread":           {silent, declared, Transition{}, false},
		"app scale":        {updated, scaled, Transition{}, false},
		"app restart":      {updated, Resource.Restarted, Transition{Replaces: true}, false},
		"removed":          {running(1, 0), gone, Transition{Removed: true}, true},
		"forgotten":        {running(1, 0), adopted, Transition{}, false},
	} {
		spec := c.spec(Resource{App: republished{knownApp{state: c.state}}})
		change := spec.Diff(plan.Input{Owned: &plan.Claim{}, Lanes: map[string]plan.Facts{}})
		got, _ := change.Transition.(Transition)
		c.want.App, c.want.Before, c.want.After = got.App, got.Before, got.After
		c.want.Own, c.want.gist = "deployment", got.gist
		if c.want.Removed || change.Action == plan.Forget {
			c.want.Own = "removal"
		}
		if !reflect.DeepEqual(got, c.want) || got.Frees(80) != c.frees || OwnTransition(change) != c.want.Own {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
