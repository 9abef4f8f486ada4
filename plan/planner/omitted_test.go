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

func TestStatefulAppDoesNotFleeSilently(t *testing.T) {
	on := func(lane string, stateful bool) *Desired {
		db := &Resource{Addr: "app.db", Lane: lane, Via: []string{lane},
			Spec: movable{Thing{Name: lane + ":db", Value: "1"}, stateful}}
		d := Declare(NewThing("old", "platform", "1"), NewThing("new", "platform", "1"), db)
		d.Platforms = []string{"old", "new"}
		return d
	}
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
				MustWalk(t, MustMake(t, on("old", stateful), w, Options{}), w)
				d := on("new", stateful)
				disturb(w, d)
				_, ds := planner.Make(t.Context(), d, w, Options{Targets: targets})
				asks := strings.Contains(fmt.Sprint(ds), "any data that it has elsewhere: "+reason)
				if asks != (stateful && reason != "") {
					t.Errorf("%q, targets %q, stateful %t: %v", reason, targets, stateful, ds)
				}
			}
		}
	}
}
