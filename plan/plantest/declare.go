package plantest

import (
	"context"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
)

// Declare returns a configuration of these resources, with their lanes as its hosts.
func Declare(rs ...*plan.Resource) *plan.Desired {
	d := &plan.Desired{Name: "test", Digest: "d", Resources: rs,
		Members: map[string]plan.MemberRef{}, HostSource: map[string]diag.Range{},
		Orphan: func(c plan.Orphan) plan.Spec { return Gone{c.Claim} },
		Back: func(p plan.Snapshot) plan.Spec {
			t := p.Objects[0]
			if t.Was == "-" {
				return Gone{plan.Claim{Kind: "thing", ID: t.ID}}
			}
			return Thing{Name: t.ID, Value: t.Was}
		}}
	for _, r := range rs {
		d.Members[r.Lane] = plan.MemberRef{Address: r.Lane}
		r.In = append(r.In, string(r.Addr))
	}
	return d
}

// NewThing returns a resource that gives a name on a lane its value.
func NewThing(lane, name, value string, needs ...string) *plan.Resource {
	spec := Thing{Name: name, Value: value}
	return &plan.Resource{Addr: plan.Addr("thing." + name), Lane: lane, Spec: spec, Needs: needs}
}

// MustMake makes a plan, and ends the test if there is an error.
func MustMake(t *testing.T, d *plan.Desired, w *FakeWorld, o plan.Options) *planner.Plan {
	t.Helper()
	p, ds := planner.Make(context.Background(), d, w, o)
	if ds.HasErrors() {
		t.Fatalf("make: %v", ds)
	}
	return p
}

// MustWalk applies a plan, and ends the test if there is an error.
func MustWalk(t *testing.T, p *planner.Plan, w *FakeWorld) *apply.Result {
	t.Helper()
	r, ds := apply.Walk(context.Background(), p, w, apply.Options{})
	if ds.HasErrors() {
		t.Fatalf("walk: %v", ds)
	}
	return r
}

// Guarded returns what the guards of a resource say to its change, given the facts by lane.
func Guarded(r *plan.Resource, facts map[string]plan.Facts) *plan.Refusal {
	q := &plan.Inquiry{Known: facts}
	for _, guard := range r.Guards {
		guard.Effects(q, r.Lane)
	}
	return q.Refusal
}
