package apply

import (
	"errors"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

type described string

func (d described) Describe() string { return string(d) }

// The account of a failure says everything once.
func TestFailureText(t *testing.T) {
	it := &planner.Item{Resource: &plan.Resource{Addr: "thing.x", Lane: "a"},
		Change: plan.Change{Ops: []plan.Operation{described("set x"), described("set y")}}}
	for _, tt := range []struct{ err, output, want string }{
		{"set y: the disk is full", "the disk is full\n", "step 2 of 2 (set y) failed: the disk is full.\n" +
			"The steps before"},
		{"set y: it ended", "I cannot live\nit ended.", "step 2 of 2 (set y) failed: it ended.\n    I cannot live\n" +
			"The steps before"},
		{"its end was not seen", "", "step 2 of 2 (set y) failed: its end was not seen.\nThe steps before"},
	} {
		d := failure(it, plan.Outcome{Failed: 1, Err: errors.New(tt.err), Output: tt.output}, 0, nil)
		if !strings.HasPrefix(d.Detail, "On host a, thing.x: "+tt.want) {
			t.Errorf("got %q, want %q", d.Detail, tt.want)
		}
	}
}
