package master

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
)

// What the master does about frameworks and their tasks when something happens to an agent. All
// of it is called with mu held, and neither blocks nor changes the registry.

// removal is why a registration ended, as frameworks hear of it.
type removal struct{ state, reason, message string }

var (
	unreachable  = removal{task.Unreachable, "REASON_AGENT_REMOVED", "health check timed out"}
	markedGone   = removal{task.GoneByOperator, "REASON_AGENT_REMOVED_BY_OPERATOR", "Agent has been marked gone"}
	unregistered = removal{task.Gone, "REASON_AGENT_REMOVED", "the agent unregistered"}
	takenDown    = removal{task.Gone, "REASON_AGENT_REMOVED", "Operator initiated 'Machine DOWN'"}
	replaced     = removal{task.Gone, "REASON_AGENT_REMOVED", "a new agent registered at the same address"}
)

// unfinished counts the tasks of an agent that run, wait, or have ended without an
// acknowledgement by their framework.
func (m *Master) unfinished(agentID string) int {
	n := 0
	for _, f := range m.sched.frameworks {
		for _, t := range f.tasks {
			if t.Agent.Value == agentID {
				n++
			}
		}
	}
	return n
}

// admitted compares the tasks that an agent reports with those that this master knows. After a
// failover, the master learns about its tasks here; otherwise it notices lost tasks.
func (m *Master) admitted(agentID string, in wire.Registration) {
	a := m.agents[agentID]
	for _, i := range in.Frameworks {
		f := m.sched.frameworks[i.ID.Value]
		switch {
		case f != nil:
		case m.completed(i.ID.Value):
			a.tell(command(wire.ForgetThem, i.ID))
		default:
			m.log.Infof("master.cpp:9000", "Recovered framework %s from agent %s", i.ID.Value, agentID)
			f = newFramework(i)
			m.sched.frameworks[f.id()] = f
		}
	}
	brought := map[string]bool{}
	for _, t := range in.Tasks {
		f := m.sched.frameworks[t.Framework.Value]
		if f == nil {
			continue
		}
		brought[t.Framework.Value+" "+t.ID.Value] = true
		m.bring(f, a, t)
	}
	for _, f := range m.sched.frameworks {
		for _, name := range slices.Sorted(maps.Keys(f.tasks)) {
			t := f.tasks[name]
			if t.Agent.Value == agentID && !brought[f.id()+" "+name] {
				m.loseTask(f, t, aware(f, task.Gone), "REASON_RECONCILIATION",
					"Reconciliation: Task is unknown to the agent")
			}
		}
	}
	m.allocateSoon()
}

// bring adds a task that an agent reported when it registered.
func (m *Master) bring(f *framework, a *agent, t task.Task) {
	name := t.ID.Value
	if old := f.unreachable[name]; old != nil {
		delete(f.unreachable, name)
		f.tasks[name] = &assigned{Task: &t}
		if !f.info.Can("PARTITION_AWARE") {
			// The framework was told that the task is lost, so the task is killed.
			a.tell(command(wire.KillTask, wire.Kill{Framework: f.id(), Task: name}))
			return
		}
		t.Add(m.say(f, t.ID, &t.Agent, t.State, "REASON_AGENT_REREGISTERED", "Unreachable agent re-reregistered"))
		return
	}
	old := f.tasks[name]
	if old == nil {
		f.tasks[name] = &assigned{Task: &t}
		return
	}
	if !task.Terminal(old.State) {
		old.State = t.State
	}
	if old.kill != nil {
		a.tell(command(wire.KillTask, old.kill))
		old.kill = nil
	}
}

// loseTask ends a task that will get no more updates.
func (m *Master) loseTask(f *framework, t *assigned, state, reason, why string) {
	if !task.Terminal(t.State) {
		t.Add(m.say(f, t.ID, &t.Agent, state, reason, why))
	}
	f.finish(t.Task)
}

func (m *Master) removed(agentID string, why removal) {
	for _, f := range m.sched.frameworks {
		for _, name := range slices.Sorted(maps.Keys(f.tasks)) {
			t := f.tasks[name]
			if t.Agent.Value != agentID {
				continue
			}
			if why != unreachable {
				m.loseTask(f, t, aware(f, why.state), why.reason, why.message)
				continue
			}
			s := m.say(f, t.ID, &t.Agent, aware(f, why.state), why.reason, why.message)
			t.Statuses, t.State = append(t.Statuses, s), s.State
			delete(f.tasks, name)
			f.unreachable[name] = t
		}
	}
	m.dropOffers(agentID)
}

// changed ends the tasks without checkpoints of an agent whose process is gone.
func (m *Master) changed(agentID string) {
	a := m.agents[agentID]
	if a == nil || !a.active() {
		m.dropOffers(agentID)
	}
	if a != nil && !a.connected {
		for _, f := range m.sched.frameworks {
			for _, name := range slices.Sorted(maps.Keys(f.tasks)) {
				if t := f.tasks[name]; t.Agent.Value == agentID && !f.info.Checkpoint {
					m.loseTask(f, t, aware(f, task.Gone), "REASON_AGENT_DISCONNECTED",
						"Agent "+a.info.Hostname+" disconnected")
				}
			}
		}
	}
	m.allocateSoon()
}

func (m *Master) dropOffers(agentID string) {
	for _, o := range m.sched.offers {
		if o.agent == agentID {
			m.rescind(o)
		}
	}
}

// scheduled withdraws offers whose maintenance window has changed. They are made again with the
// new one.
func (m *Master) scheduled() {
	reg := m.registrar.read()
	for _, f := range m.sched.frameworks {
		clear(f.asked)
	}
	for _, o := range m.sched.offers {
		if a := m.agents[o.agent]; a == nil || window(reg.unavailability(a.machine())) != o.window {
			m.rescind(o)
		}
	}
	m.allocateSoon()
}
