package workload

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// mostMoves is how often a rollout moves a task that could also stay.
const mostMoves = 2

// moves counts how often a run has moved tasks. Nobody tells which task replaces which, so a new task counts as the
// successor of the most moved one of its app.
type moves struct {
	of   map[string]int // by id
	next map[appKey]int
}

func (m *moves) count(a App, t Task) int {
	if n, known := m.of[t.ID]; known {
		return n
	}
	return m.next[a.key()]
}

// record notes that the tasks of an agent are about to move.
func (m *moves) record(n *census, agent string) {
	if m.of == nil {
		m.of, m.next = map[string]int{}, map[appKey]int{}
	}
	for _, a := range n.apps {
		for _, t := range a.Tasks {
			m.of[t.ID] = m.count(a, t)
		}
		for _, t := range a.on(agent) {
			m.next[a.key()] = max(m.next[a.key()], m.count(a, t)+1)
		}
	}
}

// Stays says why the agent with this id had better restart with its tasks than be drained; "" if nothing speaks
// against a drain.
func (c *Cluster) Stays(lanes map[string]plan.Facts, agent string) string {
	now := c.planned(lanes)
	others := now.without(agent)
	c.mu.Lock()
	defer c.mu.Unlock()
	var reasons []string
	for _, a := range now.apps {
		here := a.on(agent)
		switch {
		case len(here) == 0:
		case a.Wanted == 1:
			reasons = append(reasons, a.Name+" has one instance")
		case now.noAgents == "" && (len(others) == 0 || a.Room != nil && a.Room(others) < min(a.Wanted, len(a.Tasks))):
			reasons = append(reasons, "no other agent can run a task of "+a.Name)
		case a.Serving == 1 && slices.Contains(here, a.with(Serving)[0]):
			reasons = append(reasons, "no other task of "+a.Name+" serves")
		case now.keepsFailing(a.key()):
			reasons = append(reasons, "new tasks of "+a.Name+" fail")
		case a.End == nil && len(here) > max(1, a.Spare()):
			reasons = append(reasons, fmt.Sprintf("%d tasks of %s would end together", len(here), a.Name))
		case slices.ContainsFunc(here, func(t Task) bool { return c.moves.count(a, t) >= mostMoves }):
			reasons = append(reasons, "a task of "+a.Name+" has moved twice")
		}
	}
	return some(reasons)
}

// HasUndeclared reports whether the agent with this id has tasks that clusterform can't move one by one.
func (c *Cluster) HasUndeclared(lanes map[string]plan.Facts, agent string) bool {
	return slices.ContainsFunc(c.planned(lanes).apps, func(a App) bool { return a.End == nil && len(a.on(agent)) > 0 })
}

func (n *census) without(agent string) []Agent {
	return providers.Filter(n.agents, func(g Agent) bool { return g.ID != agent })
}

// succeeds reports whether the only task of an app can get its successor on one of these agents before it ends, or is
// getting it.
func (a App) succeeds(others []Agent) bool {
	return a.Succeed != nil && a.Wanted == 1 && a.Serving > 0 && (a.hasSuccessor() || a.Room(unused(others)) > 0)
}

func (a App) hasSuccessor() bool { return len(a.Tasks)-len(a.with(Failing)) > a.Wanted }

// Spare returns how many more tasks fit beside those that an agent runs, but no more than enough.
func (s Shape) Spare(g Agent, enough int) int {
	enough = s.Room([]Agent{g}, enough).Tasks
	s.Role = AnyRole // masters list the use of all roles together
	return s.Room(unused([]Agent{g}), enough).Tasks
}

// WithoutLargest returns the agent with the most memory, and the apps whose tasks on it would find no room on the
// others. The largest tasks are placed first.
func WithoutLargest(agents []Agent, apps []App) (largest Agent, lack []string) {
	largest = slices.MaxFunc(agents, func(a, b Agent) int {
		return cmp.Or(cmp.Compare(Amount(a, "mem", AnyRole), Amount(b, "mem", AnyRole)),
			cmp.Compare(a.Used.Of("mem"), b.Used.Of("mem")), cmp.Compare(b.Hostname, a.Hostname))
	})
	others := providers.Filter(agents, func(g Agent) bool { return g.ID != largest.ID })
	free := unused(others)
	place := func(a App) bool {
		at := slices.IndexFunc(free, func(g Agent) bool { return a.Room([]Agent{g}) > 0 })
		if at < 0 {
			return false
		}
		for name, n := range a.Takes {
			free[at].Resources[name] = Amount(free[at], name, AnyRole) - n
		}
		return true
	}
	apps = providers.Filter(apps, func(a App) bool { return len(a.on(largest.ID)) > 0 })
	slices.SortStableFunc(apps, func(a, b App) int { return cmp.Compare(b.Takes["mem"], a.Takes["mem"]) })
	for _, a := range apps {
		fits := a.Room(others) >= min(a.Wanted, len(a.Tasks))
		for range a.on(largest.ID) {
			fits = fits && place(a)
		}
		if !fits {
			lack = append(lack, a.Name)
		}
	}
	return largest, lack
}

// unused returns the agents that take tasks, with the resources that they have left.
func unused(agents []Agent) (out []Agent) {
	for _, g := range agents {
		g.Resources = maps.Clone(g.Resources)
		for name, amount := range g.Resources {
			if total, scalar := amount.(float64); scalar {
				g.Resources[name] = total - g.Used.Of(name)
			}
		}
		if !g.Deactivated {
			out = append(out, g)
		}
	}
	return out
}
