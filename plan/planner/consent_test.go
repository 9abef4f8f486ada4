package planner_test

import (
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
)

var testLoss = Rule{Kind: Deletes, Needs: AllowDataLoss, When: "A test deletes something."}

// risky is a thing whose change has a danger.
type risky struct {
	Thing
	add func(*Change)
}

func (r risky) Diff(in Input) Change {
	c := r.Thing.Diff(in)
	if c.IsChange() {
		r.add(&c)
	}
	return c
}

func riskyAt(addr Addr, lane string, add func(*Change)) *Resource {
	return &Resource{Addr: addr, Lane: lane, Spec: risky{Thing{Name: string(addr), Value: "1"}, add}}
}

type oneUser struct{}

func (oneUser) Find(*Inquiry, string) ([]User, string) { return []User{{Name: "a client"}}, "" }

// leastDangers make the smallest change that needs each consent.
var leastDangers = map[string]func(*Change){
	AllowKills:    func(c *Change) { c.Risk = Risk{Level: Kills, Tasks: 1} },
	AllowInUse:    func(c *Change) { c.Ends = []End{{Kind: "thing", ID: "db", Users: oneUser{}}} },
	AllowDataLoss: func(c *Change) { c.Effects = []Effect{testLoss.On("orders", "", "")} },
}

func twoDangers(c *Change) {
	c.Effects = []Effect{testLoss.On("orders", "", ""), Rule{Kind: Drops, Needs: AllowDrops}.On("a setting", "", "")}
}

func TestConsentIsForOneThing(t *testing.T) {
	const addr = `module.shop["eu"].app.db["a"]`
	for danger, add := range leastDangers {
		for _, c := range []struct {
			flag, block string
			allowed     bool
		}{
			{},
			{flag: danger, allowed: true},
			{flag: danger + ":" + addr, allowed: true},
			{flag: danger + ":" + addr + "@h", allowed: true},
			{flag: danger + ":module.shop", allowed: true},
			{flag: danger + ":" + addr + "@other"},
			{flag: danger + ":module.sho"},
			{flag: danger + ":thing.web"},
			{flag: AllowDrops + ":" + addr},
			{block: "module.shop.app.db", allowed: true},
			{block: "thing.web"},
		} {
			d := Declare(riskyAt(addr, "h", add), NewThing("h", "web", "1"))
			d.Allowed = map[string][]string{"module.shop.app.db": {AllowAccess}, c.block: {danger}}
			_, ds := planner.Make(t.Context(), d, NewWorld("h"), Options{Allow: strings.Fields(c.flag)})
			refused := slices.ContainsFunc(ds, func(d diag.Diagnostic) bool { return d.Kind == diag.Refused })
			if refused == c.allowed || ds.HasErrors() != refused {
				t.Errorf("%s with %+v: %v", danger, c, ds)
			}
		}
	}
}

func TestConsentToOneChangeLeavesTheOtherRefused(t *testing.T) {
	for danger, add := range leastDangers {
		d := Declare(riskyAt("app.db", "h", add), riskyAt("app.db2", "h", add))
		_, ds := planner.Make(t.Context(), d, NewWorld("h"), Options{Allow: []string{danger + ":app.db"}})
		if len(ds) != 1 || !strings.HasSuffix(ds[0].Detail, "\n  -allow="+danger+":app.db2") {
			t.Errorf("%s: %v", danger, ds)
		}
	}
}

func TestThingInUseOnSeveralHostsIsOneError(t *testing.T) {
	used := leastDangers[AllowInUse]
	d := Declare(riskyAt("app.db", "h", used), riskyAt("app.db", "other", used))
	_, ds := planner.Make(t.Context(), d, NewWorld("h", "other"), Options{})
	if len(ds) != 1 || strings.Count(ds[0].Detail, "which is used by a client.") != 2 ||
		!strings.HasSuffix(ds[0].Detail, "\n  -allow=in-use:app.db@h -allow=in-use:app.db@other") {
		t.Errorf("%d errors: %v", len(ds), ds)
	}
}

