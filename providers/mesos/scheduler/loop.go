package scheduler

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/providers/mesos/message"
)

// States of a task that are looked at by name. The others that end a task are in
// terminal.
const (
	running  = "TASK_RUNNING"
	finished = "TASK_FINISHED"
	unknown  = "TASK_UNKNOWN"
)

func terminal(state string) bool {
	return slices.Contains([]string{finished, "TASK_FAILED", "TASK_KILLED", "TASK_ERROR", "TASK_LOST", "TASK_DROPPED", "TASK_GONE", "TASK_GONE_BY_OPERATOR"}, state)
}

// phase is how far it is on an agent.
type phase int

const (
	unoffered phase = iota // no offer of it was taken
	launched               // its launch was requested, but it isn't running yet
	runs                   // running
	killed                 // it took too long and is asked to end
	printing               // ended; its output is read
	over
)

// job is one agent with its task.
type job struct {
	agent     Agent
	key       string // in runner.jobs
	spec      Task
	task      string
	phase     phase
	since     time.Time // of the phase
	launched  time.Time
	running   time.Time
	last      string    // what was seen last, for messages
	uncertain time.Time // since when it is unknown whether the task was launched
	held      bool      // another framework had its offer at the last look
	dropped   bool      // the agent has dropped a task because of a drain
	result    Result
}

func (j *job) enter(p phase) { j.phase, j.since, j.last = p, time.Now(), "" }

// called is the outcome of what was done beside the loop.
type called struct {
	job    *job
	err    error
	output *string // what the task printed, when that was asked for
	stderr string
	agents *message.Agents // the answer to a look
	stream *Stream         // the subscription that sent it
}

type runner struct {
	spec    Spec
	client  *Client
	info    message.Framework
	stream  *Stream
	start   time.Time
	order   []*job
	jobs    map[string][]*job // by agent, or by its address
	tasks   map[string]*job   // by task
	others  int               // offers of other agents
	looks   time.Time         // when the next look is due
	pending sync.WaitGroup
	calls   chan called
}

