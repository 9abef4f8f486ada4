package planner_test

import (
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// ofHost is in an API that m1 reaches, and about a host.
type ofHost struct {
	Thing
	host string
}

func (o ofHost) Claim() Claim {
	return Claim{Kind: "thing", ID: o.Name, Shared: true, Data: map[string]string{"host": o.host}}
}

// Excluding a lane also excludes objects about it on other lanes.
func TestLimitLeavesOut(t *testing.T) {
	of := func(host string) Spec { return ofHost{Thing{Name: "of-" + host, Value: "1"}, host} }
	declare := func() *Desired {
		return Declare(NewThing("m1", "masters", "1"), NewThing("a1", "agent", "1"), NewThing("a2", "agent", "1"),
			&Resource{Addr: "thing.of1", Lane: "m1", Spec: of("a1")}, &Resource{Addr: "thing.of2", Lane: "m1", Spec: of("a2")})
	}
	for _, c := range []struct {
		limit   string
		changes string // "" is refused
	}{
		{"!a2", "thing.agent on a1, thing.masters on m1, thing.of1 on m1"},
		{"m1,!a2", "thing.masters on m1, thing.of1 on m1"},
		{"a2", "thing.agent on a2"},
		{"!m1", "thing.agent on a1, thing.agent on a2"},
		{"a1,!a1", ""},
		{"!a1,!a2,!m1", ""},
		{"!a9", ""},
		{"a9", ""},
	} {
		w := NewWorld("m1", "a1", "a2")
		p, ds := planner.Make(t.Context(), declare(), w, Options{Limit: strings.Split(c.limit, ",")})
		var got []string
		for _, it := range p.Items {
			got = append(got, string(it.Addr)+" on "+it.Lane)
		}
		slices.Sort(got)
		if text := strings.Join(got, ", "); text != c.changes || ds.HasErrors() != (c.changes == "") {
			t.Errorf("%s: %s, want %s: %v", c.limit, text, c.changes, ds)
		}
	}
	// Excluded removals are left out too.
	w := NewWorld("m1", "a1", "a2")
	MustWalk(t, MustMake(t, declare(), w, Options{}), w)
	rest := Declare(NewThing("m1", "masters", "1"), NewThing("a1", "agent", "1"), NewThing("a2", "agent", "1"))
	p := MustMake(t, rest, w, Options{Limit: []string{"!a2"}})
	for _, it := range p.Items {
		if it.Removal && it.Addr != "thing.of1" {
			t.Errorf("%s is removed", it.Addr)
		}
	}
}
