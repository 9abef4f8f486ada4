package app

import (
	"cmp"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// Recently is how far back a diagnosis looks.
const Recently = time.Hour

// Observer is the context of a diagnosis.
type Observer struct {
	Ask Ask
	Now time.Time
	// Hosts has the declared hosts by their names and addresses.
	Hosts map[string]string
	// In has the facts of the platform's lane, and of these hosts.
	In plan.Input
	// Lost has those that were asked, and don't answer.
	Lost map[string]error
	// MayReadLog limits the number of logs that one diagnosis reads; nil allows none.
	MayReadLog func() bool
	// Use has the samples of tasks, by their hosts and ids.
	Use map[string]map[string]Use
	// Parts asks for plan.Report.Parts.
	Parts bool
}

// HostService is what a task lacks if its host can't be reached, or can't run tasks; see plan.Finding.Lacks.
func HostService(host string) string { return "tasks on " + host }

// Host returns the name that the configuration has for a host of a platform.
func (o Observer) Host(name string) string { return cmp.Or(o.Hosts[strings.ToLower(name)], name) }

// IsRecent reports whether a time is within Recently.
func (o Observer) IsRecent(t time.Time) bool { return o.Now.Sub(t) < Recently }

// Observation is what a platform tells about the tasks of an app. Diagnose judges it.
type Observation struct {
	Ready     int
	Endpoints []Endpoint
	// Tasks are all that haven't ended.
	Tasks []LiveTask
	// Crowded says that they share one of several hosts, and Movable that the app, as a Replacer, could spread them.
	Crowded, Movable bool
	// Rights says what its tasks can still do that those of a new app can't.
	Rights string
	// Hosts are those of the running tasks, and Started is when the youngest one began.
	Hosts   []string
	Started time.Time
	// Failures are the ends of tasks of the present version that nobody asked for, in any order.
	Failures []Failure
	// Incomplete says that there may be more of them.
	Incomplete bool
	// Stale says that the tasks which State counts have ended. Obstacle says why.
	Stale bool
	// Obstacle says why the next task finds no place, and Progress what else the tasks wait for. Each may be zero.
	Obstacle, Progress Reason
	// Unready is the task whose stderr Progress refers to.
	Unready Instance
	// Backoff is the time until the platform tries again.
	Backoff time.Duration
}

// AddRunning notes a running task.
func (o *Observation) AddRunning(t LiveTask, ready bool) {
	t.State = "not ready"
	if ready {
		t.State = "ready"
		o.Ready++
	}
	o.Tasks, o.Hosts = append(o.Tasks, t), append(o.Hosts, t.Host)
	if t.Started.After(o.Started) {
		o.Started = t.Started
	}
}

// Failure is the end of one task.
type Failure struct {
	Task           Instance
	Started, Ended time.Time
	Reason
}

// Reason says why a task has ended, or doesn't start.
type Reason struct {
	Text  string
	Quote string // the platform's own words
	// Advice is an instruction. Attribute continues it with an attribute or a nested block of the app, if not "".
	Advice, Attribute string
	// Logged is a regular expression. The last line of the task's stderr that matches is a better Quote.
	Logged string
	// Daemons are services on the task's host. If there are any, Logged is for their logs instead.
	Daemons []string
	// Lacks is plan.Finding.Lacks.
	Lacks []string
}
