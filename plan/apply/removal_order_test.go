package apply_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
)

// called is a resource whose block is called addr and is about the thing name.
func called(lane, addr, name string, needs ...string) *Resource {
	return &Resource{Addr: Addr("thing." + addr), Lane: lane, Spec: Thing{Name: name, Value: "1"}, Needs: needs}
}

// When a block declares something else, the old object stays until the new one is there, even
// if an earlier run failed. A service that reacts finds only one of the two.
func TestRemovalWaitsForItsSuccessor(t *testing.T) {
	w := NewWorld("a")
	a := w.Lanes["a"]
	MustWalk(t, MustMake(t, Declare(called("a", "conf", "/old"), called("a", "other", "/else")), w, Options{}), w)

	moved := called("a", "conf", "/new")
	moved.Spec = Thing{Name: "/new", Value: "1", Fail: true}
	for range 2 {
		p := MustMake(t, Declare(moved), w, Options{})
		if _, ds := apply.Walk(context.Background(), p, w, apply.Options{}); !ds.HasErrors() {
			t.Fatal("the successor was to fail")
		}
		if a.Values["/old"] != "1" || a.Values["/else"] != "" {
			t.Fatalf("after its successor failed: %v", a.Values)
		}
	}

	w.Log = nil
	reacts := called("a", "service", "service")
	reacts.Triggers = []string{"thing.conf@a"}
	reacts.Spec = Thing{Name: "service", Value: "1", OnTrigger: true}
	d := Declare(called("a", "conf", "/new"), reacts)
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	if got := strings.Join(w.Log, " "); got != "a:/new=1 a:/old= a:service=1" {
		t.Errorf("the order is %s", got)
	}
	if p := MustMake(t, d, w, Options{}); !p.NothingToDo() {
		t.Errorf("there is something left to do: %v", p.Touched())
	}
}

// A directory goes after what was in it, whether that is removed or moved.
func TestDirectoryGoesAfterWhatMoves(t *testing.T) {
	w := NewWorld("a")
	MustWalk(t, MustMake(t, Declare(called("a", "dir", "/d"), called("a", "in", "/d/in", "thing.dir@a"), called("a", "also", "/d/also", "thing.dir@a")), w, Options{}), w)
	w.Log = nil
	MustWalk(t, MustMake(t, Declare(called("a", "in", "/e")), w, Options{}), w)
	if i := slices.Index(w.Log, "a:/d="); i != len(w.Log)-1 || len(w.Log) != 4 {
		t.Errorf("the order is %v", w.Log)
	}
}

// Two groups on the same hosts change one after the other. Paths that move in both don't make
// their rollouts depend on each other.
func TestSuccessorsOfTwoGroups(t *testing.T) {
	build := func(version string) *Desired {
		var rs []*Resource
		for _, lane := range []string{"a", "b"} {
			first, second := called(lane, "first", "/first"+version), called(lane, "second", "/second"+version, "thing.first")
			first.Group, second.Group = "one", "two"
			rs = append(rs, first, second)
		}
		d := Declare(rs...)
		for _, name := range []string{"one", "two"} {
			d.Groups = append(d.Groups, &Group{Name: name, Health: ServesIf(func(Facts) bool {
				return true
			}), Decide: FixedRule(0, OneByOne)})
		}
		return d
	}
	w := NewWorld("a", "b")
	MustWalk(t, MustMake(t, build("1"), w, Options{}), w)
	MustWalk(t, MustMake(t, build("2"), w, Options{}), w)
	for name, l := range w.Lanes {
		if len(l.Values) != 2 || l.Values["/first2"] != "1" || l.Values["/second2"] != "1" {
			t.Errorf("%s has %v", name, l.Values)
		}
	}
}

// An account that keeps its number under another name can be made only when the old one is
// gone, so removals without a path don't wait.
func TestWhatHasNoPathDoesNotWait(t *testing.T) {
	w := NewWorld("a")
	MustWalk(t, MustMake(t, Declare(called("a", "user", "ann")), w, Options{}), w)
	renamed := called("a", "user", "bob")
	renamed.Spec = Thing{Name: "bob", Value: "1", Fail: true}
	if _, ds := apply.Walk(context.Background(), MustMake(t, Declare(renamed), w, Options{}), w,
		apply.Options{}); !ds.HasErrors() || len(w.Lanes["a"].Values) != 0 {
		t.Errorf("%v %v", w.Lanes["a"].Values, ds)
	}
	MustWalk(t, MustMake(t, Declare(called("a", "user", "bob")), w, Options{}), w)
}

// A service reacts to removals from a directory. That doesn't make a cycle with what comes
// after the service and moves out of the same directory.
func TestRemovedFromADirectory(t *testing.T) {
	w := NewWorld("a")
	service := func() *Resource {
		r := called("a", "service", "service")
		r.Spec, r.Triggers = Thing{Name: "service", Value: "1", OnTrigger: true}, []string{Removed("/d", "a"), Removed("thing.part", "a")}
		return r
	}
	MustWalk(t, MustMake(t, Declare(called("a", "moves", "/d/1"), called("a", "goes", "/d/2"), called("a", `part["x"]`, "x"), service()), w, Options{}), w)
	w.Log = nil
	MustWalk(t, MustMake(t, Declare(called("a", "moves", "/e/1", "thing.service@a"), called("a", `part["x"]`, "x"), service()), w, Options{}), w)
	if got := strings.Join(w.Log, " "); got != "a:/d/2= a:service=1 a:/e/1=1 a:/d/1=" {
		t.Errorf("the order is %s", got)
	}
	w.Log = nil
	MustWalk(t, MustMake(t, Declare(called("a", "moves", "/e/1", "thing.service@a"), service()), w, Options{}), w)
	if got := strings.Join(w.Log, " "); got != "a:x= a:service=1" {
		t.Errorf("the order is %s", got)
	}
}

