package mesos

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/rollout"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// agentsRules are the rules for the agents.
func (c *deployment) agentsRules() *plan.Group {
	agents, marker := c.Agents(), agent.MarkerOf(c.in.World.Name)
	ask := c.askOne(agents)
	healthIn := c.ownHealthOf(agents)
	members := map[string]agentMember{}
	for _, g := range c.Groups {
		for _, n := range g.Nodes {
			members[n.Host.Name] = agentMember{g, n, c.connection(g, n)}
		}
	}
	out := &plan.Group{
		Name: c.agentsGroup(), Source: c.Groups[0].At,
		Health: func(in plan.Input) plan.Health {
			if m, declared := members[in.Lane]; declared {
				return c.agentHealth(m, in)
			}
			return plan.Health{}
		},
		Ask: func(lane string) []plan.Query {
			if qs := ask(lane); qs != nil {
				return append(qs, marker, members[lane].connection.Latest)
			}
			return nil
		},
		Decide: func(ms []plan.Member, lanes map[string]plan.Facts) plan.Decision {
			return c.decideAgents(healthIn, ms, lanes)
		},
		Test: c.testInService,
		Size: len(agents), What: "available agents", Outage: "so no task can start",
		Budget: c.Rollout.Failures, Pause: c.Rollout.Pause, Hooks: c.Rollout.Hooks(c.agentsGroup()),
	}
	if c.view != nil {
		out.Shared = []*plan.Resource{c.kept("out_of_service", c.view), c.kept("apps", c.apps)}
		out.Loads = func(lane string, lanes map[string]plan.Facts) []rollout.Load {
			if m, declared := members[lane]; declared {
				return c.apps.Loads(lanes, m.connection.ID(lanes[lane], lanes))
			}
			return nil
		}
	}
	return out
}

type agentMember struct {
	group      *cluster.Group
	node       cluster.Node
	connection agent.Connection
}

// agentHealth judges an agent. One that a run drained and did not bring back is registered but gets no tasks. While no
// master answers, an agent counts if it runs tasks.
func (c *deployment) agentHealth(m agentMember, in plan.Input) plan.Health {
	const leaderless = "it finds no leading master"
	f, metrics := in.Facts, c.Metrics(m.node)
	own := operator.HealthOf(f, metrics)
	h := plan.Health{State: plan.Serves, Tasks: own.Tasks()}
	marker, _ := agent.MarkerOf(c.in.World.Name).In(f)
	switch fault := c.agentFault(m.connection, f, in.Lanes); {
	case !own.Up && !own.Hidden:
		return h.As(plan.Down, own.Last)
	case marker.Kind == steps.Regular:
		h = h.As(plan.Out, fault)
	case !own.FoundLeader() && h.Tasks == 0:
		h = h.As(plan.Down, leaderless)
	case fault != "":
		h = h.As(plan.Uncounted, fault)
	case !own.FoundLeader():
		h = h.As(plan.Waits, leaderless)
	case own.Hidden:
		h = h.As(plan.Unclear, own.Last)
	case own.Closed:
		h.State = plan.Unclear
	}
	if answer, _ := metrics.In(f); answer.Late {
		return unlessHung(h, &m.group.Daemons, metrics, in)
	}
	return withEngine(h, m.group.Engine, in)
}

// testInService returns the test tasks of the agent on a host, unless somebody has deactivated it.
func (c *deployment) testInService(host string, in plan.Input) (ops []plan.Operation) {
	for _, g := range c.Groups {
		n, found := providers.First(g.Nodes, func(n cluster.Node) bool { return n.Host.Name == host })
		if !found {
			continue
		}
		listing, _ := c.connection(g, n).Listing(in.Facts, in.Lanes)
		if test := c.agentTest(g, n, occasion{compared: true}); test != nil && !listing.Deactivated {
			ops, _ = test(in)
		}
	}
	return ops
}

// agentFault says why an agent is of no use: the leading master doesn't count it, a run has left it out of service, or
// tasks fail there. A master that was elected just now still lacks most agents, which says nothing about any.
func (c *deployment) agentFault(connection agent.Connection, own plan.Facts, lanes map[string]plan.Facts) string {
	if c.view == nil {
		return ""
	}
	listing, known := connection.Listing(own, lanes)
	if !known || listing.Returning && c.view.Electing(lanes) {
		return ""
	}
	return cmp.Or(listing.Absent(), c.view.LeftOut(listing, own, lanes), c.apps.Failures(lanes, connection.ID(own, lanes)))
}

// decideAgents orders the agents as the rollout block says, and finds out what that costs the apps.
func (c *deployment) decideAgents(healthIn healthReader, ms []plan.Member, lanes map[string]plan.Facts) plan.Decision {
	agents, window := c.Agents(), agent.Window{Marker: agent.MarkerOf(c.in.World.Name)}
	d := plan.Decision{Unsettled: unled(healthIn, agents, ms), Need: len(agents) - c.Rollout.AtMost(len(agents))}
	d.Impacts = plan.ImpactsOf(ms, func(m plan.Member) plan.Impact {
		// An agent that came back as a new one gets tasks at once: nobody has drained its new id.
		h, ok := healthIn(m.Facts)
		way, _ := window.Mark(m.Facts)
		return plan.Impact{Takes: c.agentTakes(m), Works: ok && h.Up && h.FoundLeader() && way == agent.Replacing}
	})
	if len(d.Impacts) > 0 {
		d.Batches = c.Rollout.Order(providers.Map(ms, rolling.Of))
	}
	if c.view != nil && slices.ContainsFunc(ms, func(m plan.Member) bool { return m.Disruptive }) {
		d.Apps, d.Problems = c.appCosts(ms, lanes)
	}
	return d
}

// unled reports that most agents run but find no leader: the masters are electing a
// leader, or can't elect one. Without this check the rollout would treat these agents as unused.
func unled(healthIn healthReader, agents []cluster.Node, ms []plan.Member) string {
	alone := 0
	for _, m := range ms {
		if h, ok := healthIn(m.Facts); ok && h.Up && !h.FoundLeader() {
			alone++
		}
	}
	if alone <= len(agents)/2 {
		return ""
	}
	return fmt.Sprintf("%d of its %d agents run but aren't registered with a master.", alone, len(agents))
}

// agentTakes is the minimum time that the restart of an agent with executors takes: the agent waits
// for its executors before it registers. A drained agent has none.
func (c *deployment) agentTakes(m plan.Member) time.Duration {
	for _, g := range c.Groups {
		i := slices.IndexFunc(g.Nodes, func(n cluster.Node) bool { return n.Host.Name == m.Lane })
		if i < 0 || m.Moves {
			continue
		}
		if operator.Metric(m.Facts, c.Metrics(g.Nodes[i]), "slave/executors_running") > 0 {
			return g.Duration("executor_reregistration_timeout", 2*time.Second)
		}
	}
	return 0
}
