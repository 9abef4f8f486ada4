package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/scheduler"
)

// States of tasks.
const (
	launching = "TASK_STAGING"
	running   = "TASK_RUNNING"
	killed    = "TASK_KILLED"
)

// over reports whether a state ends a task. Unreachable tasks count, because a new one starts
// elsewhere.
func over(state string) bool {
	return slices.Contains([]string{"TASK_FINISHED", "TASK_FAILED", killed, "TASK_ERROR", "TASK_LOST", "TASK_DROPPED", "TASK_GONE", "TASK_GONE_BY_OPERATOR", "TASK_UNREACHABLE", "TASK_UNKNOWN"}, state)
}

// Reasons why the framework itself ends a subscription.
var (
	errAway = errors.New("the framework is disconnected")
	errQuit = errors.New("the framework quits")
)

const (
	// beat is how often offers are used. Offers of several agents arrive in between, so that
	// tasks spread.
	beat = 200 * time.Millisecond
	// limbo is how long a launched task may go without a status before the framework asks for
	// it.
	limbo = 5 * time.Second
	cpus  = 0.1
	mem   = 32.0
)

// run keeps the framework subscribed until it is to end.
func (w *Workload) run(ctx context.Context) {
	defer close(w.done)
	// The subscription must outlive ctx, because the framework is torn down through it.
	life, end := context.WithCancel(context.Background())
	defer end()
	for ctx.Err() == nil {
		var s *scheduler.Stream
		err := errAway
		if !w.isAway() {
			s, err = w.subscribe(life)
		}
		if err == nil {
			err = w.serve(ctx, s)
			if ctx.Err() != nil && !errors.Is(err, errQuit) {
				w.tearDown(s)
				return
			}
			s.Close()
		}
		if errors.Is(err, errQuit) {
			return
		}
		if _, ok := errors.AsType[*scheduler.Refused](err); ok {
			w.fail(err)
			return
		}
		select {
		case <-time.After(beat):
		case <-ctx.Done():
		}
	}
	if w.framework().ID.Value == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	s, err := w.subscribe(ctx)
	if err != nil {
		w.fail(fmt.Errorf("the workload could not be torn down: %w", err))
		return
	}
	w.tearDown(s)
}

// subscribe waits for the first event, which has the id that every call needs.
func (w *Workload) subscribe(ctx context.Context) (*scheduler.Stream, error) {
	s, err := w.client().Subscribe(ctx, w.framework())
	if err != nil {
		return nil, err
	}
	for e := range s.Events {
		switch {
		case e.Error != nil:
			s.Close()
			return nil, &scheduler.Refused{Message: e.Error.Message}
		case e.Subscribed != nil:
			w.mu.Lock()
			w.id = e.Subscribed.Framework.Value
			w.mu.Unlock()
			return s, nil
		}
	}
	return nil, s.Err()
}

func (w *Workload) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.err = err
}

func (w *Workload) tearDown(s *scheduler.Stream) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	go func() {
		for range s.Events { // these events no longer matter
		}
	}()
	if err := s.Call(ctx, scheduler.Call{Type: "TEARDOWN"}); err != nil {
		w.fail(err)
	}
	s.Close()
}

func (w *Workload) framework() message.Framework {
	w.mu.Lock()
	defer w.mu.Unlock()
	f := message.Framework{User: "root", Name: w.config.Name, FailoverTimeout: 600, Checkpoint: !w.config.Forgetful, Roles: []string{"*"},
		Capabilities: []message.Capability{{Type: "PARTITION_AWARE"}, {Type: "MULTI_ROLE"}, {Type: "RESERVATION_REFINEMENT"}}}
	if f.Name == "" {
		f.Name = "workload"
	}
	f.Principal = w.config.Principal
	if w.config.Quits {
		f.FailoverTimeout = 0
	}
	if w.id != "" {
		f.ID = message.ID{Value: w.id}
	}
	return f
}