func TestRefusalPrintsTheNarrowestFlag(t *testing.T) {
	loses := leastDangers[AllowDataLoss]
	inAPI := riskyAt("app.db", "h", loses)
	inAPI.Via = []string{"other"}
	sibling := func() *Resource { return riskyAt("app.db", "other", func(*Change) {}) }
	for want, rs := range map[string][]*Resource{
		`-allow=data-loss:'app.db["a"]'`:              {riskyAt(`app.db["a"]`, "h", loses)},
		"-allow=data-loss:app.db@h":                   {riskyAt("app.db", "h", loses), sibling()},
		"-allow=data-loss:app.db":                     {inAPI, sibling()},
		"-allow=data-loss:app.db -allow=drops:app.db": {riskyAt("app.db", "h", twoDangers)},
		"-allow=data-loss:app.kept -allow=drops:app.kept\n\nTo accept it in every run, add to the block app.kept:\n\n" +
			`  lifecycle { allow = ["data-loss", "drops"] }`: {riskyAt("app.kept", "h", twoDangers)},
	} {
		d := Declare(rs...)
		d.Allowed = map[string][]string{"app.kept": nil}
		_, ds := planner.Make(t.Context(), d, NewWorld("h", "other"), Options{})
		if len(ds) != 1 || !strings.HasSuffix(ds[0].Detail, "\n  "+want) {
			t.Errorf("want %s: %v", want, ds)
		}
	}
}

func TestConsentCoversTheFormerObjectOfABlock(t *testing.T) {
	w, d := withContents(t, "orders")
	renamed := NewThing("h", "db2", "1")
	renamed.Addr = "thing.db"
	d.Resources = append(d.Resources, renamed)
	_, ds := planner.Make(t.Context(), d, w, Options{})
	if !strings.HasSuffix(ds.Error(), "-allow=data-loss:thing.db") {
		t.Errorf("without consent: %v", ds)
	}
	MustMake(t, d, w, Options{Allow: []string{"data-loss:thing.db"}})
	d.Allowed = map[string][]string{"thing.db": {AllowDataLoss}}
	MustWalk(t, MustMake(t, d, w, Options{}), w)
}

func TestConsentThatMatchesNothing(t *testing.T) {
	w, d := withContents(t, "")
	for target, want := range map[string]string{"thing.db": "", "thing.web": "", "thing.webb": `mean "thing.web"?`} {
		_, ds := planner.Make(t.Context(), d, w, Options{Allow: []string{"kills:" + target}})
		if ds.HasErrors() || (len(ds) == 0) != (want == "") || !strings.Contains(ds.Error(), want) {
			t.Errorf("%s: %v", target, ds)
		}
	}
}

func TestConsentHoldsWhenAStepBegins(t *testing.T) {
	for allow, stops := range map[string]bool{"": true, "kills:thing.agent@a2": true, "kills:thing.agent@a1": false} {
		p := MustMake(t, Agents("1"), NewWorld("m", "a1", "a2", "a3"), Options{Allow: strings.Fields(allow)})
		p.Read.Facts["a1"]["tasks"] = "1"
		if why := p.Renew(p.On("a1")[0]); strings.Contains(why, "would now end 1 task") != stops {
			t.Errorf("with %q: %q", allow, why)
		}
	}
}

func TestConsentHoldsForABlindChange(t *testing.T) {
	for allow, stops := range map[string]bool{"": true, "kills:app.db": false} {
		answers := false
		d := Declare(riskyAt("app.db", "h", func(c *Change) {
			if c.Blind = !answers; answers {
				leastDangers[AllowKills](c)
			}
		}))
		p := MustMake(t, d, NewWorld("h"), Options{Allow: strings.Fields(allow)})
		answers = true
		if why := p.Renew(p.Items[0]); strings.Contains(why, "would end 1 task") != stops {
			t.Errorf("with %q: %q", allow, why)
		}
	}
}

