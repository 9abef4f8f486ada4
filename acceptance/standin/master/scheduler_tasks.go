package master

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
)

func command(kind string, body any) wire.Command {
	return wire.Command{Type: kind, Body: endpoint.Encode(body)}
}

// say sends the master's own update about a task. It has no UUID: nobody waits
// for its acknowledgement.
func (m *Master) say(f *framework, id info.ID, agent *info.ID, state, reason, message string) task.Status {
	s := task.Status{Task: id, State: state, Message: message, Source: task.FromMaster, Reason: reason, Agent: agent, Timestamp: task.Now()}
	f.send(event("UPDATE", info.Object{{Name: "status", Value: s}}))
	return s
}

// aware picks the state for frameworks that know about partitions, and TASK_LOST
// for the others.
func aware(f *framework, state string) string {
	if f.info.Can("PARTITION_AWARE") {
		return state
	}
	return task.Lost
}

// launch runs a task on the resources that are left of an accepted offer and
// returns what is left then.
func (m *Master) launch(f *framework, a *agent, role string, left []task.Resource, i task.Info) []task.Resource {
	agentID := i.Agent
	refuse := func(reason, format string, args ...any) []task.Resource {
		m.say(f, i.ID, &agentID, task.Error, reason, fmt.Sprintf(format, args...))
		return left
	}
	for n := range i.Resources {
		if r := &i.Resources[n]; r.Allocation == nil {
			r.Allocation = &task.Allocation{Role: role}
		}
		if i.Resources[n].Role == "*" {
			i.Resources[n].Role = ""
		}
	}
	rest, enough := task.Subtract(left, i.Resources)
	user := i.User(f.info)
	switch {
	case i.ID.Value == "":
		return refuse("REASON_TASK_INVALID", "ID must not be empty")
	case f.tasks[i.ID.Value] != nil || f.unreachable[i.ID.Value] != nil:
		return refuse("REASON_TASK_INVALID", "Task has duplicate ID: %s", i.ID.Value)
	case i.Agent.Value != a.info.ID.Value:
		return refuse("REASON_TASK_INVALID", "Task uses invalid agent %s while agent %s is expected", i.Agent.Value, a.info.ID.Value)
	case i.Command == nil:
		return refuse("REASON_TASK_INVALID", "This stand-in runs command tasks only")
	case len(i.Resources) == 0:
		return refuse("REASON_TASK_INVALID", "Task uses no resources")
	case !enough:
		return refuse("REASON_TASK_INVALID", "Task uses more resources %s than available %s", listed(i.Resources), listed(left))
	case !m.acls().allows("run_tasks", f.info.Principal, "users", []string{user}):
		return refuse("REASON_TASK_UNAUTHORIZED", "Not authorized to launch as user '%s'", user)
	}
	t := &assigned{Task: task.New(f.id(), i)}
	f.tasks[i.ID.Value] = t
	m.log.Infof("master.cpp:5100", "Launching task %s of framework %s on agent %s", i.ID.Value, f, a.info.ID.Value)
	if !a.tell(command(wire.RunTask, wire.Run{Framework: f.info, Task: i})) {
		t.Add(m.say(f, i.ID, &agentID, aware(f, task.Dropped), "REASON_AGENT_DISCONNECTED", "Agent disconnected"))
		f.finish(t.Task)
		return left
	}
	return rest
}

func listed(rs []task.Resource) string {
	var b bytes.Buffer
	for i, r := range rs {
		if i > 0 {
			b.WriteString("; ")
		}
		fmt.Fprintf(&b, "%s:%s", r.Name, r.Value)
	}
	return b.String()
}

// kill passes a kill on, or keeps it for an agent that is away.
func (m *Master) kill(f *framework, name, agentID string, policy *task.KillPolicy) {
	t := f.tasks[name]
	if t == nil {
		m.log.Warnf("master.cpp:6000", "Cannot kill task %s of framework %s because it is unknown; performing reconciliation", name, f)
		m.reconcileOne(f, name, agentID)
		return
	}
	k := &wire.Kill{Framework: f.id(), Task: name, Policy: policy}
	if a := m.agents[t.Agent.Value]; a == nil || !a.connected || !a.tell(command(wire.KillTask, k)) {
		t.kill = k
	}
}

