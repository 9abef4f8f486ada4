package apps

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

var _ app.Replacer = App{}

// life tells a task from its successor. The instance of a pod keeps its id.
func (t task) life() string {
	if len(t.containers) > 0 {
		return t.containers[0].ID
	}
	return t.ID
}

func (s shown) listed(t task) app.LiveTask {
	live := app.LiveTask{ID: t.ID, Host: t.Host, Version: t.Version, Started: t.since(),
		State: strings.ToLower(strings.TrimPrefix(t.State, "TASK_"))}
	if !s.isOld(t.Version) {
		live.Memory, live.CPUs = needs(s.def, "mem")*app.Megabyte, needs(s.def, "cpus")
	}
	return live
}

// ReplaceTask implements app.Replacer.
func (a App) ReplaceTask(ask app.Ask, id string) (r app.Replacement, _ error) {
	before, err := a.deployed(ask)
	if err != nil {
		return r, err
	}
	found := providers.Filter(before.Tasks, func(t task) bool { return t.ID == id || app.ShortID(t.ID) == id })
	switch {
	case len(found) == 0:
		return r, fmt.Errorf("%s has no task %q. clusterform status %[1]s lists its tasks", a.id, id)
	case len(found) > 1:
		return r, fmt.Errorf("%s has several tasks %q. Give the whole id: clusterform status -json %[1]s", a.id, id)
	case found[0].State == "TASK_UNREACHABLE":
		return r, errors.New("the task's agent is unreachable, so nothing can end the task. Marathon replaces it " +
			"after inactiveAfterSeconds of the app's unreachableStrategy")
	}
	old := found[0]
	f, _ := ask() // Queries has the agents
	r.Effects = a.leftByTask(f, before, old)
	r.Tasks, r.Left = []app.LiveTask{a.leaving(old)}, len(providers.Filter(before.Tasks, before.ready))
	if before.ready(old) { // as in a rollout, one task may always be away, unless it is the only one
		r.Left, r.Needed = r.Left-1, max(1, min(keeps(before.def, before.Instances), before.Instances-1))
	}
	done := func(f plan.Facts) (bool, string) {
		now, why := a.now(f)
		isNew := func(t task) bool { return !slices.ContainsFunc(before.Tasks, t.is) }
		switch {
		case why != "":
			return false, why
		case slices.ContainsFunc(now.Tasks, func(t task) bool { return t.is(old) && t.mayRun() }):
			return false, "the old task hasn't ended yet"
		case slices.ContainsFunc(now.Tasks, func(t task) bool { return isNew(t) && now.ready(t) }):
			return true, "the new task is healthy; checking that it stays so"
		}
		_, state := a.settled(now, f)
		return false, state
	}
	ensure := steps.Ensure(done, a.end(old.ID).Always)
	r.Ops = []plan.Operation{a.call("replace a task of "+a.id, func(f plan.Facts, t steps.Turn) steps.Move {
		m := ensure(f, t)
		m.Settle = steady
		return m
	})}
	return r, nil
}

// leaving returns a task that a plan ends, with the name of its host where that is declared.
func (a App) leaving(t task) app.LiveTask {
	return app.LiveTask{ID: t.ID, Host: a.Mesos.HostOf(t.Host)}
}

func (t task) is(other task) bool { return t.life() == other.life() }

// spread is the way to even out the tasks of an app. Marathon takes the first offer that fits, which is usually from
// the same agent again. So the agents that have their share get no offers while a task starts.
type spread struct {
	App
	shape   workload.Shape
	targets []agent // that are in service, and suit the app
	share   int
}

// spreadOver returns the spread of an app over the agents that the masters list.
func (a App) spreadOver(f plan.Facts, now shown) spread {
	s := spread{App: a, shape: shapeOf(now.def, cmp.Or(text(now.def["role"]), a.role()))}
	registered := providers.Filter(a.listedAgents(f), func(g agent) bool { return !g.Deactivated })
	s.targets, _ = s.shape.Suitable(registered)
	if len(s.targets) > 0 {
		s.share = (now.Instances + len(s.targets) - 1) / len(s.targets)
	}
	return s
}

// listedAgents returns those that the masters list; nil if they don't answer.
func (a App) listedAgents(f plan.Facts) []agent {
	view, _ := a.agents.Decode[agentList](f)
	return view.Slaves
}

// crowded reports whether all tasks of an app share one of several agents, and whether Spread could move them.
func (a App) crowded(f plan.Facts, now shown) (crowded, movable bool) {
	apart := func(t task) bool { return t.SlaveID != now.Tasks[0].SlaveID }
	if slices.ContainsFunc(now.Tasks, apart) || len(a.listedAgents(f)) < 2 {
		return false, false
	}
	s := a.spreadOver(f, now)
	fits := len(s.targets) > 1 && s.room(now) >= len(s.excess(now))
	return true, fits && !a.keepsData(now.def) && a.Mesos.DeactivatesAgents()
}

// keepsData reports whether a task that moves would leave data behind.
func (a App) keepsData(def object) bool {
	return hasPersistent(def) || hasExternal(def) || len(a.boundData(def)) > 0
}

// excess returns the tasks beyond the share of their agents, in a fixed order.
func (s spread) excess(now shown) (list []task) {
	count := map[string]int{}
	for _, t := range slices.SortedFunc(slices.Values(now.Tasks), func(x, y task) int {
		return cmp.Compare(x.ID, y.ID)
	}) {
		if count[t.SlaveID]++; count[t.SlaveID] > s.share {
			list = append(list, t)
		}
	}
	return list
}

// room returns how many more tasks the agents below their share have resources for.
func (s spread) room(now shown) (tasks int) {
	for _, g := range s.targets {
		if lacking := s.share - now.tasksOn(g); lacking > 0 {
			tasks += s.shape.Spare(g, lacking)
		}
	}
	return tasks
}