// serve answers one subscription's events until it ends.
func (w *Workload) serve(ctx context.Context, s *scheduler.Stream) error {
	tick := time.NewTicker(beat)
	defer tick.Stop()
	var pool []scheduler.Offer
	var asked, revived time.Time
	for {
		select {
		case e, ok := <-s.Events:
			switch {
			case !ok:
				return s.Err()
			case e.Error != nil:
				return &scheduler.Refused{Message: e.Error.Message}
			case e.Offers != nil:
				pool = append(pool, e.Offers.Offers...)
			case e.Rescind != nil:
				pool = slices.DeleteFunc(pool, func(o scheduler.Offer) bool { return o.ID == e.Rescind.Offer })
			case e.InverseOffers != nil:
				if err := w.leave(ctx, s, e); err != nil {
					return err
				}
			case e.Update != nil:
				if err := w.update(ctx, s, e.Update.Status); err != nil {
					return err
				}
			}
		case <-tick.C:
			if w.isAway() {
				return errAway
			}
			calls := w.place(pool)
			pool = nil
			if c, late := w.uncertain(); late && time.Since(asked) > limbo {
				asked, calls = time.Now(), append(calls, c)
			}
			if w.waiting() && time.Since(revived) > time.Second {
				revived, calls = time.Now(), append(calls, scheduler.Call{Type: "REVIVE"})
			}
			for _, c := range calls {
				if err := s.Call(ctx, c); err != nil {
					return err
				}
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// place finds the agent with the fewest tasks for each task that waits, and
// declines what is left.
func (w *Workload) place(pool []scheduler.Offer) []scheduler.Call {
	w.mu.Lock()
	defer w.mu.Unlock()
	load := map[string]int{}
	for _, s := range w.slots {
		if s.state != "" {
			load[s.agent]++
		}
	}
	launch := map[string][]scheduler.TaskInfo{} // by offer
	avoided := func(o scheduler.Offer) bool { return w.obeys.Load() && len(o.Unavailability) > 0 }
	usable := slices.DeleteFunc(slices.Clone(pool), avoided)
	for _, o := range pool {
		w.hosts[o.Agent.Value] = o.Hostname
	}
	for _, s := range w.slots {
		if s.state != "" {
			continue
		}
		slices.SortStableFunc(usable, func(a, b scheduler.Offer) int { return load[a.Agent.Value] - load[b.Agent.Value] })
		for i := range usable {
			o := &usable[i]
			rs, ok := take(o)
			if !ok {
				continue
			}
			s.tries++
			s.task, s.agent, s.state, s.ran, s.since = fmt.Sprintf("task-%d-%d", s.n, s.tries), o.Agent.Value, launching, false, time.Now()
			launch[o.ID.Value] = append(launch[o.ID.Value], scheduler.TaskInfo{Name: s.task, ID: message.ID{Value: s.task}, Agent: o.Agent, Resources: rs,
				Command: &scheduler.Command{Shell: true, Value: cmp.Or(w.config.Command, Command)}, KillPolicy: &scheduler.KillPolicy{Grace: scheduler.Span{Nanoseconds: int64(2 * time.Second)}}})
			load[s.agent]++
			break
		}
	}
	var calls []scheduler.Call
	declined := &scheduler.Decline{Filters: &scheduler.Filters{Refuse: 3600}} // until REVIVE
	for _, o := range pool {
		tasks := launch[o.ID.Value]
		if tasks == nil {
			declined.Offers = append(declined.Offers, o.ID)
			continue
		}
		calls = append(calls, scheduler.Call{Type: "ACCEPT", Accept: &scheduler.Accept{Offers: []message.ID{o.ID}, Filters: &scheduler.Filters{Refuse: 3600},
			Operations: []scheduler.Operation{{Type: "LAUNCH", Launch: &scheduler.Launch{Tasks: tasks}}}}})
	}
	if len(declined.Offers) > 0 {
		calls = append(calls, scheduler.Call{Type: "DECLINE", Decline: declined})
	}
	return calls
}

// take takes what one task needs out of an offer, named as the offer does.
func take(o *scheduler.Offer) ([]message.Resource, bool) {
	var out []message.Resource
	left := slices.Clone(o.Resources)
	for name, need := range map[string]float64{"cpus": cpus, "mem": mem} {
		i := slices.IndexFunc(left, func(r message.Resource) bool {
			return r.Name == name && r.Scalar != nil && r.Scalar.Value >= need-1e-9 && r.Disk == nil
		})
		if i < 0 {
			return nil, false
		}
		r := left[i]
		left[i].Scalar = &message.Scalar{Value: r.Scalar.Value - need}
		r.Scalar = &message.Scalar{Value: need}
		out = append(out, r)
	}
	o.Resources = left
	return out, true
}

func (w *Workload) waiting() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.slots, func(s *slot) bool { return s.state == "" })
}

// uncertain asks for the state of tasks if one has been without a status for too long.
func (w *Workload) uncertain() (scheduler.Call, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	ask := &scheduler.Reconcile{}
	late := false
	for _, s := range w.slots {
		if s.state != "" {
			ask.Tasks = append(ask.Tasks, scheduler.Known{Task: message.ID{Value: s.task}, Agent: &message.ID{Value: s.agent}})
		}
		late = late || s.state != "" && s.state != running && time.Since(s.since) > limbo
	}
	return scheduler.Call{Type: "RECONCILE", Reconcile: ask}, late
}

// update takes a status, and acknowledges it.
func (w *Workload) update(ctx context.Context, s *scheduler.Stream, u scheduler.Status) error {
	w.mu.Lock()
	i := slices.IndexFunc(w.slots, func(s *slot) bool { return s.task == u.Task.Value && s.state != "" })
	if i >= 0 {
		w.heard(w.slots[i], u)
	}
	w.mu.Unlock()
	if w.config.Quits && u.State == killed {
		return errQuit
	}
	if len(u.UUID) == 0 || u.Agent == nil {
		return nil
	}
	return s.Call(ctx, scheduler.Call{Type: "ACKNOWLEDGE", Acknowledge: &scheduler.Acknowledge{Agent: *u.Agent, Task: u.Task, UUID: u.UUID}})
}

// heard records a status if it is new; the caller holds mu.
func (w *Workload) heard(s *slot, u scheduler.Status) {
	if s.state == u.State {
		return
	}
	w.records = append(w.records, Record{At: time.Now(), Task: u.Task.Value, State: u.State, Reason: u.Reason, Message: u.Message, Agent: s.agent, Host: w.hosts[s.agent], Ran: s.ran})
	s.state, s.since, s.ran = u.State, time.Now(), s.ran || u.State == running
	if over(u.State) {
		s.state = ""
	}
}

// leave answers inverse offers, and follows them if the configuration says so.
func (w *Workload) leave(ctx context.Context, s *scheduler.Stream, e scheduler.Event) error {
	for _, o := range e.InverseOffers.Offers {
		answer := scheduler.Call{Type: "DECLINE_INVERSE_OFFERS", DeclineInverse: &scheduler.Inverse{Offers: []message.ID{o.ID}}}
		if w.obeys.Load() {
			answer = scheduler.Call{Type: "ACCEPT_INVERSE_OFFERS", AcceptInverse: &scheduler.Inverse{Offers: []message.ID{o.ID}}}
			for _, k := range w.tasksOn(o.Agent.Value) {
				if err := s.Call(ctx, scheduler.Call{Type: "KILL", Kill: k}); err != nil {
					return err
				}
			}
		}
		if err := s.Call(ctx, answer); err != nil {
			return err
		}
	}
	return nil
}

func (w *Workload) tasksOn(agent string) []*scheduler.Kill {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []*scheduler.Kill
	for _, s := range w.slots {
		if s.state != "" && s.agent == agent {
			out = append(out, &scheduler.Kill{Task: message.ID{Value: s.task}, Agent: &message.ID{Value: agent}})
		}
	}
	return out
}
