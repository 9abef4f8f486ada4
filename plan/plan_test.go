package plan_test

import (
	"context"
	"fmt"
	"math/rand"
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

func mustMake(t *testing.T, d *Desired, w *fakeWorld, o Options) *planner.Plan {
	t.Helper()
	p, ds := planner.Make(context.Background(), d, w, o)
	if ds.HasErrors() {
		t.Fatalf("make: %v", ds)
	}
	return p
}

func mustWalk(t *testing.T, p *planner.Plan, w *fakeWorld) *apply.Result {
	t.Helper()
	r, ds := apply.Walk(context.Background(), p, w, apply.Options{})
	if ds.HasErrors() {
		t.Fatalf("walk: %v", ds)
	}
	return r
}

// randomDesired makes a configuration with random needs, always towards lower
// numbers, over the lanes of the world.
func randomDesired(rnd *rand.Rand, lanes []string, n int) *Desired {
	var rs []*Resource
	for i := range n {
		r := res(lanes[rnd.Intn(len(lanes))], fmt.Sprint("r", i), fmt.Sprint("v", rnd.Intn(3)))
		if rnd.Intn(5) == 0 {
			r.Spec = thing{Name: fmt.Sprint("r", i), Value: "v", heavy: true, joins: []string{"", "x", "y"}[i%3]}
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
	return desired(rs...)
}

func TestApplyThenPlanIsEmptyAndOrderIsKept(t *testing.T) {
	for seed := range int64(60) {
		rnd := rand.New(rand.NewSource(seed))
		lanes := []string{"a", "b", "c"}
		w := newWorld(lanes...)
		d := randomDesired(rnd, lanes, 1+rnd.Intn(25))
		p := mustMake(t, d, w, Options{})
		mustWalk(t, p, w)
		at := map[string]int{}
		for i, e := range w.log {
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
		again := mustMake(t, d, w, Options{})
		if !again.Empty() || !again.NothingToDo() {
			t.Fatalf("seed %d: not empty after apply: %+v touched %v", seed, again.Summary(), again.Touched())
		}
		before := w.ops
		mustWalk(t, again, w)
		if w.ops != before {
			t.Fatalf("seed %d: a walk with nothing to do did something", seed)
		}
	}
}

func TestPlanIsDeterministic(t *testing.T) {
	lanes := []string{"a", "b", "c"}
	w := newWorld(lanes...)
	var first []byte
	for range 5 {
		p := mustMake(t, randomDesired(rand.New(rand.NewSource(7)), lanes, 30), w, Options{})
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
	want := newWorld(lanes...)
	mk := func() *Desired { return randomDesired(rand.New(rand.NewSource(3)), lanes, 12) }
	mustWalk(t, mustMake(t, mk(), want, Options{}), want)
	for kill := 1; kill < want.ops; kill++ {
		w := newWorld(lanes...)
		w.dieAfter = kill
		apply.Walk(context.Background(), mustMake(t, mk(), w, Options{}), w, apply.Options{})
		w.dieAfter = 0
		for _, l := range w.lanes {
			l.held = nil
		}
		mustWalk(t, mustMake(t, mk(), w, Options{}), w)
		for n, l := range w.lanes {
			if fmt.Sprint(l.vals) != fmt.Sprint(want.lanes[n].vals) {
				t.Fatalf("killed after %d: %s has %v, want %v", kill, n, l.vals, want.lanes[n].vals)
			}
			if !l.kept {
				t.Fatalf("killed after %d: %s keeps nothing of what was replaced, and the rollout could not be taken back", kill, n)
			}
			got, _ := ledger.Parse(l.ledger)
			exp, _ := ledger.Parse(want.lanes[n].ledger)
			for a, e := range exp.Owned {
				g := got.Owned[a]
				e.Order, g.Order = 0, 0
				if fmt.Sprint(e) != fmt.Sprint(g) {
					t.Fatalf("killed after %d: ledger of %s has %+v for %s, want %+v", kill, n, g, a, e)
				}
			}
		}
		// and everything can be destroyed without a trace
		mustWalk(t, mustMake(t, mk(), w, Options{Destroy: true}), w)
		for n, l := range w.lanes {
			if len(l.vals) != 0 || l.ledger != nil {
				t.Fatalf("killed after %d: destroy left %v and ledger %q on %s", kill, l.vals, l.ledger, n)
			}
		}
	}
}

func TestFailureSkipsOnlyDependents(t *testing.T) {
	w := newWorld("a", "b")
	bad := res("a", "bad", "x")
	bad.Spec = thing{Name: "bad", Value: "x", fail: true}
	d := desired(res("a", "first", "1"), bad,
		res("a", "same", "1", "thing.bad"), res("b", "other", "1", "thing.bad@a"), res("b", "far", "1", "thing.other"),
		res("a", "free", "1"), res("b", "free2", "1"))
	p := mustMake(t, d, w, Options{})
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
		if _, ok := w.lanes["a"].vals[n]; ok {
			t.Errorf("%s was started", n)
		}
	}
}

func TestRemovalOfWhatIsNoLongerDeclared(t *testing.T) {
	w := newWorld("a", "b")
	mustWalk(t, mustMake(t, desired(res("a", "x", "1"), res("a", "y", "1", "thing.x"), res("b", "z", "1")), w, Options{}), w)
	// y's block and the whole host b are gone; x is declared under another name.
	r := res("a", "x", "1")
	r.Addr = "thing.renamed"
	p := mustMake(t, desired(r), w, Options{})
	if _, ok := w.joined["b"]; !ok {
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
	mustWalk(t, p, w)
	if fmt.Sprint(w.lanes["a"].vals, w.lanes["b"].vals) != "map[x:1] map[]" || w.lanes["b"].ledger != nil {
		t.Fatalf("left: %v %v ledger %q", w.lanes["a"].vals, w.lanes["b"].vals, w.lanes["b"].ledger)
	}
	if again := mustMake(t, desired(r), w, Options{}); !again.NothingToDo() {
		t.Errorf("not settled: %v", again.Touched())
	}
}

func TestAdoptedThingsSurviveDestroy(t *testing.T) {
	w := newWorld("a")
	w.lanes["a"].vals["x"] = "1"
	d := desired(res("a", "x", "1"), res("a", "y", "1"))
	mustWalk(t, mustMake(t, d, w, Options{}), w)
	mustWalk(t, mustMake(t, d, w, Options{Destroy: true}), w)
	if fmt.Sprint(w.lanes["a"].vals) != "map[x:1]" || w.lanes["a"].ledger != nil {
		t.Fatalf("left %v, ledger %q", w.lanes["a"].vals, w.lanes["a"].ledger)
	}
}

// A host where nothing is owned any more keeps no ledger, whether it is destroyed
// or only forgotten.
func TestEmptyLedgersGo(t *testing.T) {
	w := newWorld("a", "b")
	mustWalk(t, mustMake(t, desired(res("a", "x", "1"), res("b", "y", "1")), w, Options{}), w)
	l, err := ledger.Parse(w.lanes["b"].ledger)
	if err != nil {
		t.Fatal(err)
	}
	l.Owned = nil
	w.lanes["b"].ledger = l.Bytes()
	delete(w.lanes["b"].vals, "y")
	mustWalk(t, mustMake(t, desired(res("a", "x", "1"), res("b", "y", "1")), w, Options{Destroy: true}), w)
	if w.lanes["a"].ledger != nil || w.lanes["b"].ledger != nil {
		t.Errorf("left: %q %q", w.lanes["a"].ledger, w.lanes["b"].ledger)
	}
}

func TestStaleAndLocked(t *testing.T) {
	w := newWorld("a")
	d := desired(res("a", "x", "1"))
	p := mustMake(t, d, w, Options{})
	w.lanes["a"].vals["x"] = "2"
	if _, ds := apply.Walk(context.Background(), p, w, apply.Options{}); len(ds) != 1 || ds[0].Kind != diag.Stale {
		t.Errorf("want stale, got %v", ds)
	}
	p = mustMake(t, d, w, Options{})
	mustWalk(t, p, w)
	if _, ds := apply.Walk(context.Background(), p, w, apply.Options{}); len(ds) != 1 || ds[0].Kind != diag.Stale {
		t.Errorf("the same plan twice: want stale, got %v", ds)
	}
	w.lanes["a"].vals["x"] = "2"
	p = mustMake(t, d, w, Options{})
	w.lanes["a"].held = &Holder{Who: "ops", Host: "ws1", PID: 7}
	_, ds := apply.Walk(context.Background(), p, w, apply.Options{})
	if len(ds) != 1 || ds[0].Kind != diag.LockHeld || !strings.Contains(ds[0].Detail, "ops@ws1") {
		t.Errorf("want lock held, got %v", ds)
	}
	if w.lanes["a"].vals["x"] != "2" {
		t.Error("something was changed without the lock")
	}
}

func TestDriftIsToldFromIntent(t *testing.T) {
	w := newWorld("a")
	mustWalk(t, mustMake(t, desired(res("a", "x", "1"), res("a", "y", "1")), w, Options{}), w)
	w.lanes["a"].vals["x"] = "by hand"
	p := mustMake(t, desired(res("a", "x", "1"), res("a", "y", "2")), w, Options{})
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
		file, svc := res("a", "file", v), res("a", "svc", "on")
		svc.Spec, svc.Triggers = thing{Name: "svc", Value: "on", onTrigger: true}, []string{"thing.file"}
		return desired(file, svc)
	}
	for _, c := range []struct {
		file, svc, want string
		drift           bool
	}{{"by hand", "on", "1", true}, {"1", "on", "2", false}, {"1", "off", "2", true}} {
		w := newWorld("a")
		mustWalk(t, mustMake(t, mk("1"), w, Options{}), w)
		w.lanes["a"].vals["file"], w.lanes["a"].vals["svc"] = c.file, c.svc
		for _, it := range mustMake(t, mk(c.want), w, Options{}).Items {
			if it.Addr == "thing.svc" && it.Drift != c.drift {
				t.Errorf("%+v: the service's drift is %v", c, it.Drift)
			}
		}
	}
}

func TestUnreachableHost(t *testing.T) {
	w := newWorld("a", "b")
	w.down["b"] = true
	d := desired(res("a", "x", "1"), res("b", "y", "1"))
	p, ds := planner.Make(context.Background(), d, w, Options{})
	if !ds.HasErrors() || ds[0].Kind != diag.Unreachable || p.Summary().Unknown != 1 || p.Summary().Add != 1 {
		t.Fatalf("%v %+v", ds, p.Summary())
	}
	p = mustMake(t, d, w, Options{AllowUnreachable: true})
	mustWalk(t, p, w)
	if w.lanes["a"].vals["x"] != "1" {
		t.Error("the reachable host was not changed")
	}
}

func TestTriggersAndGates(t *testing.T) {
	w := newWorld("a")
	mk := func(v string) *Desired {
		file, svc, gate := res("a", "file", v), res("a", "svc", "on"), res("a", "gate", "")
		svc.Spec = thing{Name: "svc", Value: "on", onTrigger: true, Risk: Restart}
		svc.Triggers = []string{"thing.file"}
		gate.Spec, gate.Gate, gate.Triggers = thing{Name: "g", gate: true}, true, []string{svc.Key()}
		return desired(gate, svc, file)
	}
	mustWalk(t, mustMake(t, mk("1"), w, Options{}), w)
	want := "[a:file=1 a:svc=on a:gate:g=passed]"
	if fmt.Sprint(w.log) != want {
		t.Fatalf("did %v, want %v", w.log, want)
	}
	if w.lanes["a"].batches != 2 {
		t.Errorf("%d messages for one batch and the closing ledger", w.lanes["a"].batches)
	}
	w.log = nil
	mustWalk(t, mustMake(t, mk("2"), w, Options{}), w)
	if fmt.Sprint(w.log) != "[a:file=2 a:svc=on a:gate:g=passed]" {
		t.Fatalf("did %v", w.log)
	}
	if p := mustMake(t, mk("2"), w, Options{}); !p.NothingToDo() {
		t.Error("not settled")
	}
}

func TestCycleIsNamed(t *testing.T) {
	_, ds := planner.Make(context.Background(), desired(res("a", "x", "1", "thing.y"), res("a", "y", "1", "thing.x")),
		newWorld("a"), Options{})
	if len(ds) != 1 || ds[0].Summary != "Dependency cycle" {
		t.Fatalf("%v", ds)
	}
}
