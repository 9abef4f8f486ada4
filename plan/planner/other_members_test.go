package planner_test

import (
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// daemons declares a daemon on three hosts. It is rolled if it has a group.
func daemons(configuration, group, value string) *Desired {
	var rs []*Resource
	for _, lane := range []string{"a", "b", "c"} {
		r := NewThing(lane, "daemon", "")
		r.Spec, r.Group = Thing{Name: "daemon", Value: value, Risk: Restart}, group
		rs = append(rs, r)
	}
	d := Declare(rs...)
	d.Name = configuration
	if group != "" {
		d.Groups = []*Group{{Name: group, Size: 3, Decide: FixedRule(2, OneByOne),
			Serving: func(f Facts) bool { return f["daemon"] != nil }}}
	}
	return d
}

// switchConfiguration lets the other of two configurations see the hosts.
func switchConfiguration(w *FakeWorld) {
	for _, l := range w.Lanes {
		l.Ledger, l.Others = l.Others, l.Ledger
	}
}

func TestMembersOfAnotherConfiguration(t *testing.T) {
	const together, consent = "members on a, b, c would go down at the same time", "-allow=takeover:"
	takeover, one := []string{AllowTakeover}, []string{"a"}
	for name, c := range map[string]struct {
		group   string // in the second configuration
		applied bool   // it has been applied without changes
		options Options
		refusal string
	}{
		"all at once":                {"", false, Options{}, together},
		"all at once with consent":   {"", true, Options{Allow: takeover}, together},
		"one host":                   {"", false, Options{Limit: one}, consent},
		"one host with consent":      {"", false, Options{Limit: one, Allow: takeover}, ""},
		"a copy":                     {"zk", false, Options{}, consent},
		"a copy with consent":        {"zk", false, Options{Allow: takeover}, ""},
		"a copy that has taken over": {"zk", true, Options{}, ""},
		"other rules":                {"fleet", true, Options{}, consent},
	} {
		w := NewWorld("a", "b", "c")
		MustWalk(t, MustMake(t, daemons("prod", "zk", "1"), w, Options{}), w)
		switchConfiguration(w)
		if c.applied {
			MustWalk(t, MustMake(t, daemons("second", c.group, "1"), w, Options{}), w)
		}
		_, ds := planner.Make(t.Context(), daemons("second", c.group, "2"), w, c.options)
		named := strings.Contains(ds.Error(), `zk of the configuration "prod"`)
		if ds.HasErrors() != (c.refusal != "") || ds.HasErrors() && !(named && strings.Contains(ds.Error(), c.refusal)) {
			t.Errorf("%s: want the refusal %q, got %v", name, c.refusal, ds)
		}
		switchConfiguration(w)
		if _, ds := planner.Make(t.Context(), daemons("prod", "zk", "2"), w, Options{}); ds.HasErrors() {
			t.Errorf("%s: the first configuration is locked out: %v", name, ds)
		}
	}
}

func TestDestroyOfSharedMembersOnlyNeedsConsent(t *testing.T) {
	w := NewWorld("a", "b", "c")
	declare := func(name string) *Desired {
		d := daemons(name, "zk", "1")
		d.Disturbs = func(*Inquiry, Planned, Claim) bool { return true }
		return d
	}
	MustWalk(t, MustMake(t, declare("prod"), w, Options{}), w)
	switchConfiguration(w)
	MustWalk(t, MustMake(t, declare("copy"), w, Options{}), w)
	switchConfiguration(w)
	p := MustMake(t, declare("prod"), w, Options{Destroy: true, Allow: []string{AllowTakeover}})
	if effects := p.Items[0].Change.Effects; len(effects) != 1 {
		t.Errorf("got the effects %v, want one", effects)
	}
}
