package mesos

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/master"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// masterGate waits until a master has recovered its log and a master leads. Each gate asks only its
// own master for metrics: a daemon answers that request twice a second and delays further ones
// (Mesos docs/configuration/libprocess.md). Gates for several masters would soon reach this limit
// if each of them asked all masters.
func (c *deployment) masterGate(n cluster.Node) gate {
	own := c.Metrics(n)
	return gate{
		own: own,
		wait: steps.WaitFor{
			What:    "mesos-master on " + n.Host.Name + " to recover its log, and one to lead",
			Checks:  "it has its log, a master leads",
			Queries: process.Asked(own, c.Masters.Service), Timeout: c.Masters.Start, Logs: c.Masters.Service,
			Until: func(f plan.Facts) (bool, string) {
				h := c.masterHealth(plan.Input{Lanes: map[string]plan.Facts{n.Host.Name: f}}.On(n.Host.Name))
				return h.State != plan.Down, h.Why
			},
			Hint: c.ElectionHint(),
		},
		before: func(in plan.Input) []plan.Operation {
			if !c.TLS.On || len(c.Masters.Nodes) < 2 || !operator.HealthOf(in.Facts, own).Leads() {
				return nil
			}
			url, address := secret.New(c.Election.ZK.Reveal()), net.JoinHostPort(n.Reached(c.Masters.Flags))
			return []plan.Operation{master.ForgetOldReplicas(url, address)}
		},
		now: func(in plan.Input, wait steps.WaitFor) steps.WaitFor {
			// The leader answers only after it has read its registry.
			leader := c.leaderNow(in.Lanes).Ask("/version")
			return until(wait, []plan.Query{leader}, func(f plan.Facts) (bool, string) {
				a, _ := leader.In(f)
				return a.Status != 0 && a.Error == "", fmt.Sprintf("none leads, quorum %d: %s", c.Masters.Quorum, a.Error)
			})
		},
	}
}

// These say how long the tasks of a restarted agent must keep running. The executor of a pod registers first, and
// exits a moment later if the agent rejects its calls. An executor of a single task is either back or terminating
// when the agent registers (reregisterExecutorTimeout in src/slave/slave.cpp), so a second reading is enough.
const podsSettle, tasksSettle = 2 * time.Second, 200 * time.Millisecond

const terminating = "slave/executors_terminating"

