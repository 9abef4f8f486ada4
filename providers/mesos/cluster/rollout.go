package cluster

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

type rolloutBlock struct {
	Range          diag.Range                           `cf:",range"`
	MaxUnavailable providers.Attr[string]               `cf:"max_unavailable" doc:"agents that may be unavailable at a time, a number or a share such as 10%; default: 10%, or the largest of batches; at least one"`
	Canary         providers.Attr[int]                  `cf:"canary" doc:"agents that are changed first"`
	Batches        providers.Attr[providers.StringList] `cf:"batches" doc:"sizes of successive batches, such as [1, \"30%\", \"100%\"]: numbers, or shares of the agents that change; the last one repeats, and max_unavailable is never exceeded"`
	OrderBy        providers.Attr[string]               `cf:"order_by" doc:"label of the hosts, such as rack: a batch has only agents with the same value, and one value is completed before the next"`
	Pause          providers.Attr[providers.Duration]   `cf:"pause" doc:"time between two batches, to see whether the changed agents stay healthy; default: none"`
	MaxFailures    providers.Attr[int]                  `cf:"max_failures" doc:"agents that may fail in one run before the rollout stops; unreachable agents count. By default the first failure stops the rollout; with 0, an unreachable agent does too"`
	Drain          providers.Attr[string]               `cf:"drain" doc:"always (default since Mesos 1.9): drain every agent before it restarts, or ask its frameworks to move their tasks where it can't be drained; needed (default before 1.9): restart agents that keep their tasks without draining"`
	Task           providers.Attr[string]               `cf:"task" doc:"a command to run as a task on every changed agent before the rollout continues; it must exit with 0"`
	AllowKills     providers.Attr[bool]                 `cf:"allow_kills" doc:"allow changes that kill tasks which can't be moved first; otherwise such a plan is rejected unless -allow=kills is given"`
	DrainTimeout   providers.Attr[providers.Duration]   `cf:"drain_timeout" doc:"how long drained tasks may take to end, and to serve again; default: 10m"`

	Tasks providers.Attr[map[string]string] `cf:"max_unavailable_tasks" doc:"tasks that may be unavailable at a time, by id of an app or name of a framework: a number or a share; rollouts don't wait for those with 100%; default: what the app's upgrade strategy allows, and at least one"`
}

// Rollout limits how many agents are unavailable at a time, and sets their order.
type Rollout struct {
	max     share // how many may be unavailable at a time
	canary  int
	batches []share
	// label is the host label by which agents are ordered; values has its value by host.
	label    string
	values   map[string]string
	Pause    time.Duration
	Failures *int
	// Drain says for which restarts agents leave service, see agent.DrainRule.
	Drain string
	// Task is run on every agent that was changed, "" for none.
	Task         string
	DrainTimeout time.Duration
	// AllowsKills: tasks may be lost.
	AllowsKills bool
	// tasks are the budgets of apps and frameworks, by name.
	tasks map[string]share
}

// TaskBudget implements workload.Budgets.
func (r Rollout) TaskBudget(name string, wanted int) (n int, exempt bool) {
	s, set := r.tasks[name]
	if !set {
		return 0, false
	}
	return s.of(wanted), s.percent == 100
}

// Budgeted returns the names of the apps and frameworks that have a budget.
func (r Rollout) Budgeted() []string { return slices.Sorted(maps.Keys(r.tasks)) }

// taskBudgets reads max_unavailable_tasks.
func taskBudgets(given providers.Attr[map[string]string]) (map[string]share, diag.List) {
	var ds diag.List
	out := map[string]share{}
	for _, name := range slices.Sorted(maps.Keys(given.V)) {
		s, bad := parseShare(given.V[name], given.At, name)
		if out[name] = s; bad.HasErrors() {
			ds = append(ds, diag.Errorf(given.Item(name), "Invalid number of tasks",
				"The budget of %s must be greater than zero: a number such as 2, or a share such as \"50%%\"; "+
					"this is %q.", name, given.V[name])...)
		}
	}
	return out, ds
}

// share is a number or a percentage of agents; the other field is 0.
type share struct{ percent, number int }

// of returns how many of n agents a share is: rounded down, but at least one.
func (s share) of(n int) int {
	if s.number > 0 {
		return max(1, min(s.number, n))
	}
	return max(1, n*s.percent/100)
}

