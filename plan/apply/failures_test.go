package apply_test

import (
	"context"
	"fmt"
	"math/rand"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/sample"
)

// fleet is a group of n lanes whose members go out of service with their restart
// and come back after their gate, in batches of a size.
type fleet struct {
	n, size, need int
	budget        *int
	value         string
	pause         time.Duration
	fail          map[string]string // lane -> what fails there: file, svc, gate, back
}

func (f fleet) desired() (*Desired, []string) {
	d, lanes := Quorum(f.n, f.value, func(ms []Member) [][]string {
		var out [][]string
		for part := range slices.Chunk(ms, f.size) {
			var b []string
			for _, m := range part {
				if m.Changing {
					b = append(b, m.Lane)
				}
			}
			if len(b) > 0 {
				out = append(out, b)
			}
		}
		return out
	})
	for _, l := range lanes {
		gate, back := Key(Addr("thing.gate"+l), l), NewThing(l, "back"+l, "")
		back.Spec, back.Gate, back.Return, back.Group = Thing{Name: "back:" + l, Gate: true}, true, true, "g"
		back.Needs, back.Triggers = []string{gate}, []string{Key(Addr("thing.svc"+l), l)}
		other := NewThing(l, "other"+l, f.value) // nothing else needs it
		other.Group = "g"
		d.Resources = append(d.Resources, back, other)
	}
	for _, r := range d.Resources {
		s := r.Spec.(Thing)
		what, _ := strings.CutSuffix(strings.TrimPrefix(string(r.Addr), "thing."), r.Lane)
		s.Fail = f.fail[r.Lane] == what
		r.Spec = s
	}
	g := d.Groups[0]
	amend(g, func(_ []Member, d *Decision) { d.Need = f.need })
	g.Budget, g.Pause, g.What = f.budget, f.pause, "available agents"
	g.Health = ServesIf(func(facts Facts) bool {
		for k, v := range facts {
			if strings.HasPrefix(k, "svc") && v == "on" {
				return true
			}
		}
		return false
	})
	return d, lanes
}

// watcher follows the events of a walk and knows what holds at each of them.
type watcher struct {
	t       *testing.T
	f       fleet
	lost    int
	serving map[string]bool // by lane
	open    map[string]bool // begun and not ended
	failed  map[string]bool
	done    map[string]bool
	batch   map[string]int
}

func watch(t *testing.T, f fleet, lanes []string, lost map[string]bool) *watcher {
	w := &watcher{t: t, f: f, lost: len(lost), serving: map[string]bool{}, open: map[string]bool{}, failed: map[string]bool{}, done: map[string]bool{}, batch: map[string]int{}}
	for i, l := range lanes {
		w.serving[l] = !lost[l]
		w.batch[l] = i / f.size
	}
	return w
}

func (w *watcher) count() int {
	n := 0
	for l, s := range w.serving {
		if s && !w.open[l] && !w.failed[l] {
			n++
		}
	}
	return n
}

func (w *watcher) event(e Event) {
	switch e.Type {
	case ApplyStart:
		if w.failed[e.Lane] {
			w.t.Fatalf("%+v: %s is begun after %s failed", w.f, e.Key, e.Lane)
		}
		if w.open[e.Lane] || w.done[e.Lane] {
			return
		}
		before := w.count()
		w.open[e.Lane] = true
		if len(w.failed) > 0 && (w.f.budget == nil || w.lost+len(w.failed) > *w.f.budget) {
			w.t.Fatalf("%+v: %s is begun after %v failed", w.f, e.Lane, w.failed)
		}
		if before >= w.f.need && w.count() < w.f.need {
			w.t.Fatalf("%+v: %s is begun, which leaves %d; failed %v", w.f, e.Lane, w.count(), w.failed)
		}
		for l := range w.open {
			if w.open[l] && w.batch[l] != w.batch[e.Lane] && !w.failed[l] {
				w.t.Fatalf("%+v: %s is begun while %s of another batch is worked on", w.f, e.Lane, l)
			}
		}
	case ApplyDone:
		if strings.HasPrefix(string(e.Addr), "thing.back") {
			w.open[e.Lane], w.done[e.Lane] = false, true
		}
	case ApplyError:
		if w.done[e.Lane] {
			w.t.Fatalf("%+v: %s failed after %s came back", w.f, e.Key, e.Lane)
		}
		w.failed[e.Lane], w.open[e.Lane] = true, false
	}
}

