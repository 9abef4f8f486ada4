package apps

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/steps"
)

// steady is how long tasks must stay healthy: a command that fails immediately runs for a
// moment, and its deployment ends successfully.
const steady = 5 * time.Second

// most is how many apps are deployed at the same time. With hundreds, the parts of Marathon
// 1.10.26 no longer answer each other in time, and the deployment stands still.
const most = 50

// list is the path of all apps, where several can be changed in one request.
const list = "/v2/apps"

func (a App) path() string {
	if isPod(a.def) {
		return "/v2/pods" + a.id
	}
	return list + a.id
}

// one asks for this app with its tasks, and why the last of them failed.
func (a App) one() steps.Ask {
	if isPod(a.def) {
		return a.ask(a.path() + "::status")
	}
	return a.ask(a.path() + "?embed=app.lastTaskFailure")
}

// queue asks why tasks don't start.
func (a App) queue() steps.Ask { return a.ask("/v2/queue") }

// each asks for all apps, with the details that one has.
func (a App) each() steps.Ask {
	return a.ask(list + "?embed=apps.counts&embed=apps.deployments&embed=apps.tasks&embed=apps.lastTaskFailure")
}

// now reads the app while it is being deployed.
func (a App) now(f plan.Facts) (s shown, why string) {
	if _, asked := a.each().In(f); asked && !isPod(a.def) {
		all := a.overview(f, a.each())
		if raw, there := all.apps[a.id]; all.err == nil && there {
			s, all.err = parse(raw)
		}
		return s, problem(all.err)
	}
	answer, _ := a.one().In(f)
	if answer.Status == http.StatusNotFound {
		return s, ""
	}
	inner, err := a.one().Decode[struct{ App json.RawMessage }](f)
	switch {
	case err != nil:
	case isPod(a.def):
		s, err = a.parsePod(answer.Body, f)
	default:
		s, err = parse(inner.App)
	}
	return s, problem(err)
}

// deployments asks which apps share a deployment.
func (a App) deployments() steps.Ask { return a.ask("/v2/deployments") }

// deployment is an entry of that answer.
type deployment struct {
	ID    string
	Apps  []string `json:"affectedApps"`
	Pods  []string `json:"affectedPods"`
	Steps []struct{ Actions []podAction }
}

type podAction struct{ Action, Pod string }

// restarts reports whether the deployment replaces the tasks of a pod.
func (d deployment) restarts(pod string) bool {
	return slices.ContainsFunc(d.Steps, func(s struct{ Actions []podAction }) bool {
		return slices.Contains(s.Actions, podAction{"RestartPod", pod})
	})
}

// watched asks about this app while it is being deployed.
func (a App) watched() []plan.Query { return []plan.Query{a.one(), a.queue(), a.deployments()} }

// together asks about all apps of a deployment.
func (a App) together() []plan.Query {
	if isPod(a.def) {
		return a.watched()
	}
	return []plan.Query{a.each(), a.queue(), a.deployments()}
}

