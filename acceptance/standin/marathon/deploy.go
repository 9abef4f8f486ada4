package marathon

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// deployment leads from one state to the next, step by step. Each step compares what exists
// with what is missing, again after each event, so that a new leader can continue it.
type deployment struct {
	ID      string   `json:"id"`
	Version string   `json:"version"`
	Steps   []step   `json:"steps"`
	Pods    []string `json:"pods"` // the affected apps that are pods
	at      int      // the step
	resumed bool     // by a later leader
}

type step struct {
	Actions []*action `json:"actions"`
}

type action struct {
	Action string `json:"action"`
	App    string `json:"app"`
	done   bool
	// first is how many old tasks a restart could end when it began, and ended is how many it
	// has ended.
	begun        bool
	first, ended int
	// waits are the old instances that waited for an offer when it began, with their attempts.
	waits map[string]int
}

type deployedID struct {
	ID string `json:"id"`
}

func (d *deployment) actions() (out []*action) {
	for _, s := range d.Steps {
		out = append(out, s.Actions...)
	}
	return out
}

// affected are the apps in the order of the steps.
func (d *deployment) affected() []string {
	out := []string{}
	for _, a := range d.actions() {
		if !slices.Contains(out, a.App) {
			out = append(out, a.App)
		}
	}
	return out
}

func (d *deployment) plan() info.Object {
	return info.Object{{Name: "id", Value: d.ID}, {Name: "steps", Value: d.Steps}, {Name: "version", Value: d.Version}}
}

// event is the body of an event about d with one more member.
func (d *deployment) event(name string, value any) info.Object {
	return info.Object{{Name: "plan", Value: d.plan()}, {Name: name, Value: value}}
}

// view is an entry of /v2/deployments.
func (d *deployment) view() info.Object {
	actions := func(s step, more ...info.Field) (out []info.Object) {
		for _, a := range s.Actions {
			one := info.Object{{Name: "action", Value: a.Action}, {Name: "app", Value: a.App}}
			if slices.Contains(d.Pods, a.App) {
				one = info.Object{{Name: "action", Value: strings.Replace(a.Action, "Application", "Pod", 1)}, {Name: "pod", Value: a.App}}
			}
			out = append(out, append(one, more...))
		}
		return out
	}
	var steps []object
	for _, s := range d.Steps {
		steps = append(steps, object{"actions": actions(s)})
	}
	current := actions(d.Steps[d.at], info.Field{Name: "readinessCheckResults", Value: []any{}})
	apps := slices.DeleteFunc(d.affected(), func(id string) bool { return slices.Contains(d.Pods, id) })
	return info.Object{{Name: "id", Value: d.ID}, {Name: "steps", Value: steps}, {Name: "version", Value: d.Version},
		{Name: "affectedApps", Value: apps}, {Name: "affectedPods", Value: append([]string{}, d.Pods...)}, {Name: "currentActions", Value: current},
		{Name: "currentStep", Value: d.at + 1}, {Name: "totalSteps", Value: len(d.Steps)}}
}

// advance carries on with all deployments as far as that is possible now.
func (m *Marathon) advance() {
	for again := true; again; {
		again = false
		for _, d := range slices.Clone(m.deployments) {
			done := true
			for _, a := range d.Steps[d.at].Actions {
				a.done = a.done || m.act(d, a)
				done = done && a.done
			}
			if !done {
				continue
			}
			again = true
			m.emit("deployment_step_success", d.event("currentStep", d.Steps[d.at]))
			if d.at+1 == len(d.Steps) {
				m.finish(d, "")
				continue
			}
			d.at++
			m.emit("deployment_info", d.event("currentStep", d.Steps[d.at]))
		}
	}
	m.revive()
}

// finish ends a deployment; a reason means that it failed.
func (m *Marathon) finish(d *deployment, reason string) {
	m.deployments = slices.DeleteFunc(m.deployments, func(o *deployment) bool { return o == d })
	m.store("state/deployment/"+d.ID, nil)
	o := info.Object{{Name: "id", Value: d.ID}, {Name: "plan", Value: d.plan()}}
	if reason == "" {
		m.emit("deployment_success", o)
		return
	}
	m.emit("deployment_failed", append(o, info.Field{Name: "reason", Value: reason}))
}

