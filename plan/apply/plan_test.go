package apply_test

import (
	"context"
	"fmt"
	"math/rand"
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

// randomDesired makes a configuration with random needs, always towards lower
// numbers, over the lanes of the world.
func randomDesired(rnd *rand.Rand, lanes []string, n int) *Desired {
	var rs []*Resource
	for i := range n {
		r := NewThing(lanes[rnd.Intn(len(lanes))], fmt.Sprint("r", i), fmt.Sprint("v", rnd.Intn(3)))
		if rnd.Intn(5) == 0 {
			r.Spec = Thing{Name: fmt.Sprint("r", i), Value: "v", Heavy: true, Joins: []string{"", "x", "y"}[i%3]}
		}
		for j := range i {
			if rnd.Intn(i+2) < 2 {
				if rnd.Intn(2) == 0 {
					r.Needs = append(r.Needs, rs[j].Key())
				} else {
					r.Needs = append(r.Needs, string(rs[j].Addr))
				}
			}
		}
		rs = append(rs, r)
	}
	return Declare(rs...)
}

func TestApplyThenPlanIsEmptyAndOrderIsKept(t *testing.T) {
	for seed := range int64(60) {
		rnd := rand.New(rand.NewSource(seed))
		lanes := []string{"a", "b", "c"}
		w := NewWorld(lanes...)
		d := randomDesired(rnd, lanes, 1+rnd.Intn(25))
		p := MustMake(t, d, w, Options{})
		MustWalk(t, p, w)
		at := map[string]int{}
		for i, e := range w.Log {
			_, rest, _ := strings.Cut(e, ":")
			name, _, _ := strings.Cut(rest, "=")
			at["thing."+name] = i
		}
		for _, r := range d.Resources {
			for _, n := range r.Needs {
				addr, _, _ := strings.Cut(n, "@")
				if at[addr] >= at[string(r.Addr)] {
					t.Fatalf("seed %d: %s was done before %s, which it needs", seed, r.Addr, n)
				}
			}
		}
		again := MustMake(t, d, w, Options{})
		if !again.Empty() || !again.NothingToDo() {
			t.Fatalf("seed %d: not empty after apply: %+v touched %v", seed, again.Summary(), again.Touched())
		}
		before := w.Ops
		MustWalk(t, again, w)
		if w.Ops != before {
			t.Fatalf("seed %d: a walk with nothing to do did something", seed)
		}
	}
}

func TestPlanIsDeterministic(t *testing.T) {
	lanes := []string{"a", "b", "c"}
	w := NewWorld(lanes...)
	var first []byte
	for range 5 {
		p := MustMake(t, randomDesired(rand.New(rand.NewSource(7)), lanes, 30), w, Options{})
		b, err := p.Redacted(".", func(s string) string { return s }, nil).Encode()
		if err != nil {
			t.Fatal(err)
		}
		if first != nil && string(first) != string(b) {
			t.Fatal("two plans of the same input differ")
		}
		first = b
	}
}

// A run killed after any number of operations, and run again, ends like an
// undisturbed one: the same values and the same ledgers but for run ids.
func TestKilledAnywhereRunAgain(t *testing.T) {
	lanes := []string{"a", "b"}
	want := NewWorld(lanes...)
	mk := func() *Desired { return randomDesired(rand.New(rand.NewSource(3)), lanes, 12) }
	MustWalk(t, MustMake(t, mk(), want, Options{}), want)
	for kill := 1; kill < want.Ops; kill++ {
		w := NewWorld(lanes...)
		w.DieAfter = kill
		apply.Walk(context.Background(), MustMake(t, mk(), w, Options{}), w, apply.Options{})
		w.DieAfter = 0
		for _, l := range w.Lanes {
			l.Held = nil
		}
		MustWalk(t, MustMake(t, mk(), w, Options{}), w)
		for n, l := range w.Lanes {
			if fmt.Sprint(l.Values) != fmt.Sprint(want.Lanes[n].Values) {
				t.Fatalf("killed after %d: %s has %v, want %v", kill, n, l.Values, want.Lanes[n].Values)
			}
			if !l.Kept {
				t.Fatalf("killed after %d: %s keeps nothing of what was replaced, and the rollout could not be taken back", kill, n)
			}
			got, _ := ledger.Parse(l.Ledger)
			exp, _ := ledger.Parse(want.Lanes[n].Ledger)
			for a, e := range exp.Owned {
				g := got.Owned[a]
				e.Order, g.Order = 0, 0
				if fmt.Sprint(e) != fmt.Sprint(g) {
					t.Fatalf("killed after %d: ledger of %s has %+v for %s, want %+v", kill, n, g, a, e)
				}
			}
		}
		// and everything can be destroyed without a trace
		MustWalk(t, MustMake(t, mk(), w, Options{Destroy: true}), w)
		for n, l := range w.Lanes {
			if len(l.Values) != 0 || l.Ledger != nil {
				t.Fatalf("killed after %d: destroy left %v and ledger %q on %s", kill, l.Values, l.Ledger, n)
			}
		}
	}
}

func TestFailureSkipsOnlyDependents(t *testing.T) {
	w := NewWorld("a", "b")
	bad := NewThing("a", "bad", "x")
	bad.Spec = Thing{Name: "bad", Value: "x", Fail: true}
	d := Declare(NewThing("a", "first", "1"), bad,
		NewThing("a", "same", "1", "thing.bad"), NewThing("b", "other", "1", "thing.bad@a"), NewThing("b", "far", "1", "thing.other"),
		NewThing("a", "free", "1"), NewThing("b", "free2", "1"))
	p := MustMake(t, d, w, Options{})
	var skipped []string
	r, ds := apply.Walk(context.Background(), p, w, apply.Options{Events: func(e Event) {
		if e.Type == Skipped {
			skipped = append(skipped, e.Key+"<-"+e.Because)
		}
	}})
	if len(ds) != 1 || ds[0].Summary != "Change failed" {
		t.Fatalf("diagnostics: %v", ds)
	}
	slices.Sort(skipped)
	want := "[thing.far@b<-thing.bad@a thing.other@b<-thing.bad@a thing.same@a<-thing.bad@a]"
	if fmt.Sprint(skipped) != want {
		t.Errorf("skipped %v, want %v", skipped, want)
	}
	if r.Done != 3 || r.Failed != 1 || r.Skipped != 3 {
		t.Errorf("result %+v", r)
	}
	for _, n := range []string{"same", "other", "far"} {
		if _, ok := w.Lanes["a"].Values[n]; ok {
			t.Errorf("%s was started", n)
		}
	}
}

func TestRemovalOfWhatIsNoLongerDeclared(t *testing.T) {
	w := NewWorld("a", "b")
	MustWalk(t, MustMake(t, Declare(NewThing("a", "x", "1"), NewThing("a", "y", "1", "thing.x"), NewThing("b", "z", "1")), w, Options{}), w)
	// y's block and the whole host b are gone; x is declared under another name.
	r := NewThing("a", "x", "1")
	r.Addr = "thing.renamed"
	p := MustMake(t, Declare(r), w, Options{})
	if _, ok := w.Joined["b"]; !ok {
		t.Error("host b was not found through the ledger of a")
	}
	var got []string
	for _, it := range p.Items {
		got = append(got, string(it.Change.Action)+" "+it.Key())
	}
	slices.Sort(got)
	if fmt.Sprint(got) != "[delete thing.y@a delete thing.z@b noop thing.renamed@a]" {
		t.Fatalf("plan: %v", got)
	}
	MustWalk(t, p, w)
	if fmt.Sprint(w.Lanes["a"].Values, w.Lanes["b"].Values) != "map[x:1] map[]" || w.Lanes["b"].Ledger != nil {
		t.Fatalf("left: %v %v ledger %q", w.Lanes["a"].Values, w.Lanes["b"].Values, w.Lanes["b"].Ledger)
	}
	if again := MustMake(t, Declare(r), w, Options{}); !again.NothingToDo() {
		t.Errorf("not settled: %v", again.Touched())
	}
}

func TestAdoptedThingsSurviveDestroy(t *testing.T) {
	w := NewWorld("a")
	w.Lanes["a"].Values["x"] = "1"
	d := Declare(NewThing("a", "x", "1"), NewThing("a", "y", "1"))
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	MustWalk(t, MustMake(t, d, w, Options{Destroy: true}), w)
	if fmt.Sprint(w.Lanes["a"].Values) != "map[x:1]" || w.Lanes["a"].Ledger != nil {
		t.Fatalf("left %v, ledger %q", w.Lanes["a"].Values, w.Lanes["a"].Ledger)
	}
}

// A host where nothing is owned any more keeps no ledger, whether it is destroyed
// or only forgotten.
func TestEmptyLedgersGo(t *testing.T) {
	w := NewWorld("a", "b")
	MustWalk(t, MustMake(t, Declare(NewThing("a", "x", "1"), NewThing("b", "y", "1")), w, Options{}), w)
	l, err := ledger.Parse(w.Lanes["b"].Ledger)
	if err != nil {
		t.Fatal(err)
	}
	l.Owned = nil
	w.Lanes["b"].Ledger = l.Bytes()
	delete(w.Lanes["b"].Values, "y")
	MustWalk(t, MustMake(t, Declare(NewThing("a", "x", "1"), NewThing("b", "y", "1")), w, Options{Destroy: true}), w)
	if w.Lanes["a"].Ledger != nil || w.Lanes["b"].Ledger != nil {
		t.Errorf("left: %q %q", w.Lanes["a"].Ledger, w.Lanes["b"].Ledger)
	}
}

func TestStaleAndLocked(t *testing.T) {
	w := NewWorld("a")
	d := Declare(NewThing("a", "x", "1"))
	p := MustMake(t, d, w, Options{})
	w.Lanes["a"].Values["x"] = "2"
	if _, ds := apply.Walk(context.Background(), p, w, apply.Options{}); len(ds) != 1 || ds[0].Kind != diag.Stale {
		t.Errorf("want stale, got %v", ds)
	}
	p = MustMake(t, d, w, Options{})
	MustWalk(t, p, w)
	if _, ds := apply.Walk(context.Background(), p, w, apply.Options{}); len(ds) != 1 || ds[0].Kind != diag.Stale {
		t.Errorf("the same plan twice: want stale, got %v", ds)
	}
	w.Lanes["a"].Values["x"] = "2"
	p = MustMake(t, d, w, Options{})
	w.Lanes["a"].Held = &Holder{Who: "ops", Host: "ws1", PID: 7}
	_, ds := apply.Walk(context.Background(), p, w, apply.Options{})
	if len(ds) != 1 || ds[0].Kind != diag.LockHeld || !strings.Contains(ds[0].Detail, "ops@ws1") {
		t.Errorf("want lock held, got %v", ds)
	}
	if w.Lanes["a"].Values["x"] != "2" {
		t.Error("something was changed without the lock")
	}
}

func TestDriftIsToldFromIntent(t *testing.T) {
	w := NewWorld("a")
	MustWalk(t, MustMake(t, Declare(NewThing("a", "x", "1"), NewThing("a", "y", "1")), w, Options{}), w)
	w.Lanes["a"].Values["x"] = "by hand"
	p := MustMake(t, Declare(NewThing("a", "x", "1"), NewThing("a", "y", "2")), w, Options{})
	got := map[string]bool{}
	for _, it := range p.Items {
		got[it.Key()] = it.Drift
	}
	if !got["thing.x@a"] || got["thing.y@a"] {
		t.Errorf("drift: %v", got)
	}
}

// A change that reacts to drift is drift. One that reacts to an intended change isn't, unless
// its resource also drifted.
func TestDriftOfWhatFollows(t *testing.T) {
	mk := func(v string) *Desired {
		file, svc := NewThing("a", "file", v), NewThing("a", "svc", "on")
		svc.Spec, svc.Triggers = Thing{Name: "svc", Value: "on", OnTrigger: true}, []string{"thing.file"}
		return Declare(file, svc)
	}
	for _, c := range []struct {
		file, svc, want string
		drift           bool
	}{{"by hand", "on", "1", true}, {"1", "on", "2", false}, {"1", "off", "2", true}} {
		w := NewWorld("a")
		MustWalk(t, MustMake(t, mk("1"), w, Options{}), w)
		w.Lanes["a"].Values["file"], w.Lanes["a"].Values["svc"] = c.file, c.svc
		for _, it := range MustMake(t, mk(c.want), w, Options{}).Items {
			if it.Addr == "thing.svc" && it.Drift != c.drift {
				t.Errorf("%+v: the service's drift is %v", c, it.Drift)
			}
		}
	}
}

func TestUnreachableHost(t *testing.T) {
	w := NewWorld("a", "b")
	w.Down["b"] = true
	d := Declare(NewThing("a", "x", "1"), NewThing("b", "y", "1"))
	p, ds := planner.Make(context.Background(), d, w, Options{})
	if !ds.HasErrors() || ds[0].Kind != diag.Unreachable || p.Summary().Unknown != 1 || p.Summary().Add != 1 {
		t.Fatalf("%v %+v", ds, p.Summary())
	}
	p = MustMake(t, d, w, Options{AllowUnreachable: true})
	MustWalk(t, p, w)
	if w.Lanes["a"].Values["x"] != "1" {
		t.Error("the reachable host was not changed")
	}
}

func TestTriggersAndGates(t *testing.T) {
	w := NewWorld("a")
	mk := func(v string) *Desired {
		file, svc, gate := NewThing("a", "file", v), NewThing("a", "svc", "on"), NewThing("a", "gate", "")
		svc.Spec = Thing{Name: "svc", Value: "on", OnTrigger: true, Risk: Restart}
		svc.Triggers = []string{"thing.file"}
		gate.Spec, gate.Gate, gate.Triggers = Thing{Name: "g", Gate: true}, true, []string{svc.Key()}
		return Declare(gate, svc, file)
	}
	MustWalk(t, MustMake(t, mk("1"), w, Options{}), w)
	want := "[a:file=1 a:svc=on a:gate:g=passed]"
	if fmt.Sprint(w.Log) != want {
		t.Fatalf("did %v, want %v", w.Log, want)
	}
	if w.Lanes["a"].Batches != 2 {
		t.Errorf("%d messages for one batch and the closing ledger", w.Lanes["a"].Batches)
	}
	w.Log = nil
	MustWalk(t, MustMake(t, mk("2"), w, Options{}), w)
	if fmt.Sprint(w.Log) != "[a:file=2 a:svc=on a:gate:g=passed]" {
		t.Fatalf("did %v", w.Log)
	}
	if p := MustMake(t, mk("2"), w, Options{}); !p.NothingToDo() {
		t.Error("not settled")
	}
}

func TestCycleIsNamed(t *testing.T) {
	_, ds := planner.Make(context.Background(), Declare(NewThing("a", "x", "1", "thing.y"), NewThing("a", "y", "1", "thing.x")),
		NewWorld("a"), Options{})
	if len(ds) != 1 || ds[0].Summary != "Dependency cycle" {
		t.Fatalf("%v", ds)
	}
}
