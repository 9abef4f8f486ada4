package planner_test

import (
	"context"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
)

// once is a command that runs once: only the ledger tells that it did.
type once struct{ Name string }

func (o once) Queries() []Query { return nil }
func (o once) Claim() Claim {
	return Claim{Kind: "command", ID: o.Name, Data: map[string]string{"digest": o.Name},
		Declared: Declared{Done: true}}
}
func (o once) Diff(in Input) Change {
	if in.Owned != nil && in.Owned.Data["digest"] == o.Name && !in.Interrupted {
		return NoChange()
	}
	return Change{Action: Create, Ops: []Operation{Set{Name: "ran " + o.Name, Value: "yes"}}}
}

// A host that lost its ledger doesn't run its commands again without consent. A new or
// reinstalled host does.
func TestCommandsOfLostLedger(t *testing.T) {
	declare := func() *Desired {
		return Declare(NewThing("a", "x", "1"), NewThing("b", "y", "1"), &Resource{Addr: "command.init", Lane: "b", Spec: once{"init"}})
	}
	w := NewWorld("a", "b")
	MustWalk(t, MustMake(t, declare(), w, Options{}), w)
	b := w.Lanes["b"]
	b.Ledger = []byte{}
	if _, ds := planner.Make(context.Background(), declare(), w, Options{}); len(ds) != 1 ||
		ds[0].Summary != "Ledger cannot be used" {
		t.Errorf("a ledger without content: %v", ds)
	}
	b.Ledger = nil
	_, ds := planner.Make(context.Background(), declare(), w, Options{})
	if len(ds) != 1 || ds[0].Kind != diag.Refused || !strings.Contains(ds[0].Detail, "Host b has no ledger, but the ledger of a names it") || !strings.Contains(ds[0].Detail, "command.init") {
		t.Errorf("a lost ledger: %v", ds)
	}
	MustMake(t, declare(), w, Options{Allow: []string{AllowReruns}})
	clear(b.Values)
	MustMake(t, declare(), w, Options{}) // nothing is there: another machine
}

// An empty ledger doesn't count as a missing one.
func TestEmptyLedger(t *testing.T) {
	w := NewWorld("a")
	MustWalk(t, MustMake(t, Declare(NewThing("a", "x", "1")), w, Options{}), w)
	w.Lanes["a"].Ledger = []byte{}
	if _, ds := planner.Make(context.Background(), Declare(NewThing("a", "x", "1")), w, Options{}); !ds.HasErrors() ||
		ds[0].Summary != "Ledger cannot be used" || !strings.Contains(ds[0].Detail, "the ledger is empty") {
		t.Errorf("%v", ds)
	}
}
