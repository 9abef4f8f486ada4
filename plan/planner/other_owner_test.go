package planner_test

import (
	"context"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

// A checkout that is named after another directory finds what the first one made, and is
// refused before it makes everything again. With a name of its own it only gets a warning.
func TestOwnedByAnotherConfiguration(t *testing.T) {
	w := NewWorld("a", "b")
	declare := func(name string, unnamed bool) *Desired {
		d := Declare(NewThing("a", "x", "1"), NewThing("a", "y", "1"), NewThing("b", "x", "1"))
		d.Name, d.Unnamed = name, unnamed
		return d
	}
	w.Lanes["a"].Values["y"] = "1" // there before: nobody's
	MustWalk(t, MustMake(t, declare("prod", true), w, Options{}), w)
	if _, ds := planner.Make(context.Background(), declare("prod", true), w, Options{}); len(ds) > 0 {
		t.Errorf("its own: %v", ds)
	}
	for _, l := range w.Lanes {
		l.Others, l.Ledger = append(l.Ledger, (&ledger.Ledger{Name: "other"}).Bytes()...), nil
	}
	for _, unnamed := range []bool{true, false} {
		_, ds := planner.Make(context.Background(), declare("prod2", unnamed), w, Options{})
		if len(ds) != 1 || ds.HasErrors() != unnamed || unnamed && ds[0].Kind != diag.Refused ||
			!strings.Contains(ds[0].Detail, `"prod" owns resources that this one also declares: the thing x on host a, the thing x on host b.`) {
			t.Errorf("unnamed %v: %v", unnamed, ds)
		}
	}
	if _, ds := planner.Make(context.Background(), declare("prod", true), w, Options{}); len(ds) > 0 {
		t.Errorf("the same name: %v", ds)
	}
}

// Two configurations that adopted the same daemon would restart it without knowing of each other.
func TestAdoptedByAnotherConfiguration(t *testing.T) {
	w := NewWorld("a")
	declare := func(name string) *Desired {
		d := Declare(NewThing("a", "x", "1"))
		d.Name, d.Resources[0].Group = name, "g"
		d.Groups = []*Group{{Name: "g", Serving: func(Facts) bool { return true }}}
		return d
	}
	l := w.Lanes["a"]
	l.Values["x"] = "1"
	MustWalk(t, MustMake(t, declare("prod"), w, Options{}), w)
	l.Others, l.Ledger = l.Ledger, nil
	_, ds := planner.Make(context.Background(), declare("prod2"), w, Options{})
	if len(ds) != 1 || ds[0].Summary != "Owned by another configuration" {
		t.Errorf("got %v", ds)
	}
}
