package app

import (
	"io"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// This file has what every platform must implement, and abilities.go what it may. Package apptest tests both.

// The blocks that platforms run. They are also the kinds of their claims.
const (
	Apps = "app"
	Jobs = "job"
)

// Kind is a kind of platform. One that runs both apps and jobs has a Kind for each.
type Kind struct {
	Runs string // Apps or Jobs
	// Lacks says why the platform doesn't run the other kind of block, and what else to do; may be "".
	Lacks string
	// Block is the name of the nested block with the settings that only this platform has. Schema
	// points to its struct, and Doc explains it.
	Block, Doc string
	Schema     any
	// Split returns the definitions in the attribute json of that block if it holds a list or a group,
	// and otherwise nil. Its error completes a sentence that starts with "json". Split may be nil.
	Split func(json string) ([]Part, error)
	// Of returns the AppPlatform or JobPlatform for the handle of a block; nil for other handles.
	Of func(handle any) Platform
	// Left returns the App or Job of a claim whose block is gone; nil for claims of other kinds of
	// platforms. platform is the address that the platform's block had.
	Left func(platform string, c plan.Orphan) Workload
	// Recognise finds what already runs on such platforms; may be nil.
	Recognise *providers.Recognise
	// Terms translate the fields of its deltas. The first one that matches counts.
	Terms []Term
	// Without has an excuse for each interface of abilities.go that neither its platforms nor its workloads implement.
	Without []Excuse

	// These say how workloads move between kinds of platforms; see features.go.
	// Describe returns the settings of the platform's own block, if the instance has one, and what the
	// platform implies without it. If it is nil, no setting of that block has an equal elsewhere.
	Describe func(*providers.Instance) ([]Setting, diag.List)
	// Mentions are the names in commands and variables that only work on this platform.
	Mentions []Mention
	// Takes says what becomes of each feature here. Without a row, a setting in the block of another
	// platform is impossible, and Accept decides on the others.
	Takes map[Feature]Equal
	// Usual says how all workloads behave here, in what other platforms have other defaults for.
	Usual string
	// OwnRoutes is the argument of its nested block that makes an app SelfRouted; "" for none.
	OwnRoutes string
	// Check does what Accept or AcceptJob does with a *Spec or a *JobSpec, without a platform. It returns the name that
	// the workload would have. May be nil.
	Check func(in *providers.Instance, spec any) (name string, _ diag.List)

	Export Export
}

// Platform is one cluster that runs apps or jobs.
type Platform interface {
	// Reach returns the hosts through which the platform is reached, in order, and the barrier
	// that is done when it accepts changes.
	Reach() (hosts []string, ready string)
}

// AppPlatform runs apps.
type AppPlatform interface {
	Platform
	// Accept turns a declaration into an app, or reports at its source what the platform would
	// reject. The platform's own block is among the nested blocks of the instance.
	Accept(*providers.Instance, *Spec) (App, diag.List)
	// Feed says how the follower of a proxy reads the platform. The instance is the proxy's block.
	Feed(*providers.Instance) (Feed, diag.List)
}

// Feed is a platform as the follower of a proxy reaches it; see package onhost/wire/feed.
type Feed struct {
	// Kind names its feed.Source in providers/onhost/program.
	Kind string
	// API has the URLs of its servers as the proxy's hosts reach them, TLS and Authorization.
	API steps.API
	// Writes says that its Authorization can change apps. The proxy's block may then name another user.
	Writes bool
	// ServicePorts says that it chooses a service port for each port that has none.
	ServicePorts bool
	// HostNames has the IP addresses of its declared hosts, by their names in DNS without the domain.
	HostNames map[string][]string
	// Resources and Groups are added to the proxy's block, and come before its routes.
	Resources []*plan.Resource
	Groups    []*plan.Group
	// Login replaces API if only the platform can tell how it is reached. It returns the spec that fills a file on
	// each host, after Resources. May be nil.
	Login func(linux.File) plan.Spec
}

// JobPlatform runs jobs.
type JobPlatform interface {
	Platform
	// AcceptJob is like AppPlatform.Accept.
	AcceptJob(*providers.Instance, *JobSpec) (Job, diag.List)
}

// Workload is an app or a job on its platform. Its methods perform no I/O except through an Ask.
// If it is a plan.Heir, it stays ours when the block of its platform is renamed.
type Workload interface {
	// Name is unique on the platform.
	Name() string
	// Data is stored in the claim, for Kind.Left. It contains no secret.
	Data() map[string]string
	// Declared returns the whole declaration, sensitive values included. Only keyed digests of it
	// are stored.
	Declared() string
	// Images are the container images that it runs.
	Images() []string
	// Queries are what Compare needs. They should be the same for all workloads of a platform, so
	// that the requests of a plan don't grow with their number.
	Queries() []plan.Query
	// Compare says what the platform has, and how that differs from the declaration.
	Compare(plan.Input) State
	// Apply returns the operations that reach a goal from a state. They may run twice.
	Apply(Goal, State) []plan.Operation
	// Tasks lists the tasks that run. With ended, it adds those that the platform remembers, in
	// the order in which they ended.
	Tasks(ask Ask, ended bool) ([]Instance, error)
	// Logs reads Stdout or Stderr of tasks. Each call of next returns what they wrote since the
	// previous call; the first one starts at most last bytes before the end.
	Logs(ask Ask, tasks []Instance, stream string, last int) (next func() ([]LogChunk, error), err error)
}

// App is a workload whose tasks keep running.
type App interface {
	Workload
	// Capacity says whether the change that a state describes fits, and what keeps serving.
	Capacity(plan.Input, State) Capacity
	// Revision returns the app with a definition that the platform has stored (see State.Version),
	// and asks once for that. Previous may ask more often.
	Revision(ask Ask, version string) (App, error)
	// Versions lists the definitions that the platform keeps, the newest first. It needn't return more than most.
	Versions(ask Ask, most int) ([]StoredVersion, error)
	// Endpoints lists the ports of the running tasks. It asks once, and Compare knows the health
	// of single tasks if the answers are among its facts.
	Endpoints(Ask) ([]Endpoint, error)
	// Observe says how the tasks have fared. Its Ask must also return the answers to Queries. After its first
	// question, Compare knows the health of single tasks. It asks more only about an app that may be ill, and makes do
	// without these answers.
	Observe(Observer) (Observation, error)
	// Outlines reads from the answers to Queries how the app is now, and returns how it is declared. Each is zero if
	// there is none, and has no Instances.
	Outlines(plan.Facts) (present, declared Outline)
	// Usage reads from the answers to Queries what depends on the app.
	Usage(plan.Facts) Usage
	// Exec runs a command in the environment of a running task, and returns its exit status.
	Exec(c Console, task Instance, command []string) (status int, err error)
}

// Previous is the version before the present one that was last healthy, without its number of instances.
const Previous = "previous"

// Job is a workload that runs to its end, on request or by a schedule. Its goals are Deploy and Remove.
type Job interface {
	Workload
	// Runs lists the runs, the newest first. It asks once.
	Runs(Ask) ([]Run, error)
	// Start starts a run, unless there is one that isn't in known. It waits until the run has
	// begun or, if wait isn't 0, up to that long for its end.
	Start(known []Run, wait time.Duration) plan.Operation
	// Pause stops the schedule, if the job exists and has one. Active runs go on.
	Pause() plan.Operation
	// Stop ends a run.
	Stop(Run) plan.Operation
}

// Goal is what operations do to a workload.
type Goal int

const (
	// Deploy creates it or gives it its definition, and waits until its tasks are healthy. Without
	// State.Replaces, only the number of instances changes, to State.Wanted.
	Deploy Goal = iota
	// Follow waits for the deployment that is under way, and until the tasks are healthy.
	Follow
	// Restart replaces all tasks with new ones of the definition that the platform has.
	Restart
	// GoBack is Deploy for a Revision that replaces a failed version. It cancels the failed deployment,
	// and doesn't record the failed version as healthy.
	GoBack
	// Cancel ends the deployment of an app that has nothing to go back to, so that it locks nothing.
	// Without State.Forced, a deployment that still starts tasks of other apps goes on.
	Cancel
	// Remove deletes it, unless another configuration has taken it over.
	Remove
)

// Endpoint is a port of a running task.
type Endpoint struct {
	Task, Port string // the port's name is "" if it has none
	Address    string // host:port
	// Ready says that the task passes its health checks, and isn't being stopped.
	Ready bool
}

// Instance is a task, or one container of a task that has several.
type Instance struct {
	ID, Host  string
	Node      string // the platform's id of the host
	Container string // "" in an app without container blocks
	Run       string // of a job
	State     InstanceState
	// Failure is why it has Failed, in the platform's words; "" if that isn't known.
	Failure string
	// Outdated says that it belongs to an earlier version of its app.
	Outdated bool
	// EndedAt is zero while it runs, and if the platform doesn't tell.
	EndedAt time.Time
}

// InstanceState says whether a task runs, and how well.
type InstanceState int

const (
	Running   InstanceState = iota
	Unhealthy               // it runs, and doesn't pass its health checks
	Stopped                 // it finished, or was killed
	Failed
)

// Ended reports whether the task no longer runs.
func (t Instance) Ended() bool { return t.State >= Stopped }

// The streams of a task.
const (
	Stdout = "stdout"
	Stderr = "stderr"
)

// LogChunk is text that a task wrote. It may end within a line.
type LogChunk struct {
	Task Instance
	Text []byte
	// Combined says that it has both streams, whichever was asked for.
	Combined bool
	// Routine matches the lines that the platform itself adds every few seconds; may be nil.
	Routine *lazy.Regexp
}

// Run is one run of a job.
type Run struct {
	ID string
	// State is STARTING or ACTIVE while it goes on, then SUCCESS or FAILED.
	State             string
	Started, Finished time.Time // the latter is zero while it goes on
}

// Active reports whether the run goes on.
func (r Run) Active() bool { return r.Finished.IsZero() }

// History summarises the runs of a job.
type History struct {
	Succeeded, Failed int
	Failing           bool      // the last run that ended has failed
	Next              time.Time // of the next run, zero for none
	Lags              bool      // runs may keep starting up to a minute after their time
}

// Console connects a command in a task with the user. It has the ways in which platforms get there.
type Console struct {
	Ask Ask
	// Terminal says that the command needs a terminal.
	Terminal bool
	// Shell runs a line for a POSIX shell as root, on the host with one of these names or addresses.
	Shell func(host []string, line string) (status int, err error)
	// Attach sends a request whose answer is a stream, and lets a protocol connect that with the user.
	Attach func(steps.Ask, Protocol) (status int, err error)
}

// Protocol passes input and output on until a command ends. size is nil without a terminal.
type Protocol func(stream io.ReadWriter, in io.Reader, out, errs io.Writer,
	size func() (columns, rows int)) (int, error)

// Ask answers queries.
type Ask = plan.Ask
