package apptest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers/app"
)

// watched is a suite that looks at both platforms after every operation, and can lose the host then.
type watched struct {
	*suite
	memory *Memory
	// writes is how many batches and operations may still run; negative for all. least and most count the platforms with tasks.
	writes, least, most int
}

func newWatched(t *testing.T, more string) *watched {
	w := &watched{writes: -1, suite: &suite{T: t, Target: NewMemory(), dir: t.TempDir(),
		kind: app.Apps, owner: "a", platform: "memory.one", name: "x", version: "one", instances: 2, more: more}}
	connect := w.Connect
	w.Connect = func(res *eval.Result) Hosts {
		h := connect(res)
		w.memory = h.(memoryHost).Memory
		return watchedHost{h, w}
	}
	w.apply("create")
	w.least, w.most = 1, 1
	return w
}

func (w *watched) on(platform string) (ids []string) {
	for _, t := range w.memory.records[query{platform, app.Apps, "x"}].running() {
		ids = append(ids, t.ID)
	}
	return ids
}

func (w *watched) counts(one, two int) {
	w.Helper()
	if a, b := w.on("memory.one"), w.on("memory.two"); len(a) != one || len(b) != two {
		w.Fatalf("the tasks are %q and %q, want %d and %d", a, b, one, two)
	}
}

type watchedHost struct {
	Hosts
	w *watched
}

func (h watchedHost) Open(ctx context.Context, name string) (plan.Lane, error) {
	l, err := h.Hosts.Open(ctx, name)
	return watchedLane{l, h.w}, err
}

type watchedLane struct {
	plan.Lane
	w *watched
}

func (l watchedLane) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	w, steps := l.w, slices.Clone(b.Steps)
	b.Steps = steps
	for i := range steps {
		steps[i].Ops = slices.Clone(steps[i].Ops)
		for j, op := range steps[i].Ops {
			o := op.(operation)
			steps[i].Ops[j] = operation{o.query, func(r *record) error {
				if w.writes == 0 {
					return errors.New("killed")
				}
				err := o.do(r)
				w.memory.records[o.query], w.writes = *r, w.writes-1
				n := min(1, len(w.on("memory.one"))) + min(1, len(w.on("memory.two")))
				w.least, w.most = min(w.least, n), max(w.most, n)
				return err
			}}
		}
	}
	if w.writes == 0 {
		return nil, errors.New("killed")
	}
	w.writes--
	out, err := l.Lane.Run(ctx, b, on)
	if w.writes == 0 {
		return nil, errors.New("killed")
	}
	return out, err
}

func moveTo(platform string, percent int) string {
	return fmt.Sprintf("move {\n to = %s\n traffic = \"%d%%\"\n}", platform, percent)
}

// No step of a move touches the tasks of a side that stays.
func TestShares(t *testing.T) {
	w := newWatched(t, "\n")
	first := w.on("memory.one")
	w.more = moveTo("memory.two", 10)
	w.contains(fmt.Sprint(w.apply("create").Items[1].Change.Why), "10% of the traffic")
	w.counts(2, 2)
	w.more = "\n"
	w.apply("delete")
	w.counts(2, 0)
	w.more = moveTo("memory.two", 50)
	w.apply("create")
	second := w.on("memory.two")
	w.more = moveTo("memory.two", 100)
	w.apply("")
	w.platform, w.more = "memory.two", moveTo("memory.one", 0) // the sides change places
	w.apply("")
	if !slices.Equal(first, w.on("memory.one")) {
		t.Errorf("the tasks %q were replaced", first)
	}
	w.more = "\n"
	w.apply("delete")
	if w.counts(0, 2); !slices.Equal(second, w.on("memory.two")) || w.least != 1 {
		t.Errorf("the tasks %q were replaced, or none ran", second)
	}
}

// A run that ends after any write is finished by the next one, in either direction.
func TestKilledMoves(t *testing.T) {
	const exclusive = "overlap = false"
	for name, c := range map[string]struct {
		before, platform, after string
		one, two, least         int
	}{
		"directly":   {"\n", "memory.two", "\n", 0, 2, 1},
		"beginning":  {"\n", "memory.one", moveTo("memory.two", 10), 2, 2, 1},
		"end":        {moveTo("memory.two", 100), "memory.two", "\n", 0, 2, 1},
		"back":       {moveTo("memory.two", 50), "memory.one", "\n", 2, 0, 1},
		"no overlap": {exclusive, "memory.two", exclusive, 0, 2, 0},
	} {
		for n := 0; n < 16; n += sample.Stride(5) {
			undo := n%2 == 1
			t.Run(fmt.Sprint(name, " ", n), func(t *testing.T) {
				w := newWatched(t, "\n")
				w.more = c.before
				w.try(options{})
				one, two := len(w.on("memory.one")), len(w.on("memory.two"))
				w.least, w.most, w.platform, w.more, w.writes = 1, 1, c.platform, c.after, n/2
				w.try(options{})
				if w.writes = -1; undo {
					w.platform, w.more = "memory.one", c.before
				} else {
					one, two = c.one, c.two
				}
				if r := w.try(options{}); r.ds.HasErrors() {
					t.Fatal(r.text())
				}
				w.apply("")
				if w.counts(one, two); w.least < c.least || c.after == exclusive && w.most > 1 {
					t.Errorf("it ran on %d to %d platforms", w.least, w.most)
				}
			})
		}
	}
}

func TestNoOverlap(t *testing.T) {
	w := newWatched(t, "overlap = false")
	w.platform = "memory.two"
	w.fails(options{Targets: []string{"app.x"}}, "must never run twice")
	w.contains(fmt.Sprint(w.apply("delete create").Items[0].Change.Downtime), "no task runs")
	w.must("", options{Rollback: true, planOnly: true})
}

// An app without data may move with -target. The old one runs until a whole plan removes it.
func TestTargetedMove(t *testing.T) {
	w := newWatched(t, "\n")
	w.platform = "memory.two"
	w.must("create", options{Options: targeted})
	w.counts(2, 2)
	w.apply("delete")
	w.counts(0, 2)
}

// The side that stays must be healthy before the other one ends.
func TestBackToABrokenSide(t *testing.T) {
	w := newWatched(t, "\n")
	w.more = moveTo("memory.two", 100)
	w.apply("create")
	w.version, w.more = "broken", "\n"
	w.fails(options{}, "err-broken")
	w.counts(2, 2)
}

// An app that existed before clusterform stays when its block goes, but not when it moves.
func TestAdoptedAppMoves(t *testing.T) {
	w := newWatched(t, "\n")
	clear(w.memory.ledgers)
	w.apply("")
	w.platform = "memory.two"
	w.apply("create delete")
	w.counts(0, 2)
}

func TestOverrides(t *testing.T) {
	w := newWatched(t, "cpus = 1")
	w.more = "cpus = 1\nmove {\n to = memory.two\n instances = 1\n cpus = null\n env = { A = \"b\" }\n}"
	w.apply("create")
	r := w.memory.records[query{"memory.two", app.Apps, "x"}]
	if d := r.version(r.present); d.CPUs != 0 || d.Instances != 1 || len(d.Ports) != 1 {
		t.Errorf("%+v", d)
	}
}

// With -target, a job would run on both schedules.
func TestJobDoesNotMoveWithTarget(t *testing.T) {
	s := &suite{T: t, Target: NewMemory(), dir: t.TempDir(),
		kind: app.Jobs, owner: "a", platform: "memory.one", name: "x", version: "one"}
	s.apply("create")
	s.platform = "memory.two"
	s.fails(options{Targets: []string{"job.x"}}, "It replaces memory.one:x")
}
