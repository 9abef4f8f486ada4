package apply_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
)

// examined is a serving fleet with a kernel setting on each host. A host has a finding while ill says so.
type examined struct {
	fleet
	*FakeWorld
	kernel string
	ill    func(lane string, f Facts) bool
	edit   func(*Desired)
}

func newExamined(t *testing.T, n int) *examined {
	w := &examined{n: n, size: n, value: "1", kernel: "1", edit: func(*Desired) {},
		ill: func(string, Facts) bool { return false }}
	_, lanes := w.desired()
	w.FakeWorld = NewWorld(lanes...)
	first := w.plan(t)
	if len(first.Stages) > 0 {
		t.Error("a first installation has stages")
	}
	MustWalk(t, first, w.FakeWorld)
	w.kernel, w.size, w.need, w.Log = "2", 1, n-1, nil
	return w
}

func (w *examined) plan(t *testing.T) *planner.Plan {
	d, lanes := w.desired()
	asked := map[string][]Query{}
	for _, lane := range lanes {
		r := NewThing(lane, "kernel", w.kernel)
		r.In, d.Resources = []string{"kernels"}, append(d.Resources, r)
		asked[lane] = []Query{Get{Name: "kernel"}, Get{Name: "file" + lane}}
	}
	d.Groups[0].Ask = func(lane string) []Query { return []Query{Get{Name: "svc" + lane}} }
	d.Examiner = func(*Desired, map[string][]Claim) Examiner {
		return func(read Reader, _ []string) (out []Report) {
			facts := read(asked)
			for _, lane := range lanes {
				r := Report{Kind: "agent", Name: lane, Host: lane}
				if w.ill(lane, facts[lane]) {
					r.Findings = []Finding{{Problem: "it is ill at " + time.Now().String(), Remedy: "Mend it"}}
				}
				out = append(out, r)
			}
			return out
		}
	}
	w.edit(d)
	return MustMake(t, d, w.FakeWorld, Options{})
}

func (w *examined) apply(t *testing.T) diag.List {
	_, ds := apply.Walk(t.Context(), w.plan(t), w.FakeWorld, apply.Options{Holder: Holder{Run: "two"}})
	return ds
}

// values joins those of all hosts. HOST in the name stands for each.
func (w *examined) values(name string) (all string) {
	for i := range w.n {
		lane := fmt.Sprint("m", i+1)
		l := w.Lanes[lane]
		l.Mutex.Lock() // an examiner calls this while other lanes run
		all += l.Values[strings.ReplaceAll(name, "HOST", lane)]
		l.Mutex.Unlock()
	}
	return all
}

func eachKernel(edit func(*Resource)) func(*Desired) {
	return func(d *Desired) {
		for _, r := range d.Resources {
			if r.Addr == "thing.kernel" {
				edit(r)
			}
		}
	}
}

func TestBatchesOfHosts(t *testing.T) {
	restarts := eachKernel(func(r *Resource) { r.Spec = Thing{Name: "kernel", Value: "2", Risk: Restart} })
	for name, c := range map[string]struct {
		n, need int
		edit    func(*Desired)
		sizes   []int
	}{
		"doubling": {1000, 999, func(*Desired) {}, []int{1, 2, 4, 8, 16, 32, 64, 128, 256, 489}},
		"a quorum": {3, 2, func(d *Desired) { d.Groups[0].Together = true }, []int{1, 1, 1}},
		"restarts": {7, 5, restarts, []int{1, 2, 2, 2}},
		"a new service with a rollout": {3, 2, func(d *Desired) {
			eachKernel(func(r *Resource) { r.Group = "service" })(d)
			d.Groups = append(d.Groups, &Group{Name: "service", Size: 3, Decide: FixedRule(2, OneByOne)})
		}, []int{1, 1, 1}},
		"opted out": {3, 2, eachKernel(func(r *Resource) { r.Ungated = true }), []int{3}},
	} {
		w := newExamined(t, c.n)
		w.need, w.edit = c.need, c.edit
		var sizes []int
		for _, step := range w.plan(t).Timeline {
			sizes = append(sizes, len(step.Lanes))
		}
		if !slices.Equal(sizes, c.sizes) {
			t.Errorf("%s: got batches of %v", name, sizes)
		}
	}
}

