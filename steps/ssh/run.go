package ssh

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
)

// heaviest is the steps.Weight at which a message ends. The host's shell holds all of it in memory.
const heaviest = 8 << 20

// run is a running batch.
type run struct {
	*api.Batch
	h *lane
}

// Run carries a batch out: as one message where nothing has to be waited for or
// uploaded, else in parts around the waits. Uploads of a part go ahead of its
// message.
func (h *lane) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	h.count.batches.Add(1)
	h.ahead, h.unused = nil, false
	r := &run{h.all.client.Vantage(h.poll, h.Send).Begin(b, on), h}
	err := r.parts(ctx)
	return r.Outcomes, err
}

func (r *run) parts(ctx context.Context) error {
	ledger := r.Ledger
	var part []api.Spot
	weight := 0
	send := func() error {
		if len(part) == 0 && ledger == nil {
			return nil
		}
		err := r.message(ctx, ledger, part)
		ledger, part, weight = nil, nil, 0
		return err
	}
	for s, st := range r.Steps {
		for o, op := range st.Ops {
			w, waits := op.(steps.WaitFor)
			c, calls := op.(steps.Call)
			t, tunnels := op.(steps.Tunnel)
			tunnels = tunnels && r.h.machine == nil
			boot, reboots := op.(steps.Reboot)
			reboots = reboots && r.h.machine == nil
			d, delegates := op.(steps.Delegate)
			p, pipes := op.(steps.Pipe)
			pipes = pipes && r.h.machine == nil
			if !waits && !calls && !tunnels && !reboots && !delegates && !pipes {
				part = append(part, api.Spot{Step: s, Op: o})
				if weight += steps.Weight(op); weight > heaviest {
					if err := send(); err != nil {
						return err
					}
				}
				continue
			}
			if r.Finished[s] > o { // made together with another call
				continue
			}
			if err := send(); err != nil {
				return err
			}
			if !r.MayBegin(s) {
				continue
			}
			r.On(plan.Progress{Step: s, Op: o}) // it begins
			var err error
			switch {
			case calls:
				err = r.Call(ctx, api.Spot{Step: s, Op: o}, c)
			case delegates:
				var then plan.Operation
				if then, err = r.Delegate(ctx, api.Spot{Step: s, Op: o}, d); then != nil {
					// The plan keeps its own operations, because this one may have secrets.
					r.Steps = slices.Clone(r.Steps)
					r.Steps[s].Ops = slices.Replace(slices.Clone(r.Steps[s].Ops), o, o+1, then)
					part = append(part, api.Spot{Step: s, Op: o})
				}
			case pipes:
				err = r.pipe(ctx, api.Spot{Step: s, Op: o}, p)
			case tunnels:
				err = r.tunnel(ctx, api.Spot{Step: s, Op: o}, t)
			case reboots:
				err = r.reboot(ctx, api.Spot{Step: s, Op: o}, boot)
			default:
				err = r.Wait(ctx, api.Spot{Step: s, Op: o}, w)
			}
			if err != nil {
				return err
			}
		}
	}
	if err := send(); err != nil {
		return err
	}
	for s := range r.Steps {
		// Steps without operations follow what they come after.
		r.MayBegin(s)
	}
	return nil
}

// message sends the operations of a part, uploads first.
func (r *run) message(ctx context.Context, ledger []byte, part []api.Spot) error {
	began := time.Now()
	// The part as a batch of its own: its steps, without those that must not
	// begin, and with the order among themselves; everything before the part
	// is decided already.
	sub := plan.Batch{Ledger: ledger, Into: r.Into, Copies: r.Copies}
	index := map[int]int{} // step -> step of sub
	var from []int         // step of sub -> first operation in it
	var back []int
	for _, p := range part {
		i, have := index[p.Step]
		if !have {
			if !r.MayBegin(p.Step) {
				continue
			}
			st := r.Steps[p.Step]
			n := plan.Step{Key: st.Key}
			for _, a := range st.After {
				if j, ok := index[a]; ok {
					n.After = append(n.After, j)
				}
			}
			i = len(sub.Steps)
			index[p.Step] = i
			sub.Steps, from, back = append(sub.Steps, n), append(from, p.Op), append(back, p.Step)
		}
		sub.Steps[i].Ops = append(sub.Steps[i].Ops, r.Steps[p.Step].Ops[p.Op])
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
			o.Elapsed = r.Outcomes[s].Elapsed + time.Since(began)
			if err != nil && o.Failed >= 0 && o.Err != nil {
				o.Err = fmt.Errorf("%w (%w)", o.Err, err)
			}
			r.Outcomes[s] = o
			r.Finished[s] = from[i] + len(sub.Steps[i].Ops)
			if o.Failed >= 0 || o.Skipped || r.Finished[s] == len(r.Steps[s].Ops) {
				r.On(plan.Progress{Step: s, Op: r.Finished[s] - 1, Done: true})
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
		r.On(plan.Progress{Step: back[i], Op: from[i], Waiting: text})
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
			r.Outcomes[back[i]].Failed, r.Outcomes[back[i]].Err = from[i], why
			r.On(plan.Progress{Step: back[i], Op: from[i], Done: true})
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
		r.On(plan.Progress{Step: back[p.Step], Op: from[p.Step] + p.Op, Line: line})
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