// deploy sends the definition. Apps that are deployed at the same time share one deployment. If
// only the number of instances changes, only that number is sent: the rest of a definition that
// somebody else wrote might replace tasks. The call waits for deployments of others, and for those
// of this configuration that still replace tasks of other apps, unless it is forced to cancel them.
func (a App) deploy(s app.State) steps.Call {
	var as plan.Input
	scales := s.Exists && !s.Replaces
	if why := a.unwritable(); why != "" && !scales {
		return a.call("deploy "+a.id, func(plan.Facts, steps.Turn) steps.Move { return steps.Move{Fail: why} })
	}
	if !scales && s.ExternallyScaled {
		as.Ignored = []string{"instances"}
	}
	done := func(f plan.Facts) (bool, string) {
		now, why := a.now(f)
		switch {
		case why != "":
			return false, why
		case now.def == nil:
			return false, "Marathon doesn't have it yet"
		case scales && now.Instances != s.Wanted || !scales && len(a.differs(now, as)) > 0:
			return false, "Marathon has another definition of it"
		}
		return a.settled(now, f)
	}
	ensure := steps.Ensure(done, func(f plan.Facts) (steps.Ask, string) {
		now, why := a.now(f)
		if why != "" {
			return steps.Ask{}, why
		}
		// If the app is already as declared, Marathon accepted the request, but the answer was
		// lost.
		waits := !s.Deployment.Supersede || len(a.differs(now, as)) == 0 || !s.Forced && a.othersMove(now, f)
		if len(now.Deployments) > 0 && waits {
			return steps.Ask{}, "the end of deployment " + now.Deployments[0].ID + " (-force cancels it)"
		}
		if scales {
			return a.put(now.scaled(s.Wanted), true), now.missing()
		}
		return a.put(sendable(a.next(s, now)), false), ""
	})
	call := a.call("deploy "+a.id, func(f plan.Facts, t steps.Turn) steps.Move {
		m := ensure(f, steps.Turn{Sent: t.Sent, Expired: t.Expired})
		if t.Sent > 0 || a.fallback {
			m.Settle = steady
		}
		if t.Stalled && t.Sent > 0 && !m.Done {
			m.Try = a.unblock(f, t.Earlier, s.Least)
		}
		return m
	})
	// Only the end of an app's deployment tells whether the readiness checks of new tasks have
	// succeeded, so apps with such checks are deployed on their own.
	if !isPod(a.def) && len(objects(a.def["readinessChecks"])) == 0 {
		call.Merge = steps.Merge{Key: a.put(nil, scales).Key(), Limit: most, Watch: a.together()}
	}
	if s.Deployment.Supersede {
		call.Watch = a.together()
	}
	if s.Replaces {
		call.Retry = 2 * steady
	}
	return call
}

// next returns the whole definition that takes the place of what Marathon has now.
func (a App) next(s app.State, now shown) object {
	def, hold := copied(a.withUserOf(now).def), s.Hold
	if s.ExternallyScaled && now.def != nil {
		def["instances"] = float64(now.Instances)
	}
	if !s.Exists && a.heldData(now.def) != nil && !a.overlaps && !a.has(now) { // Marathon didn't answer the plan
		hold = &app.Hold{Hosts: now.holders()}
	}
	added := object{}
	if maps.Copy(added, a.listening); a.tokenless {
		added[tokenField] = ""
	}
	if a.has(now) && (hold == nil || slices.Equal(hold.Hosts, pinnedHosts(now.def))) {
		hold = nil // any other value of these would replace the tasks
		live, checks := copied(now.def), slices.Collect(maps.Keys(added))
		for _, field := range append(checks, "labels", "constraints", "upgradeStrategy") {
			added[field] = take(live, field)
		}
	} else if now.def != nil {
		a.successor(now, s.Interrupted).label(def)
	}
	for field, v := range copied(added) {
		place(def, field, v)
	}
	return held(def, hold, int(number(def["instances"], 1)))
}

// sendable returns a whole definition in the form of its API.
func sendable(def object) object {
	if isPod(def) {
		return toPod(def)
	}
	return toApp(def)
}

// scaled returns the request's definition that changes the number of instances and nothing else.
func (s shown) scaled(instances int) object {
	if s.pod != nil {
		return s.with(object{"instances": instances})
	}
	return s.partial("instances", instances)
}

// partial returns a partial update of one field of an app. Marathon keeps all other fields but two
// (AppConversion.scala), and losing resourceLimits would also replace the tasks.
func (s shown) partial(field string, v any) object {
	o := object{field: v}
	for _, name := range []string{"id", "resourceLimits", "executorResources"} {
		place(o, name, s.def[name])
	}
	return o
}

// put returns the request that sends a definition. A partial one keeps the other fields of an app.
func (a App) put(def object, partial bool) steps.Ask {
	if isPod(a.def) {
		return a.request(http.MethodPut, a.path()+"?force=true", def)
	}
	return a.request(http.MethodPut, fmt.Sprintf("%s?force=true&partialUpdate=%t", list, partial), []any{def})
}

// request returns a request that changes something. Its body, if any, has the sensitive values.
func (a App) request(method, path string, body any) steps.Ask {
	q := a.ask(path)
	q.Method, q.ContentType = method, "application/json"
	q.IfForbidden = "Allow it in the settings of Marathon's authorizer plugin"
	if body != nil {
		q.Body = definition.Revealed(body, a.hidden)
	}
	return q
}

