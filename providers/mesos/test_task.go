package mesos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/scheduler"
	"github.com/clusterform/clusterform/steps"
)

// A changed member is healthy only when it has done its job once. So a rollout runs a test task on each changed
// agent, and through a new leading master.

// trial is a gate that tests a member after its daemon has changed.
type trial agent.Test

func (trial) Queries() []plan.Query { return nil }

// Claim implements plan.Spec: nothing is owned.
func (trial) Claim() plan.Claim { return plan.Claim{} }

func (t trial) Diff(in plan.Input) plan.Change {
	c := plan.NoChange()
	if len(in.Changed) == 0 {
		return c
	}
	if c.Ops, c.Notes = t(in); len(c.Ops) > 0 {
		c.Action, c.Why = plan.Wait, []string{"its daemon changes"}
	}
	return c
}

// Masters offer an agent within a second, unless another framework holds the offer: Aurora does for 5 to 6 minutes.
// The default task needs no download, so it starts within seconds.
var (
	ownLimits     = scheduler.Limits{Offer: 30 * time.Second, Held: 7 * time.Minute}
	defaultLimits = scheduler.Limits{Offer: ownLimits.Offer, Held: ownLimits.Held, Start: 45 * time.Second}
)

// defaultTask takes as little as the masters offer (min_allocatable_resources).
var defaultTask = scheduler.Task{Command: "true", CPUs: 0.01}

// checkHTTP does what an executor does for an HTTP health check: it has curl connect to 127.0.0.1, in the executor's
// environment (src/checks/checker_process.cpp). Nothing listens on port 1, so curl must name it in its error.
const checkHTTP = `said=$(curl -sS -m 10 -o /dev/null http://127.0.0.1:1/ 2>&1)
case $said in *'127.0.0.1 port 1'[!0-9]* | *127.0.0.1:1[!0-9]*) exit 0 ;; esac
echo "HTTP health checks need curl in PATH, and no proxy for 127.0.0.1 (no_proxy): ${said:-a proxy answers}" >&2
exit 1`

const testHint = "The daemon's log has the details. If the test itself doesn't suit this cluster, " +
	"set task = false in the rollout block"

// agentTest returns the test of the agent on n; nil if the block switches it off.
func (c *deployment) agentTest(g *cluster.Group, n cluster.Node) agent.Test {
	if c.Rollout.Untested {
		return nil
	}
	own, connection := c.Metrics(n), c.connection(g, n)
	target := CanaryAgent{n.Host.Name, c.URL(n), net.JoinHostPort(n.Reached(g.Flags)), g.OfferedTo()}
	return func(in plan.Input) (ops []plan.Operation, notes []string) {
		if c.Rollout.Task == "" && !c.runs(in.Lanes) {
			return nil, nil // nothing is at stake in a new cluster
		}
		if why := c.Untestable(g); why != "" {
			return nil, []string{"no task tests the changed agent: " + why}
		}
		tasks, notes := c.testTasks(g, own, in)
		listed := c.view.Listed(in.Lanes, connection.ID(in.Facts, in.Lanes))
		for _, task := range tasks {
			ops = append(ops, c.testOf(target, task))
			full := task.Lacks(listed, target.Host, []string{target.role})
			if full != nil && !c.window(n).Empties(true, connection, in.Facts, in.Lanes) {
				notes = append(notes, fmt.Sprintf("no task tests the changed agent unless %g %s are free on it",
					full.Needs, full.What))
			}
		}
		return ops, providers.SortedSet(notes)
	}
}

// runs reports whether the cluster had a master when the plan was made.
func (c *deployment) runs(lanes map[string]plan.Facts) bool {
	return slices.ContainsFunc(c.Masters.Nodes, func(n cluster.Node) bool {
		return operator.HealthOf(lanes[n.Host.Name], c.Metrics(n)).Up
	})
}

// testTasks returns a task for each containerizer that an agent's tasks use. The one for Docker takes the image of one
// of them, which needs neither a registry nor its credentials.
func (c *deployment) testTasks(g *cluster.Group, own steps.HTTP, in plan.Input) (tasks []scheduler.Task,
	notes []string) {
	image, onlyDocker := agent.DockerImage(in.Facts, own)
	switch {
	case c.Rollout.Task != "":
		tasks = append(tasks, scheduler.Task{Command: c.Rollout.Task})
	case g.HasContainerizer("mesos") && !(onlyDocker && g.HasContainerizer("docker")):
		task := defaultTask
		if c.checksHTTP(g, in.Lanes) {
			task.Command = checkHTTP
		}
		tasks = append(tasks, task)
	}
	switch {
	case !g.HasContainerizer("docker"):
	case image != "":
		task := defaultTask
		task.Image, task.Docker = image, true
		tasks = append(tasks, task)
	case len(tasks) == 0 || c.apps.UsesDocker(in.Lanes):
		notes = append(notes, "no task tests the containerizer docker: the test takes the image of a task on this "+
			"agent, and none runs there. After the rollout, run clusterform verify -docker -image=IMAGE")
	}
	return tasks, notes
}

