package scheduler

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
	version "github.com/hashicorp/go-version"
)

// Spec says what to run where.
type Spec struct {
	// API says where the masters are. With a Principal its Authorization is
	// replaced by that of the principal and Secret.
	API       steps.API
	Principal string
	Secret    secret.Text
	// HTTP carries all requests, those to agents too; nil is http.DefaultTransport.
	HTTP http.RoundTripper

	Name  string   // of the framework; "" is clusterform-canary
	User  string   // as whom tasks run; "" is that of the task, or root
	Roles []string // empty is *
	// Checkpoint lets tasks survive a restart of their agent.
	Checkpoint bool

	Task Task
	// More are further tasks for each agent. They start together with Task if its offer has room.
	More   []Task
	Agents []Agent
	// Among replaces Agents: Task runs once, on the first agent with an offer that Among accepts.
	Among func(Offer) bool
	// Alone first ends the frameworks of the same Name, with their tasks.
	Alone bool
	// AgentAuthorization is the header Authorization for reading files of agents, if they require
	// it.
	AgentAuthorization secret.Text

	Limits Limits
	Store  Store // nil keeps nothing
	// Progress is called every 10 s with what the run waits for. It must not block.
	Progress func(Waiting)
}

// failover is how long the masters keep the framework when the connection is lost. A run that is
// killed leaves the framework for that long, unless a later one with the same Store ends it.
const failover = time.Minute

// Agent is one on which the task is to run.
type Agent struct {
	ID string // as registered
	// Address is where it listens, ip:port. It identifies an agent whose id isn't known, because
	// the agent may have come back with a new one.
	Address string
	Name    string // for messages
	URL     string // http://10.0.0.21:5051; "" leaves the task's output unread
}

const anyAgent = "a suitable agent"

// called is an agent's name in messages.
func (a Agent) called() string { return cmp.Or(a.Name, a.ID, a.Address) }

// Task is what runs on each agent.
type Task struct {
	Name string // "" is that of a test
	// Command is a line for the shell. Args replace it: those of the image's entrypoint, or a program with its own.
	Command string
	Args    []string
	Env     map[string]string
	Volumes []Volume
	// Image is a Docker image, "" for none. Docker runs it with the Docker
	// containerizer, otherwise the Mesos one provides it.
	Image      string
	Docker     bool
	Pull       bool // even if Docker has the image
	Privileged bool
	Parameters []Parameter
	// Mode is that of Docker's network; "" is HOST. Network is the name of one to join, "" for none.
	Mode, Network string
	CPUs          float64 // 0 is 0.1
	Mem           float64 // MB; 0 is 32
	Disk          float64 // MB; 0 asks for none
	User          string  // "" is the framework's
	Fetch         []URI
}

// Limits of the waits. Zero values are the defaults named.
type Limits struct {
	Subscribe time.Duration // for a leader that takes the framework, first and again: 1 min
	Offer     time.Duration // for an offer of an agent: 1 min
	Held      time.Duration // the same while another framework holds that offer; at least Offer
	Start     time.Duration // from launch to running, image pulls included: 5 min
	Run       time.Duration // from running to the end: 2 min
	Kill      time.Duration // for the end of what took too long: 30 s
	Output    time.Duration // for what the task printed: 10 s
	Teardown  time.Duration // for the end of the framework: 30 s
}

func (l Limits) withDefaults() Limits {
	for _, d := range []struct {
		v     *time.Duration
		other time.Duration
	}{{&l.Subscribe, time.Minute}, {&l.Offer, time.Minute}, {&l.Start, 5 * time.Minute}, {&l.Run, 2 * time.Minute}, {&l.Kill, 30 * time.Second},
		{&l.Output, 10 * time.Second}, {&l.Teardown, 30 * time.Second}} {
		if *d.v <= 0 {
			*d.v = d.other
		}
	}
	l.Held = max(l.Held, l.Offer)
	return l
}

