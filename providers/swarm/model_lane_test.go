package swarm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// modelLane adds the engine to a lane of package conformance.
type modelLane struct {
	plan.Lane
	m    *model
	host string
}

func (l modelLane) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	l.m.mu.Lock()
	defer l.m.mu.Unlock()
	l.m.reads++
	r, err := l.Lane.Read(ctx, qs)
	for _, q := range qs {
		switch q := q.(type) {
		case steps.Ask:
			r.Facts[q.Key()] = l.m.ask(l.host, q)
		case steps.Output:
			e := l.m.engines[l.host]
			special := map[steps.Output]bool{joined: e.id != "" || e.leftovers, encrypted: l.m.autolock()}
			if succeeds, is := special[q]; succeeds || !is && l.m.runs(l.host) {
				r.Facts[q.Key()] = steps.OutputFact{}
			}
		}
	}
	return r, err
}

var errKilled = errors.New("the run was killed")

// do runs f, unless the run is dead.
func (m *model) do(f func()) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.killAt > 0 && len(m.log) >= m.killAt {
		return errKilled
	}
	f()
	return nil
}

func (l modelLane) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	out, all := make([]plan.Outcome, len(b.Steps)), b.Steps
	b.Steps = nil
	if err := l.m.do(func() { _, _ = l.Lane.Run(ctx, b, on) }); err != nil {
		return nil, err
	}
	for i, s := range all {
		o := &out[i]
		o.Failed, o.Skipped = -1,
			slices.ContainsFunc(s.After, func(a int) bool { return out[a].Skipped || out[a].Err != nil })
		for j := 0; j < len(s.Ops) && !o.Skipped && o.Err == nil; j++ {
			if o.Err = l.run(ctx, b.Into, s.Ops[j]); errors.Is(o.Err, errKilled) {
				return nil, o.Err
			} else if o.Err != nil {
				o.Failed = j
			}
		}
	}
	return out, nil
}

func (l modelLane) run(ctx context.Context, into string, op plan.Operation) (failed error) {
	switch op := op.(type) {
	case steps.Call:
		return l.call(ctx, op)
	case steps.WaitFor:
		return l.call(ctx, op.Call())
	}
	killed := l.m.do(func() {
		if do, ok := op.(steps.ServiceDo); ok && do.Name == "docker" && l.m.engines[l.host].id != "" &&
			(do.Verb == steps.RestartIt || do.Verb == steps.Stop || do.Verb == steps.Start) {
			l.m.restarts(l.host)
			l.m.log = append(l.m.log, string(do.Verb)+" "+l.host)
		}
		out, _ := l.Lane.Run(ctx, plan.Batch{Into: into, Steps: []plan.Step{{Ops: []plan.Operation{op}}}}, nil)
		failed = out[0].Err
	})
	return errors.Join(killed, failed)
}

// call gives a call its turns. It expires when nothing has happened on any host for many turns.
func (l modelLane) call(ctx context.Context, c steps.Call) error {
	if c.Mutex != "" {
		lock, _ := l.m.locks.LoadOrStore(c.Mutex, new(sync.Mutex))
		lock.(*sync.Mutex).Lock()
		defer lock.(*sync.Mutex).Unlock()
	}
	var turn steps.Turn
	var last string
	for idle, seen := 0, 0; ; idle++ {
		turn.Expired = idle > 1000
		r, _ := l.Read(ctx, c.Watch)
		move := c.Next(r.Facts, turn)
		last = cmp.Or(move.Last(), last)
		switch {
		case move.Done:
			return nil
		case move.Fail != "" || turn.Expired:
			return fmt.Errorf("%s: %s%s", c.What, move.Fail, last)
		}
		err := l.m.do(func() {
			if move.Try != nil {
				l.m.ask(l.host, *move.Try)
			} else if move.Send != nil && l.m.ask(l.host, *move.Send).Succeeded() {
				turn.Sent++
			}
			if len(l.m.log) > seen {
				idle, seen = 0, len(l.m.log)
			}
		})
		if err != nil {
			return err
		}
		time.Sleep(time.Duration(min(idle, 1)) * time.Millisecond) // other lanes have their turns
	}
}