// Whatever fails: members that failed are left alone and stay out of service, the rollout stops
// when more fail than the budget allows, enough members serve at every moment, and as long as
// both rules allow it, all others are done. After the causes are fixed, the next run completes
// the rollout.
func TestRandomFailuresWithinABudget(t *testing.T) {
	went, stopped, refused := 0, 0, 0
	runs := sample.Size(80, 400)
	for seed := range int64(runs) {
		rnd := rand.New(rand.NewSource(seed))
		f := fleet{n: 2 + rnd.Intn(9), value: "1", fail: map[string]string{}}
		f.size = 1 + rnd.Intn(f.n)
		f.need = f.n - f.size
		if rnd.Intn(2) == 0 {
			f.need = rnd.Intn(f.n - f.size + 1)
		}
		d, lanes := f.desired()
		w := NewWorld(lanes...)
		MustWalk(t, MustMake(t, d, w, Options{}), w)
		f.value = "2"
		if rnd.Intn(5) > 0 {
			n := rnd.Intn(4)
			f.budget = &n
		}
		w.Lose = map[string]bool{}
		for _, l := range lanes {
			switch rnd.Intn(9) {
			case 0:
				f.fail[l] = []string{"file", "svc", "gate", "other"}[rnd.Intn(4)]
			case 1:
				w.Lose[l] = rnd.Intn(2) == 0
			case 2:
				w.Down[l] = rnd.Intn(3) == 0
			}
			if !w.Down[l] {
				delete(w.Down, l)
			}
			if !w.Lose[l] {
				delete(w.Lose, l)
			}
		}
		d, _ = f.desired()
		p, ds := planner.Make(context.Background(), d, w, Options{AllowUnreachable: true})
		if f.budget != nil && len(w.Down) > *f.budget && len(w.Down) < f.n {
			if !slices.ContainsFunc(ds, func(x diag.Diagnostic) bool { return x.Kind == diag.Refused }) {
				t.Fatalf("seed %d: %d are lost of %d that may fail, and the plan is not refused", seed, len(w.Down), *f.budget)
			}
			continue
		}
		if ds.HasErrors() {
			continue // too few serve for this order
		}
		w.Log = nil
		see := watch(t, f, lanes, w.Down)
		r, ds := apply.Walk(context.Background(), p, w, apply.Options{Events: see.event, Parallelism: 1 + rnd.Intn(4)})
		isRefused := slices.ContainsFunc(ds, func(x diag.Diagnostic) bool { return x.Kind == diag.Refused })
		over := len(see.failed) > 0 && (f.budget == nil || len(w.Down)+len(see.failed) > *f.budget)
		all := len(see.done)+len(see.failed)+len(w.Down) == f.n
		switch {
		case isRefused:
			refused++
			if all {
				t.Fatalf("seed %d: refused, and all are done", seed)
			}
		case over:
			stopped++
		case !all:
			t.Fatalf("seed %d: %+v: only %v are done, %v failed: %v", seed, f, see.done, see.failed, ds)
		case len(see.failed) > 0:
			went++
		}
		if got := r.Done + r.Failed + r.Skipped; r.Stopped || got != see.total(p) {
			t.Fatalf("seed %d: %d of %d items are accounted for: %+v %v", seed, got, see.total(p), r, ds)
		}
		for l := range see.failed {
			if slices.Contains(w.Log, l+":gate:back:"+l+"=passed") {
				t.Fatalf("seed %d: %s failed and is in service: %v", seed, l, w.Log)
			}
			if vals := w.Lanes[l].Values; f.fail[l] == "svc" && vals["file"+l] != "1" {
				t.Fatalf("seed %d: %s was not put back: %v", seed, l, vals)
			}
		}
		f.fail, w.Lose, w.Down = nil, nil, map[string]bool{}
		d, _ = f.desired()
		MustWalk(t, MustMake(t, d, w, Options{}), w)
		if again := MustMake(t, d, w, Options{}); !again.NothingToDo() {
			t.Fatalf("seed %d: not settled", seed)
		}
	}
	if went < runs/20 || stopped < runs/20 || refused < runs/80 {
		t.Errorf("%d rollouts went on after a failure, %d stopped, %d were refused: these tests test too little", went, stopped, refused)
	}
}

