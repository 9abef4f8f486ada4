package cluster

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

type rolloutBlock struct {
	rolling.Block
	Drain        providers.Attr[string]             `cf:"drain" doc:"always (default since Mesos 1.9): drain every agent before it restarts, or ask its frameworks to move their tasks where it can't be drained; needed (default before 1.9): restart agents that keep their tasks without draining"`
	Task         providers.Attr[string]             `cf:"task" doc:"a command to run as a task on every changed agent before the rollout continues; it must exit with 0"`
	AllowKills   providers.Attr[bool]               `cf:"allow_kills" doc:"allow changes that kill tasks which can't be moved first; otherwise such a plan is rejected unless -allow=kills is given"`
	DrainTimeout providers.Attr[providers.Duration] `cf:"drain_timeout" doc:"how long drained tasks may take to end, and to serve again; default: 10m"`

	Tasks providers.Attr[map[string]string] `cf:"max_unavailable_tasks" doc:"tasks that may be unavailable at a time, by id of an app or name of a framework: a number or a share; rollouts don't wait for those with 100%; default: what the app's upgrade strategy allows, and at least one"`
}

// Rollout says in which order agents change, and what happens to their tasks.
type Rollout struct {
	rolling.Policy
	// Drain says for which restarts agents leave service, see agent.DrainRule.
	Drain string
	// Task is run on every agent that was changed, "" for none.
	Task         string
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

func (c *Cluster) newRollout(in *providers.Instance, b *rolloutBlock) (Rollout, diag.List) {
	if b == nil {
		b = &rolloutBlock{}
	}
	hosts := providers.Map(c.Agents(), func(n Node) *providers.Host { return n.Host })
	policy, ds := b.Policy(in.World, hosts, "agent")
	tasks, more := taskBudgets(b.Tasks)
	r := Rollout{Policy: policy.For(len(hosts)), tasks: tasks, DrainTimeout: 10 * time.Minute}
	ds = append(ds, more...)
	r.Task, r.AllowsKills = b.Task.V, b.AllowKills.V
	if b.Task.Set && strings.TrimSpace(b.Task.V) == "" {
		ds = append(ds, diag.Errorf(b.Task.At, "No command", "task is a command that agents run, such as \"true\".")...)
	}
	if f, set := c.Masters.Flags["root_submissions"]; b.Task.Set && set && settings.Truth(f.Value) == "false" {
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