// AtMost is how many of n agents may be unavailable at a time.
func (r Rollout) AtMost(n int) int { return r.max.of(n) }

// parseShare reads 2 or 10%.
func parseShare(text string, at diag.Range, name string) (share, diag.List) {
	number, percent := strings.CutSuffix(strings.TrimSpace(text), "%")
	n, err := strconv.Atoi(number)
	switch {
	case err != nil || n < 0 || percent && n > 100:
		return share{}, diag.Errorf(at, "Not a number of agents", "%s must be a number such as 2 or a share such as \"10%%\"; this is %q.", name, text)
	case n == 0:
		return share{}, diag.Errorf(at, "No agent may change", "With %s in %s, no agent may be unavailable, so no agent could be changed. Allow at least one.", text, name)
	case percent:
		return share{percent: n}, nil
	}
	return share{number: n}, nil
}

func (c *Cluster) newRollout(in *providers.Instance, b *rolloutBlock) (Rollout, diag.List) {
	r := Rollout{max: share{percent: 10}, DrainTimeout: 10 * time.Minute}
	if b == nil {
		return r, nil
	}
	var ds diag.List
	r.tasks, ds = taskBudgets(b.Tasks)
	for _, text := range b.Batches.V {
		s, err := parseShare(text, b.Batches.At, "batches")
		r.batches, ds = append(r.batches, s), append(ds, err...)
	}
	if b.Batches.Set && len(b.Batches.V) == 0 {
		ds = append(ds, diag.Errorf(b.Batches.At, "No batches", "batches must be a list of sizes, such as [1, \"30%%\"]; this one is empty. Remove it for batches of max_unavailable agents.")...)
	}
	switch {
	case b.MaxUnavailable.Set:
		s, err := parseShare(b.MaxUnavailable.V, b.MaxUnavailable.At, "max_unavailable")
		r.max, ds = s, append(ds, err...)
	case len(r.batches) > 0 && !ds.HasErrors():
		n := len(c.Agents())
		r.max = slices.MaxFunc(r.batches, func(a, b share) int { return a.of(n) - b.of(n) })
	}
	r.canary = b.Canary.V
	if b.Canary.V < 0 {
		ds = append(ds, diag.Errorf(b.Canary.At, "Not a number of agents", "canary is the number of agents to change first; it can't be %d.", b.Canary.V)...)
	}
	if b.MaxFailures.Set {
		r.Failures = &b.MaxFailures.V
		if b.MaxFailures.V < 0 {
			ds = append(ds, diag.Errorf(b.MaxFailures.At, "Not a number of agents", "max_failures is the number of agents that may fail; it can't be %d.", b.MaxFailures.V)...)
		}
	}
	r.Pause = b.Pause.V.Duration
	if r.Pause < 0 {
		ds = append(ds, diag.Errorf(b.Pause.At, "Invalid duration", "pause must be a duration such as \"2m\", and not negative.")...)
	}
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
	if b.OrderBy.Set {
		ds = append(ds, c.orderBy(in, b.OrderBy, &r)...)
	}
	return r, ds
}

// orderBy takes the values of a label from the declared hosts. Every agent must
// have one: one without would be disturbed together with any rack.
func (c *Cluster) orderBy(in *providers.Instance, label providers.Attr[string], r *Rollout) diag.List {
	r.label, r.values = label.V, map[string]string{}
	names := map[string]bool{}
	for _, h := range in.World.Hosts {
		for n := range h.Labels {
			names[n] = true
		}
		if v := h.Labels[label.V]; v != "" {
			r.values[h.Name] = v
		}
	}
	var without []string
	for _, n := range c.Agents() {
		if r.values[n.Host.Name] == "" {
			without = append(without, n.Host.Name)
		}
	}
	if len(without) == 0 {
		return nil
	}
	hint := cmp.Or(diag.DidYouMean(label.V, slices.Sorted(maps.Keys(names))), " Give all of them one: labels = { "+label.V+" = \"…\" }.")
	const most = 8
	list := strings.Join(without[:min(len(without), most)], ", ")
	if more := len(without) - most; more > 0 {
		list += " and " + strconv.Itoa(more) + " more"
	}
	return diag.Errorf(label.At, "Agents without the label", "Agents are changed by the label %q of their hosts, one value at a time. These hosts don't have it: %s.%s", label.V, list, hint)
}
