package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

const (
	pollInterval = 500 * time.Millisecond
	// overtime is how long a request that hangs may outlast the timeout of its call.
	overtime = 30 * time.Second
)

// task is a running call or wait.
type task struct {
	steps.Call
	at   Spot
	goal string // what it waits for, in messages
	turn steps.Turn

	deadline, retried, doneSince time.Time

	waiting, last string // the latest progress message
	lacked        string // the latest state that wasn't empty; a service that keeps crashing has none in between
	told          time.Time
	send          *steps.Ask // the request of this turn
	problem       error      // why the latest request had no result; the failure, unless a turn is done
	refused       bool       // the problem is final

	done, expired bool
	err           error
}

func newTask(at Spot, c steps.Call) *task {
	c.Timeout = cmp.Or(c.Timeout, time.Minute)
	return &task{Call: c, at: at, goal: "the API to " + c.What}
}

// Wait carries out a wait. A timeout or a stop fails the step; only an interrupted run is an error.
func (b *Batch) Wait(ctx context.Context, at Spot, w steps.WaitFor) error {
	t := newTask(at, w.Call())
	t.What, t.goal = "gave up waiting for "+w.What, w.What
	if _, err := b.await(ctx, []*task{t}, cmp.Or(w.Interval, pollInterval), b.Succeed); err != nil || t.done {
		return err
	}
	if t.expired {
		b.QuoteLog(ctx, at, w.Logs)
	}
	b.Fail(at, t.err)
	return nil
}

// QuoteLog gives a step that fails the last log lines of a service, if one is named.
func (b *Batch) QuoteLog(ctx context.Context, at Spot, service string) {
	if service == "" {
		return
	}
	const before = 30 * time.Second // an earlier batch may have started the service
	q := steps.RecentLogs(service, time.Since(b.began)+before)
	if reading, err := b.from.Read(ctx, []plan.Query{q}); err == nil {
		log, _ := q.In(reading.Facts)
		b.Outcomes[at.Step].Output = log.String()
	}
}

