package planner_test

import (
	"context"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// prevent_destroy also protects what a block made for an instance, a module's instance or a
// host that is gone. The protection ends only with the block or the flag.
func TestPreventDestroyOfWhatLeft(t *testing.T) {
	ctx := context.Background()
	keyed := func(addr, lane, name string) *Resource {
		r := NewThing(lane, name, "1")
		r.Addr = Addr(addr)
		return r
	}
	w := NewWorld("a", "b")
	all := []*Resource{
		keyed(`thing.data["x"]`, "a", "x"), keyed(`thing.data["y]\".z"]`, "a", "y"), keyed(`thing.data["x"]`, "b", "x"),
		keyed(`module.m["k"].thing.data`, "a", "m"), keyed("thing.database", "a", "other"),
	}
	MustWalk(t, MustMake(t, Declare(all...), w, Options{}), w)
	declare := func(protected ...Protected) *Desired {
		d := Declare(all[0])
		d.Protected = protected
		return d
	}
	_, ds := planner.Make(ctx, declare(Protected{Addr: "thing.data"}, Protected{Addr: "module.m.thing.data"}), w,
		Options{})
	var refused []string
	for _, d := range ds {
		addr, _, _ := strings.Cut(d.Detail, " would be")
		refused = append(refused, addr)
	}
	if got, want := strings.Join(refused, "; "), `module.m["k"].thing.data on host a; thing.data["y]\".z"] on host a; thing.data["x"] on host b`; got != want {
		t.Errorf("refused are %s\nwant %s", got, want)
	}
	MustWalk(t, MustMake(t, declare(), w, Options{}), w)
	if len(w.Lanes["a"].Values) != 1 || len(w.Lanes["b"].Values) != 0 {
		t.Errorf("without the block there is still %v %v", w.Lanes["a"].Values, w.Lanes["b"].Values)
	}
}

// replaced is a thing that can't be changed in place.
type replaced struct{ Thing }

func (r replaced) Diff(in Input) Change {
	c := r.Thing.Diff(in)
	c.Action = Replace
	return c
}

func TestPreventDestroyRefusesAReplacement(t *testing.T) {
	r := NewThing("a", "x", "")
	r.Spec, r.PreventDestroy = replaced{Thing{Name: "x", Value: "1"}}, true
	_, ds := planner.Make(t.Context(), Declare(r), NewWorld("a"), Options{})
	if len(ds) != 1 || ds[0].Summary != "Removal is prevented" {
		t.Errorf("got %v", ds)
	}
}