// total counts what a plan has to do.
func (w *watcher) total(p *planner.Plan) int {
	n := 0
	for _, it := range p.Items {
		if it.Change.IsChange() || it.Change.Action == Wait {
			n++
		}
	}
	return n
}

// One of six fails: the rollout goes on with the others, and the message gives the numbers.
func TestRolloutGoesOnWithinItsBudget(t *testing.T) {
	for _, c := range []struct {
		budget        *int
		size, need    int
		fail          map[string]string
		done          string
		said, summary string
	}{
		{nil, 2, 4, map[string]string{"m1": "gate"}, "m2", "", "Change failed"},
		{new(0), 2, 4, map[string]string{"m1": "gate"}, "m2", "none of its members may fail in one run, and 1 did (m1)", "Change failed"},
		{new(1), 2, 4, map[string]string{"m1": "gate"}, "m2 m3 m4 m5 m6", "continues without it: 1 of its members may fail in one run, and 1 did (m1)", "Change failed"},
		{new(1), 1, 4, map[string]string{"m1": "gate", "m3": "svc"}, "m2", "stops here: 1 of its members may fail in one run, and 2 did (m1, m3)", "Change failed"},
		{new(3), 1, 5, map[string]string{"m1": "gate"}, "", "m1 failed in this run, so 5 of 6 serve, and available agents needs 5", "Rollout stopped"},
		{new(3), 1, 4, map[string]string{"m1": "gate", "m2": "other"}, "", "m1, m2 failed in this run, so 4 of 6 serve", "Rollout stopped"},
	} {
		f := fleet{n: 6, size: c.size, need: c.need, budget: c.budget, value: "1"}
		d, lanes := f.desired()
		w := NewWorld(lanes...)
		MustWalk(t, MustMake(t, d, w, Options{}), w)
		f.value, f.fail = "2", c.fail
		d, _ = f.desired()
		w.Log = nil
		_, ds := apply.Walk(context.Background(), MustMake(t, d, w, Options{}), w, apply.Options{})
		var done []string
		for _, l := range lanes {
			if slices.Contains(w.Log, l+":gate:back:"+l+"=passed") {
				done = append(done, l)
			}
		}
		if got := strings.Join(done, " "); got != c.done {
			t.Errorf("%v: done are %q, want %q", c.fail, got, c.done)
		}
		if last := ds[len(ds)-1]; last.Summary != c.summary || !strings.Contains(last.Detail, c.said) {
			t.Errorf("%v: %v", c.fail, ds)
		}
	}
}

// If all remaining members are needed, a plan that changes them is refused, however many are
// lost.
func TestLostMembersLeaveNoRoom(t *testing.T) {
	for lost := range 4 {
		f := fleet{n: 6, size: 1, need: 5, value: "1"}
		d, lanes := f.desired()
		w := NewWorld(lanes...)
		MustWalk(t, MustMake(t, d, w, Options{}), w)
		for _, l := range lanes[:lost] {
			w.Down[l] = true
		}
		f.value = "2"
		d, _ = f.desired()
		_, ds := planner.Make(context.Background(), d, w, Options{AllowUnreachable: true})
		refused := slices.ContainsFunc(ds, func(x diag.Diagnostic) bool { return x.Kind == diag.Refused })
		if refused != (lost > 0) {
			t.Errorf("%d of 6 lost, 5 are needed: refused is %v: %v", lost, refused, ds)
		}
	}
}

