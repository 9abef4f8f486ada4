package app

import (
	"fmt"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// Restarted returns a resource whose plan replaces the app's running tasks with new ones of the
// same definition, whatever is declared.
func (r Resource) Restarted() plan.Spec { return restart{variant{r}} }

// Scaled is a resource whose plan changes the number of tasks and nothing else.
func (r Resource) Scaled(instances int) plan.Spec { return scale{variant{r}, instances} }

// ScaledUndeclared is Scaled for an app that no block declares.
func ScaledUndeclared(a App, instances int) plan.Spec { return scaleUndeclared{a, instances} }

// Earlier returns a resource whose plan rolls the app back to its previous version.
func (r Resource) Earlier(ask Ask) (plan.Spec, error) {
	var err error
	r.App, err = r.App.Revision(ask, Previous)
	r.preDeploy = nil
	return earlier{variant{r}}, err
}

type restart struct{ variant }

// Diff implements plan.Spec. The new tasks have the same definition as the old ones, so a later
// plan can't tell whether the restart happened; the call itself waits for the new tasks.
func (r restart) Diff(in plan.Input) plan.Change {
	s := stateOf(r.Resource.App, in)
	if c, ok := r.Resource.there(s); !ok {
		return c
	}
	if in.Lanes == nil { // the change is being verified
		return plan.NoChange()
	}
	s.Replaces, s.Wanted = true, max(s.Running, 1)
	s.Restarts = true
	s.Capacity = r.Resource.App.Capacity(in, s)
	s.NoHealthCheck = false // the definition is known to work
	c := plan.Change{Action: plan.Update, Ops: incidental(r.Resource.App.Apply(Restart, s)),
		Notes:  []string{s.traffic()},
		Deltas: []plan.Delta{{Field: "restarted", Before: "false", After: "true", Effect: true}}}
	s.Capacity.AddTo(&c)
	if c.Risk, c.Agreed = s.risk(); s.Deployment.ID != "" {
		c.Notes = append(c.Notes, s.locked())
	}
	s.Deltas, s.Wanted = nil, s.Instances // a restart leaves both as they are
	return r.Resource.withTransition(c, in, s)
}

type earlier struct{ variant }

// Diff implements plan.Spec. A rollback is allowed while the version that it replaces is still
// being deployed.
func (r earlier) Diff(in plan.Input) plan.Change {
	s := stateOf(r.Resource.App, in)
	s.Deployment.ID, s.Paused = "", false
	if c, ok := r.Resource.there(s); !ok {
		return c
	}
	closed := r.closedRoutes()
	if closed != nil {
		r.Resource.reached = nil // the proxies would wait for the missing port
	}
	c := r.Resource.Diff(in)
	if c.IsChange() {
		c.Effects = append(c.Effects, closed...)
		c.Notes = append(c.Notes, "the configuration still declares the newer version, "+
			"and the next apply returns to it; change the block to keep this one")
	}
	if c.IsChange() && addressesOf(r.Resource.ports) != nil {
		c.Notes = append(c.Notes, "proxies keep its present routes, even if that version had other logins or networks")
	}
	return c
}

var routeLacksPort = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
	When:      "`app rollback` returns to a version that lacks the port of a declared route.",
	Unless:    "None if no `proxy` block serves the route.",
	Unchecked: "apps on Kubernetes"}

// closedRoutes names the declared routes whose port the earlier version lacks.
func (r earlier) closedRoutes() (effects []plan.Effect) {
	l, shows := r.Resource.App.(Labeller)
	if !shows {
		return nil
	}
	version := l.Shown()
	for _, p := range r.Resource.ports {
		at := table.Backend{Port: p.name, Index: p.index}.Among(portNames(r.Resource.ports)).PortIn(version)
		if p.declared != nil && (at < 0 || at >= len(version.Ports)) {
			e := routeLacksPort.On("the route "+p.declared.inTable().Name(), "that version lacks its port "+p.name,
				"To keep the route, undo the other changes in the block, and apply.")
			if r.Resource.reached == nil { // no proxy block serves it
				e = e.Waived()
			}
			effects = append(effects, e)
		}
	}
	return effects
}

type scale struct {
	variant
	instances int
}

// State leaves other differences from the declaration as they are, such as the version after a rollback.
func (r scale) State(in plan.Input) State {
	s := stateOf(r.Resource.App, in)
	differs := s.Replaces
	s.Consequences = plan.Consequences{Notes: s.Notes}
	s.Paused = s.Paused && r.instances > 0
	s.Deltas, s.Replaces, s.Wanted, s.ExternallyScaled = nil, false, r.instances, false
	if !s.Exists || s.Instances == s.Wanted {
		return s
	}
	s.Deltas = []plan.Delta{{Field: "instances", Before: fmt.Sprint(s.Instances), After: fmt.Sprint(s.Wanted),
		Inherited: true}}
	if s = s.with(r.Resource.App.Capacity(in, s)); differs {
		s.Impossible = "" // it is about the declared definition
	}
	return s
}

func (r scale) Diff(in plan.Input) plan.Change {
	s := r.State(in)
	if c, ok := r.Resource.there(s); !ok {
		return c
	}
	return r.Resource.withTransition(r.Resource.decide(in, s), in, s)
}

func (r scale) Return(past plan.Snapshot) plan.Spec {
	return r.Resource.afterFailure(r.State(past.Failure.Input), past.Failure)
}

// scaleUndeclared claims nothing, and leaves no record: the app stays somebody else's concern.
type scaleUndeclared struct {
	app       App
	instances int
}

func (r scaleUndeclared) Queries() []plan.Query { return r.app.Queries() }
func (scaleUndeclared) Claim() plan.Claim       { return plan.Claim{Shared: true} }

func (r scaleUndeclared) Diff(in plan.Input) plan.Change {
	s := stateOf(r.app, in)
	if c, ok := (Resource{App: r.app}).there(s); !ok {
		return c
	} else if s.Instances == r.instances {
		return plan.NoChange()
	}
	s.Replaces, s.Wanted = false, r.instances
	c := plan.Change{Action: plan.Update, Ops: incidental(r.app.Apply(Deploy, s)),
		Deltas: []plan.Delta{{Field: "instances", Before: fmt.Sprint(s.Instances), After: fmt.Sprint(s.Wanted)}},
		Notes:  []string{"no block declares it, so only app scale can undo this"}}
	if s.Running > s.Wanted {
		c.Risk, c.Agreed = plan.Risk{Level: plan.Kills, Tasks: s.Running - s.Wanted}, true
	}
	return c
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
	case r.Foreign(s):
		problem = fmt.Sprintf("The app %s belongs to the configuration %q.", r.App.Name(), s.Owner)
	case s.Deployment.ID != "" && !s.Forced:
		problem = fmt.Sprintf("Deployment %s locks the app %s. Wait for its end, or cancel it with -force.",
			s.Deployment.ID, r.App.Name())
	case s.Paused:
		return r.resumes(), false
	}
	return plan.Change{Action: plan.None, Refusal: plan.Impossible(problem)}, problem == ""
}
