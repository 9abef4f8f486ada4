package linux_test

import (
	"context"
	"errors"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

// A command whose effect exists runs again for a new value of a trigger until it has succeeded
// once. If a run is killed before the ledger records the success, the next run doesn't repeat
// the command.
func TestCommandThatFailsForItsTrigger(t *testing.T) {
	h := conformance.NewHost()
	hosts := conformance.Hosts{"m1": h}
	runs, fail := 0, false
	var then []byte // the ledger while it ran
	h.Scripts = map[string]func(*conformance.Host) error{"migrate": func(h *conformance.Host) error {
		then = h.Ledger
		if runs++; fail {
			return errors.New("exit status 1")
		}
		h.Files["/db"] = conformance.Node{Kind: "file"}
		return nil
	}}
	apply := func(version string) diagnosed {
		t.Helper()
		d := &plan.Desired{Name: "test", Members: map[string]plan.MemberRef{"m1": {Address: "m1"}}, Resources: []*plan.Resource{{
			Addr: "command.migrate", Lane: "m1",
			Spec: linux.Command{Label: "migrate", Script: "migrate", Creates: "/db", Triggers: map[string]string{"version": version}},
		}}}
		before := runs
		p, ds := planner.Make(context.Background(), d, hosts, plan.Options{})
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		_, ds = apply.Walk(context.Background(), p, hosts, apply.Options{})
		return diagnosed{runs - before, ds.HasErrors()}
	}
	for i, c := range []struct {
		version string
		fail    bool
		want    diagnosed
	}{
		{"1", true, diagnosed{1, true}},
		{"1", false, diagnosed{1, false}},
		{"1", false, diagnosed{0, false}},
		{"2", true, diagnosed{1, true}},
		{"2", true, diagnosed{1, true}},
		{"2", false, diagnosed{1, false}},
		{"2", false, diagnosed{0, false}},
	} {
		fail = c.fail
		if got := apply(c.version); got != c.want {
			t.Errorf("%d: %+v, want %+v", i, got, c.want)
		}
		if i == 1 {
			h.Ledger = then // as if killed right after it
		}
	}
}

// diagnosed is how often a command ran, and whether that was reported as a failure.
type diagnosed struct {
	runs   int
	failed bool
}
