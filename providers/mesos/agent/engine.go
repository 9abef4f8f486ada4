package agent

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/mesos/workload"
)

const endsWithEngine = "tasks of the containerizer docker end with the engine, even with live-restore"

// dockerTasks counts the tasks that end with the Docker engine. Those that the agent doesn't list may be among them.
func (a State) dockerTasks(f plan.Facts) (n int, allListed bool) {
	listed := unended(f, a.Metrics)
	hidden := max(0, operator.HealthOf(f, a.Metrics).Tasks()-len(listed))
	inDocker := providers.Filter(listed, func(t message.Task) bool { return t.Container.InDocker() })
	return hidden + len(inDocker), hidden == 0
}

// LoseDocker returns the cost of a restart of Docker outside the step of the agent.
func (a State) LoseDocker(_ process.Daemon, in plan.Input) (c plan.Change) {
	if n, _ := a.dockerTasks(in.Facts); n > 0 {
		a.ends(&c, n)
		c.Notes = []string{endsWithEngine + ". They move first if a docker block makes the change"}
	}
	return c
}

// EvacuateDocker returns the cost of a restart of Docker, and the operations that move its tasks first. The agent's
// other tasks stay if frameworks can move these without a drain. Back returns the agent to service.
func (a State) EvacuateDocker(s process.Daemon, in plan.Input) (c plan.Change) {
	f, w := in.Facts, a.Window
	proc, _ := s.Process().In(f)
	flags, _ := settings.Running(proc)
	h, id := operator.HealthOf(f, a.Metrics), a.Masters.idOf(a.Latest(), a.Metrics, f, in.Lanes)
	known := a.known(s, id, flags, in)
	n, _ := a.dockerTasks(f)
	if n > 0 {
		c.Notes = []string{endsWithEngine}
	}
	// An engine that hangs ends no task, so a drain would never finish.
	cannotDrain := w == nil || id == "" || !known.connected || h.Closed || in.Hung != ""
	if cannotDrain || !w.Drains(s.Jump.Drains(f), known.View) {
		if n > 0 {
			a.ends(&c, n)
			c.Ops = w.expectLosses(f)
		} else if h.Hidden || h.Closed {
			c.Notes = []string{"the agent doesn't tell which tasks it has; " + endsWithEngine}
		}
		return c
	}
	c.Refusal = plan.Unsafe(a.foreign(known, true, f))
	keeps := a.keepsOthers(id, f, in.Lanes)
	if n > 0 {
		c.Guards = []plan.Guard{hostData{metrics: a.Metrics, window: w, onlyDocker: keeps}}
	}
	switch metrics, _ := a.Metrics.Where(f); {
	case keeps:
		a.drained(&c, n)
		c.Ops = w.leaveDocker(in, marker{Drained, id, known.Machine})
	case n > 0:
		a.drained(&c, h.Tasks())
		a.Masters.orphanTasks(in, a.Metrics).cost(&c, a.MayKill)
		c.Ops = w.Leave(in, id, known.Machine, metrics, Drained, true)
	}
	return c
}

// keepsOthers reports whether the tasks in Docker can move while the others stay.
func (a State) keepsOthers(id string, f plan.Facts, lanes map[string]plan.Facts) bool {
	_, allListed := a.dockerTasks(f)
	return allListed && a.Window != nil && a.Window.Apps != nil && a.Window.Apps.CanMoveDocker(lanes, id)
}

// EngineChange says what a restart of Docker alone does to the agent with this service.
func EngineChange(service plan.Spec, m plan.Member, lanes map[string]plan.Facts) workload.Change {
	d, _ := daemon.RoleOf[process.Daemon](service)
	a := d.Role.(State)
	id, drains := a.Masters.idOf(a.Latest(), a.Metrics, m.Facts, lanes), a.Window != nil && d.Jump.Drains(m.Facts)
	return workload.Change{Host: m.Lane, ID: id, Same: true, Moves: true, Drains: drains,
		OnlyDocker: !drains || a.keepsOthers(id, m.Facts, lanes)}
}

// leaveDocker deactivates the agent, and moves its tasks in Docker.
func (w *Window) leaveDocker(in plan.Input, m marker) []plan.Operation {
	s, _ := w.step(in, m.id)
	ops := []plan.Operation{s.InDocker().Ready(), w.free(m.id, m.machine)}
	if w.Unscheduled {
		m.machine = Machine{}
	}
	if was := w.marker(in.Facts).machine; was != (Machine{}) && was != m.machine {
		ops = append(ops, w.unschedule())
	}
	if ops = append(ops, w.set(m), s.InDocker().Move()); m.machine != (Machine{}) {
		ops = append(ops, w.schedule(m.machine))
	}
	return ops
}

// expectLosses tells the gate that tasks end by consent.
func (w *Window) expectLosses(f plan.Facts) []plan.Operation {
	if w == nil || isDrain(w.marker(f).way) {
		return nil
	}
	return []plan.Operation{w.set(marker{way: Vacating, machine: w.marker(f).machine})}
}