// Most is how long a run on one agent takes at most, if every wait uses its whole limit.
func (l Limits) Most() time.Duration {
	l = l.withDefaults()
	return l.Subscribe + l.Held + l.Start + l.Run + l.Kill + l.Output + l.Teardown
}

// Store keeps the id of the framework while one is registered, so that a run that
// was killed can be cleaned up by the next.
type Store interface {
	Load(context.Context) (id string, err error) // "" for none
	Save(ctx context.Context, id string) error   // "" forgets
}

// Waiting is one thing that is waited for.
type Waiting struct {
	What string
	For  time.Duration
	Last string // what was seen last
}

// Late is the error of a wait that took too long.
type Late struct {
	What  string
	Limit time.Duration
	Last  string
}

func (e *Late) Error() string {
	s := fmt.Sprintf("waited %s for %s", e.Limit, e.What)
	if e.Last != "" {
		s += ": " + e.Last
	}
	return s
}

// Result is how it went on one agent.
type Result struct {
	Agent Agent
	// State is the last one of the task, "" when none was launched; Reason and
	// Message are those that came with it.
	State, Reason, Message string
	Offered                time.Duration // until the agent was offered
	Started                time.Duration // from launch to running; 0 when it did not run
	Took                   time.Duration // from running to the end
	// Output is what the task printed on its standard output, 1 MB at most;
	// OutputErr why that is not known.
	Output    string
	OutputErr error
	// Errors is the standard error of a task that failed or ran Among the agents, without the lines of its executor.
	Errors string
	// Complaint is the line of a failed task's stderr that is most likely to say why.
	Complaint string
	// Withheld: the agent was connected and had room, but the masters didn't offer that to anybody.
	Withheld bool
	// Err says why there is no final state of the task.
	Err error
}

// Passed reports whether the task ran and ended well.
func (r Result) Passed() bool { return r.Err == nil && r.State == finished }

var exited = lazy.Compile(`exited with status (\d+)`)

// Status returns the exit status of the task's command. ok is false if that didn't run to its end.
func (r Result) Status() (status int, ok bool) {
	if m := exited.FindStringSubmatch(r.Message); m != nil && r.Err == nil && r.Started > 0 {
		status, _ = strconv.Atoi(m[1])
	}
	return status, status > 0 || r.Passed()
}

// Problem says why the result didn't pass; nil when it did.
func (r Result) Problem() error {
	if r.Passed() {
		return nil
	}
	end := error(nil)
	if r.State != "" {
		end = errors.New(strings.TrimSuffix("the task ended with "+strings.TrimSpace(r.State+" "+r.Reason)+": "+r.Message, ": "))
	}
	if end != nil && r.Complaint != "" {
		end = fmt.Errorf("%w; its stderr ends with %q", end, r.Complaint)
	}
	switch {
	case r.Err == nil:
		return end
	case end == nil:
		return r.Err
	}
	return fmt.Errorf("%w; %w", r.Err, end)
}

// LeftBehind says that the framework could not be ended. The masters remove it by
// themselves when its failover timeout is over.
type LeftBehind struct {
	Framework string
	After     time.Duration
	Err       error
}

func (e *LeftBehind) Error() string {
	return fmt.Sprintf("the framework %s could not be torn down (%v); the masters remove it and its tasks after %s", e.Framework, e.Err, e.After)
}

func (e *LeftBehind) Unwrap() error { return e.Err }

