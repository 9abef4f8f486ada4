package mesos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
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

const testHint = "If the test itself doesn't suit this cluster, set task = false in the rollout block"

// occasion is that of a test.
type occasion struct {
	// compared: it counts only if it has passed before. It needs all abilities that it checks singly, or a pending
	// check would end when one is lost.
	compared bool
	// logins is the key of the agent's credentials for registries, which a change makes the test try.
	logins string
}

// agentTest returns the test of the agent on n; nil if the block switches it off.
func (c *deployment) agentTest(g *cluster.Group, n cluster.Node, on occasion) agent.Test {
	if c.Rollout.Untested {
		return nil
	}
	connection := c.connection(g, n)
	target := CanaryAgent{n.Host.Name, c.URL(n), net.JoinHostPort(n.Reached(g.Flags)), g.OfferedTo()}
	return func(in plan.Input) (ops []plan.Operation, notes []string) {
		if why := c.Untestable(g); why != "" {
			return nil, []string{"no task tests the changed agent: " + why}
		}
		id := connection.ID(in.Facts, in.Lanes)
		needs := c.apps.Needs(in.Lanes, id, c.isIn(g, in.Lanes))
		could := connection.Abilities(in.Facts, g.WorkDir, g.Values())
		if on.compared {
			could.Curl, could.Forwards, could.DockerFails = true, true, false
		}
		t := newTests(could, needs)
		t.compared = on.compared
		t.registries = changedLogins(could.Logins, g.Logins, slices.Contains(in.Changed, on.logins))
		rounds, notes := c.testRounds(g, t)
		ops = append(t.onHost(), askRegistries(c.registriesOf(g, n, in), in.Facts, on.compared)...)
		for _, round := range rounds {
			test := c.testOf(target, round)
			test.Logs = connection.Service.Name
			ops = append(ops, test)
			full := round[0].Lacks(c.view.Listed(in.Lanes, id), target.Host, []string{target.role})
			if full != nil && !c.window(n).Empties(true, connection, in.Facts, in.Lanes) {
				notes = append(notes, fmt.Sprintf("no task tests the changed agent unless %g %s are free on it",
					full.Needs, full.What))
			}
		}
		flags, _ := c.CommandLine(&g.Daemons, n)
		if trials := c.apps.Trials(in.Lanes, id, flags["hostname"], on.compared); len(trials) > 0 {
			ops = slices.Concat(ops, c.window(n).Reopen(), trials)
		}
		return ops, providers.SortedSet(notes)
	}
}

// registriesOf returns the registryChecks of the agent on n; none if it has no engine.
func (c *deployment) registriesOf(g *cluster.Group, n cluster.Node, in plan.Input) map[string]steps.Output {
	a, usesDocker := c.about.dockerAgents[n.Host.Name]
	if !usesDocker {
		return nil
	}
	id := c.connection(g, n).ID(in.Facts, in.Lanes)
	return registryChecks(a.engine, c.apps.Needs(in.Lanes, id, c.isIn(g, in.Lanes)))
}

// isIn returns whether the agent with an id is one of a group.
func (c *deployment) isIn(g *cluster.Group, lanes map[string]plan.Facts) func(id string) bool {
	hosts := sync.OnceValue(func() map[string]bool {
		set := map[string]bool{}
		for _, n := range g.Nodes {
			set[n.Host.Name] = true
		}
		return set
	})
	return func(id string) bool { return c.view != nil && hosts()[c.view.Agents[c.view.Agent(lanes, id).Address]] }
}

// testRounds returns the test tasks of each containerizer. Those of one round start together.
func (c *deployment) testRounds(g *cluster.Group, t tests) (rounds [][]testTask, notes []string) {
	var plain, inDocker []testTask
	if g.HasContainerizer("docker") {
		inDocker = t.inDocker()
	}
	if c.Rollout.Task != "" {
		plain = []testTask{{Command: c.Rollout.Task, written: true}}
	}
	proven := slices.ContainsFunc(inDocker, func(x testTask) bool { return !x.unproven })
	if g.HasContainerizer("mesos") && (t.usesMesos() || !proven) {
		for _, x := range t.inMesos() {
			if x.User == "" || c.MayRunAs(x.User) {
				plain = append(plain, x)
			} else {
				notes = append(notes, "no test task runs as "+x.User+": the access rules deny it (run_tasks)")
			}
		}
	}
	var fetching []testTask
	if g.HasContainerizer("mesos") {
		fetching = providers.Filter(t.fetching(), func(x testTask) bool { return x.User == "" || c.MayRunAs(x.User) })
	}
	rounds = providers.Filter([][]testTask{plain, inDocker, fetching},
		func(round []testTask) bool { return len(round) > 0 })
	if len(rounds) == 0 {
		notes = append(notes, "no task tests the containerizer docker: the test takes the image of an app that this "+
			"agent can run, and none serves. After the rollout, run clusterform verify -docker -image=IMAGE")
	}
	return rounds, notes
}

// testOf runs a round on an agent, through its own host. Its id need not be known, since it may come back with a
// new one.
func (c *deployment) testOf(a CanaryAgent, round []testTask) steps.Tunnel {
	what, checks, limits := "a test task on "+a.Host, "a test task ran", defaultLimits
	if round[0].Docker {
		what, checks = what+" in Docker", checks+" in Docker"
	}
	if round[0].Fetch != nil {
		what, checks = what+" that fetches the files of apps", ""
	}
	if round[0].written {
		limits = ownLimits
	}
	tasks := providers.Map(round, func(t testTask) scheduler.Task { return t.Task })
	return steps.Tunnel{What: what, Timeout: limits.Most(), Optional: !round[0].written, Hint: testHint,
		Checks: checks,
		Do: func(ctx context.Context, dial steps.Dial, say func(string)) error {
			results, err := c.canary.run(ctx, dial, say, a, limits, tasks...)
			if err != nil {
				return err
			}
			for i, r := range results {
				switch err := c.passed(r, say); {
				case err == nil:
				case round[i].Docker && !round[i].Pull && lacksShell(r):
					say(plan.NotTested + "a task in Docker, because the image has no shell")
				case round[i].excuses(r):
					say(plan.NotTested + err.Error())
				default:
					return fmt.Errorf("%s%w", round[i].circumstances(), err)
				}
			}
			return nil
		}}
}

// passed returns why a rollout stops after a test task. An agent isn't to blame if its tasks leave no room for another
// one, or if the masters may keep that room for the quota of another role.
func (c *deployment) passed(r scheduler.Result, say func(string)) error {
	var full *scheduler.Full
	if errors.As(r.Err, &full) || r.Withheld && c.block.HasQuotas() {
		say(plan.NotTested + r.Err.Error())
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
		Checks: "an agent got a test task",
		Do: func(ctx context.Context, dial steps.Dial, say func(string)) error {
			results, err := c.canary.run(ctx, dial, say, targets[0], defaultLimits, defaultTask)
			if err != nil || results[0].State == "TASK_FAILED" {
				return err
			}
			return c.passed(results[0], say)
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