// loop runs until every agent has a result. Only the loop changes jobs. Requests are made beside
// it.
func (r *runner) loop(ctx context.Context) error {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	defer r.settle()
	told := time.Now()
	for !r.done() {
		select {
		case e, ok := <-r.stream.Events:
			if !ok || e.Error != nil {
				if err := r.reconnect(ctx, e); err != nil {
					return err
				}
				continue
			}
			r.event(ctx, e)
		case c := <-r.calls:
			r.called(c)
		case <-tick.C:
			r.deadlines(ctx)
			if time.Since(told) > tell {
				told = time.Now()
				r.progress()
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// settle waits for pending requests, above all acknowledgements: an agent that doesn't get one
// wouldn't be done with its task.
func (r *runner) settle() {
	quiet := make(chan struct{})
	go func() {
		defer close(quiet)
		r.pending.Wait()
	}()
	for {
		select {
		case <-r.calls: // too late to matter
		case <-quiet:
			return
		}
	}
}

func (r *runner) done() bool {
	return !slices.ContainsFunc(r.order, func(j *job) bool { return j.phase != over })
}

// beside makes a request without holding up the loop.
func (r *runner) beside(ctx context.Context, jobs []*job, c Call) {
	s := r.stream
	r.pending.Go(func() {
		if err := s.Call(ctx, c); err != nil {
			for _, j := range jobs {
				r.tell(ctx, called{job: j, err: err, stream: s})
			}
		}
	})
}

func (r *runner) tell(ctx context.Context, c called) {
	select {
	case r.calls <- c:
	case <-ctx.Done():
	}
}

// event leaves inverse offers unanswered. Maintenance doesn't affect a task of a few seconds, and an answer can abort a
// master before 1.1.2 (MESOS-7119).
func (r *runner) event(ctx context.Context, e Event) {
	switch {
	case e.Offers != nil:
		r.offers(ctx, e.Offers.Offers)
	case e.Update != nil:
		r.update(ctx, e.Update.Status)
	}
}

// hour is longer than any run. It is the filter for agents whose offers aren't needed. Filters end
// with the framework.
const hour = 3600

const tooLittle = "its last offer had too little: "

// offers takes one offer of each agent that waits for one, and declines the rest.
func (r *runner) offers(ctx context.Context, list []Offer) {
	var unwanted, small []message.ID
	for _, o := range list {
		jobs := r.jobs[o.Agent.Value]
		if jobs == nil && o.URL != nil {
			jobs = r.jobs[o.address()]
		}
		if r.spec.Among != nil && o.Unavailability == nil && r.spec.Among(o) {
			jobs = r.order
		}
		if jobs == nil {
			r.others++
		}
		waiting := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return j.phase != unoffered })
		if len(waiting) == 0 {
			unwanted = append(unwanted, o.ID)
		} else if !r.launch(ctx, o, waiting) {
			small = append(small, o.ID)
		}
	}
	for refuse, ids := range map[float64][]message.ID{hour: unwanted, 1: small} {
		if len(ids) > 0 {
			r.beside(ctx, nil, Call{Type: "DECLINE", Decline: &Decline{ids, &Filters{refuse}}})
		}
	}
}

func (o Offer) address() string {
	return net.JoinHostPort(o.URL.Address.IP, strconv.Itoa(o.URL.Address.Port))
}

// launch starts the tasks that an offer has room for, and reports whether there are any.
func (r *runner) launch(ctx context.Context, o Offer, waiting []*job) bool {
	var tasks []TaskInfo
	var jobs []*job
	filter := &Filters{hour}
	for _, j := range waiting {
		resources, rest, lacks := j.spec.choose(o.Resources)
		if lacks != "" {
			j.last, filter.Refuse = tooLittle+lacks, 1
			continue
		}
		if r.spec.Among != nil && o.URL != nil {
			scheme, _, _ := strings.Cut(r.stream.server, ":") // an offer always says http
			j.agent = Agent{Name: o.Hostname, URL: scheme + "://" + o.address()}
			j.result.Agent = j.agent
		}
		j.agent.ID, j.result.Agent.ID = o.Agent.Value, o.Agent.Value
		j.task = TaskPrefix + newID()
		r.tasks[j.task] = j
		j.enter(launched)
		j.result.Withheld = false
		j.launched, j.uncertain = j.since, time.Time{}
		if j.result.Offered == 0 {
			j.result.Offered = time.Since(r.start)
		}
		o.Resources, jobs, tasks = rest, append(jobs, j), append(tasks, j.spec.info(j.task, o.Agent, resources))
	}
	if len(tasks) > 0 {
		r.beside(ctx, jobs, Call{Type: "ACCEPT", Accept: &Accept{Offers: []message.ID{o.ID}, Filters: filter,
			Operations: []Operation{{Type: "LAUNCH", Launch: &Launch{tasks}}}}})
	}
	return len(tasks) > 0
}

// TaskPrefix begins the ids of all tasks.
const TaskPrefix = "canary-"

// queued reports whether a job may be waiting for the room that another one takes.
func (r *runner) queued(j *job) bool {
	active := func(other *job) bool { return other.phase != unoffered && other.phase != over }
	return j.phase == unoffered && slices.ContainsFunc(r.jobs[j.key], active)
}

// update follows a task.
func (r *runner) update(ctx context.Context, s Status) {
	if len(s.UUID) > 0 && s.Agent != nil {
		r.beside(ctx, nil, Call{Type: "ACKNOWLEDGE", Acknowledge: &Acknowledge{*s.Agent, s.Task, s.UUID}})
	}
	j := r.tasks[s.Task.Value]
	if j == nil || j.task != s.Task.Value || j.phase == over || j.phase == printing {
		return
	}
	if j.phase != killed && again(j, s) {
		j.dropped = j.dropped || s.Reason == draining
		j.enter(unoffered)
		j.last = s.Message
		r.beside(ctx, nil, Call{Type: "REVIVE"})
		return
	}
	j.uncertain = time.Time{}
	j.result.State, j.result.Reason, j.result.Message = s.State, s.Reason, s.Message
	j.last = s.State
	if s.Message != "" {
		j.last += ": " + s.Message
	}
	if s.State == running && j.running.IsZero() {
		j.running = time.Now()
		j.result.Started = j.running.Sub(j.launched)
		if j.phase == launched {
			j.enter(runs)
		}
	}
	if !terminal(s.State) {
		return
	}
	if !j.running.IsZero() {
		j.result.Took = time.Since(j.running)
	}
	if j.agent.URL == "" || j.running.IsZero() && j.phase == launched && s.State != finished && s.State != "TASK_FAILED" {
		j.enter(over)
		return
	}
	j.enter(printing)
	r.read(ctx, j)
}

const draining = "REASON_AGENT_DRAINING"

// again reports whether a task certainly never ran because its launch was lost: the offer had been
// withdrawn, or no leader got the call. An agent of 1.9.0 that restarted while it was drained drops one task, and
// only then forgets the drain (MESOS-10118).
func again(j *job, s Status) bool {
	switch s.Reason {
	case "REASON_INVALID_OFFERS":
		return true
	case draining:
		return j.running.IsZero() && terminal(s.State) && !j.dropped
	case "REASON_RECONCILIATION":
		return j.running.IsZero() && (s.State == unknown || terminal(s.State))
	}
	return false
}

// called handles the outcome of a request. If the answer to a call was lost, the call may have been
// carried out, so the loop asks for the state of the task.
func (r *runner) called(c called) {
	j := c.job
	if c.stderr != "" {
		j.result.Errors, j.result.Complaint = withoutRoutine(c.stderr), complaint(c.stderr)
	}
	switch {
	case c.agents != nil:
		r.looked(c.agents.Slaves)
	case c.output != nil:
		j.result.Output = *c.output
		j.enter(over)
	case j == nil || j.phase == over:
	case j.phase == printing:
		j.result.OutputErr = c.err
		j.enter(over)
	case c.stream != r.stream || inDoubt(c.err):
		j.uncertain, j.last = time.Now(), c.err.Error()
	case j.phase == launched:
		j.result.Err = c.err
		j.enter(over)
	}
}

// inDoubt reports whether a call may have been carried out, or reached a master that no longer
// leads. That is true for every error except a plain 400.
func inDoubt(err error) bool {
	var a *Answer
	return !errors.As(err, &a) || a.Status != http.StatusBadRequest
}

// reconcileEvery is how often the state of a doubtful task is asked for again: after a failover it
// takes a while until the new leader knows all agents.
const reconcileEvery = 3 * time.Second

// The masters are asked about agents that aren't offered: first after one of their rounds of offers.
const lookFirst, lookEvery = time.Second, 5 * time.Second

// deadlines ends what took too long.
func (r *runner) deadlines(ctx context.Context) {
	var doubtful []Known
	for _, j := range r.order {
		if !j.uncertain.IsZero() && time.Since(j.uncertain) > reconcileEvery {
			j.uncertain = time.Now()
			doubtful = append(doubtful, Known{message.ID{Value: j.task}, &message.ID{Value: j.agent.ID}})
		}
		if r.queued(j) {
			j.since = time.Now()
		}
		what, limit := r.waits(j)
		waited := time.Since(j.since) > min(lookFirst, limit/2)
		if j.phase == unoffered && r.spec.Among == nil && waited && time.Now().After(r.looks) {
			r.looks = time.Now().Add(lookEvery)
			r.look(ctx)
		}
		if limit == 0 || time.Since(j.since) < limit {
			continue
		}
		switch late := (&Late{what, limit, j.last}); j.phase {
		case unoffered:
			if j.last == "" {
				late.Last = fmt.Sprintf("it wasn't offered; there were %d offers of other agents", r.others)
			}
			j.result.Err = late
			j.enter(over)
		case launched, runs:
			j.result.Err = late
			j.enter(killed)
			r.beside(ctx, []*job{j}, Call{Type: "KILL", Kill: r.kill(j)})
		case killed:
			j.enter(over) // the first error says more; the teardown ends it
		case printing:
			j.result.OutputErr = late
			j.enter(over)
		}
	}
	if len(doubtful) > 0 {
		r.beside(ctx, nil, Call{Type: "RECONCILE", Reconcile: &Reconcile{doubtful}})
	}
}

func (r *runner) kill(j *job) *Kill {
	return &Kill{Task: message.ID{Value: j.task}, Agent: &message.ID{Value: j.agent.ID}, Policy: grace()}
}

// waits names what a job waits for, and how long it may.
func (r *runner) waits(j *job) (what string, limit time.Duration) {
	l, name := r.spec.Limits, j.agent.called()
	switch j.phase {
	case unoffered:
		if j.held {
			return "an offer of " + name, l.Held
		}
		return "an offer of " + name, l.Offer
	case launched:
		return "the task to run on " + name, l.Start
	case runs:
		return "the task to end on " + name, l.Run
	case killed:
		return "the task to be killed on " + name, l.Kill
	case printing:
		return "the task's output on " + name, l.Output
	}
	return "", 0
}

// progress tells what is waited for, one wait of each kind.
func (r *runner) progress() {
	if r.spec.Progress == nil {
		return
	}
	kinds := map[phase][]*job{}
	for _, j := range r.order {
		if j.phase != over {
			kinds[j.phase] = append(kinds[j.phase], j)
		}
	}
	for _, p := range slices.Sorted(maps.Keys(kinds)) {
		list := kinds[p]
		what, _ := r.waits(list[0])
		if n := len(list) - 1; n > 0 {
			what += fmt.Sprintf(" and %d more", n)
		}
		r.spec.Progress(Waiting{what, time.Since(list[0].since), list[0].last})
	}
}

// reconnect subscribes again and asks for the state of the tasks. The time without a master doesn't
// count towards the limits of other waits.
func (r *runner) reconnect(ctx context.Context, e Event) error {
	begin := time.Now()
	if e.Error != nil {
		r.stream.Close()
		r.stream = nil
		return &Refused{e.Error.Message}
	}
	r.stream = nil
	if err := r.connect(ctx); err != nil {
		return err
	}
	away := time.Since(begin)
	var known []Known
	for _, j := range r.order {
		j.since = j.since.Add(away)
		switch j.phase {
		case launched, runs, killed:
			known = append(known, Known{message.ID{Value: j.task}, &message.ID{Value: j.agent.ID}})
			j.uncertain = time.Now()
		}
		if j.phase == killed {
			r.beside(ctx, []*job{j}, Call{Type: "KILL", Kill: r.kill(j)})
		}
	}
	if len(known) > 0 {
		r.beside(ctx, nil, Call{Type: "RECONCILE", Reconcile: &Reconcile{known}})
	}
	return nil
}
