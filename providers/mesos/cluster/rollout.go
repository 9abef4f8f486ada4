package cluster

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

type rolloutBlock struct {
	rolling.Block
	Drain        providers.Attr[string]             `cf:"drain" doc:"which agents to drain before a restart. always: every agent; if an agent can't be drained, its frameworks are asked to move their tasks. needed: only agents that wouldn't recover their tasks; default: as with needed, and since Mesos 1.9 also agents whose tasks can move without downtime"`
	Task         providers.Attr[cty.Value]          `cf:"task" doc:"command of the test task that runs on every changed agent and must exit with 0; false disables the test; default: a task that does nothing"`
	AllowKills   providers.Attr[bool]               `cf:"allow_kills" doc:"allow changes that kill tasks which can't be moved first; otherwise such a plan is rejected unless -allow=kills is given"`
	DrainTimeout providers.Attr[providers.Duration] `cf:"drain_timeout" doc:"how long drained tasks may take to stop, and to serve again; default: 10m"`

	Tasks providers.Attr[map[string]string] `cf:"max_unavailable_tasks" doc:"tasks that may be unavailable at a time, by app ID or framework name: a number or a percentage; rollouts don't wait for apps or frameworks with 100%; default: what the app's upgrade strategy allows, and at least one"`
}

// Rollout says in which order agents change, and what happens to their tasks.
type Rollout struct {
	rolling.Policy
	// Drain says for which restarts agents leave service, see agent.DrainRule.
	Drain string
	// Task is the block's own command for the test of changed agents, "" for none. Untested switches all tests off.
	Task         string
	Untested     bool
	DrainTimeout time.Duration
	// AllowsKills: tasks may be lost.
	AllowsKills bool
	// tasks are the budgets of apps and frameworks, by name.
	tasks map[string]rolling.Share
}

// TaskBudget implements workload.Budgets.
func (r Rollout) TaskBudget(name string, wanted int) (n int, exempt bool) {
	s, set := r.tasks[name]
	if !set {
		return 0, false
	}
	return s.Of(wanted), s.All()
}

// Budgeted returns the names of the apps and frameworks that have a budget.
func (r Rollout) Budgeted() []string { return slices.Sorted(maps.Keys(r.tasks)) }

// taskBudgets reads max_unavailable_tasks.
func taskBudgets(given providers.Attr[map[string]string]) (map[string]rolling.Share, diag.List) {
	var ds diag.List
	out := map[string]rolling.Share{}
	for _, name := range slices.Sorted(maps.Keys(given.V)) {
		s, bad := rolling.ParseShare(given.V[name], given.At, name, "task")
		if out[name] = s; bad.HasErrors() {
			ds = append(ds, diag.Errorf(given.Item(name), "Invalid number of tasks",
				"The budget of %s must be greater than zero: a number such as 2, or a share such as \"50%%\"; "+
					"this is %q.", name, given.V[name])...)
		}
	}
	return out, ds
}

// testCommand reads task. The text "false" is a command, and only the value false switches the test off.
func testCommand(task providers.Attr[cty.Value]) (command string, off bool, _ diag.List) {
	if !task.Set || task.V.RawEquals(cty.False) {
		return "", task.Set, nil
	}
	text, err := convert.Convert(task.V, cty.String)
	if err != nil || text.IsMarked() || !text.IsKnown() || strings.TrimSpace(text.AsString()) == "" {
		return "", false, diag.Errorf(task.At, "No command",
			"task is a command that agents run, such as \"test -d /data\", or false for no test. It can't be sensitive.")
	}
	return text.AsString(), false, nil
}

func (c *Cluster) acceptsRoot() bool {
	f, set := c.Masters.Flags["root_submissions"]
	return !set || settings.Truth(f.Value) != "false"
}

// Untestable says why the default test task can't run on the agents of a group, and how to allow it; "" if it can.
// A task that the block names is checked with the block.
func (c *Cluster) Untestable(g *Group) string {
	if c.Rollout.Task != "" {
		return ""
	}
	switch {
	case !release.HTTPSchedulers.In(c.Version):
		return "that needs Mesos 1.0 or later"
	case !c.acceptsRoot():
		return "it runs as root, which the masters reject. Remove the flag root_submissions"
	case c.Masters.On("authenticate_http_frameworks") && !c.access.operator.IsSet():
		return "its framework needs a credential. Set operator in the authentication block"
	case c.HasOwnRules():
		return `the masters' own access rules may deny it. If they allow it, set task = "true" in the rollout block`
	case !c.allows(unasked, "register_frameworks", g.OfferedTo()) || !c.allows(unasked, "run_tasks", "root"):
		return `the access rules deny it. Add the acl blocks that clusterform validate prints; without an operator, ` +
			`first set task = "true" in the rollout block`
	}
	return ""
}

// HasContainerizer reports whether the agents have a containerizer.
func (g *Group) HasContainerizer(containerizer string) bool {
	listed := cmp.Or(g.Flags["containerizers"].Value, "mesos")
	return slices.Contains(strings.Split(strings.ReplaceAll(listed, " ", ""), ","), containerizer)
}

func (c *Cluster) newRollout(in *providers.Instance, b *rolloutBlock) (Rollout, diag.List) {
	if b == nil {
		b = &rolloutBlock{}
	}
	hosts := providers.Map(c.Agents(), func(n Node) *providers.Host { return n.Host })
	policy, ds := b.Policy(in.World, hosts, "agent")
	tasks, more := taskBudgets(b.Tasks)
	r := Rollout{Policy: policy.For(len(hosts)), tasks: tasks, DrainTimeout: 10 * time.Minute}
	ds = append(ds, more...)
	r.AllowsKills = b.AllowKills.V
	r.Task, r.Untested, more = testCommand(b.Task)
	if ds = append(ds, more...); r.Task != "" && !c.acceptsRoot() {
		ds = append(ds, diag.Errorf(b.Task.At, "Task of root", "The task runs as root, but the masters reject frameworks of root (flag root_submissions). Remove one of the two.")...)
	}
	switch r.Drain = b.Drain.V; {
	case !b.Drain.Set, r.Drain == "always", r.Drain == "needed":
	default:
		ds = append(ds, diag.Errorf(b.Drain.At, "Unknown way to drain", "drain is \"always\" or \"needed\", not %q.", b.Drain.V)...)
	}
	r.DrainTimeout = b.DrainTimeout.Or(providers.Duration{Duration: r.DrainTimeout}).Duration
	if b.DrainTimeout.Set && b.DrainTimeout.V.Duration <= 0 {
		ds = append(ds, diag.Errorf(b.DrainTimeout.At, "Invalid duration", "drain_timeout must be greater than zero.")...)
	}
	return r, ds
}
