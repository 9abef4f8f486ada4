package apply_test

import (
	"context"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

// twoPasses is a configuration whose things are to be "alone", and can get there
// over "both" only while one of them is "plain".
func twoPasses(lanes ...string) *Desired {
	as := func(value string) []*Resource {
		var out []*Resource
		for _, l := range lanes {
			out = append(out, &Resource{Addr: Addr("block.a.on." + l), Lane: l, Spec: Thing{Name: "mode", Value: value, Risk: Restart}, In: []string{"block.a"}, Group: "g"})
		}
		return out
	}
	first := lanes[0]
	d := Declare(append(as("alone"),
		&Resource{Addr: "block.a.after", Lane: first, Spec: Thing{Name: "after", Value: "x"}, In: []string{"block.a"}, Needs: []string{Key(Addr("block.a.on."+first), first)}},
		&Resource{Addr: "other", Lane: first, Spec: Thing{Name: "other", Value: "x"}})...)
	oneByOne := func(ms []Member) [][]string {
		var out [][]string
		for _, m := range ms {
			out = append(out, []string{m.Lane})
		}
		return out
	}
	d.Groups = []*Group{{Name: "g", Health: ServesIf(func(Facts) bool { return true }),
		Decide: FixedRule(len(lanes)-1, oneByOne),
		Size:   len(lanes)}}
	d.Sequences = []*Sequence{{Block: "block.a", Passes: func(facts map[string]Facts) ([]Pass, diag.List) {
		for _, f := range facts {
			if f["mode"] == "plain" {
				return []Pass{{Title: "both", Why: "Plain ones would be cut off.", Resources: as("both")}}, nil
			}
		}
		return nil, nil
	}}}
	return d
}

func plainWorld() *FakeWorld {
	w := NewWorld("a", "b", "c")
	for _, l := range w.Lanes {
		l.Values["mode"] = "plain"
	}
	return w
}

func TestPassesComeOneAfterTheOther(t *testing.T) {
	ctx := context.Background()
	w, d := plainWorld(), twoPasses("a", "b", "c")
	first := MustMake(t, d, w, Options{})
	if len(first.Passes) != 1 || len(first.Passes[0].Passes) != 2 ||
		first.Passes[0].Passes[0].Title != "both" || first.Passes[0].Passes[1].Title != "as declared" {
		t.Fatalf("%+v", first.Passes)
	}
	for _, it := range first.Items {
		if it.Addr == "block.a.after" {
			t.Error("what the pass does not have is not held")
		}
	}
	if len(first.Timeline) < 3 {
		t.Errorf("members of a pass are not worked on one by one: %+v", first.Timeline)
	}
	if _, ds := apply.Walk(ctx, first, w, apply.Options{}); ds.HasErrors() {
		t.Fatal(ds)
	}
	for name, l := range w.Lanes {
		if l.Values["mode"] != "both" {
			t.Errorf("%s is %q after the first pass", name, l.Values["mode"])
		}
	}
	second := MustMake(t, d, w, Options{})
	if second.Later() || !second.Follows(first.Passes) || first.Follows(second.Passes) {
		t.Errorf("%+v after %+v", second.Passes, first.Passes)
	}
	if _, ds := apply.Walk(ctx, second, w, apply.Options{}); ds.HasErrors() {
		t.Fatal(ds)
	}
	if last := MustMake(t, d, w, Options{}); !last.Empty() || last.Later() || w.Lanes["b"].Values["mode"] != "alone" || w.Lanes["a"].Values["after"] != "x" {
		t.Errorf("not as declared: %v", w.Lanes["b"].Values)
	}
}

// When a run is killed anywhere in a pass, the next one continues.
func TestPassesSurviveKilledRuns(t *testing.T) {
	for n := 1; n < 9; n++ {
		w, d := plainWorld(), twoPasses("a", "b", "c")
		w.DieAfter = n
		for range 4 {
			_, ds := apply.Walk(context.Background(), MustMake(t, d, w, Options{}), w, apply.Options{})
			if ds.HasErrors() {
				w.DieAfter = 0
				for _, l := range w.Lanes {
					l.Held = nil
				}
			}
		}
		for name, l := range w.Lanes {
			if l.Values["mode"] != "alone" {
				t.Errorf("killed after %d: %s is %q", n, name, l.Values["mode"])
			}
		}
	}
}

// While the clients of a group are being told of fewer members, no member leaves it, and the
// leaving members aren't forgotten.
func TestOthersComeFirst(t *testing.T) {
	server := func(lane, value string) *Resource {
		return &Resource{Addr: Addr("zk.on." + lane), Lane: lane, Spec: Thing{Name: "list", Value: value, Risk: Restart}, In: []string{"zk"}, Group: "g"}
	}
	reader := func(value string) *Resource {
		return &Resource{Addr: "reader", Lane: "a", Spec: Thing{Name: "reader", Value: value}, Needs: []string{"zk"}}
	}
	ctx, w := context.Background(), NewWorld("a", "b", "c")
	walk := func(p *planner.Plan) {
		t.Helper()
		if _, ds := apply.Walk(ctx, p, w, apply.Options{}); ds.HasErrors() {
			t.Fatal(ds)
		}
	}
	three := Declare(server("a", "abc"), server("b", "abc"), server("c", "abc"), reader("abc"))
	three.Groups = []*Group{{Name: "g"}}
	walk(MustMake(t, three, w, Options{}))

	two := Declare(server("a", "ab"), server("b", "ab"), reader("ab"))
	two.Groups = three.Groups
	two.Sequences = []*Sequence{{Block: "zk", Passes: func(map[string]Facts) ([]Pass, diag.List) {
		return []Pass{{Title: "readers", First: []string{"g"}}}, nil
	}}}
	first := MustMake(t, two, w, Options{})
	if !first.Later() {
		t.Fatal("there is no pass for the readers")
	}
	walk(first)
	if v := w.Lanes["a"].Values; v["reader"] != "ab" || v["list"] != "abc" || w.Lanes["c"].Values["list"] != "abc" {
		t.Errorf("after the first pass: %v, and on c %v", v, w.Lanes["c"].Values)
	}
	second := MustMake(t, two, w, Options{})
	if second.Later() || !second.Follows(first.Passes) {
		t.Fatalf("%+v comes after the readers", second.Passes)
	}
	walk(second)
	if v := w.Lanes["a"].Values; v["list"] != "ab" || w.Lanes["c"].Values["list"] != "" {
		t.Errorf("at the end: %v, and on c %v", v, w.Lanes["c"].Values)
	}
	if last := MustMake(t, two, w, Options{}); !last.NothingToDo() || last.Later() {
		t.Errorf("it is not done: %+v", last.Passes)
	}
	if l, _ := ledger.Parse(w.Lanes["a"].Ledger); len(l.Members) != 2 {
		t.Errorf("members are %v", l.Members)
	}
}
