package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"
	"uuid"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
)

// How often an unacknowledged update is repeated (Mesos src/slave/constants.hpp).
const (
	firstRepeat = 10 * time.Second
	lastRepeat  = 10 * time.Minute
)

// framework is what this agent knows of a framework. The agent's mu guards all of
// this.
type framework struct {
	info      task.Framework
	executors map[string]*executor // by id, which is that of their task
	done      []*executor
}

// executor is a process that runs one command task.
type executor struct {
	framework *framework
	hello     wire.Hello // who it is
	info      task.Info
	task      *task.Task
	dir       string // sandbox
	meta      string // of this run, "" without checkpoints
	// orders are for the connected executor. They wait if it hasn't connected yet or was lost.
	orders  endpoint.Outbox
	pending []task.Status // not acknowledged yet, the oldest first
	repeat  *time.Timer
	wait    time.Duration
	exited  bool
	// forgotten is an executor whose updates nobody wants any more.
	forgotten bool
	// recovering is an executor of an earlier run that has not connected yet.
	recovering bool
	ending     time.Time // when it was told to shut down
	due        time.Time // when a new executor must have connected; zero once it has
}

// command carries out what the master says about tasks.
func (a *Agent) command(c wire.Command) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch c.Type {
	case wire.RunTask:
		with(c.Body, a.run)
	case wire.KillTask:
		with(c.Body, a.destroyVolumes)
		with(c.Body, a.kill)
	case wire.AckStatus:
		with(c.Body, a.acknowledged)
	case wire.ForgetThem:
		with(c.Body, func(id info.ID) { a.forget(id.Value) })
	case "drain":
		a.drain()
	}
}

// with calls f with the body of a command.
func with[T any](body []byte, f func(T)) {
	var in T
	if json.Unmarshal(body, &in) == nil {
		f(in)
	}
}

func (a *Agent) find(framework, id string) *executor {
	if f := a.frameworks[framework]; f != nil {
		return f.executors[id]
	}
	return nil
}

// all lists the executors that are not over, in a steady order.
func (a *Agent) all() []*executor {
	var out []*executor
	for _, f := range a.frameworks {
		for _, e := range f.executors {
			out = append(out, e)
		}
	}
	slices.SortFunc(out, func(x, y *executor) int {
		return cmp.Or(cmp.Compare(x.hello.Framework, y.hello.Framework), cmp.Compare(x.hello.Executor,
			y.hello.Executor))
	})
	return out
}

// completed lists the executors that are over, also those of frameworks that have others.
func (a *Agent) completed() []*executor {
	var out []*executor
	for _, f := range a.past {
		out = append(out, f.done...)
	}
	for _, f := range a.frameworks {
		out = append(out, f.done...)
	}
	return out
}

// kill asks the executor to end its task. An unknown task is reported as lost.
func (a *Agent) kill(in wire.Kill) {
	e := a.find(in.Framework, in.Task)
	if e == nil {
		a.log.Warnf("slave.cpp:3700", "Ignoring kill task %s of framework %s because the executor is unknown", in.Task, in.Framework)
		a.forward(in.Framework, task.Status{Task: info.ID{Value: in.Task}, State: task.Lost, Source: task.FromAgent, Reason: "REASON_RECONCILIATION",
			Message: "Attempted to kill an unknown task", Agent: a.info.ID, Timestamp: task.Now()})
		return
	}
	policy := cmp.Or(in.Policy, e.info.KillPolicy)
	a.log.Infof("slave.cpp:3650", "Asked to kill task %s of framework %s", in.Task, in.Framework)
	e.orders.Line(wire.Order{Type: "kill", Policy: policy, Killing: e.framework.info.Can("TASK_KILLING_STATE")})
}

// drain ends every task, each within its own grace period. An agent of 1.9.0 forgets a drain only when it removes a
// framework, so an empty one keeps it (MESOS-10118; from the source, not from a recording).
func (a *Agent) drain() {
	a.staleDrain = len(a.frameworks) == 0 && !a.build.AtLeast("1.9.1")
	for _, e := range a.all() {
		policy := e.info.KillPolicy
		a.log.Infof("slave.cpp:1100", "Killing task %s of framework %s because the agent is draining", e.hello.Executor, e.hello.Framework)
		e.orders.Line(wire.Order{Type: "kill", Policy: policy, Reason: "REASON_AGENT_DRAINING",
			Killing: e.framework.info.Can("TASK_KILLING_STATE")})
	}
}

// forget ends all executors of a framework that no longer exists.
func (a *Agent) forget(id string) {
	f := a.frameworks[id]
	if f == nil {
		return
	}
	a.log.Infof("slave.cpp:3800", "Asked to shut down framework %s by %s", id, a.master)
	for _, e := range f.executors {
		e.forgotten, e.pending = true, nil // nobody is left to acknowledge them
		a.shutdown(e)
	}
}

// shutdown tells an executor to end, and kills it after the grace period.
func (a *Agent) shutdown(e *executor) {
	if e.exited {
		a.conclude(e)
		return
	}
	if !e.ending.IsZero() {
		return
	}
	a.log.Infof("slave.cpp:7484", "Shutting down executor '%s' of framework %s", e.hello.Executor, e.hello.Framework)
	e.ending = time.Now()
	e.orders.Line(wire.Order{Type: "shutdown"})
	time.AfterFunc(cmp.Or(a.flags.Duration("executor_shutdown_grace_period"), 5*time.Second), e.destroy)
}