// act does what an action still needs, and reports whether the action is complete.
func (m *Marathon) act(d *deployment, a *action) bool {
	app := m.state.app(a.App)
	all := m.of(a.App)
	switch a.Action {
	case "StopApplication":
		for _, i := range all {
			m.end(i)
		}
		if len(m.of(a.App)) > 0 {
			return false
		}
		m.emit("app_terminated_event", info.Object{{Name: "appId", Value: a.App}})
	case "ScaleApplication":
		m.scale(app)
		// A leader that resumes a deployment treats waiting instances as running.
		return d.resumed || len(m.of(a.App)) == app.Instances && m.ready(app, m.of(a.App)) == app.Instances
	case "RestartApplication":
		return m.replace(a, app)
	}
	return true
}

// scale brings an app to its number of instances, whatever their version.
func (m *Marathon) scale(app *App) {
	stay := m.staying(app.ID)
	for range app.Instances - len(stay) {
		m.schedule(app)
	}
	for _, i := range victims(app, stay)[:max(0, len(stay)-app.Instances)] {
		m.end(i)
	}
}

// replace moves an app to its newest version within the bounds of its upgrade strategy and
// reports whether that is done. How many old instances may end is decided when it begins, or when
// a later leader continues it: healthy ones down to the least that must serve, and all that exceed
// the number of instances, even if new ones aren't healthy yet. Then one ends for each new task
// that is ready. An old one that gets healthy later changes nothing, and one that waits for an
// offer counts until it ends, so that a restart without room for more tasks may never begin.
func (m *Marathon) replace(act *action, app *App) bool {
	n := app.Instances
	least := int(math.Ceil(float64(n) * float64(app.UpgradeStrategy.Healthy)))
	most := int(float64(n) * (1 + float64(app.UpgradeStrategy.Over)))
	if least == most && most <= n {
		if app.resident() {
			least--
		} else {
			most++
		}
	}
	var old, fresh []*instance
	serving := 0
	for _, i := range m.staying(app.ID) {
		if i.Version == app.Version {
			fresh = append(fresh, i)
		} else {
			old = append(old, i)
		}
		if len(i.Spec.HealthChecks) == 0 || i.State == "TASK_RUNNING" && i.serves(i.Spec) {
			serving++
		}
	}
	if !act.begun {
		act.begun, act.first, act.waits = true, max(0, serving-least, len(old)+len(fresh)-n), map[string]int{}
		for _, i := range old {
			if !i.active() {
				act.waits[i.ID] = i.Attempt
			}
		}
		delete(m.delays, app.ID)
	}
	for _, i := range victims(app, old) {
		if attempt, waited := act.waits[i.ID]; !i.active() && (!waited || i.Attempt != attempt) {
			m.end(i) // its task ended by itself
		} else if act.ended < act.first+m.ready(app, fresh) {
			m.end(i)
			act.ended++
		}
	}
	for _, i := range victims(app, fresh)[:max(0, len(fresh)-n)] {
		m.end(i)
	}
	for have := len(fresh); have < n && len(m.of(app.ID)) < most; have++ {
		m.schedule(app)
	}
	return len(m.of(app.ID)) == n && m.ready(app, m.staying(app.ID)) == n && !slices.ContainsFunc(m.of(app.ID), func(i *instance) bool { return i.Version != app.Version })
}

// victims sorts instances by who goes first: those that a request has chosen, those that do not
// run, then by the app's kill selection.
func victims(app *App, list []*instance) []*instance {
	out := slices.Clone(list)
	slices.SortStableFunc(out, func(a, b *instance) int {
		if a.chosen != b.chosen {
			if a.chosen {
				return -1
			}
			return 1
		}
		if x, y := a.State == "TASK_RUNNING", b.State == "TASK_RUNNING"; x != y {
			if y {
				return -1
			}
			return 1
		}
		if app.KillSelection == "OLDEST_FIRST" {
			return cmp.Compare(a.StagedAt, b.StagedAt)
		}
		return cmp.Compare(b.StagedAt, a.StagedAt)
	})
	return out
}

// ready counts the instances that satisfy a deployment: healthy ones, or, without health
// checks, those that have run for a moment.
func (m *Marathon) ready(app *App, list []*instance) int {
	n := 0
	for _, i := range list {
		if i.Ran && !i.Gone && (len(app.HealthChecks) == 0 || i.State == "TASK_RUNNING" && i.serves(app)) && (len(app.ReadinessChecks) == 0 || i.Ready) {
			n++
		}
	}
	return n
}
