package master

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
)

// framework is one scheduler with what runs for it.
type framework struct {
	info        task.Framework
	stream      *stream // nil: not connected
	tasks       map[string]*assigned
	unreachable map[string]*assigned
	done        []*task.Task
	refused     []refusal
	asked       map[string]time.Time // when it was last asked to leave, by agent and window
	epoch       int                  // counts subscriptions, so that an old timer does nothing
}

// assigned is a task on its agent. kill is a kill that couldn't be sent yet.
type assigned struct {
	*task.Task
	kill *wire.Kill
}

func newFramework(i task.Framework) *framework {
	return &framework{info: i, tasks: map[string]*assigned{}, unreachable: map[string]*assigned{},
		asked: map[string]time.Time{}}
}

func (f *framework) id() string { return f.info.ID.Value }

// all lists its tasks in any state.
func (f *framework) all() []*task.Task {
	out := slices.Clone(f.done)
	for _, list := range []map[string]*assigned{f.tasks, f.unreachable} {
		for _, t := range list {
			out = append(out, t.Task)
		}
	}
	return out
}

// send sends an event to a connected framework. Other frameworks lose it, and agents repeat
// updates.
func (f *framework) send(event any) {
	if f.stream != nil {
		f.stream.send(event)
	}
}

func (f *framework) String() string { return fmt.Sprintf("%s (%s)", f.id(), f.info.Name) }

// subscribe admits a scheduler, new or back, or ends its stream with the reason.
func (m *Master) subscribe(s *stream, i task.Framework) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if why := m.refuseFramework(i); why != "" {
		m.log.Infof("master.cpp:2600", "Refusing subscription of framework '%s': %s", i.Name, why)
		s.fail(why)
		return
	}
	f := m.sched.frameworks[id(i.ID)]
	switch {
	case f == nil:
		if id(i.ID) == "" {
			i.ID = &info.ID{Value: fmt.Sprintf("%s-%04d", m.info.ID, m.sched.nextFramework)}
			m.sched.nextFramework++
		}
		f = newFramework(i)
		m.sched.frameworks[f.id()] = f
	case f.info.Principal != i.Principal:
		s.fail("Changing framework's principal is not allowed.")
		return
	default:
		if f.stream != nil {
			f.stream.fail("Framework failed over")
		}
		m.rescindAll(f) // the scheduler knows nothing of them any more
		f.info = i
	}
	m.log.Infof("master.cpp:2900", "Subscribed framework %s", f)
	f.stream, f.refused = s, nil
	f.epoch++
	s.send(event("SUBSCRIBED", info.Object{{Name: "framework_id", Value: f.info.ID},
		{Name: "heartbeat_interval_seconds", Value: info.Number(heartbeats.Seconds())}, {Name: "master_info", Value: m.info}}))
	s.send(event("HEARTBEAT", nil))
	m.allocateSoon()
}

// refuseFramework says why a scheduler may not subscribe, "" when it may.
func (m *Master) refuseFramework(i task.Framework) string {
	if m.completed(id(i.ID)) {
		return "Framework has been removed"
	}
	if len(i.Roles) > 0 && !i.Can("MULTI_ROLE") {
		return "'FrameworkInfo.roles' must not be set when the framework is not MULTI_ROLE capable"
	}
	if i.Role != "" && i.Can("MULTI_ROLE") {
		return "'FrameworkInfo.role' must not be set when the framework is MULTI_ROLE capable"
	}
	for _, role := range i.InRoles() {
		if !m.roleAllowed(role) {
			return fmt.Sprintf("Role '%s' is not present in the master's --roles", role)
		}
	}
	// Each role may have a rule of its own.
	denied := func(role string) bool {
		return !m.acls().allows("register_frameworks", i.Principal, "roles", []string{role})
	}
	if slices.ContainsFunc(i.InRoles(), denied) {
		return fmt.Sprintf("Not authorized to use roles '{ %s }'", strings.Join(i.InRoles(), ", "))
	}
	return ""
}

func (m *Master) completed(id string) bool {
	return slices.ContainsFunc(m.sched.completed, func(f *framework) bool { return f.id() == id })
}

// unsubscribed handles the end of a stream. The framework then has its failover timeout to come
// back.
func (m *Master) unsubscribed(s *stream) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, f := range m.sched.frameworks {
		if f.stream != s {
			continue
		}
		f.stream = nil
		m.rescindAll(f)
		m.log.Infof("master.cpp:1500", "Disconnecting framework %s; giving it %vs to failover", f, float64(f.info.FailoverTimeout))
		m.awaitFailover(f)
		return
	}
}

// awaitFailover removes a framework unless it subscribes in time.
func (m *Master) awaitFailover(f *framework) {
	epoch := f.epoch
	time.AfterFunc(time.Duration(float64(f.info.FailoverTimeout)*float64(time.Second)), func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.sched.frameworks[f.id()] == f && f.stream == nil && f.epoch == epoch {
			m.log.Infof("master.cpp:9900", "Framework failover timeout, removing framework %s", f)
			m.removeFramework(f)
		}
	})
}

// removeFramework permanently ends a framework and all its tasks.
func (m *Master) removeFramework(f *framework) {
	m.log.Infof("master.cpp:9950", "Removing framework %s", f)
	m.rescindAll(f)
	if f.stream != nil {
		f.stream.Close()
		f.stream = nil
	}
	for _, list := range []map[string]*assigned{f.tasks, f.unreachable} {
		for _, name := range slices.Sorted(maps.Keys(list)) {
			t := list[name]
			t.Add(task.Status{Task: t.ID, State: task.Killed, Message: "Framework " + f.id() + " removed", Source: task.FromMaster,
				Reason: "REASON_FRAMEWORK_REMOVED", Agent: &t.Agent, Timestamp: task.Now()})
			f.done = append(f.done, t.Task)
		}
	}
	f.tasks, f.unreachable = nil, nil
	delete(m.sched.frameworks, f.id())
	m.sched.completed = append(m.sched.completed, f)
	for _, a := range m.agents {
		a.tell(command(wire.ForgetThem, f.info.ID))
	}
	m.allocateSoon()
}

// finish moves a task to the completed ones.
func (f *framework) finish(t *task.Task) {
	delete(f.tasks, t.ID.Value)
	delete(f.unreachable, t.ID.Value)
	f.done = append(f.done, t)
}
