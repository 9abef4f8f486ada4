package api

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Worker is the part of a lane that answers queries and carries out batches.
type Worker interface {
	Read(context.Context, []plan.Query) (plan.Reading, error)
	Run(context.Context, plan.Batch, func(plan.Progress)) ([]plan.Outcome, error)
}

// Aside opens a lane for work beside its own batches. The caller ends that work with done.
type Aside func(ctx context.Context, lane string) (w Worker, done func(), err error)

// Delegate carries out an operation on its other lane. If it returns an operation, the caller carries that out in
// its place. A lost lane fails only the step, because it isn't the lane of the batch.
func (b *Batch) Delegate(ctx context.Context, at Spot, d steps.Delegate) (then plan.Operation, _ error) {
	began := time.Now()
	then, err := b.delegate(ctx, at, d)
	switch b.Outcomes[at.Step].Elapsed += time.Since(began); {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err != nil:
		b.Fail(at, fmt.Errorf("on %s: %w", d.Lane, err))
		return nil, nil
	case then == nil:
		b.Succeed(at)
	}
	return then, nil
}

func (b *Batch) delegate(ctx context.Context, at Spot, d steps.Delegate) (plan.Operation, error) {
	if b.from.Aside == nil {
		return nil, errors.New("this run can't reach it")
	}
	there, done, err := b.from.Aside(ctx, d.Lane)
	if err != nil && d.Optional {
		b.On(plan.Progress{Step: at.Step, Op: at.Op, Line: fmt.Sprintf("skipped, because %s isn't reachable", d.Lane)})
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer done()
	batch := plan.Batch{Steps: []plan.Step{{Key: b.Steps[at.Step].Key, Ops: d.Ops}}, Stop: b.Stop}
	outcomes, err := there.Run(ctx, batch, func(p plan.Progress) {
		p.Step, p.Op, p.Done = at.Step, at.Op, false
		b.On(p)
	})
	switch {
	case err != nil:
		return nil, err
	case outcomes[0].Err != nil:
		b.Outcomes[at.Step].Output = outcomes[0].Output
		return nil, outcomes[0].Err
	case outcomes[0].Skipped:
		return nil, errors.New("the run was stopped before " + d.What)
	case d.Then == nil:
		return nil, nil
	}
	answers, err := there.Read(ctx, d.Ask)
	if err != nil {
		return nil, err
	}
	return d.Then(answers.Facts)
}
