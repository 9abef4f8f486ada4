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
		d.Groups = []*Group{{Name: "g", Health: ServesIf(func(Facts) bool { return true })}}
		return d
	}
	l := w.Lanes["a"]
	l.Values["x"] = "1"
	MustWalk(t, MustMake(t, declare("prod"), w, Options{}), w)
	l.Others, l.Ledger = l.Ledger, nil
	again, ds := planner.Make(context.Background(), declare("prod2"), w, Options{})
	if len(ds) != 1 || ds[0].Summary != "Owned by another configuration" || len(again.OtherOwners) != 1 {
		t.Errorf("got %v", ds)
	}
}

// neighbourly returns a world in which the configuration "other" has found what "prod" made.
func neighbourly(t *testing.T, declare func(name string, things ...string) *Desired) *FakeWorld {
	w := NewWorld("a")
	l := w.Lanes["a"]
	MustWalk(t, MustMake(t, declare("prod", "x", "y"), w, Options{}), w)
	maker := l.Ledger
	l.Ledger = nil
	MustWalk(t, MustMake(t, declare("other", "x"), w, Options{}), w)
	l.Ledger, l.Others = maker, l.Ledger
	return w
}

func declareThings(name string, things ...string) *Desired {
	var rs []*Resource
	for _, thing := range things {
		rs = append(rs, NewThing("a", thing, "1"))
	}
	d := Declare(rs...)
	d.Name = name
	return d
}

func TestRemovalSparesAnotherConfiguration(t *testing.T) {
	for _, destroy := range []bool{false, true} {
		w, d := neighbourly(t, declareThings), declareThings("prod", "z")
		MustWalk(t, MustMake(t, d, w, Options{Destroy: destroy}), w)
		if have := w.Lanes["a"].Values; have["x"] != "1" || have["y"] != "" {
			t.Errorf("destroy %v: the host has %v", destroy, have)
		}
	}
}

func TestRemovingTheDaemonOfAnotherConfigurationNeedsConsent(t *testing.T) {
	w := neighbourly(t, func(name string, things ...string) *Desired {
		d := declareThings(name, things...)
		d.Resources[0].Group = "g"
		d.Groups = []*Group{{Name: "g", Health: ServesIf(func(Facts) bool { return true })}}
		return d
	})
	_, ds := planner.Make(context.Background(), declareThings("prod", "y"), w, Options{})
	if !ds.HasErrors() || !strings.Contains(ds[len(ds)-1].Detail, `the configuration "other" also declares it`) {
		t.Errorf("got %v", ds)
	}
}

func TestRemovalBesideADamagedLedgerNeedsConsent(t *testing.T) {
	w := neighbourly(t, declareThings)
	l := w.Lanes["a"]
	l.Others = l.Others[:len(l.Others)/2]
	_, ds := planner.Make(context.Background(), declareThings("prod", "y"), w, Options{})
	if !ds.HasErrors() || !strings.Contains(ds[len(ds)-1].Detail, "whose ledger is damaged may also declare it") {
		t.Errorf("a removal: got %v", ds)
	}
	_, ds = planner.Make(context.Background(), declareThings("prod", "x", "y", "z"), w, Options{})
	if ds.HasErrors() {
		t.Errorf("no removal: got %v", ds)
	}
}

// A configuration that already has a ledger gets the warning too, but keeps working without a name.
func TestOwnedByAnotherConfigurationLater(t *testing.T) {
	w := neighbourly(t, declareThings)
	l := w.Lanes["a"]
	l.Ledger, l.Others = l.Others, l.Ledger
	d := declareThings("other", "y")
	d.Unnamed = true
	_, ds := planner.Make(context.Background(), d, w, Options{})
	if len(ds) != 1 || ds.HasErrors() || ds[0].Summary != "Owned by another configuration" {
		t.Errorf("got %v", ds)
	}
}

func TestRollbackOfAnObjectOfAnotherConfigurationNeedsConsent(t *testing.T) {
	w, d := neighbourly(t, declareThings), declareThings("prod", "x", "y")
	_, ds := planner.Make(context.Background(), d, w, Options{Rollback: true})
	want := `x: the configuration "other" also declares it`
	if len(ds) != 1 || !ds.HasErrors() || !strings.Contains(ds[0].Detail, want) {
		t.Fatalf("got %v", ds)
	}
}
