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

// A resource may refuse by what other lanes say, and is only asked when it
// changes.
func TestRefuse(t *testing.T) {
	w := NewWorld("a", "b")
	r := NewThing("a", "here", "v")
	other := NewThing("b", "there", "v")
	asked := 0
	r.Refuse(func(facts map[string]Facts) *Refusal {
		asked++
		if facts["b"] == nil {
			return nil
		}
		if _, ok := facts["b"]["there"].(string); !ok {
			return Impossible("There is nothing there.")
		}
		return nil
	})
	p, ds := planner.Make(context.Background(), Declare(r, other), w, Options{})
	if !ds.HasErrors() || !strings.Contains(ds[0].Detail, "There is nothing there.") {
		t.Fatalf("not refused: %v", ds)
	}
	if got := p.Items[0].Change.Problem(); got == "" {
		t.Error("the item does not say so")
	}
	MustWalk(t, MustMake(t, Declare(other), w, Options{}), w)
	MustWalk(t, MustMake(t, Declare(r, other), w, Options{}), w)
	asked = 0
	if MustMake(t, Declare(r, other), w, Options{}); asked != 0 {
		t.Error("asked although it does not change")
	}
}

// A host that cannot be changed is refused once, and only when something would change.
func TestReadOnlyHost(t *testing.T) {
	w := NewWorld("a")
	w.Lanes["a"].ReadOnly, w.Lanes["a"].Values["one"] = "No rights.", "v"
	if _, ds := planner.Make(context.Background(), Declare(NewThing("a", "one", "v")), w, Options{}); ds.HasErrors() {
		t.Errorf("refused although nothing changes: %v", ds)
	}
	_, ds := planner.Make(context.Background(), Declare(NewThing("a", "one", "v"), NewThing("a", "two", "v"),
		NewThing("a", "three", "v")), w, Options{})
	if len(ds) != 1 || !ds.HasErrors() || ds[0].Host != "a" || ds[0].Detail != "Host a: No rights." {
		t.Errorf("%v", ds)
	}
}

// Unsafe changes are reported differently from impossible ones.
func TestUnsafe(t *testing.T) {
	for _, unsafe := range []bool{false, true} {
		r := NewThing("a", "here", "v")
		r.Spec = problemSpec{r.Spec, unsafe}
		_, ds := planner.Make(context.Background(), Declare(r), NewWorld("a"), Options{})
		want := diag.General
		if unsafe {
			want = diag.Refused
		}
		if len(ds) != 1 || ds[0].Kind != want || !strings.Contains(ds[0].Detail, "It would be lost.") {
			t.Errorf("unsafe %v: %v", unsafe, ds)
		}
	}
}

type problemSpec struct {
	Spec
	unsafe bool
}

func (s problemSpec) Diff(Input) Change {
	return Change{Action: None, Refusal: &Refusal{Problem: "It would be lost.", Unsafe: s.unsafe}}
}

// needsKey refuses a change unless the thing that "pointer" names exists.
type needsKey struct{}

func (needsKey) Effects(q *Inquiry, lane string) []Effect {
	f, _ := q.Ask(lane, Get{Name: "pointer"})
	name, _ := f["pointer"].(string)
	if f, _ = q.Ask(lane, Get{Name: name}); f[name] != "there" {
		q.Refuse(Unsafe("It lacks " + name + "."))
	}
	q.Note("it needs " + name)
	return nil
}

func TestGuardRefusesAndNotesAfterFurtherReads(t *testing.T) {
	for value, refused := range map[string]bool{"there": false, "other": true} {
		w, r := NewWorld("a"), NewThing("a", "here", "v")
		w.Lanes["a"].Values["pointer"], w.Lanes["a"].Values["key"], r.Guards = "key", value, []Guard{needsKey{}}
		p, ds := planner.Make(context.Background(), Declare(r), w, Options{})
		if notes := p.Items[0].Change.Notes; ds.HasErrors() != refused || strings.Join(notes, ";") != "it needs key" {
			t.Errorf("%s: %v, %q", value, ds, notes)
		}
	}
}
