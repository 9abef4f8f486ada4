package ssh

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// made is a call that was made, alone or with others.
type made struct {
	teller
	at   spot
	c    steps.Call
	q    steps.Ask // what was sent for it
	next steps.Ask // what to send because that had no effect
	sent time.Time
	held hold
	well bool // it was done for long enough
}

// together carries a call out, with those of later steps that can be made in one request with
// it. If the API doesn't take them all, they are made one by one, so that the refused one is
// known and the others still succeed.
func (r *run) together(ctx context.Context, at spot, c steps.Call) error {
	all := r.peers(at, c)
	if len(all) < 2 {
		return r.call(ctx, at, c)
	}
	reading, err := r.h.read(ctx, queriesOf(all))
	if err == nil {
		all = slices.DeleteFunc(all, func(m *made) bool { return !m.ready(reading.Facts) })
	}
	if err != nil || len(all) < 2 || all[0].at != at {
		return r.call(ctx, at, c)
	}
	if c.Sends() && !r.sendAsOne(ctx, all) {
		return r.call(ctx, at, c)
	}
	for _, m := range all[1:] {
		r.on(plan.Progress{Step: m.at.step, Op: m.at.op}) // it begins
	}
	return r.follow(ctx, all)
}

// sendAsOne sends the requests of several calls as one, if that is possible, and reports whether
// the API took it.
func (r *run) sendAsOne(ctx context.Context, all []*made) bool {
	requests := merged(all, func(m *made) steps.Ask { return m.q })
	if len(all) < 2 || len(requests) > 1 || r.stopped() {
		return false
	}
	f, err := r.request(ctx, requests[0])
	return err == nil && f.Error == "" && all[0].c.Succeeded(f.Status)
}

// peers returns the calls that can be made in one request, the one at a spot first. Each of the
// others must be the only operation of its step, and everything before that step must be done.
func (r *run) peers(at spot, c steps.Call) []*made {
	out := []*made{{at: at, c: c}}
	joins := func(c steps.Call) bool { return c.List > 0 && c.Done != nil && !c.Anyway && c.Alone == "" }
	if !joins(c) {
		return out
	}
	for s := at.step + 1; s < len(r.b.Steps) && len(out) < c.List; s++ {
		st := r.b.Steps[s]
		if len(st.Ops) != 1 || r.done[s] > 0 || r.out[s].Failed >= 0 || r.out[s].Skipped {
			continue
		}
		other, ok := st.Ops[0].(steps.Call)
		one := other.Request
		one.Body = c.Request.Body
		if ok && joins(other) && one.Key() == c.Request.Key() && !slices.ContainsFunc(st.After, func(a int) bool { return !r.well(a) }) {
			out = append(out, &made{at: spot{s, 0}, c: other})
		}
	}
	return out
}

// well reports whether all of a step was done.
func (r *run) well(s int) bool {
	return r.done[s] == len(r.b.Steps[s].Ops) && r.out[s].Failed < 0 && !r.out[s].Skipped
}

// ready reports whether the call is to be made and nothing is missing for it.
func (m *made) ready(f plan.Facts) bool {
	if done, _ := m.c.Done(f); done && !watches(m.c) {
		return false
	}
	var replace map[string]string
	if m.c.Fill != nil {
		missing := ""
		if replace, missing = m.c.Fill(f); missing != "" {
			return false
		}
	}
	m.q = m.c.Complete(replace)
	return true
}

// merged returns the requests for several calls. Those that differ only in the items of a list
// become one.
func merged(all []*made, ask func(*made) steps.Ask) (out []steps.Ask) {
	for _, m := range all {
		q := ask(m)
		items, isList := strings.CutPrefix(strings.TrimSpace(q.Body), "[")
		i := slices.IndexFunc(out, func(o steps.Ask) bool { o.Body = q.Body; return isList && o.Key() == q.Key() })
		if i < 0 {
			out = append(out, q)
			continue
		}
		out[i].Body = strings.TrimSuffix(strings.TrimSpace(out[i].Body), "]") + "," + items
	}
	return out
}

func queriesOf(all []*made) (out []plan.Query) {
	seen := map[string]bool{}
	for _, m := range all {
		qs := m.c.Queries
		if len(all) > 1 && len(m.c.Shared) > 0 {
			qs = m.c.Shared
		}
		for _, q := range qs {
			if k := q.Key(); !seen[k] {
				seen[k] = true
				out = append(out, q)
			}
		}
	}
	return out
}

// follow waits until each of several calls is done or has had its time. It undoes the failed
// ones together at the end, because that may break off what the others wait for.
func (r *run) follow(ctx context.Context, all []*made) error {
	failed, err := r.await(ctx, all, r.succeed)
	r.undo(ctx, failed...)
	return err
}

// await waits for calls that were sent, and reports each to done as soon as it is done. It returns
// those that have failed.
func (r *run) await(ctx context.Context, all []*made, done func(spot)) ([]*made, error) {
	began, longest := time.Now(), time.Duration(0)
	for _, m := range all {
		m.c.Timeout = orTime(m.c.Timeout, time.Minute)
		longest = max(longest, m.c.Timeout)
		m.teller, m.sent = teller{r: r, at: m.at, what: effect(m.c)}, began
	}
	end, err := r.watch(ctx, queriesOf(all), 500*time.Millisecond, longest, func(f plan.Facts, err error) bool {
		over := true
		var idle []*made
		for _, m := range all {
			if m.well {
				continue
			}
			ok, last := false, ""
			if err == nil {
				ok, last = m.c.Done(f)
			} else {
				last = err.Error()
			}
			if m.well = m.held.enough(ok, m.c.Settle); m.well {
				r.out[m.at.step].Elapsed += time.Since(began)
				done(m.at)
				continue
			}
			if m.tell(last); !ok && err == nil && m.again(f) {
				idle = append(idle, m)
			}
			over = over && time.Since(began) >= m.c.Timeout
		}
		for _, q := range merged(idle, func(m *made) steps.Ask { return m.next }) {
			_, _ = r.request(ctx, q) // Done tells whether it worked
		}
		return over
	})
	if err != nil {
		return nil, err
	}
	failed := slices.DeleteFunc(slices.Clone(all), func(m *made) bool { return m.well })
	for _, m := range failed {
		why := late(m.c.Timeout, effect(m.c), m.last, m.c.Hint)
		if end == stopped {
			why = halted(effect(m.c), m.last)
		}
		r.out[m.at.step].Elapsed += time.Since(began)
		r.fail(m.at, why)
	}
	return failed, nil
}

// again reports whether a call has had no effect for some time and something must be sent: next.
func (m *made) again(f plan.Facts) bool {
	if m.c.Again == 0 || time.Since(m.sent) < m.c.Again {
		return false
	}
	m.sent = time.Now()
	if m.c.Instead == nil {
		m.next = m.q
		return true
	}
	ok := false
	m.next, ok = m.c.Instead(f)
	return ok
}
