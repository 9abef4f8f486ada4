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
			Health: ServesIf(func(f Facts) bool { return f["daemon"] != nil })}}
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

func TestRolloutBesideAnotherConfigurationGoesHostByHost(t *testing.T) {
	w := NewWorld("a", "b", "c")
	MustWalk(t, MustMake(t, daemons("prod", "zk", "1"), w, Options{}), w)
	switchConfiguration(w)
	second := daemons("second", "tuning", "2")
	second.Examiner = func(*Desired, map[string][]Claim) Examiner { return nil }
	second.Groups[0].Decide = FixedRule(0, func([]Member) [][]string { return [][]string{{"a", "b", "c"}} })
	p := MustMake(t, second, w, Options{Allow: []string{AllowTakeover}})
	if len(p.Timeline) != 3 {
		t.Errorf("got the steps %v, want one for each host", p.Timeline)
	}
	if effect := p.Items[0].Change.Effects[0]; !strings.Contains(effect.Detail, "even if other members are down") {
		t.Errorf("the consent is for %q", effect)
	}
}

// dataDir is a thing in which a member keeps its data.
type dataDir struct{ Thing }

func (d dataDir) Claim() Claim { return Claim{Kind: "thing", ID: d.Name, HoldsData: true} }

func TestChangeBelowAMembersDataNeedsConsent(t *testing.T) {
	for name, refused := range map[string]bool{"/data/version-2": true, "/data/new": false, "/database": false} {
		w, d := NewWorld("a", "b", "c"), daemons("prod", "zk", "1")
		w.Lanes["a"].Values = map[string]string{"/data/version-2": "zookeeper", "/database": "zookeeper"}
		data := NewThing("a", "data", "")
		data.Spec, data.Group = dataDir{Thing{Name: "/data", Value: "zookeeper"}}, "zk"
		d.Resources = append(d.Resources, data, NewThing("a", name, "root"))
		if _, ds := planner.Make(t.Context(), d, w, Options{}); strings.Contains(ds.Error(), "takeover") != refused {
			t.Errorf("%s: %v", name, ds)
		}
	}
}

func TestAnotherPathOfAMembersFile(t *testing.T) {
	w := NewWorld("a", "b", "c")
	first := daemons("prod", "zk", "1")
	for _, r := range first.Resources {
		r.Spec = Thing{Name: "/conf/zoo.cfg", Value: "1"}
	}
	MustWalk(t, MustMake(t, first, w, Options{}), w)
	switchConfiguration(w)
	second := func(value string) *Desired {
		d := Declare(NewThing("a", "/real/zoo.cfg", value), NewThing("b", "/real/zoo.cfg", value))
		d.Disturbs = func(_ *Inquiry, p Planned, _ Claim) bool { return p.Change.Action != Create }
		return d
	}
	w.Lanes["a"].Values["/real/zoo.cfg"], w.Lanes["b"].Values["/real/zoo.cfg"] = "1", "1"
	if _, ds := planner.Make(t.Context(), second("2"), w, Options{}); !strings.Contains(ds.Error(), "-allow=takeover:") {
		t.Errorf("without consent: %v", ds)
	}
	MustMake(t, second("2"), w, Options{Allow: []string{AllowTakeover}})

	// What a configuration has made stays its own, such as a link to the member's file.
	delete(w.Lanes["a"].Values, "/real/zoo.cfg")
	delete(w.Lanes["b"].Values, "/real/zoo.cfg")
	MustWalk(t, MustMake(t, second("2"), w, Options{}), w)
	MustMake(t, second("3"), w, Options{})
}
