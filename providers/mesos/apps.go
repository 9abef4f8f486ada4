package mesos

import (
	"net"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/rollout"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

// workload is what runs on the agents. Blocks of frameworks add themselves to it.
func (c *deployment) workload() *workload.Cluster {
	n := max(1, len(c.Agents()))
	lacks := map[string]workload.Runtimes{}
	for _, g := range c.Groups {
		has := workload.RuntimesOf(g.Values())
		for _, node := range g.Nodes {
			lacks[net.JoinHostPort(node.Reached(g.Flags))] = ^has
		}
	}
	return &workload.Cluster{Lanes: c.masterHosts(), Masters: c.RunningLeader(), Budgets: c.Rollout, Lacks: lacks,
		Share: float64(c.Rollout.AtMost(n)) / float64(n),
		Access: workload.Access{Rules: c.Rules(), File: c.Masters.File("acls").Claim(),
			NoDeactivation: !c.MayDeactivate()}}
}

// denials finds what new access rules lock out, in all declared clusters.
func denials(declared []*plan.Resource) plan.JointEffects {
	var workloads []*workload.Cluster
	for _, c := range Clusters(&plan.Desired{Resources: declared}) {
		if c.apps != nil {
			workloads = append(workloads, c.apps)
		}
	}
	return workload.Denials(workloads)
}

// appCosts says what a rollout of the agents costs the apps.
func (c *deployment) appCosts(ms []plan.Member, lanes map[string]plan.Facts) ([]rollout.AppCost, diag.List) {
	var changes []workload.Change
	for _, m := range ms {
		x, changing := agent.ChangeOf(m, lanes)
		if a, usesDocker := c.about.dockerAgents[m.Lane]; usesDocker && !changing && m.Moves {
			x, changing = agent.EngineChange(a.service.Spec, m, lanes), true
		}
		if changing {
			x.Drains = x.Drains && release.Draining.In(c.Version)
			changes = append(changes, x)
		}
	}
	costs, ds := c.apps.Outlook(lanes, changes, c.Rollout.Budgeted(), c.Groups[0].At)
	for i := range costs {
		if c.Rollout.Drain == "always" && costs[i].Why != workload.Stranded {
			costs[i].Remedy = `Without drain = "always", tasks stay on agents that can keep them`
		}
	}
	drained, found := providers.First(changes, func(x workload.Change) bool { return x.Moves && x.Drains })
	if found && c.HidesTasks() && !c.Rollout.AllowsKills {
		ds = append(ds, diag.Diagnostic{Kind: diag.Refused, Summary: "Tasks are hidden", Subject: c.Groups[0].At.Ptr(),
			Detail: "The agent on " + drained.Host + " would be drained, but the access rules hide all frameworks or " +
				"tasks from clusterform. It couldn't tell whether anybody would start the tasks again. Add the rules " +
				"for view_frameworks and view_tasks that clusterform validate prints, or set " +
				agent.AgreeToKills + "."})
	}
	return costs, ds
}

// exitWithLeader names the declared frameworks that exit when this master restarts: they do when
// they lose the leading master.
func (c *deployment) exitWithLeader(m plan.Member, lanes map[string]plan.Facts) (names []string) {
	if h, _ := c.ownHealth(c.Masters.Nodes, m.Facts); !h.Leads() {
		return nil
	}
	connected := agent.ConnectedNames(c.view.Frameworks(lanes))
	for _, f := range c.apps.Frameworks {
		if slices.Contains(connected, f.Name) {
			names = append(names, f.Addr)
		}
	}
	return names
}

// connectedFrameworks are the frameworks of a cluster, declared or not, as clients of its ZooKeeper
// ensemble: many keep their state there. Others end by themselves, so none is waited for long.
type connectedFrameworks struct{ of *deployment }

func (k connectedFrameworks) Queries() []plan.Query {
	return []plan.Query{agent.AskFrameworks(k.of.RunningLeader())}
}

func (k connectedFrameworks) Restarts(plan.Facts) string { return "" }

func (k connectedFrameworks) Back(before plan.Facts, in plan.Input) []plan.Operation {
	q := agent.AskFrameworks(k.of.RunningLeader())
	staying := withoutNames(agent.ReadRegistered(before, q), k.of.removedFrameworks(in))
	return frameworksBack("the frameworks to be connected again", staying, q)
}

// soleServerMasters are the masters as clients of an ensemble of one server. They have no other
// server to turn to, so the leader exits if that one is down for longer than zk_session_timeout.
type soleServerMasters struct {
	name string
	ask  steps.Ask // only a leading master answers it
}

func (m soleServerMasters) Queries() []plan.Query { return []plan.Query{m.ask} }

func (m soleServerMasters) leads(f plan.Facts) (bool, string) {
	why, _ := operator.Read(f, m.ask, &message.Frameworks{})
	return why == "", why
}

func (m soleServerMasters) Restarts(before plan.Facts) string {
	if ok, _ := m.leads(before); !ok {
		return ""
	}
	return "the leading master of " + m.name + " if its session times out"
}

func (m soleServerMasters) Back(before plan.Facts, _ plan.Input) []plan.Operation {
	if ok, _ := m.leads(before); !ok {
		return nil
	}
	return []plan.Operation{steps.WaitFor{
		What: "a master of " + m.name + " to lead again", Queries: m.Queries(), Timeout: 3 * time.Minute, Until: m.leads,
		Hint: "The leading master exits when its ZooKeeper session times out, and its service starts it again. " +
			"Read its log: clusterform logs mesos-master.",
	}}
}
