package apply_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
)

// watched is a fleet that has been applied with the value 1. Its master, on the lanes p1 and p2, doesn't count the
// members that its value "lacks" names.
type watched struct {
	fleet
	*FakeWorld
}

func newWatched(t *testing.T, f fleet) *watched {
	f.value = "1"
	_, lanes := f.desired()
	w := &watched{f, NewWorld(append(lanes, "p1", "p2")...)}
	MustWalk(t, MustMake(t, w.declared(), w.FakeWorld, Options{}), w.FakeWorld)
	w.value = "2"
	return w
}

func (w *watched) declared() *Desired {
	d, _ := w.desired()
	for _, lane := range []string{"p1", "p2"} {
		d.Resources, d.Members[lane] = append(d.Resources, NewThing(lane, "master", "on")), MemberRef{Address: lane}
	}
	master := NewThing("p1", "lacks", "")
	master.Via = []string{"p2"}
	g := d.Groups[0]
	g.Shared = []*Resource{master}
	g.Ask = func(lane string) []Query { return []Query{Get{Name: "svc" + lane}} }
	own := g.Health
	g.Health = func(in Input) Health {
		if strings.Contains(fmt.Sprint(in.Lanes["p1"]["lacks"], in.Lanes["p2"]["lacks"]), in.Lane) {
			return Health{State: Uncounted, Why: "the master doesn't list it"}
		}
		return own(in)
	}
	return d
}

func (w *watched) lacks(members string) {
	for _, lane := range []string{"p1", "p2"} {
		w.Lanes[lane].Values["lacks"] = members
	}
}

// dropsAt makes the master lose members when a file gets its new value, and find each when it is restored.
func (w *watched) dropsAt(lane, members string) {
	w.Then = func(l *FakeLane, done Set) {
		p1 := w.Lanes["p1"]
		p1.Mutex.Lock()
		defer p1.Mutex.Unlock()
		if done.Name == "file"+lane && done.Value == "2" {
			w.lacks(members)
		} else if done.Name == "file"+l.Name && done.Value == "1" {
			w.lacks(strings.ReplaceAll(p1.Values["lacks"], l.Name, ""))
		}
	}
}

func (w *watched) files() (values string) {
	for i := range w.n {
		lane := fmt.Sprint("m", i+1)
		values += w.Lanes[lane].Values["file"+lane]
	}
	return values
}

func (w *watched) apply(t *testing.T) (*apply.Result, diag.List) {
	p := MustMake(t, w.declared(), w.FakeWorld, Options{})
	return apply.Walk(t.Context(), p, w.FakeWorld, apply.Options{Holder: Holder{Run: "two"}})
}

func TestChangedMemberThatNoLongerServesFails(t *testing.T) {
	for name, c := range map[string]struct {
		fleet
		at, drops, files, says string
	}{
		"first batch": {fleet{need: 3}, "m1", "m1", "1111", "The other members of g were not changed."},
		"no bound":    {fleet{}, "m2", "m1", "1211", "stays on m2. To undo it, run clusterform apply -rollback."},
		"last batch":  {fleet{need: 3}, "m4", "m4", "2221", "stays on m1, m2, m3."},
		"several":     {fleet{need: 3}, "m4", "m1 m3", "1212", "stays on m2, m4."},
		"in budget":   {fleet{need: 2, budget: new(1)}, "m1", "m1", "1222", "continues without it"},
		"over budget": {fleet{budget: new(1)}, "m2", "m1 m2", "1111", "stops here"},
		"after a failed step": {fleet{need: 3, fail: map[string]string{"m3": "svc"}}, "m3", "m1", "1211",
			"stays on m2."},
	} {
		synctest.Test(t, func(t *testing.T) {
			c.n, c.size = 4, 1
			fail := c.fail
			c.fail = nil
			w := newWatched(t, c.fleet)
			w.fail = fail
			w.dropsAt(c.at, c.drops)
			r, ds := w.apply(t)
			if len(ds) == 0 || w.files() != c.files || r.Stopped {
				t.Fatalf("%s: the files are %s: %+v %v", name, w.files(), r, ds)
			}
			for lane := range strings.FieldsSeq(c.drops) {
				named := slices.ContainsFunc(ds, func(d diag.Diagnostic) bool {
					return d.Host == lane && d.Kind == diag.General &&
						strings.Contains(d.Detail, "no longer serves: the master doesn't list it.") &&
						strings.Contains(d.Detail, lane+" was restored")
				})
				if !named || !slices.Contains(r.PutBack, lane) {
					t.Errorf("%s: %s isn't named and restored: %v", name, lane, ds)
				}
			}
			if last := ds[len(ds)-1].Detail; !strings.Contains(last, c.says) {
				t.Errorf("%s: %s", name, last)
			}
		})
	}
}