// agentGate waits for an agent to recover, and then for the leading master to count it.
func (c *deployment) agentGate(n cluster.Node, g *cluster.Group, w *agent.Window) gate {
	own := c.Metrics(n)
	// An agent that isn't strict counts the errors in its metadata at every recovery. Errors that
	// it had before don't come from this restart.
	wellBut := func(errors float64) func(plan.Facts) (bool, string) {
		return func(f plan.Facts) (bool, string) {
			h := operator.HealthOf(f, own)
			switch {
			case !h.Up:
				return false, h.Last
			case h.Metrics["slave/recovery_errors"] > errors:
				return false, fmt.Sprintf("%.0f errors in its recovery", h.Metrics["slave/recovery_errors"])
			case !h.FoundLeader():
				return false, "it finds no leading master"
			}
			return true, ""
		}
	}
	connection := c.connection(g, n)
	before := w.AsBefore(own, connection.Latest, connection.Service)
	jump := c.jumpOf(n, g.From)
	now := func(in plan.Input, wait steps.WaitFor) steps.WaitFor {
		wait.Until = wellBut(operator.HealthOf(in.Facts, own).Metrics["slave/recovery_errors"])
		drained := w.Empties(jump.Drains(in.Facts), connection, in.Facts, in.Lanes)
		if keepsTasks(drained, operator.HealthOf(in.Facts, own)) {
			wait.Timeout = min(wait.Timeout, c.inTime())
			if wait.Settle = podsSettle; agent.OnlyPlainTasks(in.Facts, own) {
				wait.Settle, wait.Interval = tasksSettle, tasksSettle
				wait = until(wait, nil, func(f plan.Facts) (bool, string) {
					return operator.Metric(f, own, terminating) <= operator.Metric(in.Facts, own, terminating),
						"it is ending an executor"
				})
			}
		}
		more, as := before(in.Facts)
		recovered := wait.Until
		wait.Fails = func(_, f plan.Facts) string {
			_, loss := as(f)
			if ok, _ := recovered(f); !ok || loss == agent.TasksUnknown {
				return ""
			}
			return loss
		}
		return until(wait, more, as)
	}
	after := func(in plan.Input) []plan.Operation {
		wait := connection.Renewed(in, c.leaderNow(in.Lanes), g.Backoff())
		wait.What = "the leading master to count the agent on " + n.Host.Name
		wait.Hint = fmt.Sprintf("The agent must reach the masters on port %d, and they must reach it at %s and "+
			"accept its credential and certificate.", c.Masters.Nodes[0].Port, net.JoinHostPort(n.Reached(g.Flags)))
		if c.view == nil || connection.ID(in.Facts, nil) == "" {
			return []plan.Operation{wait}
		}
		each, _ := c.pings()
		pinged := connection.Pinged(in, c.leaderNow(in.Lanes), each, c.pingWindow())
		pinged.What, pinged.Hint = "the masters' next ping of the agent on "+n.Host.Name, wait.Hint
		return []plan.Operation{wait, pinged}
	}
	return gate{own: own, now: now, after: after, wait: steps.WaitFor{
		What:    "mesos-agent on " + n.Host.Name + " to recover, and to find the leading master",
		Checks:  "it has found the leading master",
		Queries: process.Asked(own, g.Service), Until: wellBut(0), Timeout: g.Start, Logs: g.Service,
		Hint: "An agent finds the leading master " + c.ElectedBy() + ". If its log says that it was marked gone, or " +
			"that its resources changed, remove this file to start it as a new agent: " + connection.Latest.Path + ".",
	}}
}

// gate waits after a daemon changed. A plan asks a daemon about itself only, and so does
// wait, whose condition also tells whether an unchanged daemon is well.
type gate struct {
	own  steps.HTTP
	wait steps.WaitFor
	// now adapts the wait to what the plan has read, and may add questions to other daemons. before and
	// after are the gate's other operations. Each may be nil.
	now           func(plan.Input, steps.WaitFor) steps.WaitFor
	before, after func(plan.Input) []plan.Operation
	watch         watch
}

func (g gate) Queries() []plan.Query { return []plan.Query{g.own} }
func (g gate) Claim() plan.Claim     { return plan.Claim{} }

func (g gate) Diff(in plan.Input) plan.Change {
	if len(in.Changed) > 0 {
		wait := g.wait
		if g.now != nil {
			wait = g.now(in, wait)
		}
		ops := []plan.Operation{wait}
		if g.before != nil {
			ops = append(g.before(in), wait)
		}
		if g.after != nil {
			ops = append(ops, g.after(in)...)
		}
		return plan.Change{Action: plan.Wait, Ops: ops, Why: []string{"its daemon changes"}}
	}
	if _, ok := g.own.In(in.Facts); !ok {
		return plan.Change{Action: plan.Unknown}
	}
	c := plan.NoChange()
	if ok, last := g.wait.Until(in.Facts); !ok {
		c.Notes = append(c.Notes, "the daemon is unhealthy: "+last)
	}
	return c
}

// until adds a condition to a wait, which is looked at when the others hold.
func until(w steps.WaitFor, more []plan.Query, also func(plan.Facts) (bool, string)) steps.WaitFor {
	first := w.Until
	w.Queries = append(slices.Clone(w.Queries), more...)
	w.Until = func(f plan.Facts) (bool, string) {
		if ok, last := first(f); !ok {
			return false, last
		}
		return also(f)
	}
	return w
}