// Run runs the task once on every agent, on all at the same time, and ends the
// framework. There is one result per agent and task, in their order, whatever
// happens. The error is about the run as a whole: that no master took the
// framework, that ctx ended, or that the framework is left behind.
func Run(ctx context.Context, spec Spec) ([]Result, error) {
	if spec.Among != nil {
		spec.Agents = []Agent{{Name: anyAgent}}
	}
	if len(spec.Agents) == 0 {
		return nil, nil
	}
	spec.Limits = spec.Limits.withDefaults()
	if spec.Principal != "" {
		spec.API.Authorization = steps.Basic(spec.Principal, spec.Secret)
	}
	r := &runner{spec: spec, client: &Client{API: spec.API, HTTP: spec.HTTP}, start: time.Now(),
		jobs: map[string][]*job{}, tasks: map[string]*job{}, calls: make(chan called)}
	for _, a := range spec.Agents {
		key := cmp.Or(a.ID, a.Address)
		for _, t := range append([]Task{spec.Task}, spec.More...) {
			j := &job{agent: a, spec: t, key: key, phase: unoffered, since: r.start, result: Result{Agent: a}}
			r.order, r.jobs[key] = append(r.order, j), append(r.jobs[key], j)
		}
	}
	err := r.all(ctx)
	results := make([]Result, len(r.order))
	for i, j := range r.order {
		if j.phase != over && j.result.Err == nil {
			j.result.Err = err
		}
		results[i] = j.result
	}
	return results, err
}

// all does everything that needs the masters.
func (r *runner) all(ctx context.Context) error {
	var known string
	err := r.wait(ctx, "a master to answer", r.spec.Limits.Subscribe, func(ctx context.Context) (err error) {
		known, err = r.client.Version(ctx)
		return err
	})
	if err != nil {
		return err
	}
	if r.info, err = r.spec.framework(known); err != nil {
		return err
	}
	if err := r.clean(ctx); err != nil {
		return err
	}
	if err := r.connect(ctx); err != nil {
		return err
	}
	err = r.loop(ctx)
	// The end of the framework must not fail because the run was cancelled.
	if left := r.teardown(context.WithoutCancel(ctx)); left != nil {
		return errors.Join(err, left)
	}
	return err
}

