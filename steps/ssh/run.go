package ssh

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// spot is one operation of a batch.
type spot struct{ step, op int }

// run is a batch being carried out.
type run struct {
	h   *lane
	b   plan.Batch
	on  func(plan.Progress)
	out []plan.Outcome
	// done counts the operations of each step that are carried out.
	done []int
}

// Run carries a batch out: as one message where nothing has to be waited for or
// uploaded, else in parts around the waits. Uploads of a part go ahead of its
// message.
func (h *lane) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	h.count.batches.Add(1)
	h.ahead, h.unused = nil, false
	r := &run{h: h, b: b, on: on, out: make([]plan.Outcome, len(b.Steps)), done: make([]int, len(b.Steps))}
	for i := range r.out {
		r.out[i].Failed = -1
	}
	err := r.parts(ctx)
	return r.out, err
}

func (r *run) parts(ctx context.Context) error {
	ledger := r.b.Ledger
	var part []spot
	send := func() error {
		if len(part) == 0 && ledger == nil {
			return nil
		}
		err := r.message(ctx, ledger, part)
		ledger, part = nil, nil
		return err
	}
	for s, st := range r.b.Steps {
		for o, op := range st.Ops {
			w, waits := op.(steps.WaitFor)
			c, calls := op.(steps.Call)
			t, through := op.(steps.Tunnel)
			if !waits && !calls && !through {
				part = append(part, spot{s, o})
				continue
			}
			if r.done[s] > o { // made together with another call
				continue
			}
			if err := send(); err != nil {
				return err
			}
			if !r.mayBegin(s) {
				continue
			}
			r.on(plan.Progress{Step: s, Op: o}) // it begins
			var err error
			switch {
			case calls:
				err = r.together(ctx, spot{s, o}, c)
			case through:
				err = r.through(ctx, spot{s, o}, t)
			default:
				err = r.wait(ctx, spot{s, o}, w)
			}
			if err != nil {
				return err
			}
		}
	}
	if err := send(); err != nil {
		return err
	}
	for s := range r.b.Steps {
		// Steps without operations follow what they come after.
		r.mayBegin(s)
	}
	return nil
}

func (r *run) stopped() bool {
	select {
	case <-r.b.Stop:
		return true
	default:
		return false
	}
}

// mayBegin reports whether the next operation of a step may be carried out, and
// marks the step as skipped where it may not.
func (r *run) mayBegin(s int) bool {
	o := &r.out[s]
	if o.Failed >= 0 || o.Skipped {
		return false
	}
	for _, a := range r.b.Steps[s].After {
		if a < s && (r.out[a].Failed >= 0 || r.out[a].Skipped) {
			o.Skipped = true
			return false
		}
	}
	if r.done[s] < len(r.b.Steps[s].Ops) && r.stopped() {
		if r.done[s] == 0 {
			o.Skipped = true
		} else {
			o.Failed, o.Err = r.done[s], errors.New("the run was stopped before "+r.b.Steps[s].Ops[r.done[s]].Describe())
		}
		return false
	}
	return true
}

