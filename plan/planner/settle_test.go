package planner_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// electing is a world whose members have no leader until a moment.
type electing struct {
	*FakeWorld
	until time.Time
}

func (e electing) Open(ctx context.Context, name string) (Lane, error) {
	if !time.Now().Before(e.until) {
		l := e.Lanes[name]
		l.Mutex.Lock()
		l.Values["mode"] = "serves"
		l.Mutex.Unlock()
	}
	return e.FakeWorld.Open(ctx, name)
}

// A group that is read during an election is read again, and its members change one by one
// after the election. If it doesn't end, the plan says so.
func TestUnsettledGroupIsLookedAtAgain(t *testing.T) {
	for _, c := range []struct {
		name  string
		takes time.Duration
		steps int
		warns bool
	}{
		{"it serves", 0, 3, false},
		{"it elects", 3 * time.Second, 3, false},
		{"it stays without a leader", time.Hour, 1, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := NewWorld("a", "b", "c")
				var rs []*Resource
				for _, l := range []string{"a", "b", "c"} {
					w.Lanes[l].Values["mode"], w.Lanes[l].Values["heap"] = "elects", "1"
					r := &Resource{Addr: "heap", Lane: l, Spec: Thing{Name: "heap", Value: "2", Risk: Restart}, Group: "g"}
					rs = append(rs, r, &Resource{Addr: "mode", Lane: l, Spec: asks{}, Group: "g"})
				}
				d := Declare(rs...)
				d.Groups = []*Group{{
					Name: "g", Size: 3, What: "quorum",
					Health: ServesIf(func(f Facts) bool { return f["mode"] == "serves" }),
					Ask:    func(string) []Query { return asks{}.Queries() },
					Decide: func(ms []Member, _ map[string]Facts) Decision {
						if !slices.ContainsFunc(ms, func(m Member) bool { return m.Serving }) {
							return Decision{Need: 2, Unsettled: "They elect.", Batches: [][]string{{"a", "b", "c"}}}
						}
						return Decision{Need: 2, Batches: [][]string{{"a"}, {"b"}, {"c"}}}
					},
				}}
				p, ds := planner.Make(t.Context(), d, electing{w, time.Now().Add(c.takes)}, Options{})
				if ds.HasErrors() {
					t.Fatal(ds)
				}
				if len(p.Timeline) != c.steps || strings.Contains(ds.Error(), "They elect.") != c.warns {
					t.Errorf("%d steps, and %v", len(p.Timeline), ds)
				}
			})
		})
	}
}

// asks is a resource that only asks for the mode.
type asks struct{}

func (asks) Queries() []Query  { return []Query{Get{Name: "mode"}} }
func (asks) Claim() Claim      { return Claim{} }
func (asks) Diff(Input) Change { return NoChange() }
