package apply_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

// harmed is a fleet whose hosts stay ill once their kernel had the value 2, until it gets the value 3.
func harmed(t *testing.T) *examined {
	w := newExamined(t, 3)
	w.Then = func(l *FakeLane, done Set) {
		if done.Name == "kernel" && done.Value != "1" {
			l.Values["harm"] = done.Value
		}
	}
	w.ill = func(lane string, _ Facts) bool { return w.Lanes[lane].Values["harm"] == "2" }
	return w
}

// pending returns the hosts with pending checks.
func (w *examined) pending(t *testing.T) (hosts string) {
	for _, lane := range []string{"m1", "m2", "m3"} {
		if l, err := ledger.Parse(w.Lanes[lane].Ledger); err != nil {
			t.Fatal(err)
		} else if l.Checks != nil {
			hosts += lane
		}
	}
	return hosts
}

func TestRetriesHarmNoFurtherHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := harmed(t)
		for _, kernel := range []string{"2", "2", "2", "2", "1", "1"} { // then it is reverted
			w.kernel = kernel
			if ds := w.apply(t); !ds.HasErrors() || w.values("harm") != "2" || w.pending(t) != "m1" {
				t.Fatalf("harmed: %q, pending: %q: %v", w.values("harm"), w.pending(t), ds)
			}
		}
		w.kernel = "3"
		if ds := w.apply(t); ds.HasErrors() || w.values("kernel") != "333" || w.pending(t) != "" {
			t.Errorf("after the repair, the hosts have %s, and %q is pending: %v", w.values("kernel"), w.pending(t), ds)
		}
	})
}

func TestPendingChecksHoldOnlyTheSameChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := harmed(t)
		w.apply(t)
		w.value = "2"
		ds := w.apply(t)
		if w.values("fileHOST") != "222" || w.values("kernel") != "211" || !strings.Contains(ds.Error(), "on m2, m3") {
			t.Errorf("the files are %s, the kernels %s: %v", w.values("fileHOST"), w.values("kernel"), ds)
		}
	})
}

func TestNextRunFinishesTheChecksOfAKilledOne(t *testing.T) {
	for harms, kernels := range map[bool]string{true: "211", false: "222"} {
		synctest.Test(t, func(t *testing.T) {
			w := harmed(t)
			ctx, kill := context.WithTimeout(t.Context(), time.Second)
			defer kill()
			apply.Walk(ctx, w.plan(t), w.FakeWorld, apply.Options{})
			if w.pending(t) != "m1" {
				t.Fatalf("%q is pending", w.pending(t))
			}
			if !harms {
				w.ill = func(string, Facts) bool { return false }
			}
			if ds := w.apply(t); ds.HasErrors() != harms || w.values("kernel") != kernels {
				t.Errorf("harms %t: the hosts have %s: %v", harms, w.values("kernel"), ds)
			}
		})
	}
}

func TestPendingChecksEnd(t *testing.T) {
	for name, edit := range map[string]func(*Desired){
		"gate = false": eachKernel(func(r *Resource) { r.Ungated = true }),
		"not declared": func(d *Desired) {
			d.Examiner = func(*Desired, map[string][]Claim) Examiner {
				return func(Reader, []string) []Report { return nil }
			}
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := harmed(t)
			w.apply(t)
			w.edit = edit
			if ds := w.apply(t); ds.HasErrors() || w.values("kernel") != "222" || w.pending(t) != "" {
				t.Errorf("%s: the hosts have %s, and %q is pending: %v", name, w.values("kernel"), w.pending(t), ds)
			}
		})
	}
}

func TestRestoredHostHasNoPendingChecksAndGoesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newExamined(t, 3)
		w.ill = func(lane string, f Facts) bool { return lane == "m3" && f["kernel"] == "2" }
		w.edit = func(d *Desired) { d.Groups[0].Together = true }
		w.apply(t)
		w.kernel = "3"
		if first := w.plan(t).Stages[0].Batches[0]; w.pending(t) != "" || first[0] != "m3" {
			t.Errorf("%q is pending, and %v goes first", w.pending(t), first)
		}
	})
}