// A member that was put back passes its gate, and stays out of service.
func TestPutBackDoesNotReturn(t *testing.T) {
	f := fleet{n: 3, size: 1, need: 2, value: "1"}
	d, lanes := f.desired()
	w := NewWorld(lanes...)
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	f.value, f.fail = "2", map[string]string{"m1": "svc"}
	d, _ = f.desired()
	w.Log = nil
	r, ds := apply.Walk(context.Background(), MustMake(t, d, w, Options{}), w, apply.Options{})
	if fmt.Sprint(r.PutBack) != "[m1]" || !strings.Contains(ds[0].Detail, "stays out of service") {
		t.Fatalf("%+v %v", r, ds)
	}
	if !slices.Contains(w.Log, "m1:gate:m1=passed") || slices.Contains(w.Log, "m1:gate:back:m1=passed") {
		t.Errorf("did %v", w.Log)
	}
}

// A drained manager votes, so its group counts it as serving.
func TestRestoredMemberThatServesMayBeDrained(t *testing.T) {
	f := fleet{n: 3, size: 1, need: 2, value: "1"}
	d, lanes := f.desired()
	w := NewWorld(lanes...)
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	f.value, f.fail = "2", map[string]string{"m1": "svc"}
	d, _ = f.desired()
	d.Groups[0].Ask = func(string) []Query { return nil }
	d.Groups[0].Health = ServesIf(func(Facts) bool { return true })
	_, ds := apply.Walk(context.Background(), MustMake(t, d, w, Options{}), w, apply.Options{})
	if len(ds) == 0 || !strings.Contains(ds[0].Detail, "it stays drained") {
		t.Errorf("got %v", ds)
	}
}

// Between two batches nothing is begun for the time asked for; there is no pause
// before the first and after the last one, and a stop ends it.
func TestPauseBetweenBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fleet{n: 5, size: 2, need: 3, value: "1", budget: new(1)}
		d, lanes := f.desired()
		w := NewWorld(lanes...)
		MustWalk(t, MustMake(t, d, w, Options{}), w)
		f.value, f.pause, f.fail = "2", 2*time.Minute, map[string]string{"m2": "gate"}
		d, _ = f.desired()
		p := MustMake(t, d, w, Options{})
		if p.Timeline[0].Seconds != 0 || p.Timeline[1].Seconds != 120 || p.Timeline[2].Groups[0].Pause != 120 {
			t.Errorf("%+v", p.Timeline)
		}
		began := time.Now()
		at := map[string]time.Duration{}
		_, _ = apply.Walk(context.Background(), p, w, apply.Options{Events: func(e Event) {
			if _, ok := at[e.Lane]; !ok && e.Type == ApplyStart {
				at[e.Lane] = time.Since(began)
			}
			if e.Type == PauseStart {
				// The ledger was written before the pause, so that another run can continue if
				// this one is killed in it.
				time.AfterFunc(time.Second, func() {
					m1 := w.Lanes["m1"]
					m1.Mutex.Lock()
					defer m1.Mutex.Unlock()
					if l, err := ledger.Parse(m1.Ledger); err != nil || l.Owned["thing.filem1"].Applying {
						t.Errorf("%v %+v", err, l)
					}
				})
			}
		}})
		for lane, want := range map[string]time.Duration{"m1": 0, "m2": 0, "m3": 2 * time.Minute, "m4": 2 * time.Minute, "m5": 4 * time.Minute} {
			if got := at[lane].Round(10 * time.Second); got != want {
				t.Errorf("%s is begun after %s, want %s", lane, got, want)
			}
		}
		if all := time.Since(began).Round(10 * time.Second); all != 4*time.Minute {
			t.Errorf("it took %s", all)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		f := fleet{n: 2, size: 1, need: 1, value: "1"}
		d, lanes := f.desired()
		w := NewWorld(lanes...)
		MustWalk(t, MustMake(t, d, w, Options{}), w)
		f.value, f.pause = "2", time.Hour
		d, _ = f.desired()
		p := MustMake(t, d, w, Options{})
		stop := make(chan struct{})
		time.AfterFunc(time.Minute, func() { close(stop) })
		began := time.Now()
		r, ds := apply.Walk(context.Background(), p, w, apply.Options{Stop: stop})
		if took := time.Since(began); took != time.Minute || !r.Stopped || r.Skipped != 5 || ds[0].Kind != diag.Interrupted {
			t.Errorf("after %s: %+v %v", took, r, ds)
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		w.Lanes["m2"].Values["filem2"], w.Lanes["m1"].Values["filem1"] = "0", "0"
		if r, ds = apply.Walk(ctx, MustMake(t, d, w, Options{}), w, apply.Options{}); !r.Stopped || !ds.HasErrors() {
			t.Errorf("%+v %v", r, ds)
		}
	})
}