// checksHTTP reports whether tasks on any agent of a group have HTTP health checks. An idle agent may get the next one.
func (c *deployment) checksHTTP(g *cluster.Group, lanes map[string]plan.Facts) bool {
	if c.view == nil {
		return false
	}
	agents, hosts := c.view.All(lanes), map[string]bool{}
	for id := range c.apps.HTTPCheckers(lanes) {
		hosts[c.view.Agents[agents[id].Address]] = true
	}
	return slices.ContainsFunc(g.Nodes, func(n cluster.Node) bool { return hosts[n.Host.Name] })
}

// testOf runs a task on an agent, through its own host. Its id need not be known, since it may come back with a
// new one.
func (c *deployment) testOf(a CanaryAgent, task scheduler.Task) steps.Tunnel {
	what, limits, written := "a test task on "+a.Host, defaultLimits, c.Rollout.Task != "" && !task.Docker
	if task.Docker {
		what += " in Docker"
	}
	if written {
		limits = ownLimits
	}
	return steps.Tunnel{What: what, Timeout: limits.Most(), Optional: !written, Hint: testHint,
		Do: func(ctx context.Context, dial steps.Dial, say func(string)) error {
			r, err := c.canary.run(ctx, dial, say, a, task, limits)
			if err != nil || task.Docker && lacksShell(r) {
				return err
			}
			return c.passed(r, say)
		}}
}

// lacksShell reports whether Docker has set up a container, and found no sh in its image (docker run exits with 127).
// If it is the executor that can't start, the agent reports the same status after "Failed to launch container".
func lacksShell(r scheduler.Result) bool {
	return r.State == "TASK_FAILED" && strings.HasPrefix(r.Message, "Container exited with status 127")
}

// passed returns why a rollout stops after a test task. An agent isn't to blame if its tasks leave no room for another
// one, or if the masters may keep that room for the quota of another role.
func (c *deployment) passed(r scheduler.Result, say func(string)) error {
	var full *scheduler.Full
	if errors.As(r.Err, &full) || r.Withheld && c.block.HasQuotas() {
		say("not tested: " + r.Err.Error())
		return nil
	}
	return r.Problem()
}

// leaderTest has a framework register with the new leading master, and start a task on an agent that had room. The
// master has done its job when the agent gets the task, even if it fails there.
func (c *deployment) leaderTest(in plan.Input) (ops []plan.Operation, notes []string) {
	if c.Rollout.Untested || c.view == nil {
		return nil, nil
	}
	targets, why := c.testTargets(in.Lanes)
	if len(targets) == 0 {
		return nil, []string{"no task tests the changed masters: " + why}
	}
	return []plan.Operation{steps.Tunnel{
		What: "a test task through the leading master", Timeout: defaultLimits.Most(), Optional: true, Hint: testHint,
		Do: func(ctx context.Context, dial steps.Dial, say func(string)) error {
			r, err := c.canary.run(ctx, dial, say, targets[0], defaultTask, defaultLimits)
			if err != nil || r.State == "TASK_FAILED" {
				return err
			}
			return c.passed(r, say)
		}}}, nil
}

// testTargets returns the agents that are in service and have room for a test task, or why there are none.
func (c *deployment) testTargets(lanes map[string]plan.Facts) (targets []CanaryAgent, why string) {
	for _, g := range c.Groups {
		if untestable := c.Untestable(g); untestable != "" {
			why = untestable
			continue
		}
		for _, n := range g.Nodes {
			listed := c.view.Listed(lanes, c.connection(g, n).ID(lanes[n.Host.Name], lanes))
			target := CanaryAgent{Host: n.Host.Name, address: listed.Address(), role: g.OfferedTo()}
			if listed.Active && defaultTask.Lacks(listed, target.Host, []string{target.role}) == nil {
				targets = append(targets, target)
			}
		}
	}
	return targets, cmp.Or(why, "no agent that is in service has 0.01 cpus and 32 MB of memory free")
}
