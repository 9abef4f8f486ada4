package planner_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
)

// slowWorld has lanes that answer everything but askContents. With lost, that read fails.
type slowWorld struct {
	*FakeWorld
	lost bool
}

type slowLane struct {
	Lane
	lost bool
}

type timedOut struct{}

func (timedOut) TimedOut() bool { return true }

var askContents = Get{Name: "contents"}

func (w slowWorld) Open(ctx context.Context, name string) (Lane, error) {
	l, err := w.FakeWorld.Open(ctx, name)
	return slowLane{l, w.lost}, err
}

func (l slowLane) Read(ctx context.Context, qs []Query) (Reading, error) {
	r, err := l.Lane.Read(ctx, qs)
	if !slices.Contains(qs, Query(askContents)) {
		return r, err
	}
	if l.lost {
		return Reading{}, fmt.Errorf("it didn't answer within 2m: %w", context.DeadlineExceeded)
	}
	r.Facts[askContents.Key()] = timedOut{}
	return r, err
}

// guess finds a volume and unknown users on a lane unless it is known to be empty. It doesn't say that it Guesses,
// and all its callers share one answer.
type guess struct{ lane string }

func (g guess) empty(q *Inquiry) bool {
	return q.Once("contents of "+g.lane, func() bool {
		facts, _ := q.AskBeyond(g.lane, askContents)
		return facts[askContents.Key()] == ""
	})
}

func (g guess) Effects(q *Inquiry, _ string) []Effect {
	if g.empty(q) {
		return nil
	}
	return []Effect{testLoss.On("an invented volume", "", "")}
}

func (g guess) Find(q *Inquiry, _ string) ([]User, string) {
	if g.empty(q) {
		return nil, ""
	}
	return nil, "no list of processes"
}

func (g guess) findEffects(c *Change) { c.Guards = []Guard{g} }

func (g guess) findUsers(c *Change) { c.Ends = []End{{Kind: "thing", ID: "db", Users: g}} }

// wantPlanAgain checks for the one error of a plan that lacks answers.
func wantPlanAgain(t *testing.T, p *planner.Plan, ds diag.List, words ...string) {
	t.Helper()
	if len(ds) != 1 || ds[0].Kind != diag.Unreachable || !ds.HasErrors() || strings.Contains(ds[0].Detail, "-allow=") {
		t.Fatalf("want one error without -allow=, got %v", ds)
	}
	for _, word := range append(words, "Plan again") {
		if !strings.Contains(ds[0].Detail, word) {
			t.Errorf("%q is not in %q", word, ds[0].Detail)
		}
	}
	for _, it := range p.Outline().Items {
		if slices.ContainsFunc(it.Effects, func(e Effect) bool { return e.Object == "an invented volume" }) {
			t.Errorf("%s shows %v", it.Addr, it.Effects)
		}
	}
}

func TestUnansweredIsOneError(t *testing.T) {
	for reason, lost := range map[string]bool{"a query timed out": false, "it didn't answer within 2m": true} {
		d := Declare(riskyAt("app.a", "h1", guess{"h1"}.findEffects), riskyAt("app.b", "h1", guess{"h1"}.findEffects),
			riskyAt("app.c", "h1", guess{"h2"}.findUsers), NewThing("h2", "web", "1"),
			riskyAt("app.seen", "h1", leastDangers[AllowDataLoss]), NewThing("h1", "joint", "1"))
		d.Effects = []JointEffects{func(q *Inquiry) map[string][]Effect {
			return map[string][]Effect{"thing.joint@h1": guess{"h1"}.Effects(q, "")}
		}}
		p, ds := planner.Make(t.Context(), d, slowWorld{NewWorld("h1", "h2"), lost}, Options{})
		wantPlanAgain(t, p, ds, "app.a, app.b, app.c, thing.joint.", "h1: "+reason, "h2: "+reason)
	}
}

func TestUnansweredAsAFinderReportsIt(t *testing.T) {
	d := Declare(riskyAt("app.db", "h", func(c *Change) {
		c.Effects = []Effect{testLoss.On("an invented volume", "", "").Assumed("its API is silent")}
	}))
	p, ds := planner.Make(t.Context(), d, NewWorld("h"), Options{})
	wantPlanAgain(t, p, ds, "app.db on host h: its API is silent")
}

func TestUnansweredPassesWithConsent(t *testing.T) {
	g := guess{"h"}
	for danger, add := range map[string]func(*Change){AllowDataLoss: g.findEffects, AllowInUse: g.findUsers} {
		d, w := Declare(riskyAt("app.db", "h", add)), slowWorld{FakeWorld: NewWorld("h")}
		p, ds := planner.Make(t.Context(), d, w, Options{Allow: []string{danger + ":app.db"}})
		c := p.Items[0].Change
		if ds != nil || len(c.Notes) == 0 || (len(c.Effects) == 1) != (danger == AllowDataLoss) {
			t.Errorf("%s: %+v, %v", danger, c, ds)
		}
	}
}

// Whoever goes on without a host is asked for consent, because no later plan would know more.
func TestUnansweredHostThatIsLeftOut(t *testing.T) {
	for _, o := range []Options{{AllowUnreachable: true}, {Limit: []string{"h"}}} {
		d := Declare(riskyAt("app.db", "h", guess{"down"}.findEffects), NewThing("down", "web", "1"))
		_, ds := planner.Make(t.Context(), d, NewWorld("h"), o)
		if !strings.HasSuffix(ds.Error(), "-allow=data-loss:app.db") {
			t.Errorf("%+v: %v", o, ds)
		}
	}
}

func TestUnansweredHostThatWasRemoved(t *testing.T) {
	w := NewWorld("h", "gone")
	MustWalk(t, MustMake(t, Declare(NewThing("h", "x", "1"), NewThing("gone", "web", "1")), w, Options{}), w)
	w.Down["gone"] = true
	p, ds := planner.Make(t.Context(), Declare(riskyAt("app.db", "h", guess{"gone"}.findEffects)), w, Options{})
	wantPlanAgain(t, p, ds, "gone: nothing answers", "-forget=gone")
}

func TestUnansweredFirstReadNamesTheLimit(t *testing.T) {
	d := Declare(NewThing("h", askContents.Name, "1"))
	_, ds := planner.Make(t.Context(), d, slowWorld{NewWorld("h"), true}, Options{})
	if len(ds) != 1 || ds[0].Kind != diag.Unreachable || !strings.Contains(ds[0].Detail, "-read-timeout") {
		t.Error(ds)
	}
}
