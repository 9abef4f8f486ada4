package app

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// Restarted returns a resource whose plan replaces the app's running tasks with new ones of the
// same definition, whatever is declared.
func (r Resource) Restarted() plan.Spec { return restart{r} }

// Scaled is a resource whose plan changes the number of tasks and nothing else.
func (r Resource) Scaled(instances int) plan.Spec {
	r.App = r.App.Scaled(instances)
	return scale{r}
}

// Earlier returns a resource whose plan rolls the app back to its previous version.
func (r Resource) Earlier(ask Ask) (plan.Spec, error) {
	var err error
	r.App, err = r.App.Earlier(ask)
	return earlier{r}, err
}

type restart struct{ Resource }

// Diff implements plan.Spec. The new tasks have the same definition as the old ones, so a later
// plan can't tell whether the restart happened; the call itself waits for the new tasks.
func (r restart) Diff(in plan.Input) plan.Change {
	s := r.App.Compare(in)
	if c, ok := r.there(s); !ok {
		return c
	}
	if in.Lanes == nil { // the change is being verified
		return plan.NoChange()
	}
	s, ops := r.App.Restart(s)
	c := plan.Change{Action: plan.Update, Deltas: []plan.Delta{{Field: "restarted", Before: "false", After: "true", Effect: true}}, Ops: ops, Notes: []string{s.traffic()}}
	if c.Risk, c.Agreed = s.risk(); s.Deployment != "" {
		c.Notes = append(c.Notes, s.locked())
	}
	return c
}

type earlier struct{ Resource }

// Diff implements plan.Spec. A rollback is allowed while the version that it replaces is still
// being deployed.
func (r earlier) Diff(in plan.Input) plan.Change {
	s := r.App.Compare(in)
	s.Deployment = ""
	if c, ok := r.there(s); !ok {
		return c
	}
	c := r.Resource.Diff(in)
	if c.IsChange() {
		c.Notes = append(c.Notes, "the configuration still declares the newer version, and the next apply returns to it; change the block to keep this one")
	}
	return c
}

type scale struct{ Resource }

// Diff implements plan.Spec. Other differences from the declaration stay as they are, such as
// the version after a rollback.
func (r scale) Diff(in plan.Input) plan.Change {
	s := r.App.Compare(in)
	if c, ok := r.there(s); !ok {
		return c
	}
	s.Deltas = slices.DeleteFunc(s.Deltas, func(d plan.Delta) bool { return d.Field != "instances" })
	if s.Replaces {
		s.Replaces, s.Impossible = false, ""
		s.Least, s.Accepted = min(s.Running, s.Wanted), s.Wanted == 0
	}
	return r.decide(in, s)
}

// there reports whether the app can be acted on; if not, the change says why.
func (r Resource) there(s State) (plan.Change, bool) {
	problem := ""
	switch {
	case !s.Asked:
		return plan.Change{Action: plan.Unknown}, false
	case s.Unread != "":
		problem = "The platform doesn't answer: " + s.Unread + "."
	case !s.Exists:
		problem = fmt.Sprintf("The app %s isn't deployed. Apply the configuration first.", r.App.Name())
	case s.Owner != "" && s.Owner != r.Owner:
		problem = fmt.Sprintf("The app %s belongs to the configuration %q.", r.App.Name(), s.Owner)
	case s.Deployment != "" && !s.Forced:
		problem = fmt.Sprintf("Deployment %s locks the app %s. Wait for its end, or cancel it with -force.", s.Deployment, r.App.Name())
	}
	return plan.Change{Action: plan.None, Problem: problem}, problem == ""
}

// LogChunk is what a task wrote.
type LogChunk struct {
	Task, Host string
	Container  string // "" in an app without container blocks
	Text       []byte
}

// Which chooses a running task.
type Which struct {
	Instance  int    // from 1, in the order of the hosts
	Container string // "" where there is only one
}

// Inside is a command that runs in the environment of a task. The task's host runs it as root,
// with the user's terminal or streams.
type Inside struct {
	Task  string
	Hosts []string // names and addresses of that host
	Line  string   // for a POSIX shell
}

// Ask sends queries immediately and returns the answers, for operations in which one question
// depends on the answer to another.
type Ask = func(...plan.Query) (plan.Facts, error)
