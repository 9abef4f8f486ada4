package workload

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/rollout"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
)

// Change is what a plan does to one agent.
type Change struct {
	Host string
	ID   string // "" for an agent that isn't registered
	// Flags are those that it has afterwards; nil for an agent that leaves.
	Flags map[string]string
	// Moves says that its tasks end, Drains that the masters drain it first.
	Moves, Drains bool
	// Parked says that it stays out of service until undrain, and Strands that apps without another agent may stay
	// down.
	Parked, Strands bool
	// Same says that the agent itself stays as it is, OnlyDocker that its tasks outside Docker do.
	Same, OnlyDocker bool
	// ClosesAPI says that it will reject executors that call its operator API, and doesn't now.
	ClosesAPI bool
	// Loses are the runtimes that it has only before the change.
	Loses Runtimes
}

// Outlook returns the worst moment of each app that loses tasks, and refuses changes after which
// an app can't run. The steps of the run keep to that outlook. budgeted are the names that have a budget
// in the configuration.
func (c *Cluster) Outlook(lanes map[string]plan.Facts, changes []Change, budgeted []string,
	at diag.Range) (costs []rollout.AppCost, ds diag.List) {
	now := c.planned(lanes)
	moving := map[string]Change{}
	for _, x := range changes {
		if x.Moves && x.ID != "" {
			moving[x.ID] = x
		}
	}
	refuse := func(summary, format string, args ...any) {
		text := fmt.Sprintf(format, args...)
		ds = append(ds, diag.Diagnostic{Kind: diag.Refused, Summary: summary, Subject: at.Ptr(), Detail: text})
	}
	after := changed(now.agents, changes)
	lacksRoom := func(a App) (room int, why string, lacks bool) {
		if a.Room == nil || now.noAgents != "" {
			return 0, "", false
		}
		able, why := c.able(a, after, changes)
		room = a.Room(able)
		return room, why, room < a.Serving && room < a.Room(now.agents)
	}
	for _, a := range now.exempt { // they refuse nothing, but the plan tells of a loss that outlasts the run
		if room, _, lacks := lacksRoom(a); lacks {
			costs = append(costs, rollout.AppCost{App: a.App, Least: room,
				Why: "the agents lack room for it, also after this run"})
		}
	}
	shown := map[appKey]int{}
	parks, _ := providers.First(changes, func(x Change) bool { return x.Parked })
	givenUp := map[string]bool{}
	for _, a := range now.exempt {
		givenUp[a.Name] = true
	}
	for _, a := range now.apps {
		room, why, lacks := lacksRoom(a)
		if givenUp[a.Name] = lacks && parks.Strands; lacks && parks.Parked {
			costs = append(costs, rollout.AppCost{App: a.App, Least: room, Why: Stranded})
			if !parks.Strands {
				refuse("App would be down until undrain", parked, a.Name, providers.Count(a.Serving, "serving task"),
					why+a.Held, parks.Host, room)
			}
			continue
		}
		if cost, loses := now.cost(a, moving); loses {
			costs, shown[a.key()] = append(costs, cost), cost.Serving-cost.Least
			if a.Prefix == "" && len(now.silent) == 0 {
				ds = append(ds, diag.Warnf(at, "Tasks may not start again", "This run ends tasks of the framework %s. "+
					"clusterform doesn't know whether it starts them again, and waits for that.", a.Name)...)
			}
		}
		if lacks {
			refuse("App would have nowhere to run", stranded, a.Name, providers.Count(a.Serving, "serving task"),
				why+a.Held, room, a.Name, Setting)
		}
	}
	if i := slices.IndexFunc(changes, func(x Change) bool { return x.ClosesAPI }); i >= 0 {
		if names := c.apiUsers(now, c.facts(lanes)); len(names) > 0 {
			refuse("Pods would fail", "The agent on %s would reject the executors of these pods: %s. %s",
				changes[i].Host, some(names), ExecutorAdvice)
		}
	}
	if len(moving) > 0 {
		ds = append(ds, now.warnings(budgeted, at)...)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shown = shown; parks.Strands {
		c.givenUp = givenUp
	}
	return costs, ds
}

const stranded = "%s has %s.%s After this change, the agents have room for %d, judging by its constraints, " +
	"resources, host ports and volumes. Nothing was changed.\n\n" +
	"Change or remove the app first (apply -target=app.NAME), or keep suitable agents. " +
	"To give up its tasks, add %q = \"100%%\" to %s."

// Stranded is why an app lacks tasks until undrain.
const Stranded = "no other agent can run its tasks"

const parked = "%s has %s.%s Without %s, the agents have room for %d. Nothing was changed.\n\n" +
	"To do without these tasks until undrain, add -allow=" + plan.AllowKills + "."

// ExecutorAdvice says how pods and authentication on agents work together.
const ExecutorAdvice = "With http_readwrite, executors of pods need a token to start their containers. " +
	"Set jwt_key and http_executors in the authentication block. On a running cluster, apply jwt_key alone first."

// warnings name the platforms whose apps are unknown, and budgets that have no effect.
func (n *census) warnings(budgeted []string, at diag.Range) (ds diag.List) {
	for _, addr := range slices.Sorted(maps.Keys(n.silent)) {
		ds = append(ds, diag.Warnf(at, "Apps are unknown", "%s doesn't list its apps: %s. "+
			"Until it does, the rollout treats all its tasks as one app.", addr, n.silent[addr])...)
	}
	for _, name := range budgeted {
		if !n.names[name] && len(n.silent) == 0 && n.noTasks == "" {
			ds = append(ds, diag.Warnf(at, "Budget has no effect", "%s names %q, but the cluster has no such app or "+
				"framework.%s", Setting, name, diag.DidYouMean(name, slices.Sorted(maps.Keys(n.names))))...)
		}
	}
	return ds
}

// cost returns the worst moment of an app, judging by where its tasks run now.
func (n *census) cost(a App, moving map[string]Change) (cost rollout.AppCost, loses bool) {
	on := map[string]int{}
	for _, t := range a.with(Serving) {
		if x, moves := moving[t.Agent]; moves && (a.inDocker || !x.OnlyDocker) {
			on[t.Agent]++
		}
	}
	stopped, together, why := 0, 0, ""
	for _, id := range slices.Sorted(maps.Keys(on)) {
		if moving[id].Drains && a.succeeds(n.without(id)) {
			return rollout.AppCost{App: a.App, Least: a.Serving}, true
		}
		stopped += on[id]
		stuck, reason := on[id], "its tasks on "+moving[id].Host+" end together"
		if stuck > 1 && a.End != nil && moving[id].Drains {
			stuck = min(stuck, a.Serving-a.Room(n.without(id)))
			reason = "no other agent can run its tasks on " + moving[id].Host
		}
		if stuck > together {
			together, why = stuck, reason
		}
	}
	return a.Cost(stopped, together, why), stopped > 0
}

// Bound returns the app of a task, if it is known. bound says that no other agent can take the task, so
// that it returns to its own. flags are those that its agent has by then, nil if they stay.
func (c *Cluster) Bound(lanes map[string]plan.Facts, task, agent string, flags map[string]string) (_ App, bound bool) {
	now := c.planned(lanes)
	others := now.without(agent)
	alone := len(now.agents) == 1 && len(others) == 0
	for _, a := range now.apps {
		if a.Prefix != "" && strings.HasPrefix(task, a.Prefix) {
			if flags != nil && a.excludedBy(Change{Flags: flags}, now.agent(agent)) {
				return a, false
			}
			elsewhere := providers.Filter(a.Tasks, func(t Task) bool { return t.Agent != agent })
			return a, alone || a.Room != nil && now.noAgents == "" && a.Room(others) <= len(elsewhere)
		}
	}
	return App{}, alone
}

// excludedBy reports whether an agent can run the app before a change, and can't afterwards.
func (a App) excludedBy(x Change, g Agent) bool {
	return a.Room != nil && a.Room([]Agent{g}) > 0 && a.Room([]Agent{x.after(g)}) == 0
}

// apiUsers names the apps and frameworks whose executors call the operator API of their agent: the
// default executor starts its tasks that way (Mesos src/launcher/default_executor.cpp).
func (c *Cluster) apiUsers(n *census, f plan.Facts) (names []string) {
	var answer struct {
		Get struct {
			Executors []struct {
				Info struct {
					Type      string
					Framework message.ID `json:"framework_id"`
				} `json:"executor_info"`
			}
		} `json:"get_executors"`
	}
	_, _ = operator.Read(f, c.Masters.Get("GET_EXECUTORS"), &answer) // older masters have no such executors
	uses := map[string]bool{}
	for _, e := range answer.Get.Executors {
		uses[e.Info.Framework.Value] = uses[e.Info.Framework.Value] || e.Info.Type == "DEFAULT"
	}
	for _, a := range n.apps {
		if a.UsesAgentAPI && a.Wanted > 0 || a.Prefix == "" && uses[a.framework] {
			names = append(names, a.Name)
		}
	}
	return names
}

// changed returns the agents as a plan leaves them.
func changed(agents []Agent, changes []Change) []Agent {
	byID := map[string]Agent{}
	for _, g := range agents {
		byID[g.ID] = g
	}
	var out []Agent
	for _, x := range changes {
		if x.Same {
			continue
		}
		was := byID[x.ID]
		delete(byID, x.ID)
		if x.Flags != nil {
			out = append(out, x.after(was))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		out = append(out, byID[id])
	}
	return out
}

// after returns an agent with its new flags. An agent measures the resources that its flags don't
// name; a new one is assumed to have enough of them.
func (x Change) after(was Agent) Agent {
	const enough = 1e12
	g := Agent{Hostname: cmp.Or(x.Flags["hostname"], was.Hostname, x.Host), Attributes: map[string]any{},
		Resources: map[string]any{"cpus": enough, "mem": enough, "disk": enough, "ports": "[31000-32000]"}}
	g.lacks = ^RuntimesOf(x.Flags)
	maps.Copy(g.Resources, was.Resources)
	if domain := x.Flags["domain"]; json.Valid([]byte(domain)) {
		g.Domain = json.RawMessage(domain)
	} else if domain != "" { // the path of a file
		g.Domain = was.Domain
	}
	for name, v := range message.ParsePairs(x.Flags["attributes"]) {
		g.Attributes[name] = listed(v)
	}
	sums := map[string]amount.Value{}
	for name, v := range message.ParseResources(x.Flags["resources"]) {
		sums[message.BareName(name)] = amount.Plus(sums[message.BareName(name)], v)
	}
	for name, v := range sums {
		g.Resources[name] = listed(v)
	}
	return g
}

// listed returns a value as the masters' list of agents has it.
func listed(v amount.Value) any {
	if v.Kind == amount.Scalar {
		return v.Scalar
	}
	return cmp.Or(v.Show(), v.Text)
}