func (a App) call(what string, next steps.Next) steps.Call {
	return steps.Call{What: what, Watch: a.watched(), Next: next, Timeout: a.timeout}
}

// cancel ends the deployment of an app, which stays as it is. Otherwise the deployment would lock
// the other apps in it.
func (a App) cancel(s app.State) steps.Call {
	ended := func(f plan.Facts) (bool, string) {
		now, why := a.now(f)
		goesOn := len(now.Deployments) > 0 && now.Deployments[0].ID == s.Deployment.ID
		return why == "" && (!goesOn || !s.Forced && a.othersMove(now, f)), cmp.Or(why, "it goes on")
	}
	request := a.request(http.MethodDelete, "/v2/deployments/"+s.Deployment.ID+"?force=true", nil)
	return steps.Call{What: "cancel deployment " + s.Deployment.ID, Watch: a.together(),
		Next: steps.Ensure(ended, request.Always)}
}

// follow sends nothing while the deployment goes on, and only continues those
// of this configuration.
func (a App) follow(s app.State) steps.Call {
	call := a.call("finish the deployment of "+a.id, func(f plan.Facts, t steps.Turn) steps.Move {
		now, why := a.now(f)
		m := steps.Move{State: why, Settle: steady}
		switch {
		case why != "" || t.Expired:
			return m
		case a.strategy(now, a.queued(f)) != nil:
			m.State = "Marathon still waits for room for tasks of an earlier version"
		default:
			m.Done, m.State = a.settled(now, f)
		}
		foreign := !s.Deployment.Supersede && len(now.Deployments) > 0 && now.Deployments[0].ID == s.Deployment.ID
		if t.Stalled && !m.Done && !foreign {
			m.Try = a.unblock(f, t.Earlier, s.Running)
		}
		return m
	})
	call.Watch, call.Retry = a.together(), 2*steady
	call.Merge = steps.Merge{Key: a.deployments().Key(), Limit: most}
	return call
}

// remove needs no force while a deployment runs. It ends with the last task.
func (a App) remove(app.State) steps.Call {
	gone := func(f plan.Facts) (bool, string) {
		now, why := a.now(f)
		if why == "" && now.def != nil {
			why = "it is still there"
		}
		why = cmp.Or(why, a.lingers(now, f))
		return why == "", why
	}
	return a.call("remove "+a.id, steps.Ensure(gone, func(f plan.Facts) (steps.Ask, string) {
		now, why := a.now(f)
		switch other := now.owner(); {
		case other != "" && other != member(a.def, "labels")[ownerLabel]:
			why = fmt.Sprintf("it now belongs to the configuration %q, and stays", other)
		case why == "" && now.def == nil:
			return steps.Ask{}, "the end of its tasks"
		}
		return a.request(http.MethodDelete, a.path(), nil), why
	}))
}

// settled judges an app by its tasks: the end of a deployment proves little.
func (a App) settled(now shown, f plan.Facts) (bool, string) {
	state := now.unhealthy()
	if state == "" && (len(now.Deployments) == 0 || len(objects(a.def["readinessChecks"])) == 0 && a.shared(now, f)) {
		return true, "all healthy; checking that they stay so"
	}
	parts := []string{cmp.Or(state, "healthy, and the deployment goes on")}
	if m := now.Failure; m.Message != "" && m.Version == now.Version {
		parts = append(parts, fmt.Sprintf("the last task failed on %s: %s", m.Host, m.Message))
	}
	if why := a.declined(f, now.def).Text; why != "" && !now.launched() {
		parts = append(parts, "no agent runs the next task: "+why)
		if role := a.topRole(a.def); len(a.Tenant.Limits(f, role)) > 0 {
			parts = append(parts, "offers also shrink when the role "+role+" nears the limit of its quota")
		}
	}
	return false, strings.Join(parts, "; ")
}

// shared reports whether the deployment of an app also includes others.
func (a App) shared(now shown, f plan.Facts) bool {
	all, _ := a.underWay(f) // none where that isn't known
	return slices.ContainsFunc(all, func(d deployment) bool { return d.ID == now.Deployments[0].ID && len(d.Apps) > 1 })
}
