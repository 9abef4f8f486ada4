// Package workload keeps the apps of a cluster serving while its agents change. It reads which
// tasks serve, says what a rollout costs each app, and makes the waits around the step of an agent.
//
// A framework that the configuration declares describes its own apps (Platform). The tasks of every
// other framework count as one app, as the masters report them. The condition for a drain is read
// from the cluster, so it also holds after a run that was killed.
//
// The package must not know the blocks of mesos, or any particular framework. Start reading at
// Cluster; then census.go (what serves), steps.go (the waits), outlook.go (what a plan says), moves.go (which tasks
// move, and how), needs.go and trials.go (what tests cover), and failures.go (tasks that fail on changed agents).
package workload

import (
	"encoding/json"
	"sync"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/rollout"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// Framework is a framework that the configuration declares.
type Framework struct {
	Addr string // of its block
	Name string // under which it registers
	// Platform is nil for a framework whose tasks serve nobody, such as runs of jobs.
	Platform Platform
}

// Platform describes the apps of a framework, declared or not.
type Platform interface {
	Queries() []plan.Query
	// Apps reads the answers. id is the framework's; why says why the answers are unusable.
	Apps(plan.Facts) (apps []App, id, why string)
	// Try returns operations that start the instances of a trial, and remove them again.
	Try(Trial) []plan.Operation
}

// App is an app with its tasks. A Platform leaves Serving to this package.
type App struct {
	rollout.App
	Tasks []Task
	// Prefix begins the Mesos id of each task that the app has or had.
	Prefix string
	// Room returns how many of the wanted tasks these agents could run if they ran nothing else.
	// It is nil if that is unknown.
	Room func([]Agent) int
	// Takes has the Scalars of one task.
	Takes map[string]float64
	// End returns a request that ends one task, which the framework then replaces. May be nil.
	End func(task string) steps.Ask
	// Succeed is a request that starts a successor of the app's only task, and ends that task once the successor
	// serves. It is nil if two of its tasks must not run at a time.
	Succeed *steps.Ask
	// Tested says that a rollout may start a further instance of it; see Trial.
	Tested bool
	// Files are the URIs that its tasks fetch from their own host.
	Files []string
	// Runtime is the one that its tasks need, 0 if that is unknown.
	Runtime Runtimes
	// Version changes with the app's definition.
	Version string
	// UsesAgentAPI says that its executors call the operator API of their agent, as those of pods do.
	UsesAgentAPI bool
	// Portable are the directories of the host that its block calls shared or disposable.
	Portable []string
	// Held says why it stays on its hosts without constraints of its own, in sentences after a space; mostly "".
	Held string

	framework string // its id
	inDocker  bool   // the containerizer docker runs some of its tasks
}

// Task is a task that hasn't ended.
type Task struct {
	ID, Agent string
	Health    Health
}

// Health says whether a task serves.
type Health int

const (
	// Starting: it doesn't run yet, or no health check since its start has a result.
	Starting Health = iota
	// Serving: it runs, and passes the health checks that it has.
	Serving
	// Failing: it fails a health check, is unreachable, or is being killed.
	Failing
)

// Agent is an agent as the masters list it. Resources are those of all roles, used or not.
type Agent struct {
	ID, Hostname, PID     string
	Attributes, Resources map[string]any
	Unreserved            map[string]any            `json:"unreserved_resources,omitempty"`
	Reserved              map[string]map[string]any `json:"reserved_resources,omitempty"` // by role
	Used                  Used                      `json:"used_resources"`
	Domain                json.RawMessage           `json:",omitempty"`
	Deactivated           bool
	Drain                 struct{ State string } `json:"drain_info"`

	lacks Runtimes // after its change
}

// Used are the resources of an agent that tasks have.
type Used struct {
	message.Scalars
	Ports string
}

// Budgets are the limits that the configuration sets.
type Budgets interface {
	// TaskBudget returns how many of the wanted tasks of an app or framework may be unavailable, 0
	// if that isn't set. exempt says that rollouts don't wait for it at all.
	TaskBudget(name string, wanted int) (n int, exempt bool)
}

// Cluster is what runs on the agents of one cluster. As a plan.Spec it only has queries.
type Cluster struct {
	Lanes      []string // through which a plan asks
	Masters    operator.Masters
	Frameworks []Framework
	Budgets    Budgets
	Access     Access
	// Share is the part of its tasks that a framework without a Platform or a budget may lose.
	Share float64
	// Lacks has the runtimes that declared agents are without, by ip:port.
	Lacks map[string]Runtimes `json:"-"`

	mu sync.Mutex // for what follows, and for what a census notes later
	// peaks has the most tasks of an app that served while one of its agents waited for its drain.
	// An app that has recovered since the plan must stay so, and one that this run has hurt mustn't
	// pass for one that was already unhealthy.
	peaks map[peakKey]int
	// shown has the most tasks that the plan lets an app lose at a time.
	shown map[appKey]int
	// givenUp has the apps that the plan lets stay down; see Change.Strands.
	givenUp map[string]bool
	moves   moves
	watched map[string]watched // by id of a changed agent
	triedOn map[appKey]string  // hostnames; see Trials
}

// peakKey names an agent only for a framework without a Platform: its tasks may finish, so its
// peak doesn't hold for later steps.
type peakKey struct {
	appKey
	agent string
}

// Queries implements plan.Spec.
func (c *Cluster) Queries() []plan.Query { return append(c.polled(), c.Masters.Get("GET_EXECUTORS")) }

// Claim implements plan.Spec: nothing is owned.
func (c *Cluster) Claim() plan.Claim { return plan.Claim{} }

// Diff implements plan.Spec: nothing changes.
func (c *Cluster) Diff(plan.Input) plan.Change { return plan.NoChange() }

// polled are the queries that waits repeat.
func (c *Cluster) polled() []plan.Query {
	qs := []plan.Query{c.agents(), c.frameworks(), c.tasks()}
	for _, f := range c.Frameworks {
		if f.Platform != nil {
			qs = append(qs, f.Platform.Queries()...)
		}
	}
	return qs
}

func (c *Cluster) agents() steps.Ask     { return c.Masters.Ask("/slaves") }
func (c *Cluster) frameworks() steps.Ask { return c.Masters.Get("GET_FRAMEWORKS") }
func (c *Cluster) tasks() steps.Ask      { return c.Masters.Get("GET_TASKS") }