func TestOnlyNewAndLastingFindingsStopARun(t *testing.T) {
	changed := func(f Facts) bool { return f["kernel"] == "2" }
	var began time.Time
	for name, c := range map[string]struct {
		ill           func(string, Facts) bool
		kernels, says string
	}{
		"everywhere": {func(_ string, f Facts) bool { return changed(f) }, "1111", "m1 was restored"},
		"last host":  {func(l string, f Facts) bool { return l == "m4" && changed(f) }, "2221", "stays on m1, m2, m3"},
		"ill before": {func(l string, _ Facts) bool { return l == "m1" }, "2222", ""},
		"passing": {func(_ string, f Facts) bool { return changed(f) && time.Since(began) < 5*time.Second },
			"2222", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newExamined(t, 4)
			w.ill, began = c.ill, time.Now()
			ds := w.apply(t)
			if w.values("kernel") != c.kernels || ds.HasErrors() != (c.says != "") ||
				!strings.Contains(ds.Error(), c.says) {
				t.Errorf("%s: the hosts have %s: %v", name, w.values("kernel"), ds)
			}
		})
	}
}

func TestFindingStopsTheRolloutOfMembers(t *testing.T) {
	for lane, files := range map[string]string{"m1": "111", "m3": "221"} {
		synctest.Test(t, func(t *testing.T) {
			w := newExamined(t, 3)
			w.kernel, w.value = "1", "2"
			w.ill = func(_ string, f Facts) bool { return f["file"+lane] == "2" }
			if ds := w.apply(t); w.values("fileHOST") != files || !strings.Contains(ds.Error(), "it is ill") {
				t.Errorf("%s: the files are %s: %v", lane, w.values("fileHOST"), ds)
			}
		})
	}
}

// needsPeers is a gate whose member only works once the others have changed too.
type needsPeers struct{ Spec }

func (n needsPeers) Diff(in Input) Change {
	c := n.Spec.Diff(in)
	c.NeedsPeers = true
	return c
}

func TestMemberThatNeedsItsPeersIsJudgedAfterThem(t *testing.T) {
	for recovers, files := range map[bool]string{true: "222", false: "122"} {
		synctest.Test(t, func(t *testing.T) {
			w := newExamined(t, 3)
			w.kernel, w.value = "1", "2"
			w.edit = func(d *Desired) {
				for _, r := range d.Resources {
					if r.Addr == "thing.gatem1" {
						r.Spec = needsPeers{r.Spec}
					}
				}
			}
			w.ill = func(_ string, f Facts) bool {
				return f["filem1"] == "2" && !(recovers && w.values("fileHOST") == "222")
			}
			if ds := w.apply(t); w.values("fileHOST") != files || ds.HasErrors() == recovers {
				t.Errorf("recovers %t: the files are %s: %v", recovers, w.values("fileHOST"), ds)
			}
		})
	}
}

// Otherwise a late finding would leave all changed members drained.
func TestRestoredMembersReturnToService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newExamined(t, 3)
		w.kernel, w.value = "1", "2"
		w.ill = func(string, Facts) bool { return w.values("fileHOST") == "222" }
		ds := w.apply(t)
		if w.values("fileHOST") != "111" || strings.Contains(ds.Error(), "stays") {
			t.Errorf("the files are %s: %v", w.values("fileHOST"), ds)
		}
		returns := slices.DeleteFunc(w.Log, func(line string) bool { return !strings.Contains(line, ":back:") })
		if len(returns) != 2*w.n {
			t.Errorf("each member must return after its change and after its restore: %v", returns)
		}
	})
}

func TestStagesKeepDependenciesAcrossHosts(t *testing.T) {
	w := newExamined(t, 3)
	w.value = "2"
	w.edit = func(d *Desired) {
		eachKernel(func(r *Resource) {
			if r.Lane == "m1" {
				r.Needs = []string{"thing.kernel@m3"}
			}
		})(d)
		d.Resources = append(d.Resources, NewThing("m1", "last", "2", "kernels", "thing.gatem3@m3"))
	}
	if ds := w.apply(t); ds.HasErrors() {
		t.Fatal(ds)
	}
	for _, pair := range [][2]string{{"m3:kernel=2", "m1:kernel=2"}, {"m3:gate:m3=passed", "m1:last=2"}} {
		if first := slices.Index(w.Log, pair[0]); first < 0 || first > slices.Index(w.Log, pair[1]) {
			t.Errorf("%s must come before %s: %v", pair[0], pair[1], w.Log)
		}
	}
}

