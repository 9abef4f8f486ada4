package planner_test

import (
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/planner"
)

// filled removes a thing with the words in the value "contents".
type filled struct{ Gone }

func (f filled) Diff(in Input) Change {
	c := f.Gone.Diff(in)
	c.Guards = []Guard{f}
	return c
}

func (filled) Effects(q *Inquiry, lane string) (effects []Effect) {
	ask := Get{Name: "contents"}
	facts, _ := q.Ask(lane, ask)
	contents, _ := facts[ask.Key()].(string)
	for word := range strings.FieldsSeq(contents) {
		effects = append(effects, Effect{Kind: Deletes, Object: word, Needs: AllowDataLoss, Remedy: "Copy it first."})
	}
	return effects
}

// withContents returns a world with the thing db, and a configuration without it.
func withContents(t *testing.T, contents string) (*FakeWorld, *Desired) {
	w := NewWorld("h")
	MustWalk(t, MustMake(t, Declare(NewThing("h", "db", "1"), NewThing("h", "web", "1")), w, Options{}), w)
	w.Lanes["h"].Values["contents"] = contents
	d := Declare(NewThing("h", "web", "1"))
	d.Orphan = func(c Orphan) Spec { return filled{Gone{Of: c.Claim}} }
	return w, d
}

func TestLossNeedsConsent(t *testing.T) {
	w, d := withContents(t, "orders users")
	const want = "  deletes orders\n  deletes users\n\n" +
		"Nothing was changed. Copy it first. To accept this for one run, add:\n\n  -allow=data-loss:thing.db"
	for _, o := range []Options{{}, {Destroy: true}, {Allow: []string{AllowKills, AllowInUse}}} {
		_, ds := planner.Make(t.Context(), d, w, o)
		if !ds.HasErrors() || ds[0].Kind != diag.Refused || !strings.HasSuffix(ds[0].Detail, want) {
			t.Errorf("with %+v: %v", o, ds)
		}
	}
	w.Lanes["h"].Values["contents"] = ""
	MustWalk(t, MustMake(t, d, w, Options{}), w)
}

func TestConsentCoversOnlyWhatWasShown(t *testing.T) {
	allowed := Options{Allow: []string{AllowDataLoss}}
	for contents, stale := range map[string]bool{"orders users": false, "orders": false, "orders invoices": true} {
		w, d := withContents(t, "orders users")
		shown := MustMake(t, d, w, allowed)
		file, err := shown.Redacted(".", strings.Clone, nil).Encode()
		if err != nil {
			t.Fatal(err)
		}
		saved, err := planfile.Load(file)
		if err != nil {
			t.Fatal(err)
		}
		w.Lanes["h"].Values["contents"] = contents
		if moved := saved.ChangedSince(MustMake(t, d, w, saved.Options()).Fingerprints()); (moved != nil) != stale {
			t.Errorf("%s: the saved plan differs in %q", contents, moved)
		}
		_, ds := apply.Walk(t.Context(), shown, w, apply.Options{})
		if _, stays := w.Lanes["h"].Values["db"]; ds.HasErrors() != stale || stays != stale {
			t.Errorf("%s: db stays: %t, %v", contents, stays, ds)
		}
	}
}

// crowded is a thing whose way back deletes the words in the value "contents".
type crowded struct {
	Thing
	back bool
}

func (c crowded) Return(p Snapshot) Spec { return crowded{c.Thing.Return(p).(Thing), true} }

func (c crowded) Diff(in Input) Change {
	change := c.Thing.Diff(in)
	if c.back {
		change.Guards = []Guard{filled{}}
	}
	return change
}

func TestWayBackDeletesNothingUnannounced(t *testing.T) {
	for contents, want := range map[string]string{"": "m1 was restored", "orders": "because that deletes orders"} {
		d, lanes := Quorum(3, "1", OneByOne)
		w := NewWorld(lanes...)
		MustWalk(t, MustMake(t, d, w, Options{}), w)
		d, _ = Quorum(3, "2", OneByOne)
		for _, r := range d.Resources {
			switch r.Addr {
			case "thing.filem1":
				r.Spec = crowded{Thing: r.Spec.(Thing)}
			case "thing.svcm1":
				r.Spec = Thing{Name: "svcm1", Value: "on", OnTrigger: true, Risk: Restart, Fail: true}
			}
		}
		w.Lanes["m1"].Values["contents"] = contents
		_, ds := apply.Walk(t.Context(), MustMake(t, d, w, Options{Allow: []string{AllowDataLoss}}), w, apply.Options{})
		restored := w.Lanes["m1"].Values["filem1"] == "1"
		if restored != (contents == "") || !strings.Contains(ds[0].Detail, want) {
			t.Errorf("with %q, restored: %t, %v", contents, restored, ds)
		}
	}
}

// overwriting is a thing whose change deletes the value "contents".
type overwriting struct{ Thing }

func (o overwriting) Diff(in Input) Change {
	c := o.Thing.Diff(in)
	if contents, ok := in.Facts["contents"].(string); ok {
		c.Effects = []Effect{{Kind: Deletes, Object: contents, Needs: AllowDataLoss}}
	}
	return c
}

func TestRenewRefusesANewLoss(t *testing.T) {
	d, lanes := Quorum(1, "1", OneByOne)
	for _, r := range d.Resources {
		r.Spec = overwriting{r.Spec.(Thing)}
	}
	p := MustMake(t, d, NewWorld(lanes...), Options{Allow: []string{AllowDataLoss}})
	restart := p.Items[slices.IndexFunc(p.Items, (*planner.Item).Disturbs)]
	p.Read.Facts[restart.Lane]["contents"] = "orders"
	if why := p.Renew(restart); !strings.Contains(why, "it now deletes orders") {
		t.Errorf("the reason is %q", why)
	}
}

// prying removes a thing, and looks for its effects on the host "other".
type prying struct{ Gone }

func (p prying) Diff(in Input) Change {
	c := p.Gone.Diff(in)
	c.Guards = []Guard{p}
	return c
}

func (prying) Effects(q *Inquiry, _ string) []Effect {
	q.AskBeyond("other", Get{Name: "contents"})
	return nil
}

func TestPlanNamesHostsThatItCouldNotCheck(t *testing.T) {
	for _, down := range []bool{false, true} {
		w := NewWorld("h", "other")
		stay := []*Resource{NewThing("h", "web", "1"), NewThing("other", "cache", "1")}
		MustWalk(t, MustMake(t, Declare(append(stay, NewThing("h", "db", "1"))...), w, Options{}), w)
		d := Declare(stay...)
		d.Orphan = func(c Orphan) Spec { return prying{Gone{Of: c.Claim}} }
		w.Down["other"] = down
		p, _ := planner.Make(t.Context(), d, w, Options{})
		removal := p.Items[slices.IndexFunc(p.Items, func(it *planner.Item) bool { return it.Removal })]
		if notes := strings.Join(removal.Change.Notes, ""); strings.Contains(notes, "couldn't check other") != down {
			t.Errorf("down: %t, notes: %q", down, notes)
		}
	}
}