// wait tries until it works, an error is final, or the limit is over.
func (r *runner) wait(ctx context.Context, what string, limit time.Duration, try func(context.Context) error) error {
	begin, told, pause := time.Now(), time.Now(), 100*time.Millisecond
	for {
		err := try(ctx)
		var none *NoLeader
		if err == nil || ctx.Err() != nil || !errors.As(err, &none) {
			return err
		}
		if time.Since(begin)+pause > limit {
			return &Late{what, limit, err.Error()}
		}
		if time.Since(told) > tell && r.spec.Progress != nil {
			told = time.Now()
			r.spec.Progress(Waiting{what, time.Since(begin), err.Error()})
		}
		select {
		case <-time.After(pause):
			pause = min(2*pause, 2*time.Second)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// tell is how often waits are told of.
const tell = 10 * time.Second

// framework is FrameworkInfo for a release. Masters reject capabilities that they don't know. But
// without some of them they don't offer certain agents: those with GPUs, and those in another
// region than the masters.
func (s Spec) framework(runs string) (message.Framework, error) {
	v, err := version.NewVersion(runs)
	if err != nil {
		return message.Framework{}, fmt.Errorf("the masters' version %q: %w", runs, err)
	}
	f := message.Framework{User: cmp.Or(s.User, s.Task.User, "root"), Name: cmp.Or(s.Name, "clusterform-canary"),
		Checkpoint: s.Checkpoint, Principal: s.Principal, FailoverTimeout: failover.Seconds()}
	for _, c := range []struct {
		name  string
		since release.Feature
	}{
		{"TASK_KILLING_STATE", "0.28.0"}, {"GPU_RESOURCES", "1.0.0"}, {"PARTITION_AWARE", "1.1.0"}, {"MULTI_ROLE", release.SeveralRoles},
		{"RESERVATION_REFINEMENT", release.NestedRoles}, {"REGION_AWARE", "1.4.0"},
	} {
		if c.since.In(v) {
			f.Capabilities = append(f.Capabilities, message.Capability{Type: c.name})
		}
	}
	roles := s.Roles
	if len(roles) == 0 {
		roles = []string{"*"}
	}
	if release.SeveralRoles.In(v) {
		f.Roles = roles
		return f, nil
	}
	if len(roles) > 1 {
		return f, fmt.Errorf("a framework has one role before Mesos 1.3.0, not %s", strings.Join(roles, ", "))
	}
	f.Role = roles[0]
	return f, nil
}

// clean ends the framework of an earlier run that was interrupted, with its tasks.
func (r *runner) clean(ctx context.Context) error {
	id, err := r.earlier(ctx)
	if err != nil || id == "" {
		return err
	}
	r.info.ID = message.ID{Value: id}
	err = r.connect(ctx)
	var refused *Refused
	switch {
	case errors.As(err, &refused) && refused.Removed():
		err = r.save(ctx, "")
	case err == nil:
		err = r.teardown(ctx)
	}
	r.info.ID = message.ID{}
	return err
}

// connect subscribes and waits until the master has answered with an id, which is
// kept before anything else happens.
func (r *runner) connect(ctx context.Context) error {
	return r.wait(ctx, "a master to take the framework", r.spec.Limits.Subscribe, func(ctx context.Context) error {
		s, err := r.client.Subscribe(ctx, r.info)
		if err != nil {
			return err
		}
		late := time.NewTimer(r.client.timeout())
		defer late.Stop()
		for {
			select {
			case e, ok := <-s.Events:
				switch {
				case !ok:
					return &NoLeader{fmt.Sprintf("the connection ended at once: %v", s.Err())}
				case e.Error != nil:
					s.Close()
					return &Refused{e.Error.Message}
				case e.Subscribed != nil:
					r.stream = s
					isNew := r.info.ID.Value == ""
					r.info.ID = message.ID{Value: s.Framework}
					if isNew {
						return r.save(ctx, s.Framework)
					}
					return nil
				}
			case <-late.C:
				s.Close()
				return &NoLeader{"the master did not answer to SUBSCRIBE"}
			}
		}
	})
}

// teardown ends the framework, with a new subscription where the old one is lost:
// only a subscribed framework may end itself.
func (r *runner) teardown(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.spec.Limits.Teardown)
	defer cancel()
	id := r.info.ID
	if id.Value == "" {
		return nil
	}
	err := r.wait(ctx, "the framework's end", r.spec.Limits.Teardown, func(ctx context.Context) error {
		if r.stream == nil {
			if err := r.connect(ctx); err != nil {
				return err
			}
		}
		s := r.stream
		r.stream = nil
		go func() {
			for range s.Events { // events no longer matter
			}
		}()
		err := s.Call(ctx, Call{Type: "TEARDOWN"})
		s.Close()
		var a *Answer
		if err != nil && !(errors.As(err, &a) && strings.Contains(a.Text, "cannot be found")) {
			return &NoLeader{err.Error()}
		}
		return nil
	})
	var refused *Refused
	if err != nil && !(errors.As(err, &refused) && refused.Removed()) {
		return &LeftBehind{id.Value, failover, err}
	}
	return r.save(ctx, "")
}

func (r *runner) save(ctx context.Context, id string) error {
	if r.spec.Store == nil {
		return nil
	}
	return r.spec.Store.Save(ctx, id)
}

// earlier returns the id of the framework that an interrupted run has left, "" for none.
func (r *runner) earlier(ctx context.Context) (id string, err error) {
	switch {
	case r.spec.Store != nil:
		return r.spec.Store.Load(ctx)
	case !r.spec.Alone:
		return "", nil
	}
	var answer struct{ Frameworks []struct{ ID, Name string } }
	for _, s := range r.spec.API.Servers {
		if err = r.client.get(ctx, s.URL+"/state-summary", &answer); err == nil {
			break
		}
	}
	for _, f := range answer.Frameworks {
		if f.Name == r.spec.Name {
			id = f.ID
		}
	}
	return id, err
}

// newID is part of the names of tasks: a task's id is never used twice.
func newID() string {
	var b [4]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}