func TestHostChangeIsNotRefusedWithoutAQuorum(t *testing.T) {
	w := newExamined(t, 3)
	w.edit = func(d *Desired) {
		d.Groups[0].Together = true
		d.Groups[0].Health = ServesIf(func(f Facts) bool { return f["svcm1"] != nil })
	}
	if ds := w.apply(t); ds.HasErrors() || w.values("kernel") != "222" {
		t.Errorf("the hosts have %s: %v", w.values("kernel"), ds)
	}
}

func TestMembersOfAQuorumGoBackInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatched(t, fleet{n: 3, size: 1, need: 2})
		w.dropsAt("m2", "m1 m2")
		d := w.declared()
		d.Groups[0].Together = true
		var events []EventType
		p := MustMake(t, d, w.FakeWorld, Options{})
		apply.Walk(t.Context(), p, w.FakeWorld, apply.Options{Events: func(e Event) {
			if e.Type == PuttingBack || e.Type == PutBack {
				events = append(events, e.Type)
			}
		}})
		if !slices.Equal(events, []EventType{PuttingBack, PutBack, PuttingBack, PutBack}) || w.files() != "111" {
			t.Errorf("the files are %s after %v", w.files(), events)
		}
	})
}

func TestWithoutALeaderAllChangedMembersGoBack(t *testing.T) {
	for leads, files := range map[bool]string{true: "221", false: "111"} {
		synctest.Test(t, func(t *testing.T) {
			w := newExamined(t, 3)
			w.kernel, w.value, w.fail = "1", "2", map[string]string{"m3": "svc"}
			w.edit = func(d *Desired) {
				own := d.Groups[0].Health
				d.Groups[0].Together, d.Groups[0].Health = true, func(in Input) Health {
					if h := own(in); leads || !h.Counts() {
						return h
					}
					return Health{State: Waits}
				}
			}
			if ds := w.apply(t); w.values("fileHOST") != files {
				t.Errorf("a leader: %t; the files are %s: %v", leads, w.values("fileHOST"), ds)
			}
		})
	}
}

func TestRestoreKeepsTheQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newExamined(t, 3)
		w.kernel, w.value = "1", "2"
		w.edit = func(d *Desired) { d.Groups[0].Together = true }
		w.ill = func(_ string, f Facts) bool {
			if f["filem1"] == "2" {
				w.Lanes["m3"].Values["svcm3"] = "off"
			}
			return f["filem1"] == "2"
		}
		if ds := w.apply(t); w.values("fileHOST") != "211" || !strings.Contains(ds.Error(), "would cost the quorum") {
			t.Errorf("the files are %s: %v", w.values("fileHOST"), ds)
		}
	})
}

func TestChecksGoOnAfterAToleratedFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newExamined(t, 4)
		w.kernel, w.value, w.need, w.budget = "1", "2", 0, new(1)
		w.ill = func(lane string, f Facts) bool { return f["file"+lane] == "2" }
		if ds := w.apply(t); w.values("fileHOST") != "1111" {
			t.Errorf("the files are %s: %v", w.values("fileHOST"), ds)
		}
	})
}

func TestStoppedRunStillChecksTheChangedHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, stop := newExamined(t, 3), make(chan struct{})
		w.ill = func(_ string, f Facts) bool { return f["kernel"] == "2" }
		w.Then = func(_ *FakeLane, done Set) {
			if done.Value == "2" {
				close(stop)
			}
		}
		_, ds := apply.Walk(t.Context(), w.plan(t), w.FakeWorld, apply.Options{Stop: stop})
		if w.values("kernel") != "111" {
			t.Errorf("the hosts have %s: %v", w.values("kernel"), ds)
		}
	})
}

func TestHarmThatOutlastsTheRestoreIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newExamined(t, 3)
		w.ill = func(lane string, _ Facts) bool { return w.Lanes[lane].Started["kernel"] > 1 }
		for _, want := range []string{"m1 is still worse than before: agent m1", "and fail now:"} {
			_, rest, _ := strings.Cut(w.apply(t).Error(), want)
			if !strings.Contains(rest, "Mend it") {
				t.Errorf("no remedy follows %q: %s", want, rest)
			}
		}
	})
}