// status records a new status of a task, and sends it until it is acknowledged.
func (a *Agent) status(e *executor, s task.Status) {
	if task.Terminal(e.task.State) {
		return
	}
	id := uuid.New()
	s.Task, s.Agent, s.Timestamp, s.UUID = e.info.ID, a.info.ID, task.Now(), id[:]
	if s.Source == task.FromExecutor {
		s.Executor = &info.ID{Value: e.hello.Executor}
	}
	host := a.pid[strings.IndexByte(a.pid, '@')+1 : strings.LastIndexByte(a.pid, ':')]
	s.Container = &task.ContainerStatus{Container: info.ID{Value: e.hello.Container}, PID: e.hello.PID,
		Networks: []task.NetworkStatus{{Addresses: []task.NetworkAddress{{Protocol: "IPv4", IP: host}}}}}
	a.log.Infof("slave.cpp:5992", "Handling status update %s for task %s of framework %s", s.State, s.Task.Value, e.hello.Framework)
	e.task.Add(s)
	a.countEnd(s.State)
	if e.forgotten {
		return
	}
	e.pending = append(e.pending, s)
	a.checkpointTask(e)
	if len(e.pending) == 1 {
		e.wait = firstRepeat
		a.sendNext(e)
	}
}

func (a *Agent) countEnd(state string) {
	if task.Terminal(state) {
		a.counters["slave/"+task.Metric(state)]++
	}
}

// sendNext sends the oldest update, and repeats it until it is acknowledged. Without a master,
// updates wait.
func (a *Agent) sendNext(e *executor) {
	if e.repeat != nil {
		e.repeat.Stop()
	}
	if len(e.pending) == 0 || !a.registered {
		return
	}
	s := e.pending[0]
	e.task.StatusState, e.task.StatusUUID = s.State, s.UUID
	e.repeat = time.AfterFunc(e.wait, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		e.wait = min(2*e.wait, lastRepeat)
		a.sendNext(e)
	})
	a.forward(e.hello.Framework, s)
}

// forward sends a status to the master without waiting for an answer: important updates are
// repeated until they are acknowledged.
func (a *Agent) forward(framework string, s task.Status) {
	url, in := a.base+wire.Update, wire.StatusUpdate{Agent: a.info.ID.Value, Framework: framework, Status: s}
	go func() { _ = a.post(context.Background(), url, in, nil) }()
}

// resume sends what waited for a master; the caller holds mu.
func (a *Agent) resume() {
	for _, e := range a.all() {
		e.wait = firstRepeat
		a.sendNext(e)
	}
}

func (a *Agent) acknowledged(in wire.Acknowledgement) {
	e := a.find(in.Framework, in.Task)
	if e == nil || len(e.pending) == 0 || string(e.pending[0].UUID) != string(in.UUID) {
		return
	}
	e.pending, e.wait = e.pending[1:], firstRepeat
	a.checkpointTask(e)
	a.sendNext(e)
	a.conclude(e)
}

// conclude cleans up an executor that has exited, once all its updates are acknowledged.
func (a *Agent) conclude(e *executor) {
	if !e.exited || len(e.pending) > 0 {
		return
	}
	f := e.framework
	if f.executors[e.hello.Executor] != e {
		return
	}
	a.log.Infof("slave.cpp:7229", "Cleaning up executor '%s' of framework %s", e.hello.Executor, e.hello.Framework)
	delete(f.executors, e.hello.Executor)
	f.done = append(f.done, e)
	a.counters["slave/executors_terminated"]++
	a.sealMeta(e)
	if len(f.executors) == 0 {
		a.log.Infof("slave.cpp:7358", "Cleaning up framework %s", e.hello.Framework)
		delete(a.frameworks, e.hello.Framework)
		a.past = append(a.past, f)
	}
}

// gone handles the end of an executor's process.
func (a *Agent) gone(e *executor, how string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if e.exited {
		return
	}
	a.log.Infof("slave.cpp:7118", "Executor '%s' of framework %s %s", e.hello.Executor, e.hello.Framework, how)
	e.exited = true
	if inDocker(&e.info) && task.Terminal(e.task.State) {
		go a.engine().tidy(e.hello.Container)
	} else if inDocker(&e.info) {
		go a.engine().remove(e.hello.Container)
	}
	if !task.Terminal(e.task.State) {
		a.status(e, task.Status{State: task.Failed, Source: task.FromAgent, Reason: "REASON_EXECUTOR_TERMINATED", Message: "Executor terminated"})
	}
	a.conclude(e)
}

// inventory returns the frameworks and tasks on this agent, for its registration.
func (a *Agent) inventory() (fs []task.Framework, ts []task.Task) {
	for _, f := range a.frameworks {
		fs = append(fs, f.info)
	}
	for _, e := range a.all() {
		ts = append(ts, *e.task)
	}
	return fs, ts
}

// stopAll ends all executors before the agent itself does. It waits for them.
func (a *Agent) stopAll() {
	a.mu.Lock()
	a.stopping = true
	list := a.all()
	for _, e := range list {
		e.forgotten, e.pending = true, nil
		a.shutdown(e)
	}
	a.mu.Unlock()
	for _, e := range list {
		for end := time.Now().Add(10 * time.Second); e.alive() && time.Now().Before(end); {
			time.Sleep(20 * time.Millisecond)
		}
	}
}
