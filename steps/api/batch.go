package api

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Spot is one operation of a batch.
type Spot struct{ Step, Op int }

// Vantage is the place from which calls and waits read and send. An error means that it is lost.
type Vantage struct {
	Read func(context.Context, []plan.Query) (plan.Reading, error)
	// Send returns a NoLeader if no server took the request.
	Send    func(context.Context, steps.Ask) (steps.HTTPFact, error)
	Mutexes *Mutexes
	Aside   Aside
}

// Batch keeps the outcomes of a running batch, and carries out its calls and waits. The lane carries
// out all other operations.
type Batch struct {
	plan.Batch
	On       func(plan.Progress)
	Outcomes []plan.Outcome
	Finished []int // for each step, how many of its operations are done

	from  Vantage
	began time.Time
}

// Begin starts a batch.
func (v Vantage) Begin(b plan.Batch, on func(plan.Progress)) *Batch {
	n := len(b.Steps)
	out := &Batch{Batch: b, On: on, Outcomes: make([]plan.Outcome, n), Finished: make([]int, n), from: v,
		began: time.Now()}
	for i := range out.Outcomes {
		out.Outcomes[i].Failed = -1
	}
	return out
}

// MayBegin reports whether the next operation of a step may run. If not, it records why.
func (b *Batch) MayBegin(step int) bool {
	o, st, next := &b.Outcomes[step], b.Steps[step], b.Finished[step]
	switch {
	case b.ended(step):
	case slices.ContainsFunc(st.After, func(a int) bool { return a < step && b.ended(a) }):
		o.Skipped = true
	case next == len(st.Ops) || !b.stopped():
		return true
	case next == 0:
		o.Skipped = true
	default:
		o.Failed, o.Err = next, errors.New("the run was stopped before "+st.Ops[next].Describe())
	}
	return false
}

// Succeed records that an operation is done.
func (b *Batch) Succeed(at Spot) {
	b.Finished[at.Step] = at.Op + 1
	if b.complete(at.Step) {
		b.On(plan.Progress{Step: at.Step, Op: at.Op, Done: true})
	}
}

// Fail records that an operation has failed.
func (b *Batch) Fail(at Spot, why error) {
	b.Outcomes[at.Step].Failed, b.Outcomes[at.Step].Err = at.Op, why
	b.On(plan.Progress{Step: at.Step, Op: at.Op, Done: true})
}

// ended reports whether a step has failed or was skipped.
func (b *Batch) ended(step int) bool { return b.Outcomes[step].Failed >= 0 || b.Outcomes[step].Skipped }

func (b *Batch) complete(step int) bool {
	return b.Finished[step] == len(b.Steps[step].Ops) && !b.ended(step)
}

func (b *Batch) stopped() bool {
	select {
	case <-b.Stop:
		return true
	default:
		return false
	}
}

// Mutexes are the locks that calls name in Call.Mutex. All lanes of a run share them.
type Mutexes struct{ byName sync.Map }

// get returns a lock, which is held while the channel is full.
func (m *Mutexes) get(name string) chan struct{} {
	lock, _ := m.byName.LoadOrStore(name, make(chan struct{}, 1))
	return lock.(chan struct{})
}