// message sends the operations of a part, uploads first.
func (r *run) message(ctx context.Context, ledger []byte, part []spot) error {
	began := time.Now()
	// The part as a batch of its own: its steps, without those that must not
	// begin, and with the order among themselves; everything before the part
	// is decided already.
	sub := plan.Batch{Ledger: ledger, Into: r.b.Into, Copies: r.b.Copies}
	index := map[int]int{} // step -> step of sub
	var from []int         // step of sub -> first operation in it
	var back []int
	for _, p := range part {
		i, have := index[p.step]
		if !have {
			if !r.mayBegin(p.step) {
				continue
			}
			st := r.b.Steps[p.step]
			n := plan.Step{Key: st.Key}
			for _, a := range st.After {
				if j, ok := index[a]; ok {
					n.After = append(n.After, j)
				}
			}
			i = len(sub.Steps)
			index[p.step] = i
			sub.Steps, from, back = append(sub.Steps, n), append(from, p.op), append(back, p.step)
		}
		sub.Steps[i].Ops = append(sub.Steps[i].Ops, r.b.Steps[p.step].Ops[p.op])
	}
	if len(sub.Steps) == 0 && ledger == nil {
		return nil
	}
	take := func(outcomes []plan.Outcome, err error) {
		for i, o := range outcomes {
			s := back[i]
			if o.Failed >= 0 {
				o.Failed += from[i]
			}
			o.Elapsed = r.out[s].Elapsed + time.Since(began)
			if err != nil && o.Failed >= 0 && o.Err != nil {
				o.Err = fmt.Errorf("%w (%w)", o.Err, err)
			}
			r.out[s] = o
			r.done[s] = from[i] + len(sub.Steps[i].Ops)
			if o.Failed >= 0 || o.Skipped || r.done[s] == len(r.b.Steps[s].Ops) {
				r.on(plan.Progress{Step: s, Op: r.done[s] - 1, Done: true})
			}
		}
	}
	if r.h.machine != nil {
		outcomes, err := r.h.machine.Run(ctx, sub, func(plan.Progress) {})
		take(outcomes, err)
		return err
	}
	paths := r.h.all.paths
	told := func(i int, text string) {
		r.on(plan.Progress{Step: back[i], Op: from[i], Waiting: text})
	}
	failed, err := r.h.relay(ctx, sub, told)
	if err != nil {
		return err
	}
	var stage string
	if len(failed) == 0 {
		stage, failed, err = r.h.upload(ctx, sub, told)
	}
	if err != nil {
		return err
	}
	if len(failed) > 0 {
		// The others go without them.
		for i, why := range failed {
			r.out[back[i]].Failed, r.out[back[i]].Err = from[i], why
			r.on(plan.Progress{Step: back[i], Op: from[i], Done: true})
		}
		return r.message(ctx, ledger, part)
	}
	paths.Stage = stage
	m, decode, err := steps.CompileBatch(sub, paths)
	if err != nil {
		return err
	}
	sent := len(m.Items)
	if stage != "" {
		clear := unstage(sub, stage, m.Items)
		m.Items = append(m.Items, clear)
		// A run that is killed leaves nothing behind either.
		m.Unread += clear.Script + "\n"
	}
	tell := func(p steps.Part, line string) {
		r.on(plan.Progress{Step: back[p.Step], Op: from[p.Step] + p.Op, Line: line})
	}
	begun, about := 0, 0 // the item that runs, and which part of it the last line was about
	begin := func(item int) {
		begun, about = item, 0
		for _, p := range m.Items[item].Parts() {
			tell(p, "")
		}
	}
	rs, err := r.h.do(ctx, "carrying out a batch", nil, m, false, &steps.Watch{
		Line: func(item int, _ bool, line string) {
			parts := m.Items[item].Parts()
			if len(parts) == 0 {
				return
			}
			if item < begun { // errors come on a stream of their own, and may be late
				tell(parts[steps.About(parts, line, 0)], line)
				begin(begun)
				return
			}
			about = steps.About(parts, line, about)
			tell(parts[about], line)
		},
		Begin: begin,
	})
	if len(rs) > sent {
		rs = rs[:sent]
	}
	if len(rs) == sent {
		take(decode(rs), err)
	}
	if err == nil && ledger != nil && len(sub.Steps) == 0 && rs[0].Status != 0 {
		return fmt.Errorf("the ledger on %s can't be written: %s", r.h.name, strings.TrimSpace(string(rs[0].Stderr)))
	}
	return err
}

// wait carries a WaitFor out.
func (r *run) wait(ctx context.Context, at spot, w steps.WaitFor) error {
	ok, err := r.poll(ctx, at, w)
	if ok {
		r.succeed(at)
	}
	return err
}

// succeed notes that an operation that the lane carries out itself is done.
func (r *run) succeed(at spot) {
	r.done[at.step] = at.op + 1
	if r.done[at.step] == len(r.b.Steps[at.step].Ops) {
		r.on(plan.Progress{Step: at.step, Op: at.op, Done: true})
	}
}

// logs gives the last lines of a service's log.
func (r *run) logs(ctx context.Context, service string) string {
	if service == "" {
		return ""
	}
	q := steps.Logs(service)
	reading, err := r.h.read(ctx, []plan.Query{q})
	if err != nil {
		return ""
	}
	f, _ := q.In(reading.Facts)
	return f.String()
}
