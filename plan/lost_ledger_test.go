package plan_test

import (
	"context"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
)

// once is a command that runs once: only the ledger tells that it did.
type once struct{ Name string }

func (o once) Queries() []Query { return nil }
func (o once) Claim() Claim {
	return Claim{Kind: "command", ID: o.Name, Data: map[string]string{"digest": o.Name}, Done: true}
}
func (o once) Diff(in Input) Change {
	if in.Owned != nil && in.Owned.Data["digest"] == o.Name && !in.Interrupted {
		return NoChange()
	}
	return Change{Action: Create, Ops: []Operation{set{name: "ran " + o.Name, value: "yes"}}}
}

// A host that lost its ledger doesn't run its commands again without consent. A new or
// reinstalled host does.
func TestCommandsOfLostLedger(t *testing.T) {
	declare := func() *Desired {
		return desired(res("a", "x", "1"), res("b", "y", "1"), &Resource{Addr: "command.init", Lane: "b", Spec: once{"init"}})
	}
	w := newWorld("a", "b")
	mustWalk(t, mustMake(t, declare(), w, Options{}), w)
	b := w.lanes["b"]
	b.ledger = []byte{}
	if _, ds := planner.Make(context.Background(), declare(), w, Options{}); len(ds) != 1 ||
		ds[0].Summary != "Ledger cannot be used" {
		t.Errorf("a ledger without content: %v", ds)
	}
	b.ledger = nil
	_, ds := planner.Make(context.Background(), declare(), w, Options{})
	if len(ds) != 1 || ds[0].Kind != diag.Refused || !strings.Contains(ds[0].Detail, "Host b has no ledger, but the ledger of a names it") || !strings.Contains(ds[0].Detail, "command.init") {
		t.Errorf("a lost ledger: %v", ds)
	}
	mustMake(t, declare(), w, Options{Allow: []string{AllowReruns}})
	clear(b.vals)
	mustMake(t, declare(), w, Options{}) // nothing is there: another machine
}

// An empty ledger doesn't count as a missing one.
func TestEmptyLedger(t *testing.T) {
	w := newWorld("a")
	mustWalk(t, mustMake(t, desired(res("a", "x", "1")), w, Options{}), w)
	w.lanes["a"].ledger = []byte{}
	if _, ds := planner.Make(context.Background(), desired(res("a", "x", "1")), w, Options{}); !ds.HasErrors() ||
		ds[0].Summary != "Ledger cannot be used" || !strings.Contains(ds[0].Detail, "the ledger is empty") {
		t.Errorf("%v", ds)
	}
}
