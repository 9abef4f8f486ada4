package apply

import (
	"errors"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

type described string

func (d described) Describe() string { return string(d) }

// The account of a failure begins with the cause and the remedy, and says everything once.
func TestFailureText(t *testing.T) {
	it := &planner.Item{Resource: &plan.Resource{Addr: "thing.x", Lane: "a"},
		Change: plan.Change{Ops: []plan.Operation{described("set x"), described("set y")}}}
	for _, tt := range []struct{ err, output, want string }{
		{"set y: the disk is full", "the disk is full\n", "the disk is full."},
		{"set y: it ended", "I cannot live\nit ended.", "it ended.\n    I cannot live"},
		{"its end was not seen", "", "its end was not seen."},
	} {
		d := failure(it, plan.Outcome{Failed: 1, Err: errors.New(tt.err), Output: tt.output}, 42, nil)
		const account = "Step 2 of 2 (set y) failed. The steps before it had succeeded.\n" +
			"42 changes that depend on this one were not started."
		if d.Detail != "On host a, thing.x: "+tt.want+"\n"+Advice+"\n\n"+account {
			t.Errorf("got %q, want %q", d.Detail, tt.want)
		}
	}
}