// Call carries out a call, together with the calls of later steps that it can be merged with. A
// refusal, a timeout or a stop fails the step; only a lost lane is an error.
func (b *Batch) Call(ctx context.Context, at Spot, c steps.Call) error {
	if c.Mutex != "" {
		lock := b.from.Mutexes.get(c.Mutex)
		select {
		case lock <- struct{}{}:
			defer func() { <-lock }()
		case <-b.Stop:
			b.Fail(at, halted("its turn to "+c.What, ""))
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	all := b.peers(at, c)
	releases, err := b.await(ctx, all, pollInterval, b.Succeed)
	if err != nil {
		return err
	}
	b.try(ctx, releases)
	for _, t := range all {
		if !t.done {
			b.Fail(t.at, t.err)
		}
	}
	return nil
}

// peers returns the call at a spot, followed by the calls that run with it. Each of those is the only
// operation of its step, and all steps before it are complete.
func (b *Batch) peers(at Spot, c steps.Call) []*task {
	all := []*task{newTask(at, c)}
	for s := at.Step + 1; s < len(b.Steps) && len(all) < c.Merge.Limit; s++ {
		st := b.Steps[s]
		if len(st.Ops) != 1 || b.Finished[s] > 0 || b.ended(s) {
			continue
		}
		other, ok := st.Ops[0].(steps.Call)
		blocked := slices.ContainsFunc(st.After, func(a int) bool { return !b.complete(a) })
		if ok && !blocked && other.Merge.Key == c.Merge.Key && other.Mutex == c.Mutex {
			all = append(all, newTask(Spot{Step: s}, other))
			b.On(plan.Progress{Step: s})
		}
	}
	return all
}

// await gives tasks their turns until each is done or has failed. They expire together, because the
// release of one may break off what the others wait for. It returns these releases.
func (b *Batch) await(ctx context.Context, all []*task, interval time.Duration,
	succeed func(Spot)) (releases []attempt, err error) {
	began, queries, open := time.Now(), watched(all), slices.Clone(all)
	for _, t := range all {
		t.deadline, t.retried = began.Add(t.Timeout), began
	}
	closeFinished := func() {
		open = slices.DeleteFunc(open, func(t *task) bool {
			if t.done || t.err != nil {
				b.Outcomes[t.at.Step].Elapsed += time.Since(began)
			}
			if t.done {
				succeed(t.at)
			}
			return t.done || t.err != nil
		})
	}
	defer closeFinished()
	// Most waits are short, and a rollout has many.
	for pause := interval / 8; ; {
		asked := time.Now()
		facts, answered, err := b.round(ctx, open, queries)
		if closeFinished(); err != nil || len(open) == 0 {
			return nil, err
		}
		if answered {
			pause = interval / 8
			continue
		}
		if slices.ContainsFunc(open, func(t *task) bool { return t.problem != nil }) {
			pause = interval // the request may still take effect
		}
		left := time.Until(lastDeadline(open))
		wait := max(pause, time.Since(asked)) // a slow API gets fewer queries
		pause = min(2*pause, interval)
		select {
		case <-time.After(min(wait, left)):
			if left <= wait {
				return b.expire(open, facts), nil
			}
		case <-b.Stop:
			for _, t := range open {
				t.err = halted(t.waiting, t.last)
			}
			return nil, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// round reads once, gives each task a turn, and sends their requests. answered says that the API has
// accepted or refused one of them.
func (b *Batch) round(ctx context.Context, open []*task, qs []plan.Query) (f plan.Facts, answered bool, err error) {
	limited, cancel := context.WithDeadline(ctx, lastDeadline(open).Add(overtime))
	defer cancel()
	var reading plan.Reading
	if len(qs) > 0 {
		reading, err = b.from.Read(limited, qs)
	}
	if err != nil && ctx.Err() != nil {
		return nil, false, err
	}
	var senders []*task
	var tries []attempt
	for _, t := range open {
		var m steps.Move
		if err != nil { // the host may be restarting
			m.State = err.Error()
		} else {
			m = t.decide(reading.Facts)
		}
		if m.Try != nil && !m.Done {
			tries = append(tries, attempt{t, *m.Try})
		}
		if b.apply(t, m); t.send != nil {
			senders = append(senders, t)
		}
	}
	b.try(limited, tries)
	for _, group := range mergeable(senders, func(t *task) steps.Ask { return *t.send }) {
		ok, err := b.sendAll(limited, group)
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		if err != nil {
			return nil, false, err
		}
		answered = answered || ok
	}
	return reading.Facts, answered, nil
}

// decide asks the call for its next move.
func (t *task) decide(f plan.Facts) steps.Move {
	t.turn.Stalled = t.Retry > 0 && time.Since(t.retried) >= t.Retry
	m := t.Next(f, t.turn)
	if t.turn.Stalled && !m.Done {
		t.retried, t.turn.Earlier = time.Now(), f
	}
	return m
}

// apply records the move of a task.
func (b *Batch) apply(t *task, m steps.Move) {
	t.send = nil
	if !m.Done {
		t.doneSince = time.Time{}
	} else if t.doneSince.IsZero() {
		t.doneSince = time.Now()
	}
	switch {
	case m.Done && time.Since(t.doneSince) >= m.Settle:
		t.done = true
	case t.refused && !m.Done:
		t.err = t.problem
	case m.Fail != "":
		t.err = fmt.Errorf("%s: %s", t.What, m.Fail)
	case m.Send != nil && b.stopped():
		t.err = fmt.Errorf("the run was stopped before %s", t.What)
	case m.Send != nil:
		t.send = m.Send
	case m.Needs != "":
		t.problem = nil
		b.tell(t, "what it takes to "+t.What, m.Needs)
	default:
		t.problem, t.refused = nil, false
		b.tell(t, t.goal, m.State)
	}
}

// sendAll sends the requests of tasks as one. If the API refuses that, it sends each on its own, so
// that only the invalid ones fail.
func (b *Batch) sendAll(ctx context.Context, group []*task) (answered bool, err error) {
	var requests []steps.Ask
	for _, t := range group {
		requests = append(requests, *t.send)
	}
	f, err := b.from.Send(ctx, merged(requests))
	var none NoLeader
	unled := errors.As(err, &none)
	if err != nil && !unled {
		return false, err
	}
	answered = !unled && f.Error == ""
	if answered && !f.Succeeded() && len(group) > 1 {
		for _, t := range group {
			if _, err := b.sendAll(ctx, []*task{t}); err != nil {
				return false, err
			}
		}
		return true, nil
	}
	for _, t := range group {
		switch {
		case unled:
			t.problem = fmt.Errorf("%s: no server accepted it within %s; last state: %s%s",
				t.What, t.Timeout, none, sentence(t.Hint))
			b.tell(t, "a leader, to "+t.What, none.Error())
		case !answered:
			t.problem = fmt.Errorf("%s: the answer was lost, so that the result is unknown: %s", t.What, f.Error)
			b.tell(t, t.goal, f.Error)
		case f.Succeeded():
			t.turn, t.problem = steps.Turn{Sent: t.turn.Sent + 1}, nil
			t.deadline, t.retried = time.Now().Add(t.Timeout), time.Now()
		default:
			t.problem, t.refused = fmt.Errorf("%s: %s", t.What, refusal(*t.send, f)), true
		}
	}
	return answered, nil
}

// attempt is the Try of a task.
type attempt struct {
	of *task
	steps.Ask
}

// try sends requests whose effect the next turn shows. Repeating one doesn't help if a right is missing.
func (b *Batch) try(ctx context.Context, all []attempt) {
	for _, group := range mergeable(all, func(a attempt) steps.Ask { return a.Ask }) {
		var requests []steps.Ask
		for _, a := range group {
			requests = append(requests, a.Ask)
		}
		f, _ := b.from.Send(ctx, merged(requests))
		for _, a := range group {
			if f.Denied() && a.IfForbidden != "" && a.of.err == nil {
				a.of.err = fmt.Errorf("%s: %s", a.of.What, refusal(a.Ask, f))
			}
		}
	}
}

// expire gives tasks their last turn, and returns the requests that release what they block.
func (b *Batch) expire(open []*task, f plan.Facts) (releases []attempt) {
	for _, t := range open {
		m := t.Next(f, steps.Turn{Sent: t.turn.Sent, Expired: true})
		if t.done, t.expired = m.Done, !m.Done; t.done {
			line := fmt.Sprintf("waited %s for %s, and continue: %s", t.Timeout, t.waiting, t.last)
			b.On(plan.Progress{Step: t.at.Step, Op: t.at.Op, Line: line})
			continue
		}
		t.err = cmp.Or(t.problem, fmt.Errorf("waited %s for %s; last state: %s%s",
			t.Timeout, t.waiting, cmp.Or(t.lacked, "nothing"), sentence(t.Hint)))
		if m.Try != nil && !slices.ContainsFunc(releases, func(a attempt) bool { return a.Key() == m.Try.Key() }) {
			releases = append(releases, attempt{t, *m.Try})
		}
	}
	return releases
}

// tell reports what a task waits for: when that changes, and every 10 s.
func (b *Batch) tell(t *task, waiting, last string) {
	t.lacked = cmp.Or(last, t.lacked)
	if waiting != t.waiting || last != t.last || time.Since(t.told) >= 10*time.Second {
		b.On(plan.Progress{Step: t.at.Step, Op: t.at.Op, Waiting: waiting, Last: last})
		t.waiting, t.last, t.told = waiting, last, time.Now()
	}
}

func lastDeadline(all []*task) time.Time {
	return slices.MaxFunc(all, func(a, b *task) int { return a.deadline.Compare(b.deadline) }).deadline
}

// watched returns the queries of tasks, each once.
func watched(all []*task) (out []plan.Query) {
	seen := map[string]bool{}
	for _, t := range all {
		qs := t.Watch
		if len(all) > 1 && len(t.Merge.Watch) > 0 {
			qs = t.Merge.Watch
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

// mergeable groups requests that are equal except for the items of a JSON list.
func mergeable[T any](all []T, request func(T) steps.Ask) (groups [][]T) {
	index := map[string]int{}
	for _, x := range all {
		q := request(x)
		if isList(q.Body) {
			q.Body = "[]"
		}
		i, ok := index[q.Key()]
		if !ok {
			i, index[q.Key()], groups = len(groups), len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], x)
	}
	return groups
}

// merged returns the one request for a group of mergeable ones.
func merged(group []steps.Ask) steps.Ask {
	q := group[0]
	if isList(q.Body) {
		var items []string
		for _, one := range group {
			items = append(items, one.Body[1:len(one.Body)-1])
		}
		q.Body = "[" + strings.Join(items, ",") + "]"
	}
	return q
}

func isList(body string) bool { return strings.HasPrefix(body, "[") && strings.HasSuffix(body, "]") }

// refusal describes an answer that isn't a success.
func refusal(q steps.Ask, f steps.HTTPFact) string {
	// The API of a socket has no login. Docker answers 401 to a wrong unlock key.
	onSocket := slices.ContainsFunc(q.API.Servers, func(s steps.Server) bool { return s.Socket.Path != "" })
	switch {
	case f.Status == http.StatusForbidden && q.IfForbidden != "":
		said := cmp.Or(excerpt(f.Body), http.StatusText(f.Status))
		return fmt.Sprintf("the API answered 403: %s. %s", strings.TrimSuffix(said, "."), q.IfForbidden)
	case f.Status != http.StatusUnauthorized || onSocket:
		return fmt.Sprintf("the API answered %d: %s", f.Status, cmp.Or(excerpt(f.Body), http.StatusText(f.Status)))
	case q.API.Authorization.IsSet():
		return "the API rejects the credentials (401)"
	}
	return "the API requires credentials, but none are configured (401)"
}

// halted is the failure of a wait that was ended by a stop of the run.
func halted(what, last string) error {
	return fmt.Errorf("stopped while waiting for %s; last state: %s", what, cmp.Or(last, "nothing"))
}

// sentence returns a hint as the continuation of a message.
func sentence(hint string) string {
	if hint == "" {
		return ""
	}
	return ". " + hint
}

// excerpt returns the beginning of a body as text.
func excerpt(body []byte) string {
	return strings.TrimSpace(strings.ToValidUTF8(string(body[:min(len(body), 2000)]), "\uFFFD"))
}
