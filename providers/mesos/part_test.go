package mesos

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/providertest/simulated"
)

// Plans for a part of the hosts never let masters run with a quorum that two halves of them could
// reach. Changes that don't affect the quorum are made.
func TestPartOfTheMasters(t *testing.T) {
	target := func(hosts ...string) (o plan.Options) {
		for _, h := range hosts {
			o.Targets = append(o.Targets, fmt.Sprintf("daemon[%q]", h))
		}
		return o
	}
	for _, c := range []struct {
		before, next []string
		part         plan.Options
		refused      bool
	}{
		{hostNames(3, 0), hostNames(3, 0), plan.Options{Limit: []string{"m1"}}, false},
		{hostNames(3, 0), hostNames(3, 0), target("m0", "m1"), false},
		{hostNames(3, 0), hostNames(5, 0), plan.Options{Limit: []string{"m0", "m1"}}, false},
		{hostNames(3, 0), hostNames(5, 0), plan.Options{Limit: []string{"m3"}}, true},
		{hostNames(3, 0), hostNames(5, 0), target("m0", "m3", "m4"), true},
		{hostNames(3, 0), hostNames(5, 0), plan.Options{Targets: []string{"daemon"}}, false},
		{hostNames(5, 0), hostNames(3, 0), plan.Options{Limit: []string{"m0"}}, true},
		{hostNames(5, 0), hostNames(3, 0), plan.Options{Targets: []string{"daemon"}}, true},
		{hostNames(3, 0), hostNames(3, 1), plan.Options{Limit: []string{"m3"}}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			up, err := simulated.Up(&masterModel{replica: map[string]*replica{}}, mastersDesired(t, 1, c.before))
			if err != nil {
				t.Fatal(err)
			}
			h := up.Clone(slices.DeleteFunc(slices.Clone(c.next), func(n string) bool { return slices.Contains(c.before, n) })...)
			h.Sys.(*masterModel).need = 2
			version := 2
			if c.before[0] != c.next[0] {
				version = 1 // one is replaced in an apply of its own
			}
			d := mastersDesired(t, version, c.next)
			for _, o := range []plan.Options{c.part, c.part, {}} {
				p, ds := planner.Make(context.Background(), d, h, o)
				if part := len(o.Limit)+len(o.Targets) > 0; ds.HasErrors() != (part && c.refused) {
					t.Errorf("%d to %v, %+v: %v", len(c.before), c.next, o, ds)
				}
				if !ds.HasErrors() {
					_, ds = apply.Walk(context.Background(), p, h, apply.Options{})
				}
				if h.Broken != "" {
					t.Fatalf("%d to %v, %+v: %s %v", len(c.before), c.next, o, h.Broken, ds)
				}
			}
		})
	}
}

// With -limit on the masters alone, a switch stops before the pass in which the masters drop the
// protocol that agents use: the plan doesn't know whether the agents have switched.
func TestPartOfASwitch(t *testing.T) {
	for _, first := range []string{"m1", "a1"} {
		w := newWorld(t)
		w.walk(nil, plan.Options{})
		together := func() {
			t.Helper()
			d := newDaemons()
			plainM, tlsM := d.as(w.hosts["m1"], "mesos-master").speaks()
			plainA, tlsA := d.as(w.hosts["a1"], "mesos-slave").speaks()
			if !(plainM && plainA || tlsM && tlsA) {
				t.Fatalf("%s first: they do not understand each other", first)
			}
		}
		for _, block := range []string{ssl(nil), ssl(args{"enabled": "false"})} {
			w.more = []string{block}
			for range 3 {
				w.walk(nil, plan.Options{Limit: []string{first}})
				together()
			}
			w.allPasses(func(string) { together() })
		}
	}
}