// A member that is lost while others are worked on is noticed before the next batch: the group
// may not tolerate another loss. A member that was only slow to answer doesn't count as lost.
func TestLostMeanwhile(t *testing.T) {
	for _, c := range []struct {
		lost string
		back time.Duration // after which it serves again, 0 for never
		done string
		stop bool
	}{
		{"m5", 0, "m1", true}, {"m5", 2 * time.Second, "m1 m2 m3 m4 m5", false}, {"", 0, "m1 m2 m3 m4 m5", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := fleet{n: 5, size: 1, need: 4, value: "1"}
			build := func() *Desired {
				d, _ := f.desired()
				d.Groups[0].Ask = func(lane string) []Query { return []Query{Get{Name: "svc" + lane}} }
				return d
			}
			_, lanes := f.desired()
			w := NewWorld(lanes...)
			MustWalk(t, MustMake(t, build(), w, Options{}), w)
			f.value = "2"
			p := MustMake(t, build(), w, Options{})
			w.Log = nil
			put := func(v string) {
				l := w.Lanes[c.lost]
				l.Mutex.Lock()
				defer l.Mutex.Unlock()
				l.Values["svc"+c.lost] = v
			}
			_, ds := apply.Walk(context.Background(), p, w, apply.Options{Events: func(e Event) {
				if c.lost != "" && e.Type == ApplyStart && e.Lane == "m1" && strings.HasPrefix(string(e.Addr), "thing.file") {
					put("off")
					if c.back > 0 {
						time.AfterFunc(c.back, func() { put("on") })
					}
				}
			}})
			var done []string
			for _, l := range lanes {
				if slices.Contains(w.Log, l+":gate:back:"+l+"=passed") {
					done = append(done, l)
				}
			}
			if got := strings.Join(done, " "); got != c.done {
				t.Errorf("%+v: done are %q", c, got)
			}
			if ds.HasErrors() != c.stop || c.stop && (ds[0].Kind != diag.Refused || !strings.Contains(ds[0].Detail, "m5 no longer serves, so 4 of 5 serve")) {
				t.Errorf("%+v: %v", c, ds)
			}
			// Settled ledgers would forget the hosts that have yet to leave.
			if l, _ := ledger.Parse(w.Lanes["m1"].Ledger); l.Unsettled != c.stop {
				t.Errorf("%+v: the ledger is unsettled: %v", c, l.Unsettled)
			}
		})
	}
}

// ineffective differs from its declaration even after its change.
type ineffective struct{ Thing }

func (i ineffective) Diff(in Input) Change {
	in.Facts = Facts{i.Name: "other"}
	return i.Thing.Diff(in)
}

func TestFailureAfterAnUnverifiedItemIsReported(t *testing.T) {
	network := NewThing("a", "network", "1")
	network.Spec = ineffective{Thing{Name: "network", Value: "1"}}
	app := NewThing("a", "app", "1", network.Key())
	app.Spec = Thing{Name: "app", Value: "1", Fail: true}
	w := NewWorld("a")
	p := MustMake(t, Declare(network, app, NewThing("a", "route", "1", app.Key())), w, Options{})

	result, ds := apply.Walk(t.Context(), p, w, apply.Options{})
	if result.Failed != 2 || result.Skipped != 1 {
		t.Errorf("%d failed, and %d weren't started: %v", result.Failed, result.Skipped, ds)
	}
}
