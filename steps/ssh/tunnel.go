package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
)

// tunnel carries out a Tunnel. Its error fails the step.
func (r *run) tunnel(ctx context.Context, at api.Spot, o steps.Tunnel) error {
	began := time.Now()
	limit := cmp.Or(o.Timeout, 10*time.Minute)
	work, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it took longer than %s", limit))
	defer cancel()
	stopping, end := r.untilStop(work)
	defer end(nil)
	say := func(last string) { r.On(plan.Progress{Step: at.Step, Op: at.Op, Waiting: o.What, Last: last}) }
	err := api.ErrNoForwarding
	if !r.h.noForward.Load() {
		say("")
		err = o.Do(stopping, r.h.forward, say)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	r.Outcomes[at.Step].Elapsed += time.Since(began)
	if o.Optional && errors.Is(err, api.ErrNoForwarding) {
		line := fmt.Sprintf("skipped %s: %s. Set AllowTcpForwarding yes in its sshd_config", o.What, err)
		r.On(plan.Progress{Step: at.Step, Op: at.Op, Line: line, Warning: true})
		err = nil
	}
	if err == nil {
		r.Succeed(at)
		return nil
	}
	if o.Hint != "" {
		err = fmt.Errorf("%w. %s", err, o.Hint)
	}
	r.QuoteLog(ctx, at, o.Logs)
	r.Fail(at, err)
	return nil
}

// untilStop returns a context that also ends when the run is asked to stop.
func (r *run) untilStop(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	stopping, end := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-r.Stop:
			end(fmt.Errorf("the run was stopped"))
		case <-stopping.Done():
		}
	}()
	return stopping, end
}