// service is an object in an API that can run beside its predecessor.
type service struct{ Thing }

func (s service) Claim() Claim {
	return Claim{Kind: "thing", ID: s.Name, Shared: true,
		Declared: Declared{Coexists: true}}
}

// An object that moves, or gets another name in its API, stays until its successor is there: after
// a failure, after a crash at any point, and while the successor's host is out of reach. So does
// what it was built on.
func TestReplacedObjectWaits(t *testing.T) {
	for name, c := range map[string]struct {
		lane   string
		shared bool
	}{"another host": {"b", false}, "another API": {"b", true}, "another name": {"a", true}} {
		t.Run(name, func(t *testing.T) {
			web := func(lane string, is Thing) *Resource {
				r := &Resource{Addr: "thing.web", Lane: lane, Spec: is}
				if c.shared {
					r.Spec = service{is}
				}
				return r
			}
			start := func() *FakeWorld {
				w, old := NewWorld("a", "b"), web("a", Thing{Name: "old", Value: "1"})
				old.Needs = []string{"thing.base@a"}
				MustWalk(t, MustMake(t, Declare(NewThing("a", "base", "1"), old, NewThing("b", "stays", "1")), w, Options{}), w)
				w.Ops, w.Log = 0, nil
				return w
			}
			moved := func(fail bool) *Desired {
				return Declare(web(c.lane, Thing{Name: "new", Value: "1", Fail: fail}), NewThing("b", "stays", "1"))
			}
			walk := func(w *FakeWorld, d *Desired, o Options) bool {
				p, _ := planner.Make(t.Context(), d, w, o)
				_, ds := apply.Walk(t.Context(), p, w, apply.Options{})
				a := w.Lanes["a"].Values
				if w.Lanes[c.lane].Values["new"] == "" && (a["old"] == "" || a["base"] == "") {
					t.Fatalf("without the successor: %v", w.Log)
				}
				return !ds.HasErrors()
			}
			finish := func(w *FakeWorld) {
				w.DieAfter, w.Down = 0, nil
				walk(w, moved(false), Options{})
				if got := strings.Join(w.Log, " "); got != c.lane+":new=1 a:old= a:base=" {
					t.Fatalf("the order is %s", got)
				}
			}
			w := start()
			for range 2 {
				if walk(w, moved(true), Options{}) {
					t.Fatal("the successor was to fail")
				}
			}
			finish(w)
			if c.lane == "b" {
				w = start()
				w.Down["b"] = true
				walk(w, moved(false), Options{AllowUnreachable: true})
				finish(w)
			}
			for ops := 1; ops < 12; ops++ {
				w = start()
				w.DieAfter = ops
				walk(w, moved(false), Options{})
				finish(w)
			}
		})
	}
}

// A host that leaves a block doesn't wait for the hosts that were in it already.
func TestLeavingHostHasNoSuccessor(t *testing.T) {
	w := NewWorld("a", "b")
	MustWalk(t, MustMake(t, Declare(NewThing("a", "x", "1"), NewThing("b", "x", "1")), w, Options{}), w)
	broken := NewThing("a", "x", "2")
	broken.Spec = Thing{Name: "x", Value: "2", Fail: true}
	if _, ds := apply.Walk(t.Context(), MustMake(t, Declare(broken), w, Options{}), w,
		apply.Options{}); !ds.HasErrors() {
		t.Fatal("the change was to fail")
	}
	if vals := w.Lanes["b"].Values; len(vals) > 0 {
		t.Errorf("b still has %v", vals)
	}
}

// A replaced object stays until those that refer to its block use the successor.
func TestReplacedObjectWaitsForItsUsers(t *testing.T) {
	build := func(name string, fail bool) *Desired {
		proxy := NewThing("b", "proxy", name, "thing.routes@b")
		proxy.Spec = Thing{Name: "proxy", Value: name, Fail: fail}
		web := &Resource{Addr: "thing.web", Lane: "a", Spec: service{Thing{Name: name, Value: "1"}}}
		return Declare(web, NewThing("b", "routes", name, "thing.web"), proxy)
	}
	w := NewWorld("a", "b")
	MustWalk(t, MustMake(t, build("old", false), w, Options{}), w)
	w.Log = nil
	if _, ds := apply.Walk(t.Context(), MustMake(t, build("new", true), w, Options{}), w,
		apply.Options{}); !ds.HasErrors() {
		t.Fatal("the proxy was to fail")
	}
	MustWalk(t, MustMake(t, build("new", false), w, Options{}), w)
	if got := strings.Join(w.Log, " "); got != "a:new=1 b:routes=new b:proxy=new a:old=" {
		t.Errorf("the order is %s", got)
	}
}
