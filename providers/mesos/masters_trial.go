package mesos

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// masterTrial asks others about a changed master. A standby does nothing but keep its replica of the log, so its peers
// must reach it, and accept its certificate. The leader changes last: after its restart, a changed master leads, and
// must do that job.
func (c *deployment) masterTrial(n cluster.Node) trial {
	return func(in plan.Input) (ops []plan.Operation, notes []string) {
		own := c.Metrics(n)
		h := operator.HealthOf(in.Facts, own)
		if ops = c.reachedByPeer(n, in.Lanes); !h.Leads() || h.Metrics["master/slaves_active"] == 0 {
			return ops, nil
		}
		if at, _ := own.Where(in.Facts); c.Election.Standalone && at.URL != own.URL {
			return ops, nil // its agents learn the new address later
		}
		lapsed, cutOff := c.lapsedAgents(in.Lanes)
		if cutOff {
			return ops, []string{"agents and frameworks reject the changed masters until they have changed too"}
		}
		masters := c.leaderNow(in.Lanes)
		ops = append(ops, c.agentsBack(in.Lanes, masters)...)
		waits, frameworkTests := c.frameworksAfterLeader(in, h, masters)
		if lapsed {
			return append(ops, waits...),
				[]string{"no task tests the changed masters: agents start none until they have the new certificate"}
		}
		test, notes := c.leaderTest(in)
		return slices.Concat(ops, waits, test, frameworkTests), notes
	}
}

// reachedByPeer waits until the host of another master finds this one at the address that it advertises. That
// address may lead to another master, which has another uptime.
func (c *deployment) reachedByPeer(n cluster.Node, lanes map[string]plan.Facts) []plan.Operation {
	peer, found := providers.First(c.Masters.Nodes, func(m cluster.Node) bool {
		return m != n && c.masterHealth(plan.Input{Lanes: lanes}.On(m.Host.Name)).Counts()
	})
	if !found {
		return nil
	}
	address := net.JoinHostPort(n.Reached(c.Masters.Flags))
	own, advertised := c.MetricsAt(c.OwnURL(n)), c.MetricsAt("http://"+address)
	own.Timeout, advertised.Timeout = 5*time.Second, 5*time.Second
	wait := steps.WaitFor{
		What:    "the master on " + n.Host.Name + " to be reachable at " + address,
		Queries: append(c.askTLS(), advertised), Timeout: 20 * time.Second,
		Hint: "Masters replicate their log through that address. Check advertise_ip, advertise_port and firewalls.",
		Until: func(f plan.Facts) (bool, string) {
			const uptime, slack = "master/uptime_secs", 3
			it, there := operator.HealthOf(f, own), operator.HealthOf(f, advertised)
			answer, _ := advertised.In(f)
			if answer.Status == 0 && !answer.Untrusted {
				return false, there.Last
			}
			if why := c.peerRejects(answer, f); why != "" {
				return false, "the master on " + peer.Host.Name + " rejects its certificate: " + why
			}
			other := it.Metrics != nil && math.Abs(it.Metrics[uptime]-there.Metrics[uptime]) > slack
			return !other, "another program answers there"
		},
	}
	if own.Key() != advertised.Key() {
		wait.Queries = append(wait.Queries, own)
	}
	return []plan.Operation{steps.Delegate{What: "have " + peer.Host.Name + " reach the master on " + n.Host.Name,
		Lane: peer.Host.Name, Optional: true, Ops: []plan.Operation{wait}}}
}

// agentsBack waits, after the leading master was restarted, for the agents to register with the one that leads
// then. Until they have, their tasks' updates are not heard. The rollout goes on without as many as may be
// unavailable, but never without most.
func (c *deployment) agentsBack(lanes map[string]plan.Facts, masters operator.Masters) []plan.Operation {
	var before map[string]agent.View
	if c.view != nil {
		before = c.view.All(lanes)
	}
	q := agent.AskAgents(masters, "")
	allBut := func(spare func(back, all int) int) steps.Condition {
		return func(f plan.Facts) (bool, string) {
			now, why := agent.ReadAgents(f, q)
			missing, back := c.missingAgents(before, now)
			all := back + len(missing)
			state := fmt.Sprintf("%d of %d are back; missing: %s", back, all, diag.Listed(missing, 5))
			return why == "" && len(missing) <= spare(back, all), cmp.Or(why, state)
		}
	}
	const what = "agents to register with the new leading master"
	return []plan.Operation{
		steps.WaitFor{What: "the " + what, Queries: []plan.Query{q}, Until: allBut(func(int, int) int { return 0 }),
			Timeout: c.returnTime(max(len(before), len(c.Agents()))), Anyway: true},
		steps.WaitFor{What: "enough " + what, Queries: []plan.Query{q}, Timeout: 5 * time.Second,
			Checks: "enough agents are back",
			Until:  allBut(func(back, all int) int { return min(back, c.Rollout.AtMost(all)) }),
			Hint: "Agents must reach the leading master at the address that it advertises, and it must accept their " +
				"credentials and certificates."},
	}
}

// missingAgents names the agents that the former leader had connected, and that the present one hasn't. before is nil
// if the former one didn't tell. An agent that is neither listed nor declared may have been removed by this run.
func (c *deployment) missingAgents(before, now map[string]agent.View) (missing []string, back int) {
	expected := before
	if before == nil {
		expected = now
	}
	for _, id := range slices.Sorted(maps.Keys(expected)) {
		was, host := before[id], ""
		if c.view != nil {
			host = c.view.Agents[was.Address]
		}
		switch is, listed := now[id]; {
		case was.Absent() != "", !listed && host == "":
		case listed && is.Absent() == "":
			back++
		default:
			missing = append(missing, cmp.Or(host, was.Machine.Hostname, id))
		}
	}
	return missing, back
}

// returnTime is how long agents may take to register with a new leader. ZooKeeper tells them of it at once. Those of
// a standalone master notice only that its pings have stopped.
func (c *deployment) returnTime(agents int) time.Duration {
	const least, each = 30 * time.Second, 100 * time.Millisecond
	var backoff time.Duration
	for _, g := range c.Groups {
		backoff = max(backoff, g.Backoff())
	}
	if c.Election.Standalone {
		backoff += c.pingWindow()
	}
	return (least + backoff + time.Duration(agents)*each).Truncate(time.Second)
}
