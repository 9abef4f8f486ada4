package mesos

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/rollout"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/workload"
)

// workload is what runs on the agents. Blocks of frameworks add themselves to it.
func (c *deployment) workload() *workload.Cluster {
	n := max(1, len(c.Agents()))
	return &workload.Cluster{Lanes: c.masterHosts(), Masters: c.RunningLeader(), Budgets: c.Rollout,
		Share: float64(c.Rollout.AtMost(n)) / float64(n)}
}

// appCosts says what a rollout of the agents costs the apps.
func (c *deployment) appCosts(ms []plan.Member, lanes map[string]plan.Facts) ([]rollout.AppCost, diag.List) {
	var changes []workload.Change
	for _, m := range ms {
		if x, changing := agent.ChangeOf(m, lanes); changing {
			x.Drains = x.Drains && release.Draining.In(c.Version)
			changes = append(changes, x)
		}
	}
	return c.apps.Outlook(lanes, changes, c.Rollout.Budgeted(), c.Groups[0].At)
}

// exitWithLeader names the declared frameworks that exit when this master restarts: they do when
// they lose the leading master.
func (c *deployment) exitWithLeader(m plan.Member, lanes map[string]plan.Facts) (names []string) {
	if h, _ := c.ownHealth(c.Masters.Nodes, m.Facts); !h.Leads() || c.view == nil {
		return nil
	}
	q := agent.AskFrameworks(c.view.Masters)
	connected := agent.ConnectedNames(agent.ReadRegistered(c.view.Facts(lanes, q), q))
	for _, f := range c.apps.Frameworks {
		if slices.Contains(connected, f.Name) {
			names = append(names, f.Addr)
		}
	}
	return names
}

// connectedFrameworks are the frameworks of a cluster, declared or not, as clients of its ZooKeeper
// ensemble: many keep their state there. Others end by themselves, so none is waited for long.
type connectedFrameworks struct{ masters operator.Masters }

func (k connectedFrameworks) Queries() []plan.Query {
	return []plan.Query{agent.AskFrameworks(k.masters)}
}

func (k connectedFrameworks) Restarts(plan.Facts) string { return "" }

func (k connectedFrameworks) Back(before plan.Facts) []plan.Operation {
	q := agent.AskFrameworks(k.masters)
	return frameworksBack("the frameworks to be connected again", agent.ReadRegistered(before, q), q)
}
