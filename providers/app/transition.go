package app

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// Transition is what a change does to an app. It is the plan.Change.Transition of every app, and all that other
// providers may read of that change besides its action and its risk. Deltas and effects are texts for people.
type Transition struct {
	// App is the app as proxies find it after the change. Of a removed one, only its name and its platform count.
	App Deployed
	// Before is zero for a new app, and if its platform doesn't answer. After is zero if the app is Removed.
	Before, After Outline
	// Arrives says that the app is new, or that its predecessor is still there, as after a killed run.
	Arrives bool
	// Removed says that it is deleted, or that it stays without tasks and unmanaged.
	Removed bool
	// Redefines says that more than its number of instances changes, and Replaces that its tasks are replaced.
	Redefines, Replaces bool
	// NewVersion says that they are replaced for another reason than the app's labels.
	NewVersion bool
	// Own is the transition in the platform's plan.Consequences: its own objects before and after, for its finders.
	Own any

	repairs, starts bool
	gist            string
}

var _ plan.Deployment = Transition{}

func (t Transition) Repairs() bool { return t.repairs }
func (t Transition) Starts() bool  { return t.starts }
func (t Transition) Gist() string  { return t.gist }

// Outline is what other blocks may know of one version of an app.
type Outline struct {
	Instances int
	Labels    map[string]string
	Ports     []TaskPort
	// Published are the fixed TCP ports of hosts on which its platform listens for it.
	Published []int
}

// TaskPort is a port of a task. Number is that in its container, 0 if it has none.
type TaskPort struct {
	Name   string
	Number int
}

// ChangesPorts reports whether a port of its tasks comes or goes, or gets another name, number or position.
func (t Transition) ChangesPorts() bool { return !slices.Equal(t.Before.Ports, t.After.Ports) }

// Frees reports whether its platform stops listening on a TCP port for it.
func (t Transition) Frees(port int) bool {
	return slices.Contains(t.Before.Published, port) && !slices.Contains(t.After.Published, port)
}

// OwnTransition returns the transition that a platform has given a change, be that of an app or of anything else.
func OwnTransition(c plan.Change) any {
	if t, isApp := c.Transition.(Transition); isApp {
		return t.Own
	}
	return c.Transition
}

// withTransition completes the change of an app that stays.
func (r Resource) withTransition(c plan.Change, in plan.Input, s State) plan.Change {
	if !c.IsChange() {
		return c
	}
	t := Transition{App: r.deployed(), Arrives: c.Action == plan.Create || len(in.Predecessors) > 0,
		Own: c.Transition}
	if s.Exists && s.Unread == "" {
		t.Redefines, t.Replaces = s.Redefines(), s.Replaces
		t.NewVersion = s.Replaces && !s.Restarts && !s.OnlyLabels
		// The platform replaces each task that ends with one of the version that isn't healthy yet.
		t.repairs = s.Deployment.ID != "" && s.Deployment.Supersede && s.Healthy != "" && s.Healthy != s.Version
		t.starts, t.gist = len(s.Deltas) > 0 && s.starts(), gistOf(c.Deltas)
	}
	t.Before, t.After = r.App.Outlines(in.Facts)
	if c.Action != plan.Create && !t.Redefines {
		t.After = t.Before
	}
	t.Before.Instances, t.After.Instances = s.Instances, s.Wanted
	c.Transition = t
	return c
}

// withRemoval completes the change of an app that is no longer declared.
func (r Resource) withRemoval(c plan.Change, in plan.Input, s State) plan.Change {
	if !c.IsChange() {
		return c
	}
	t := Transition{App: r.deployed(), Removed: c.Action == plan.Delete || len(c.Ends) > 0,
		Own: c.Transition}
	t.Before, _ = r.App.Outlines(in.Facts)
	t.Before.Instances = s.Instances
	if !t.Removed {
		t.After = t.Before
	}
	c.Transition = t
	return c
}
