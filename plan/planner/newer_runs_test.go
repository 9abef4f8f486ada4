package planner_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
)

// applyCommit applies a configuration in a run that is later than all before it.
func applyCommit(t *testing.T, w *FakeWorld, commit string, d *Desired, o Options) {
	t.Helper()
	by := Holder{Who: "ann", Host: "desk", Run: fmt.Sprint(w.Ops), Since: time.Unix(int64(w.Ops), 0)}
	_, ds := apply.Walk(t.Context(), MustMake(t, d, w, o), w, apply.Options{Holder: by, Head: Revision{Commit: commit}})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
}

// appsOn declares apps on the host a, and a note on the host b.
func appsOn(names, note string) *Desired {
	rs := []*Resource{NewThing("b", "note", note)}
	for name := range strings.FieldsSeq(names) {
		rs = append(rs, NewThing("a", name, "1"))
	}
	d := Declare(rs...)
	d.Orphan = func(c Orphan) Spec {
		c.Declared.Coexists = true
		return Gone{Of: c.Claim}
	}
	return d
}

func TestCheckoutBehindTheLastRun(t *testing.T) {
	w, onlyB := NewWorld("a", "b"), Options{Limit: []string{"b"}}
	want := func(what string, d *Desired, o Options, told, refused bool) {
		t.Helper()
		o.Lacks = func(r Revision) bool { return r.Commit == "new" }
		_, ds := planner.Make(t.Context(), d, w, o)
		named := len(ds) > 0 && strings.Contains(ds[0].Detail, "commit new, which ann@desk applied at 1970")
		if named != told || ds.HasErrors() != refused {
			t.Errorf("%s: %v", what, ds)
		}
	}
	applyCommit(t, w, "old", appsOn("web", "1"), Options{})
	applyCommit(t, w, "new", appsOn("web db", "1"), Options{})
	want("the newer app", appsOn("web", "1"), Options{}, true, true)
	want("consent", appsOn("web", "1"), Options{Allow: []string{"data-loss:thing.db"}}, true, false)
	want("an older app", appsOn("db", "1"), Options{}, true, false)
	want("no change", appsOn("web db", "1"), Options{}, false, false)
	want("another host", appsOn("web", "2"), onlyB, true, false)
	want("destroy", appsOn("web", "1"), Options{Destroy: true}, true, true)
	want("destroy of declared apps", appsOn("web db", "1"), Options{Destroy: true}, true, false)
	applyCommit(t, w, "old", appsOn("web", "2"), onlyB)
	want("after a partial run", appsOn("web", "2"), Options{}, true, true)
	applyCommit(t, w, "rebased", appsOn("web db", "3"), Options{})
	want("after a whole run", appsOn("web", "3"), Options{}, false, false)
}

func TestRollbackNamesHostsThatKeepTheChange(t *testing.T) {
	w := NewWorld("a", "b", "c")
	applyCommit(t, w, "", daemons("prod", "zk", "1"), Options{})
	d := daemons("prod", "zk", "2")
	applyCommit(t, w, "", d, Options{Limit: []string{"a"}})
	if _, ds := planner.Make(t.Context(), d, w, Options{Rollback: true}); len(ds) > 0 {
		t.Errorf("after the first host: %v", ds)
	}
	applyCommit(t, w, "", d, Options{})
	_, ds := planner.Make(t.Context(), d, w, Options{Rollback: true})
	if len(ds) != 1 || !strings.Contains(ds[0].Detail, "thing.daemon stays on a:") {
		t.Errorf("after the others: %v", ds)
	}
}

func TestWrongClockHidesNoLaterRun(t *testing.T) {
	w := NewWorld("a", "b")
	ahead := apply.Options{Holder: Holder{Run: "ahead", Since: time.Now()}, Head: Revision{Commit: "old"}}
	if _, ds := apply.Walk(t.Context(), MustMake(t, appsOn("web", "1"), w, Options{}), w, ahead); ds.HasErrors() {
		t.Fatal(ds)
	}
	applyCommit(t, w, "new", appsOn("web db", "1"), Options{})
	behind := Options{Lacks: func(r Revision) bool { return r.Commit == "new" }}
	if _, ds := planner.Make(t.Context(), appsOn("web", "1"), w, behind); !ds.HasErrors() {
		t.Errorf("the newer app goes without consent: %v", ds)
	}
}

func TestOlderReleaseIsNamed(t *testing.T) {
	w := NewWorld("a", "b")
	for i, c := range []struct {
		program string
		warns   bool
	}{{"0.2.0", false}, {"0.3.0 (commit 4193f4ea)", false}, {"0.2.0", true}, {"0.3.0", false}} {
		d := appsOn("web", fmt.Sprint(i))
		p, _ := planner.Make(t.Context(), d, w, Options{})
		apply.Walk(t.Context(), p, w, apply.Options{Holder: Holder{Run: fmt.Sprint(i)}, Program: c.program})
		if _, ds := planner.Make(t.Context(), d, w, Options{}); (len(ds) > 0) != c.warns {
			t.Errorf("after run %d: %v", i, ds)
		}
	}
}

func TestLedgersNameAHostThatMissedAnApply(t *testing.T) {
	w := NewWorld("a", "b")
	for _, c := range []struct {
		note string
		down bool
	}{{"1", false}, {"2", true}, {"2", false}} {
		w.Down = map[string]bool{"a": c.down}
		applyCommit(t, w, "", appsOn("web", c.note), Options{AllowUnreachable: true})
		if strings.Contains(string(w.Lanes["b"].Ledger), `"missed"`) != c.down {
			t.Errorf("%+v: %s", c, w.Lanes["b"].Ledger)
		}
	}
}
