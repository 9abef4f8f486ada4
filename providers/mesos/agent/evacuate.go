package agent

import (
	"cmp"
	"encoding/json"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// Evacuate implements daemon.Evacuator. No task survives its host, so the agent is drained whatever
// the rollout block says about restarts.
func (a State) Evacuate(s process.Daemon, now process.Running, in plan.Input) (e daemon.Evacuation) {
	f, c := in.Facts, &e.Change
	h, id := operator.HealthOf(f, a.Metrics), idOf(a.Latest(), f)
	if h.Tasks() > 0 {
		c.Guards = append(c.Guards, hostData{metrics: a.Metrics, window: a.Window})
	}
	known := a.known(s, id, now.Flags, in)
	if a.Window != nil {
		e.Undrain = a.Window.takeOver(id, known, f)
	}
	if a.Window == nil || id == "" || !known.connected || h.Closed {
		switch {
		case h.Tasks() > 0:
			c.Why = append(c.Why, "no master can move the tasks of this agent")
			a.ends(c, h.Tasks())
		case (h.Hidden || h.Closed) && !a.MayKill:
			c.Refusal = plan.Unsafef("The number of tasks on this agent is unknown (%s), and they "+
				"can't be moved. Find out why the agent doesn't answer, or set %s.", h.Last, AgreeToKills)
		case now.PID == 0 && id != "":
			c.Notes = append(c.Notes, "the agent is down, so tasks that have outlived it can't be moved")
		}
		return e
	}
	byDraining := a.Window.Drains(s.Jump.Drains(f), known.View)
	if c.Refusal = plan.Unsafe(a.foreign(known, byDraining, f)); c.Refusal != nil {
		return e
	}
	if a.drained(c, h.Tasks()); byDraining {
		a.Masters.orphanTasks(in, a.Metrics).cost(c, a.MayKill)
	}
	metrics, _ := a.Metrics.Where(f)
	c.Ops = a.Window.Leave(in, id, known.Machine, metrics, wayOut(byDraining, Drained, Vacating), !a.MayKill)
	e.Moved = a.Window.recovered(in, id)
	return e
}

// takeOver writes the marker for an agent that is out of service without one, so that Back returns it. Back never ends
// a window that somebody else has scheduled.
func (w Window) takeOver(id string, known standing, f plan.Facts) (c plan.Change) {
	was := w.marker(f)
	scheduled := known.mode != "" && was.machine == Machine{}
	switch {
	case known.mode == machineDown:
		c.Ops = []plan.Operation{w.machineUp(known.Machine)}
		c.Effects = []plan.Effect{endsForeignMaintenance.On("the maintenance of "+w.Host,
			"somebody else took its machine down", "Ask them whether their work is done.")}
	case scheduled && id == "": // the marker went with the host's disk
		c.Ops = []plan.Operation{w.set(marker{way: Vacating, machine: known.Machine})}
	case scheduled && was.way == "":
		c.Refusal = plan.Unsafe("Somebody else put its machine into the maintenance schedule. First POST a schedule " +
			"without it to " + SchedulePath + " on the leading master.")
	case known.Deactivated && was.id != id:
		c.Ops = []plan.Operation{w.set(marker{Drained, id, was.machine})}
		c.Notes = []string{"its agent is " + known.Service() + " by somebody else; this reactivates it"}
	}
	return c
}

var endsForeignMaintenance = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
	When: "`undrain` brings up a machine that somebody took down with `/machine/down`."}

// machineUp has the masters accept the agent of a machine again. That also takes it out of the schedule.
func (w Window) machineUp(m Machine) steps.Call {
	q := askMachines(w.Keeper)
	down := func(f plan.Facts) (listed []Machine, why string) {
		var answer struct {
			Down []Machine `json:"down_machines"`
		}
		why, _ = operator.Read(f, q, &answer)
		return providers.Filter(answer.Down, m.is), why
	}
	return w.Keeper.Call("bring the machine of "+w.Host+" up", []plan.Query{q}, func(f plan.Facts) (bool, string) {
		listed, why := down(f)
		return why == "" && len(listed) == 0, cmp.Or(why, "it is down")
	}, func(f plan.Facts) (steps.Ask, string) {
		listed, why := down(f)
		body, _ := json.Marshal(listed) // strings
		return w.Keeper.Request("POST", "/machine/up", operator.JSON, string(body)), why
	})
}
