package app

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
)

type onlyName struct{ App }

func (onlyName) Name() string { return "db" }

func TestAdoptedAppDoesNotRunTwice(t *testing.T) {
	for name, c := range map[string]struct {
		state             State
		overlaps, refused bool
	}{
		"a single writer":  {state: State{Alone: true, Running: 1}, refused: true},
		"overlap = true":   {state: State{Alone: true, Running: 1}, overlaps: true},
		"the same service": {state: State{Alone: true, Running: 1, Declared: true}},
		"without data":     {state: State{Running: 1}},
	} {
		next := Resource{App: onlyName{}, overlaps: c.overlaps}
		if got := (Resource{}).departure(plan.Change{Action: plan.Forget}, c.state, next); got.Unsafe() != c.refused {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