func TestQuorumGetsTimeToNoticeUnlessItIsTested(t *testing.T) {
	for tested, least := range map[bool]time.Duration{false: 20 * time.Second, true: 0} {
		synctest.Test(t, func(t *testing.T) {
			w := newExamined(t, 3)
			w.edit = func(d *Desired) {
				if d.Groups[0].Together = true; tested {
					d.Groups[0].Test = func(string, Input) []Operation { return []Operation{Set{Name: "write"}} }
				}
			}
			began := time.Now()
			if ds := w.apply(t); ds.HasErrors() || time.Since(began) != least {
				t.Errorf("tested %t: it took %v: %v", tested, time.Since(began), ds)
			}
		})
	}
}

func TestRestartsCountTheMembersThatAreDown(t *testing.T) {
	for name, c := range map[string]struct {
		risk                 Level
		reaches, unreachable bool
		says, first          string
	}{
		"a restart":                           {Restart, false, true, "Rollout would break a group", ""},
		"no restart":                          {Safe, false, true, "Quorum has no margin", "m1"},
		"a restart and a repair":              {Restart, false, false, "", "m3"},
		"a restart of members":                {Restart, true, true, "Rollout would break a group", ""},
		"a restart of members after a repair": {Restart, true, false, "", "m3"},
	} {
		w := newExamined(t, 3)
		d, _ := w.desired()
		d.Groups[0].Together = true
		d.Examiner = func(*Desired, map[string][]Claim) Examiner { return nil }
		d.Disturbs = func(*Inquiry, Planned, Claim) bool { return c.reaches }
		for _, lane := range []string{"m1", "m2"} {
			r := NewThing(lane, "kernel", "2")
			r.Spec = Thing{Name: "kernel", Value: "2", Risk: c.risk}
			d.Resources = append(d.Resources, r)
		}
		w.Lanes["m3"].Values["svcm3"], w.Down = "off", map[string]bool{"m3": c.unreachable}
		p, ds := planner.Make(t.Context(), d, w.FakeWorld, Options{AllowUnreachable: true, Allow: []string{AllowTakeover}})
		var said string
		for _, d := range ds {
			said += d.Summary
		}
		if !strings.Contains(said, c.says) || ds.HasErrors() != (c.first == "") ||
			c.first != "" && strings.Join(p.Timeline[0].Lanes, "") != c.first {
			t.Errorf("%s: %v begins: %v", name, p.Timeline, ds)
		}
	}
}

// overtaken is a world whose lanes lose their locks after the first change.
type overtaken struct{ *FakeWorld }

type overtakenLane struct{ *FakeLane }

func (w overtaken) Open(_ context.Context, name string) (Lane, error) {
	return overtakenLane{w.Lanes[name]}, nil
}

func (l overtakenLane) Read(ctx context.Context, qs []Query) (Reading, error) {
	if l.Values["kernel"] == "2" {
		return Reading{}, &OvertakenError{Lane: l.Name, Holder: Holder{Who: "ann", Host: "desk", Run: "other"}}
	}
	return l.FakeLane.Read(ctx, qs)
}

func TestOvertakenRunEndsWithOneError(t *testing.T) {
	w := newExamined(t, 3)
	_, ds := apply.Walk(t.Context(), w.plan(t), overtaken{w.FakeWorld}, apply.Options{})
	if len(ds) != 1 || !strings.Contains(ds[0].Detail, "ann@desk took the lock") || w.values("kernel") != "211" {
		t.Errorf("the hosts have %s: %v", w.values("kernel"), ds)
	}
}

func TestLateHarmIsRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := harmed(t)
		w.ill = func(lane string, _ Facts) bool { return lane == "m1" && w.values("harm") == "222" }
		if ds := w.apply(t); !ds.HasErrors() || !strings.Contains(w.pending(t), "m1") {
			t.Errorf("%q is pending: %v", w.pending(t), ds)
		}
	})
}
