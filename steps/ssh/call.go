package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// request sends a request through the SSH connection or, where that is forbidden, with curl on
// the host.
func (r *run) request(ctx context.Context, q steps.Ask) (steps.HTTPFact, error) {
	if _, err := r.h.current(ctx); err != nil {
		return steps.HTTPFact{}, err
	}
	if d := r.h.dialer(); d != nil {
		f, err := r.h.all.leaders.lead(q, r.h.all.secrets.try(forwarded(ctx, d)))
		if !errors.Is(err, errProhibited) {
			return f, err
		}
		r.h.noForward.Store(true)
	}
	return r.h.all.leaders.lead(q, r.h.all.secrets.try(r.h.curl(ctx)))
}

// call carries a Call out. What the API refuses is the step's failure; only a
// lost lane is an error.
func (r *run) call(ctx context.Context, at spot, c steps.Call) error {
	limit := orTime(c.Timeout, time.Minute)
	if c.Alone != "" {
		turn := r.h.all.turn(c.Alone)
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
		case <-r.b.Stop:
			r.fail(at, halted("its turn to "+c.What, ""))
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	var q steps.Ask
	until := time.Now().Add(limit)
	for {
		filled, done, err := r.prepare(ctx, at, c, limit)
		if filled == nil {
			if err == nil { // the call may have been taken, and its answer lost
				r.undo(ctx, &made{at: at, c: c})
			}
			return err
		}
		if q = *filled; done && !watches(c) {
			r.succeed(at)
			return nil
		}
		if !c.Sends() {
			break
		}
		taken := limit
		if c.Anyway {
			taken = max(limit, time.Minute) // an election may take longer than the limit
		}
		ok, err := r.send(ctx, at, c, q, taken, c.Done != nil && time.Now().Before(until))
		if errors.Is(err, errLost) {
			select { // Done tells whether the call must be made again
			case <-time.After(500 * time.Millisecond):
				continue
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		if err != nil || !ok {
			return err
		}
		break
	}
	if c.Done != nil {
		m := &made{at: at, c: c, q: q, sent: time.Now()}
		ok, err := r.poll(ctx, at, steps.WaitFor{What: effect(c), Queries: c.Queries, Timeout: limit, Settle: c.Settle, Anyway: c.Anyway, Hint: c.Hint, Until: func(f plan.Facts) (bool, string) {
			ok, last := c.Done(f)
			if !ok && m.again(f) {
				_, _ = r.request(ctx, m.next) // Done tells whether it worked
			}
			return ok, last
		}})
		if err != nil {
			return err
		}
		if !ok {
			r.undo(ctx, m)
			return nil
		}
	}
	r.succeed(at)
	return nil
}

// watches reports whether a call only waits, and Done must hold for a while: one answer isn't enough.
func watches(c steps.Call) bool { return !c.Sends() && c.Settle > 0 }

// effect is what a run waits for after a call.
func effect(c steps.Call) string { return "the API to " + c.What }

// errLost says that nobody knows whether a call was taken: its answer was lost.
var errLost = errors.New("the answer was lost")

// prepare waits for what a call needs, and puts it into the request; done says that the call
// isn't needed. The request is nil if the step ends here.
func (r *run) prepare(ctx context.Context, at spot, c steps.Call,
	limit time.Duration) (q *steps.Ask, done bool, err error) {
	var replace map[string]string
	if len(c.Queries) > 0 {
		ready := steps.WaitFor{What: "what it takes to " + c.What, Queries: c.Queries, Timeout: limit, Hint: c.Hint,
			Until: func(f plan.Facts) (bool, string) {
				if c.Done != nil {
					if done, _ = c.Done(f); done {
						return true, ""
					}
				}
				missing := ""
				if c.Fill != nil {
					replace, missing = c.Fill(f)
				}
				return missing == "", missing
			}}
		if ok, err := r.poll(ctx, at, ready); !ok {
			return nil, false, err
		}
	}
	out := c.Complete(replace)
	return &out, done, nil
}

// send sends until a leader takes the request, and judges the answer. A lost answer is errLost
// if the call can be made again, and otherwise the step's failure.
func (r *run) send(ctx context.Context, at spot, c steps.Call, q steps.Ask, limit time.Duration, again bool) (bool, error) {
	began := time.Now()
	fail := func(format string, args ...any) (bool, error) {
		r.out[at.step].Elapsed += time.Since(began)
		r.fail(at, fmt.Errorf(format, args...))
		return false, nil
	}
	told := ""
	for {
		if r.stopped() {
			return fail("the run was stopped before %s", c.What)
		}
		rctx, cancel := context.WithTimeout(ctx, limit+30*time.Second)
		f, err := r.request(rctx, q)
		cancel()
		var none notLed
		switch {
		case ctx.Err() != nil:
			return false, context.Cause(ctx)
		case errors.As(err, &none):
		case err != nil:
			return false, err
		case f.Error != "" && again:
			return false, errLost
		case f.Error != "":
			return fail("%s: the answer was lost, so that the result is unknown: %s", c.What, f.Error)
		case c.Succeeded(f.Status):
			r.out[at.step].Elapsed += time.Since(began)
			return true, nil
		case f.Status == http.StatusUnauthorized:
			return fail("%s: the API asks for credentials, and %s (401)", c.What, map[bool]string{true: "does not take those it was given", false: "it was given none"}[q.API.Authorization.IsSet()])
		default:
			return fail("%s: the API answered %d: %s", c.What, f.Status, cmp.Or(text(f.Body), http.StatusText(f.Status)))
		}
		if none.reason != told {
			r.on(plan.Progress{Step: at.step, Op: at.op, Waiting: "a leader, to " + c.What, Last: none.reason})
			told = none.reason
		}
		if time.Since(began) > limit {
			hint := ""
			if c.Hint != "" {
				hint = ". " + c.Hint
			}
			return fail("%s: no server accepted it within %s; last state: %s%s", c.What, limit, none.reason, hint)
		}
		pause := time.NewTimer(500 * time.Millisecond)
		select {
		case <-pause.C:
		case <-r.b.Stop:
			pause.Stop()
			return fail("stopped while waiting for a leader, to %s; last state: %s", c.What, none.reason)
		case <-ctx.Done():
			pause.Stop()
			return false, context.Cause(ctx)
		}
	}
}

// text is an answer's body as a line or a few.
func text(b []byte) string {
	const most = 2000
	s := strings.TrimSpace(strings.ToValidUTF8(string(b[:min(len(b), most)]), "\uFFFD"))
	return s
}
