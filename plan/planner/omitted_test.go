package planner_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
	. "github.com/clusterform/clusterform/plan/plantest"
)

// movable is an app on the platform of one lane.
type movable struct {
	Thing
	stateful bool
}

func (m movable) Claim() Claim {
	return Claim{Kind: "thing", ID: m.Name, Shared: true, Declared: Declared{Coexists: true, Stateful: m.stateful}}
}

// unanswered is the removal of an app whose platform is down.
type unanswered struct{ Gone }

func (unanswered) Diff(Input) Change { return Change{Action: Unknown} }

// databaseOn declares the platforms old and new, and an app on one of them.
func databaseOn(lane string, stateful bool) *Desired {
	db := &Resource{Addr: "app.db", Lane: lane, Via: []string{lane},
		Spec: movable{Thing{Name: lane + ":db", Value: "1"}, stateful}}
	d := Declare(NewThing("old", "platform", "1"), NewThing("new", "platform", "1"), db)
	d.Platforms = []string{"old", "new"}
	return d
}

func TestStatefulAppDoesNotFleeSilently(t *testing.T) {
	outages := map[string]func(*FakeWorld, *Desired){
		"":                   func(*FakeWorld, *Desired) {},
		"old is unreachable": func(w *FakeWorld, _ *Desired) { w.Down["old"] = true },
		"it replaces old:db": func(_ *FakeWorld, d *Desired) {
			d.Orphan = func(c Orphan) Spec { return unanswered{Gone{Of: c.Claim}} }
		},
	}
	for reason, disturb := range outages {
		for _, targets := range [][]string{nil, {"app.db"}} {
			for _, stateful := range []bool{true, false} {
				w := NewWorld("old", "new")
				MustWalk(t, MustMake(t, databaseOn("old", stateful), w, Options{}), w)
				d := databaseOn("new", stateful)
				disturb(w, d)
				_, ds := planner.Make(t.Context(), d, w, Options{Targets: targets, AllowUnreachable: true})
				asks := strings.Contains(fmt.Sprint(ds), "any data that it has elsewhere: "+reason)
				if asks != (stateful && reason != "") {
					t.Errorf("%q, targets %q, stateful %t: %v", reason, targets, stateful, ds)
				}
				_, ds = planner.Make(t.Context(), d, w, Options{Targets: targets})
				if strings.Contains(fmt.Sprint(ds), "app.db on host new: "+reason) != asks {
					t.Errorf("%q, targets %q, stateful %t, waiting for answers: %v", reason, targets, stateful, ds)
				}
			}
		}
	}
}

// withVolume is the removal of an app whose volume shows only in a second reading.
type withVolume struct{ Gone }

func (v withVolume) Diff(in Input) Change {
	c := v.Gone.Diff(in)
	c.Guards = []Guard{v}
	return c
}

func (withVolume) Effects(q *Inquiry, lane string) []Effect {
	if _, read := q.Ask(lane, Thing{Name: "volume"}.Queries()...); !read {
		return nil
	}
	return []Effect{{Kind: LeavesBehind, Object: "the volume", Needs: AllowDataLoss}}
}

func TestTargetDoesNotLeaveDataBehindSilently(t *testing.T) {
	w := NewWorld("old", "new")
	MustWalk(t, MustMake(t, databaseOn("old", false), w, Options{}), w)
	d := databaseOn("new", false)
	d.Orphan = func(c Orphan) Spec { return withVolume{Gone{Of: c.Claim}} }
	targeted := Options{Targets: []string{"app.db"}}
	_, ds := planner.Make(t.Context(), d, w, targeted)
	if !strings.Contains(fmt.Sprint(ds), "It replaces old:db, which this plan leaves out") {
		t.Errorf("want a refusal, got %v", ds)
	}
	targeted.Allow = []string{AllowDataLoss}
	MustMake(t, d, w, targeted)
}