func (s shown) tasksOn(g agent) int {
	return len(providers.Filter(s.Tasks, func(t task) bool { return t.SlaveID == g.ID }))
}

// Spread implements app.Replacer.
func (a App) Spread(ask app.Ask) (r app.Replacement, _ error) {
	now, err := a.deployed(ask)
	if err != nil {
		return r, err
	}
	f, _ := ask() // Queries has the agents
	s := a.spreadOver(f, now)
	const instead = `Add constraints = [["hostname", "GROUP_BY"]] to its marathon block instead`
	switch {
	case len(s.targets) == 0 || !a.Mesos.DeactivatesAgents():
		return r, errors.New("spreading needs a declared Mesos 1.9 or later, with agents in service. " + instead)
	case len(s.excess(now)) == 0:
		r.Notes = []string{"no agent has more than its share of " + providers.Count(s.share, "task")}
		return r, nil
	case a.keepsData(now.def):
		return r, errors.New("the tasks keep data on their hosts, which would stay behind")
	case now.unhealthy() != "" || len(now.Deployments) > 0:
		return r, errors.New("the app can't spare a task while it is unhealthy or being deployed. Try again afterwards")
	case s.room(now) < len(s.excess(now)):
		return r, fmt.Errorf("%s must move, but the other agents have room for %d. clusterform status lists their "+
			"free resources", providers.Count(len(s.excess(now)), "task"), s.room(now))
	}
	r.Tasks, r.Left = providers.Map(s.excess(now), a.leaving), now.Instances-1
	r.Notes = []string{"while a task starts, agents with their share get no new tasks of any app"}
	r.Agents = s.hosts()
	watch := append(a.watched(), a.agents)
	r.Ops = []plan.Operation{
		steps.Call{What: "move tasks of " + a.id, Watch: watch, Next: s.move, Retry: launchPatience,
			Timeout: a.timeout * time.Duration(len(r.Tasks))},
		a.Reactivate(r.Agents),
		a.call("spread "+a.id, s.verify)}
	return r, nil
}

// launchPatience is how long a task may find no place before the move gives up.
const launchPatience = 15 * time.Second

// move ends one task at a time. It never fails, so that the agents return to service in any case.
func (s spread) move(f plan.Facts, t steps.Turn) steps.Move {
	now, why := s.now(f)
	earlier, _ := s.now(t.Earlier)
	excess, state := s.excess(now), now.unhealthy()
	switch {
	case t.Expired:
		return steps.Move{Done: true}
	case why != "":
		return steps.Move{State: why}
	case !now.launched() && t.Stalled && t.Earlier != nil && !now.stopping():
		return steps.Move{Done: slices.EqualFunc(now.Tasks, earlier.Tasks, task.is), State: state}
	case !now.launched():
		return steps.Move{State: state}
	case len(excess) == 0:
		return steps.Move{Done: true}
	case state != "":
		return steps.Move{State: state, Try: s.reactivate(s.hosts(), f).Try}
	}
	closed := s.deactivated(f)
	for _, g := range s.targets {
		if now.tasksOn(g) >= s.share && !closed[g.ID] {
			return steps.Move{State: g.Hostname + " takes tasks", Try: new(s.agentCall("DEACTIVATE_AGENT", g.ID))}
		}
	}
	end := s.end(excess[0].ID)
	end.IfForbidden = ""
	return steps.Move{State: providers.Count(len(excess), "task") + " left to move", Try: &end}
}

func (s shown) stopping() bool {
	return slices.ContainsFunc(s.Tasks, func(t task) bool { return t.State == "TASK_KILLING" })
}

// hosts returns those of the targets, by id.
func (s spread) hosts() map[string]string {
	all := map[string]string{}
	for _, g := range s.targets {
		all[g.ID] = s.Mesos.HostOf(g.Hostname)
	}
	return all
}

// Reactivate implements app.Replacer.
func (a App) Reactivate(agents map[string]string) plan.Operation {
	return steps.Call{What: "return the agents to service", Watch: []plan.Query{a.agents}, Incidental: true,
		Next: func(f plan.Facts, _ steps.Turn) steps.Move { return a.reactivate(agents, f) }}
}

// reactivate leaves the agents alone that somebody has begun to drain.
func (a App) reactivate(agents map[string]string, f plan.Facts) steps.Move {
	closed := a.deactivated(f)
	for _, id := range slices.Sorted(maps.Keys(agents)) {
		if closed[id] {
			return steps.Move{State: agents[id] + " is deactivated", Try: new(a.agentCall("REACTIVATE_AGENT", id))}
		}
	}
	return steps.Move{Done: closed != nil, State: "the masters don't answer"}
}

func (s spread) verify(f plan.Facts, _ steps.Turn) steps.Move {
	now, why := s.now(f)
	if why != "" {
		return steps.Move{State: why}
	}
	m := steps.Move{Settle: steady}
	if m.Done, m.State = s.settled(now, f); m.Done && len(s.excess(now)) > 0 {
		return steps.Move{Fail: "no other agent had room for " + providers.Count(len(s.excess(now)), "task")}
	}
	return m
}

// deactivated returns the agents that get no offers and aren't being drained, by id; nil if that is unknown.
func (a App) deactivated(f plan.Facts) (closed map[string]bool) {
	all := a.listedAgents(f)
	if all != nil {
		closed = map[string]bool{}
	}
	for _, g := range all {
		closed[g.ID] = g.Deactivated && g.Drain.State == ""
	}
	return closed
}

func (a App) agentCall(name, id string) steps.Ask {
	return operator.Masters{API: a.agents.API}.AgentCall(name, id)
}
