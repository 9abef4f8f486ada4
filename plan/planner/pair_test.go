package planner_test

import (
	"slices"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
)

func TestHalfOfAQuorumDoesNotServe(t *testing.T) {
	for together, want := range map[bool][]int{true: {0, 0}, false: {1, 1}} {
		d, lanes := Quorum(2, "1", OneByOne)
		w := NewWorld(lanes...)
		MustWalk(t, MustMake(t, d, w, Options{}), w)
		d, _ = Quorum(2, "2", OneByOne)
		d.Groups[0].Together = together
		d.Groups[0].Decide = FixedRule(0, OneByOne)
		var serving []int
		for _, step := range MustMake(t, d, w, Options{}).Timeline {
			if g := step.Groups[0]; len(g.Down) > 0 {
				serving = append(serving, g.Serving)
			}
		}
		if !slices.Equal(serving, want) {
			t.Errorf("together: %v: %v serve, want %v", together, serving, want)
		}
	}
}
