package mesos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// Marathon exits when the leading master or its ZooKeeper server restarts. Until its service has
// started it again, nobody replaces the tasks of an agent that is drained. So these steps wait for
// the frameworks that were connected.

// undeclaredLimit is how long a step waits for undeclared frameworks. They may have ended by themselves.
const undeclaredLimit = 3 * time.Minute

// frameworksAfterLeader returns the waits after a restart of the leading master, whose health before
// it is h. A declared framework that doesn't come back fails the step. tests are those of the frameworks that must.
func (c *deployment) frameworksAfterLeader(in plan.Input, h operator.Health,
	masters operator.Masters) (ops, tests []plan.Operation) {
	const what = "the frameworks to register with the new leading master"
	q := agent.AskFrameworks(masters)
	// The restart may bring rules that hide a framework, which then seems never to return.
	listed := func(f message.Registered) bool { return f.Connected && c.ListsFrameworks(f.User) }
	others := providers.Filter(c.view.Frameworks(in.Lanes), listed)
	connected := int(h.Metrics[connectedMetric])
	hides := connected > len(others) && c.HasRules()
	changed := c.changedPrincipals(in.Lanes)

	var hidden []foundFramework
	for _, f := range c.found(in.Lanes) {
		own, rest := f.among(others)
		switch {
		case f.lacksSecret(changed): // the masters refuse it until its own step
			others = rest
			connected--
		case own == nil && f.Runs:
			hidden = append(hidden, f)
		case own != nil && !f.Moves:
			wait := awaitFrameworks(f.Addr+" to register with the new leading master", own, q)
			wait.Timeout = f.StartTimeout
			ops, others = slices.Concat(ops, f.Watch(wait, in.Lanes), []plan.Operation{wait}), rest
			tests = append(tests, f.Test(in.Lanes)...)
		}
	}
	removed := c.removedFrameworks(in)
	ops = append(ops, frameworksBack(what, withoutNames(others, removed), q)...)
	if !hides {
		return ops, tests
	}
	count := asManyFrameworks(what, connected-len(removed), masters)
	for _, f := range hidden {
		ops = append(ops, f.Watch(count, in.Lanes)...)
	}
	return append(ops, count), tests
}

// removedFrameworks returns the names of the frameworks that a plan removes. They may be gone before
// the step.
func (c *deployment) removedFrameworks(in plan.Input) (names []string) {
	for _, spec := range in.Removals {
		if f, ok := spec.(RemovedFramework); ok {
			names = append(names, f.FrameworkName())
		}
	}
	for _, f := range c.found(in.Lanes) { // a framework that gets another zk_path stays
		names = slices.DeleteFunc(names, func(name string) bool { return name == f.Name })
	}
	return names
}

func withoutNames(list []message.Registered, names []string) []message.Registered {
	return providers.Filter(list, func(f message.Registered) bool { return !slices.Contains(names, f.Name) })
}

// frameworksBack waits for those of the frameworks that are connected. After undeclaredLimit, it
// names the missing ones and lets the step succeed.
func frameworksBack(what string, before []message.Registered, q steps.Ask) []plan.Operation {
	before = providers.Filter(before, func(f message.Registered) bool { return f.Connected })
	if len(before) == 0 {
		return nil
	}
	wait := awaitFrameworks(what, before, q)
	wait.Timeout, wait.Anyway = undeclaredLimit, true
	return []plan.Operation{wait}
}

// awaitFrameworks waits until the leading master lists the frameworks as connected.
func awaitFrameworks(what string, before []message.Registered, q steps.Ask) steps.WaitFor {
	until := func(facts plan.Facts) (bool, string) {
		var answer message.Frameworks
		if why, _ := operator.Read(facts, q, &answer); why != "" || answer.Get == nil {
			return false, why
		}
		back := map[message.ID]bool{}
		for _, f := range answer.Get.Frameworks {
			back[f.ID] = f.Connected
		}
		for _, f := range answer.Get.Completed {
			back[f.ID] = true // it has ended, and can't come back
		}
		missing := agent.ConnectedNames(providers.Filter(before, func(f message.Registered) bool { return !back[f.ID] }))
		return len(missing) == 0, "not back: " + strings.Join(missing, ", ")
	}
	return steps.WaitFor{What: what, Queries: []plan.Query{q}, Until: until, Checks: "the frameworks are back"}
}

const connectedMetric = "master/frameworks_connected"

// asManyFrameworks is frameworksBack for those that access rules hide: the metrics count them all.
func asManyFrameworks(what string, before int, masters operator.Masters) steps.WaitFor {
	q := masters.Ask(operator.MetricsPath)
	return steps.WaitFor{
		What: what, Queries: []plan.Query{q}, Timeout: undeclaredLimit, Anyway: true, Interval: 2 * time.Second,
		Until: func(f plan.Facts) (bool, string) {
			var metrics map[string]float64
			why, _ := operator.Read(f, q, &metrics)
			now := int(metrics[connectedMetric])
			return now >= before, cmp.Or(why, fmt.Sprintf("%d of %d are back", now, before))
		},
	}
}