func TestConsentToReruns(t *testing.T) {
	declare := func() *Desired {
		return Declare(NewThing("a", "x", "1"), NewThing("b", "y", "1"),
			&Resource{Addr: "command.init", Lane: "b", Spec: once{"init"}},
			&Resource{Addr: "command.seed", Lane: "b", Spec: once{"seed"}})
	}
	w := NewWorld("a", "b")
	MustWalk(t, MustMake(t, declare(), w, Options{}), w)
	w.Lanes["b"].Ledger = nil
	_, ds := planner.Make(t.Context(), declare(), w, Options{Allow: []string{"reruns:command.init"}})
	if !strings.HasSuffix(ds.Error(), "\n  -allow=reruns:command.seed") {
		t.Error(ds)
	}
}

func TestConsentToAnOmittedPredecessor(t *testing.T) {
	w := NewWorld("old", "new")
	MustWalk(t, MustMake(t, databaseOn("old", false), w, Options{}), w)
	d := databaseOn("new", false)
	d.Orphan = func(c Orphan) Spec { return withVolume{Gone{Of: c.Claim}} }
	for allow, refused := range map[string]bool{"data-loss:app.db": false, "data-loss:thing.platform": true} {
		_, ds := planner.Make(t.Context(), d, w, Options{Targets: []string{"app.db"}, Allow: []string{allow}})
		if ds.HasErrors() != refused {
			t.Errorf("%s: %v", allow, ds)
		}
	}
}

func TestConsentOfADestroyIsOnlyForKills(t *testing.T) {
	for danger, add := range leastDangers {
		w, d := NewWorld("h"), Declare(NewThing("h", "db", "1"))
		MustWalk(t, MustMake(t, d, w, Options{}), w)
		d.Orphan = func(Orphan) Spec { return risky{Thing{Name: "db"}, add} }
		if _, ds := planner.Make(t.Context(), d, w, Options{Destroy: true}); ds.HasErrors() != (danger != AllowKills) {
			t.Errorf("%s: %v", danger, ds)
		}
	}
}

func TestConsentIsNotNeededForWhatIsAgreed(t *testing.T) {
	for name, add := range map[string]func(*Change){
		"waived effect": func(c *Change) { c.Effects = []Effect{testLoss.On("orders", "", "").Waived()} },
		"agreed kill":   func(c *Change) { c.Risk, c.Agreed = Risk{Level: Kills, Tasks: 1}, true },
	} {
		d := Declare(riskyAt("app.db", "h", add))
		if _, ds := planner.Make(t.Context(), d, NewWorld("h"), Options{}); ds != nil {
			t.Errorf("%s: %v", name, ds)
		}
	}
}

func TestConsentToDropAFoundSetting(t *testing.T) {
	r := NewThing("h", "db", "1")
	r.Audit = func(Input, Change) Audit {
		return Audit{Replaced: true, Settings: []FoundSetting{{Name: "-Xmx", Text: "-Xmx2g", Place: "/etc/db"}}}
	}
	_, ds := planner.Make(t.Context(), Declare(r), NewWorld("h"), Options{})
	if !strings.Contains(ds.Error(), "drops -Xmx2g") || !strings.HasSuffix(ds.Error(), "-allow=drops:thing.db") {
		t.Error(ds)
	}
}

func TestConsentToOneDangerLeavesTheOtherRefused(t *testing.T) {
	d := Declare(riskyAt("app.db", "h", twoDangers))
	_, ds := planner.Make(t.Context(), d, NewWorld("h"), Options{Allow: []string{"data-loss:app.db"}})
	if !strings.HasSuffix(ds.Error(), "\n  -allow=drops:app.db") || strings.Contains(ds.Error(), "orders") {
		t.Error(ds)
	}
}
