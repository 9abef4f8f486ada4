package simulated

import (
	"context"
	"fmt"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/sample"
)

// Trial is a change of a cluster that is carried out again and again, with a run
// that dies or a host that is lost at each of its operations.
type Trial struct {
	// Hosts are those before the change. They are not changed themselves.
	Hosts *Hosts
	// More are hosts that come with it.
	More []string
	// Desired is the configuration after the change.
	Desired *plan.Desired
	// Waits reports whether runs must wait for a lost host, because it must not come back after
	// they went on without it. May be nil.
	Waits func(host string) bool
	// Losses are the hosts that are lost at an operation, one trial each.
	Losses func(op int) []string
}

// every returns how many operations apart the disturbed ones are. In large clusters, only sample.Long disturbs
// all: a problem that needs a sixth or seventh member rarely depends on a single operation.
func (t Trial) every() int {
	if !sample.All() {
		return max(every, 11)
	}
	if len(t.Hosts.by)+len(t.More) > 5 && !sample.Long() {
		return max(every, 5)
	}
	return every
}

// Outcome is what came of a trial.
type Outcome struct {
	Refused string // why there is no plan, "" when there is one
	Broken  string // the promise that was broken, or what else went wrong
	Ops     int    // operations of an undisturbed run
	Runs    int
	// Kept counts runs without a lost host that went on safely, Waited those that
	// were refused until it came back.
	Kept, Waited int
}

// Run carries the change out in all ways.
func (t Trial) Run() Outcome {
	var out Outcome
	h := t.fresh()
	ds := t.once(h, false)
	out.Ops, out.Runs = h.Ops, 1
	switch {
	case h.Ops == 0 && ds.HasErrors():
		out.Refused = fmt.Sprint(ds)
		return out
	case ds.HasErrors():
		out.Broken = fmt.Sprintf("the run failed: %v\n  after %v", ds, h.Log)
	default:
		out.Broken = t.settled(h)
	}
	step := t.every()
	for op := 1 + len(h.by)%step; op <= out.Ops && out.Broken == ""; op += step {
		h := t.fresh()
		h.dieAt = op
		t.once(h, false)
		h.unlock()
		h.Log = append(h.Log, "KILLED")
		out.Runs += 2
		if ds := t.once(h, false); ds.HasErrors() {
			out.Broken = fmt.Sprintf("after a run that was killed: %v\n  after %v", ds, h.Log)
		} else {
			out.Broken = t.settled(h)
		}
		for _, lost := range t.Losses(op) {
			if out.Broken == "" {
				t.lose(&out, op, lost)
			}
		}
	}
	return out
}

// lose runs with a host that is lost at an operation, once more without it where
// that is safe, and again when it is back.
func (t Trial) lose(out *Outcome, op int, lost string) {
	h := t.fresh()
	h.loseAt, h.lose = op, lost
	t.once(h, false)
	h.unlock()
	if !h.by[lost].lost {
		return // all was done before
	}
	before := h.Ops
	if t.Waits == nil || !t.Waits(lost) {
		h.Sys.Without()
		t.once(h, true)
	}
	if h.Ops > before {
		out.Kept++
	} else {
		out.Waited++
	}
	h.unlock()
	h.back(lost)
	h.Log = append(h.Log, "BACK "+lost)
	var ds diag.List
	for range 3 {
		out.Runs++
		if ds = t.once(h, false); !ds.HasErrors() {
			break
		}
	}
	out.Runs += 2
	if ds.HasErrors() {
		out.Broken = fmt.Sprintf("after a host was lost: %v\n  after %v", ds, h.Log)
		return
	}
	out.Broken = t.settled(h)
}

func (t Trial) fresh() *Hosts { return t.Hosts.Clone(t.More...) }

// once makes a plan and walks it.
func (t Trial) once(h *Hosts, without bool) diag.List {
	p, ds := planner.Make(context.Background(), t.Desired, h, plan.Options{AllowUnreachable: without})
	if ds.HasErrors() {
		return ds
	}
	_, ds = apply.Walk(context.Background(), p, h, apply.Options{Events: h.event})
	return ds
}

// settled says what is not as it should be when all is done.
func (t Trial) settled(h *Hosts) string {
	if h.Broken != "" {
		return h.Broken
	}
	d := t.Desired
	p, ds := planner.Make(context.Background(), d, h, plan.Options{})
	if ds.HasErrors() || !p.NothingToDo() {
		return fmt.Sprintf("it is not done: %v\n  after %v", ds, h.Log)
	}
	for n := range d.Members {
		if !h.Sys.Well(n) {
			return fmt.Sprintf("%s is not well\n  after %v", n, h.Log)
		}
	}
	if text := h.Sys.Done(); text != "" {
		return fmt.Sprintf("%s\n  after %v", text, h.Log)
	}
	return ""
}

// Up sets up a configuration on empty hosts.
func Up(sys System, d *plan.Desired) (*Hosts, error) {
	h := NewHosts(sys)
	for n := range d.Members {
		h.by[n] = &host{}
	}
	t := Trial{Hosts: h, Desired: d}
	if ds := t.once(h, false); ds.HasErrors() || h.Broken != "" {
		return nil, fmt.Errorf("%v %s", ds, h.Broken)
	}
	h.Ops, h.Log = 0, nil
	return h, nil
}