func TestLookReadsSharedFactsOnce(t *testing.T) {
	w := newWatched(t, fleet{n: 4, size: 4})
	p := MustMake(t, w.declared(), w.FakeWorld, Options{})
	before := 0
	count := func(e Event) {
		if e.Type == ApplyDone {
			before = w.Lanes["p1"].Reads
		}
	}
	_, ds := apply.Walk(t.Context(), p, w.FakeWorld, apply.Options{Events: count})
	if reads := w.Lanes["p1"].Reads - before; len(ds) > 0 || reads != 1 {
		t.Errorf("the last look read the master %d times: %v", reads, ds)
	}
}

func TestLookAsksTheNextLane(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatched(t, fleet{n: 1, size: 1})
		w.Then = func(*FakeLane, Set) { w.Down["p1"], w.Lanes["p2"].Values["lacks"] = true, "m1" }
		_, ds := w.apply(t)
		const says = "It still doesn't serve: the master doesn't list it."
		if len(ds) == 0 || !strings.Contains(ds[0].Detail, says) {
			t.Errorf("got %v", ds)
		}
	})
}

func TestPlanTakesTheWordOfPeers(t *testing.T) {
	w := newWatched(t, fleet{n: 3, size: 1})
	w.lacks("m2")
	if p := MustMake(t, w.declared(), w.FakeWorld, Options{}); fmt.Sprint(p.Groups[0].Serving) != "[m1 m3]" {
		t.Errorf("%+v", p.Groups)
	}
}

func TestMemberThatOthersKeepOutHasNotFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatched(t, fleet{n: 2, size: 1})
		w.lacks("m1")
		d := w.declared()
		amend(d.Groups[0], func(_ []Member, d *Decision) { d.Impacts = map[string]Impact{"m1": {StaysOut: true}} })
		MustWalk(t, MustMake(t, d, w.FakeWorld, Options{}), w.FakeWorld)
		if w.files() != "22" {
			t.Errorf("the files are %s", w.files())
		}
	})
}

// A drain that fails may leave its marker on a member that its peers have in service.
func TestRestoredMemberIsNotCalledOutOfService(t *testing.T) {
	w := newWatched(t, fleet{n: 2, size: 1})
	w.fail = map[string]string{"m1": "svc"}
	d := w.declared()
	d.Groups[0].Ask = func(string) []Query { return nil }
	_, ds := apply.Walk(t.Context(), MustMake(t, d, w.FakeWorld, Options{}), w.FakeWorld, apply.Options{})
	if len(ds) != 1 || !strings.Contains(ds[0].Detail, "was restored") || strings.Contains(ds[0].Detail, "stays out") {
		t.Errorf("got %v", ds)
	}
}

// aborting is a lane on which the run is aborted when one step is done, and two more have begun.
type aborting struct {
	*FakeWorld
	Lane
	abort func()
}

func (a aborting) Open(context.Context, string) (Lane, error) { return a, nil }

