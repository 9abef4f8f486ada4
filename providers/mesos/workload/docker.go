package workload

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// A restart of Docker ends only the tasks in Docker. A drain would also end the others, such as a database that
// can't start anywhere else.

// InDocker returns the step for the tasks of the containerizer docker alone.
func (s Step) InDocker() Step {
	s.onlyDocker = true
	return s
}

// ending returns the tasks of an app that the step ends.
func (s Step) ending(a App) []Task {
	if s.onlyDocker && !a.inDocker {
		return nil
	}
	return a.on(s.agent)
}

func (n *census) inDocker(agent string) []mesosTask {
	return providers.Filter(n.alive, func(t mesosTask) bool { return t.Agent.Value == agent && t.Container.InDocker() })
}

// end returns the request that has a framework end and replace a task; nil if there is none.
func (n *census) end(t mesosTask) *steps.Ask {
	if a, _ := providers.First(n.apps, func(a App) bool { return a.owns(t) }); a.End != nil {
		return new(a.End(t.ID.Value))
	}
	return nil
}

// CanMoveDocker reports whether Move can end all tasks in Docker on the agent with this id.
func (c *Cluster) CanMoveDocker(lanes map[string]plan.Facts, agent string) bool {
	now := c.planned(lanes)
	return !c.Access.NoDeactivation && now.noTasks == "" &&
		!slices.ContainsFunc(now.inDocker(agent), func(t mesosTask) bool { return now.end(t) == nil })
}

// Move is like Drain for a step InDocker. It deactivates the agent, and has the frameworks end the tasks.
func (s Step) Move() plan.Operation {
	// Like a drain, the requests go on once the apps can spare all tasks that are left.
	requests := 0
	next := func(f plan.Facts, turn steps.Turn) (m steps.Move) {
		now := s.watch(f)
		g, left := now.agent(s.agent), now.inDocker(s.agent)
		var v verdict
		if requests == 0 {
			v = s.judge(now, true)
		}
		if len(v.waits) > 0 && v.stop == "" {
			v.stop = s.hopeless(now)
		}
		m.State = providers.Count(len(left), "task") + " left"
		switch {
		case turn.Expired || v.stop != "":
			return steps.Move{Fail: v.stop, Try: new(s.c.Masters.AgentCall("REACTIVATE_AGENT", s.agent))}
		case !g.Deactivated:
			m.State, m.Try = "the agent is in service", new(s.c.Masters.AgentCall("DEACTIVATE_AGENT", s.agent))
		case len(v.waits) > 0:
			m.State, m.Try = some(v.waits), v.end
		case len(left) == 0:
			m.Done = now.noTasks == "" &&
				!slices.ContainsFunc(now.apps, func(a App) bool { return len(s.ending(a)) > 0 })
		case turn.Stalled:
			left = providers.Filter(left, func(t mesosTask) bool { return t.State != "TASK_KILLING" })
			if len(left) > 0 {
				m.Try = now.end(left[requests%len(left)])
				requests++
			}
		}
		if !turn.Stalled {
			m.Try = nil
		}
		return m
	}
	return s.call("move the Docker tasks of "+s.host+" within the budgets of their apps", next)
}