// acknowledge passes an acknowledgement on. The acknowledgement of the last status completes
// the task.
func (m *Master) acknowledge(f *framework, agentID, name string, uuid []byte) {
	a := m.agents[agentID]
	if a == nil || !a.connected {
		m.log.Warnf("master.cpp:6300", "Cannot send status update acknowledgement for task %s to agent %s because the agent is not connected", name, agentID)
		return
	}
	if t := f.tasks[name]; t != nil && task.Terminal(t.StatusState) && bytes.Equal(t.StatusUUID, uuid) {
		f.finish(t.Task)
		go m.settle(agentID)
	}
	a.tell(command(wire.AckStatus, wire.Acknowledgement{Framework: f.id(), Task: name, UUID: uuid}))
}

// taskUpdate takes a status from an agent.
func (m *Master) taskUpdate(w http.ResponseWriter, r *http.Request) {
	var in wire.StatusUpdate
	if !endpoint.Decode(w, r, &in) {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	f, a := m.sched.frameworks[in.Framework], m.agents[in.Agent]
	if f == nil || a == nil {
		m.log.Warnf("master.cpp:8000", "Ignoring status update %s for task %s: framework or agent is unknown", in.Status.State, in.Status.Task.Value)
		return
	}
	if t := f.tasks[in.Status.Task.Value]; t != nil {
		if !bytes.Equal(t.StatusUUID, in.Status.UUID) { // not a repetition
			was := task.Terminal(t.State)
			t.Add(in.Status)
			t.Task.StatusState, t.Task.StatusUUID = in.Status.State, in.Status.UUID
			if task.Terminal(t.State) && !was {
				m.allocateSoon()
			}
		}
	}
	f.send(event("UPDATE", info.Object{{Name: "status", Value: in.Status}}))
}

// reconcile answers what is known of the named tasks, or of all.
func (m *Master) reconcile(f *framework, c call) {
	if len(c.Reconcile.Tasks) == 0 {
		for _, list := range []map[string]*assigned{f.unreachable, f.tasks} {
			for _, name := range slices.Sorted(maps.Keys(list)) {
				m.reconcileOne(f, name, "")
			}
		}
		return
	}
	for _, t := range c.Reconcile.Tasks {
		m.reconcileOne(f, t.Task.Value, id(t.Agent))
	}
}

func (m *Master) reconcileOne(f *framework, name, agentID string) {
	tell := func(agent *info.ID, state, why string) {
		m.say(f, info.ID{Value: name}, agent, state, "REASON_RECONCILIATION", "Reconciliation: "+why)
	}
	if t := f.tasks[name]; t != nil {
		state := t.State
		if t.StatusState != "" {
			state = t.StatusState
		}
		tell(&t.Agent, state, "Latest task state")
		return
	}
	if t := f.unreachable[name]; t != nil {
		tell(&t.Agent, aware(f, task.Unreachable), "Task is unreachable")
		return
	}
	agent := &info.ID{Value: agentID}
	reg := m.registrar.read()
	_, unreachable := reg.Unreachable[agentID]
	_, gone := reg.Gone[agentID]
	switch {
	case agentID == "" && len(m.returning) > 0:
		// Not known yet: the task may come back with its agent.
	case agentID == "":
		tell(nil, aware(f, task.Unknown), "Task is unknown")
	case m.agents[agentID] != nil:
		tell(agent, aware(f, task.Gone), "Task is unknown to the agent")
	case unreachable:
		tell(agent, aware(f, task.Unreachable), "Task is unreachable")
	case gone:
		tell(agent, aware(f, task.GoneByOperator), "Task is gone")
	case func() bool { _, back := m.returning[agentID]; return back }():
	default:
		tell(agent, aware(f, task.Unknown), "Task is unknown")
	}
}
