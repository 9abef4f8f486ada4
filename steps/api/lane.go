package api

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Caller is a lane that talks to APIs: a host or the workstation. Its methods are those of Route.
type Caller interface {
	Read(context.Context, []plan.Query) (plan.Reading, error)
	Send(context.Context, steps.Ask) (steps.HTTPFact, error)
	Stream(context.Context, steps.Ask) (*Stream, error)
}

// Direct is the lane of resources whose API is reached from the workstation, without a host; see
// steps.DirectLane. It keeps no ledger and no lock.
type Direct struct{ *Route }

var _ plan.Lane = Direct{}

// Direct returns a lane for the workstation.
func (c *Client) Direct() Direct {
	return Direct{&Route{Client: c, Dial: new(net.Dialer).DialContext}}
}

// Run carries out a batch of calls and waits.
func (d Direct) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	return d.Vantage(d.Read, d.Send).Begin(b, on).Run(ctx)
}

func (Direct) States([]plan.Operation, plan.Facts) []plan.ReplacedObject { return nil }
func (Direct) Lock(context.Context, plan.Holder, []plan.Query) error     { return nil }
func (Direct) Unlock(context.Context) error                              { return nil }

// Run carries out a batch that has only calls, waits and delegated operations.
func (b *Batch) Run(ctx context.Context) ([]plan.Outcome, error) {
	for s, step := range b.Steps {
		for b.MayBegin(s) && !b.complete(s) {
			at := Spot{s, b.Finished[s]}
			b.On(plan.Progress{Step: at.Step, Op: at.Op})
			var err error
			switch op := step.Ops[at.Op].(type) {
			case steps.Call:
				err = b.Call(ctx, at, op)
			case steps.WaitFor:
				err = b.Wait(ctx, at, op)
			case steps.Delegate:
				var then plan.Operation
				if then, err = b.Delegate(ctx, at, op); then != nil {
					b.Fail(at, needsHost(then))
				}
			default:
				b.Fail(at, needsHost(op))
			}
			if err != nil {
				return b.Outcomes, err
			}
		}
	}
	return b.Outcomes, nil
}

func needsHost(op plan.Operation) error {
	return fmt.Errorf("%s: this operation needs a host", op.Describe())
}

// Failover reaches an API from the first of several lanes that answers, and moves on to the next one
// when that is lost. It is for commands that hold no lock: a plan stays on the lane with its ledger.
// It isn't safe for concurrent use.
type Failover struct {
	Lanes plan.Lanes
	Names []string // in order; lost lanes are dropped, except for the last one

	lost error // why the dropped lanes were lost
}

// Read answers queries. If no lane is left, the error has the reasons of all.
func (f *Failover) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	for {
		var reading plan.Reading
		lane, err := f.Lanes.Open(ctx, f.Names[0])
		if err == nil {
			reading, err = lane.Read(ctx, qs)
		}
		switch {
		case err == nil || ctx.Err() != nil:
			return reading, err
		case len(f.Names) == 1:
			return reading, errors.Join(f.lost, err)
		}
		f.Names, f.lost = f.Names[1:], errors.Join(f.lost, err)
	}
}

// caller returns the first lane that answers.
func (f *Failover) caller(ctx context.Context) (Caller, error) {
	if _, err := f.Read(ctx, nil); err != nil {
		return nil, err
	}
	lane, err := f.Lanes.Open(ctx, f.Names[0])
	c, ok := lane.(Caller)
	if err == nil && !ok {
		err = fmt.Errorf("%s can't send requests to an API", f.Names[0])
	}
	return c, err
}

// Send implements Caller. If the lane is lost during the request, so is the answer: the request isn't
// repeated on the next lane.
func (f *Failover) Send(ctx context.Context, q steps.Ask) (steps.HTTPFact, error) {
	c, err := f.caller(ctx)
	if err != nil {
		return steps.HTTPFact{}, err
	}
	answer, err := c.Send(ctx, q)
	if _, unsent := errors.AsType[NoLeader](err); err != nil && !unsent {
		return steps.HTTPFact{Error: err.Error(), Taken: true}, nil
	}
	return answer, err
}

// Stream implements Caller. A stream ends with its lane; the next one uses the next lane.
func (f *Failover) Stream(ctx context.Context, q steps.Ask) (*Stream, error) {
	c, err := f.caller(ctx)
	if err != nil {
		return nil, err
	}
	return c.Stream(ctx, q)
}

// Run carries out a batch of calls and waits.
func (f *Failover) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	return new(Client).Vantage(f.Read, f.Send).Begin(b, on).Run(ctx)
}