// ownHealth finds the daemon that was asked on a lane: of all daemons of the
// cluster a lane asks only its own.
func (c *deployment) ownHealth(nodes []cluster.Node, f plan.Facts) (operator.Health, bool) {
	for _, n := range nodes {
		if _, ok := c.Metrics(n).In(f); ok {
			return operator.HealthOf(f, c.Metrics(n)), true
		}
	}
	return operator.Health{}, false
}

// healthReader finds the health of a daemon in the facts of its lane.
type healthReader func(plan.Facts) (operator.Health, bool)

// ownHealthOf is ownHealth for thousands of nodes: its time doesn't grow with their number.
func (c *deployment) ownHealthOf(nodes []cluster.Node) healthReader {
	positions := make(map[string]int, len(nodes))
	for i, n := range slices.Backward(nodes) {
		positions[c.Metrics(n).Key()] = i
	}
	return func(f plan.Facts) (operator.Health, bool) {
		first := len(nodes)
		for key := range f {
			if i, asked := positions[key]; asked {
				first = min(first, i)
			}
		}
		return c.ownHealth(nodes[first:], f)
	}
}

// askOne asks the daemon of a lane about itself.
func (c *deployment) askOne(nodes []cluster.Node) func(lane string) []plan.Query {
	positions := make(map[string]int, len(nodes))
	for i, n := range slices.Backward(nodes) {
		positions[n.Host.Name] = i
	}
	return func(lane string) []plan.Query {
		if i, ok := positions[lane]; ok {
			return process.Asked(c.Metrics(nodes[i]), c.Service(nodes[i]))
		}
		return nil
	}
}

// pingWindow is how long masters wait for an agent that does not answer them. After it
// its tasks are given up (Mesos docs/high-availability.md).
func (c *deployment) pingWindow() time.Duration {
	each, most := c.pings()
	return each * time.Duration(most)
}

// pings returns the time between two pings of an agent, and how many of them it may miss.
func (c *deployment) pings() (each time.Duration, most int) {
	each, most = 15*time.Second, 5
	for _, of := range []string{"agent", "slave"} {
		each = c.Masters.Duration(of+"_ping_timeout", each)
		if n, err := strconv.Atoi(c.Masters.Flags["max_"+of+"_ping_timeouts"].Value); err == nil {
			most = n
		}
	}
	return each, most
}

// inTime is how long an agent with tasks may take to register after a change. An agent that takes
// longer is rolled back, and needs the rest of the window to register with its old settings.
func (c *deployment) inTime() time.Duration { return c.pingWindow() * 2 / 3 }

// keepsTasks says that an agent is restarted with its tasks on it, or may be. Only an agent that tells that it has
// found the leader is drained.
func keepsTasks(drains bool, h operator.Health) bool {
	drained := drains && h.FoundLeader() && !h.Closed && !h.Hidden
	return !drained && (h.Closed || h.Hidden || h.Tasks() > 0)
}

// A daemon whose declared port or address changes listens on the old one until it restarts. Nothing
// answers at the new address yet. The daemon would look as if it were down, and could be restarted
// together with others, or like an agent without tasks. So every daemon is asked at the address
// where it runs.

// leaderNow returns the masters as they are declared and as they run: a master that hasn't switched
// to its new address or name yet may lead under the old one, and the others redirect to it.
func (c *deployment) leaderNow(lanes map[string]plan.Facts) operator.Masters {
	k := c.Leader()
	for _, n := range c.Masters.Nodes {
		proc, _ := process.Listener{Service: c.Masters.Service}.Process().In(lanes[n.Host.Name])
		running, comparable := settings.Running(proc)
		at, _ := c.Metrics(n).Where(lanes[n.Host.Name])
		u, err := url.Parse(at.URL)
		if !comparable || err != nil {
			continue
		}
		name := net.JoinHostPort(cmp.Or(running["hostname"], n.Hostname), u.Port())
		if _, known := k.API.Find("//" + name); !known {
			k.API.Servers = append(k.API.Servers, steps.Server{URL: strings.TrimSuffix(at.URL, operator.MetricsPath), Names: []string{name}})
		}
	}
	return k
}