func (a aborting) Run(ctx context.Context, b Batch, on func(Progress)) ([]Outcome, error) {
	if len(b.Steps) == 0 {
		return a.Lane.Run(ctx, b, on)
	}
	on(Progress{Step: 0, Done: true})
	on(Progress{Step: 1})
	on(Progress{Step: 2})
	a.abort()
	return make([]Outcome, len(b.Steps)), context.Canceled
}

func TestAbortTellsWhatWasBegun(t *testing.T) {
	for aborted, want := range map[bool][]EventType{
		true:  {ApplyDone, ApplyError, ApplyError, Skipped},
		false: {ApplyError, ApplyError, ApplyError, Skipped}, // the connection was lost
	} {
		w := NewWorld("a")
		d := Declare(NewThing("a", "0", "x"), NewThing("a", "1", "x", "thing.0"), NewThing("a", "2", "x", "thing.1"),
			NewThing("a", "3", "x", "thing.2"))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		lanes := aborting{w, w.Lanes["a"], func() {}}
		if aborted {
			lanes.abort = cancel
		}
		got := make([]EventType, 4)
		last := func(e Event) { got[e.Addr[len("thing.")]-'0'] = e.Type }
		r, ds := apply.Walk(ctx, MustMake(t, d, w, Options{}), lanes, apply.Options{Events: last})
		if !slices.Equal(got, want) || r.Skipped != 1 || len(ds) != 1 {
			t.Errorf("aborted %v: %v: %+v %v", aborted, got, r, ds)
		}
	}
}

// No further batch follows whose look would notice it.
func TestLastChangeLocksAPeerOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatched(t, fleet{n: 3, size: 1, need: 2})
		w.dropsAt("m1", "m3")
		d := w.declared()
		d.Groups[0].Together = true
		p := MustMake(t, d, w.FakeWorld, Options{Limit: []string{"m1", "p1"}})
		_, ds := apply.Walk(t.Context(), p, w.FakeWorld, apply.Options{})
		if !ds.HasErrors() || ds[0].Host != "m3" || !strings.Contains(ds[0].Detail, "The change stays on m1.") {
			t.Errorf("got %v", ds)
		}
	})
}

// Starting it once more with the same files would be no restore.
func TestMemberThatWasOnlyStartedIsNotRestored(t *testing.T) {
	d, lanes := Quorum(3, "1", OneByOne)
	w := NewWorld(lanes...)
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	w.Lanes["m1"].Values["svcm1"] = "off"
	d.Resources[1].Spec = unhealthy{d.Resources[1].Spec.(Thing)}
	_, ds := apply.Walk(t.Context(), MustMake(t, d, w, Options{}), w, apply.Options{Holder: Holder{Run: "two"}})
	if len(ds) != 1 || strings.Contains(ds[0].Detail, "restored") {
		t.Errorf("got %v", ds)
	}
}

// unhealthy is a process that starts, and fails afterwards.
type unhealthy struct{ Thing }

func (u unhealthy) Diff(in Input) Change {
	c := u.Thing.Diff(in)
	c.Ops = append(c.Ops, Thing{Name: "gate:check", Value: "passed", Fail: true}.Diff(Input{}).Ops...)
	return c
}

// A trial fails at the last member, because an earlier one has taken over with the new configuration.
func TestFailedTrialRestoresAllChangedMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatched(t, fleet{n: 3, size: 1, need: 2})
		w.fail = map[string]string{"m3": "gate"}
		d := w.declared()
		for _, r := range d.Resources {
			r.Trial = r.Gate
		}
		p := MustMake(t, d, w.FakeWorld, Options{})
		r, ds := apply.Walk(t.Context(), p, w.FakeWorld, apply.Options{Holder: Holder{Run: "two"}})
		if len(ds) != 1 || w.files() != "111" || !slices.Equal(r.PutBack, []string{"m3", "m2", "m1"}) {
			t.Errorf("the files are %s, after restoring %v: %v", w.files(), r.PutBack, ds)
		}
	})
}
