package services

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
	"github.com/clusterform/clusterform/providers/swarm"
	"github.com/clusterform/clusterform/steps"
)

const (
	// steady is how long tasks must stay healthy if Swarm doesn't watch them, which it does only in updates.
	steady = 3 * time.Second
	// probation replaces it if Swarm may have completed an update despite failures, as with the action continue.
	probation = 20 * time.Second
	// leastPatience is how long a rollback may take at least. The timeout of the app may be the very
	// reason why its deployment failed.
	leastPatience = 2 * time.Minute
	// atOnce is how many apps of a swarm change at the same time.
	atOnce = 10
)

// Apply implements app.Workload.
func (a App) Apply(goal app.Goal, s app.State) []plan.Operation {
	watch := append(append(a.queries(a.alone()), a.lists()...), a.versions())
	c := steps.Call{What: "deploy " + a.name, Watch: watch, Timeout: a.timeout,
		Merge: steps.Merge{Key: a.swarm.Name, Limit: atOnce}}
	if goal != app.Remove && toleratesFailures(a.spec()) {
		c.Timeout += probation
	}
	next := change{a, goal, s}.deploy
	switch goal {
	case app.Cancel: // an update locks nothing
		return nil
	case app.Follow:
		c.What = "finish the update of " + a.name
		next = func(_ plan.Facts, _ steps.Turn, v view) steps.Move { return change{a, goal, s}.finished(v) }
	case app.Restart:
		c.What, next = "restart "+a.name, change{a, goal, s}.restart
	case app.GoBack:
		c.What, c.Timeout = "roll "+a.name+" back to its version "+a.restores, max(a.timeout, leastPatience)
	case app.Remove:
		c.What, c.Watch, next = "remove "+a.name, append(watch, a.everything().tasks, a.get("/services")), a.remove
	}
	c.Next = func(f plan.Facts, t steps.Turn) steps.Move {
		switch v, err := a.view(f, a.alone()); {
		case t.Expired:
			return steps.Move{}
		case err != nil:
			return steps.Move{State: err.Error()}
		case v.ID == "" && (goal == app.Follow || goal == app.Restart):
			return steps.Move{Fail: "somebody has removed the service"}
		default:
			return next(f, t, v)
		}
	}
	return []plan.Operation{c}
}

// converged waits until exactly the wanted tasks run, all of them with the present spec.
func (v view) converged() steps.Move {
	stopping := v.count(v.stops)
	m := steps.Move{State: v.unhealthy()}
	switch {
	case m.State != "" && v.paused():
		m.Fail = m.State
	case m.State != "":
	case v.updating():
		m.State = "all tasks are healthy, and Swarm still watches them"
	case stopping > 0 || v.serving() > v.wanted() && get(v.Spec, global) == nil:
		m.State = "waiting for " + providers.Count(stopping+v.serving()-v.wanted(), "task") + " to stop"
	case v.UpdateStatus.State == "completed" && (toleratesFailures(v.Spec) || v.count(v.endedInUpdate) > 0):
		m.Done, m.Settle = true, probation
	case v.UpdateStatus.State == "completed":
		m.Done = true
	default:
		m.Done, m.Settle = true, steady
	}
	return m
}

// toleratesFailures reports whether an update completes although tasks fail. A swarm with a short history of tasks
// doesn't show those.
func toleratesFailures(spec object) bool {
	return text(spec, "UpdateConfig.FailureAction") == "continue" || amount(spec, "UpdateConfig.MaxFailureRatio") > 0
}

// endedInUpdate reports whether a task of the last update has ended by itself.
func (v view) endedInUpdate(t task) bool {
	return t.CreatedAt.After(v.UpdateStatus.StartedAt) && !v.outdated[t.ID] &&
		(t.Status.State == "failed" || t.Status.State == "complete")
}

// stops reports whether a task is being stopped. A node that is down doesn't report its end.
func (v view) stops(t task) bool {
	return t.Runs() && !t.Serves() && v.nodes[t.NodeID].Status.State == "ready"
}

// change is a deployment with the state that it was planned from.
type change struct {
	service App
	goal    app.Goal
	app.State
}

// finished is like converged. A service that had no running task may also complete again: Swarm calls that a failed
// update, and a rollback would repeat the work with the old version.
func (c change) finished(v view) steps.Move {
	completed := v.count(func(t task) bool { return isComplete(t) && !v.outdated[t.ID] })
	if c.Exists && c.Running == 0 && !v.restartsAlways() && completed > 0 && completed >= v.wanted() {
		return steps.Move{Done: true}
	}
	if v.hasDoubles() {
		return steps.Move{State: "Swarm has started too many tasks", Try: c.service.update(v, as[object](v.Spec))}
	}
	return v.converged()
}

// hasDoubles reports whether an update has left more tasks than wanted. If an old task crashes during a start-first
// update, its slot gets two successors. Swarm ends one at the next change of the service, but may overlook that of the
// update's own end (Supervisor.Update in manager/orchestrator/update of SwarmKit).
func (v view) hasDoubles() bool {
	return v.UpdateStatus.State == "completed" && get(v.Spec, global) == nil && v.count(shouldRun) > v.wanted()
}

func shouldRun(t task) bool { return t.DesiredState == "running" || t.DesiredState == "ready" }

func isComplete(t task) bool { return t.Status.State == "complete" }

// restartsAlways reports whether Swarm also replaces a task that exits with 0.
func (v view) restartsAlways() bool {
	return cmp.Or(text(v.Spec, template+"RestartPolicy.Condition"), "any") == "any"
}

// deploy creates what the service needs, sends its spec, and waits. The requests before the spec are
// tries, so Turn.Sent says whether the spec was accepted.
func (c change) deploy(f plan.Facts, t steps.Turn, v view) steps.Move {
	want, missing := c.service.resolved(f, v)
	scales := c.Exists && !c.Replaces && !slices.ContainsFunc(c.Deltas, func(d plan.Delta) bool {
		return d.Field != "instances"
	})
	if scales && v.ID != "" {
		want, missing = as[object](v.Spec), ""
	}
	switch {
	case get(want, global) != nil:
	case c.ExternallyScaled && v.ID != "":
		set(want, replicas, v.wanted())
	default:
		set(want, replicas, c.Wanted)
	}
	paths := different(normal(v.Spec), normal(want))
	switch owner := v.label(swarm.OwnerLabel); {
	case v.ID != "" && len(paths) == 0 && get(want, replicas) == get(v.Spec, replicas):
		// Somebody else may replace this version before the next run stores it.
		if m, ok := c.service.kept(f, v, keptVersions); !ok && v.label(deployedLabel) == v.version() {
			return m
		}
		return c.finished(v)
	case t.Sent > 0:
		return v.undone(paths)
	case owner != "" && owner != c.service.swarm.Owner:
		return steps.Move{Fail: fmt.Sprintf("the service belongs to the configuration %q", owner)}
	case c.Unread != "" && v.ID != "":
		return steps.Move{Fail: "the service differs from its block, and the plan couldn't check that change because " +
			"the swarm didn't answer. The service is unchanged. Apply again"}
	case c.Established:
		return steps.Move{Fail: "the plan couldn't compare the new service with the volumes, names and ports of the " +
			"others, because the swarm didn't answer. It wasn't created. Apply again"}
	case missing != "":
		return steps.Move{Fail: "the swarm has no " + missing}
	}
	if m, missing := c.service.createNetwork(f, want); missing {
		return m
	}
	if v.ID == "" {
		delete(made(want, "Labels"), healthyLabel)
		delete(made(want, "Labels"), deployedLabel)
		return steps.Move{Send: c.service.submit("/services/create", want)}
	}
	if m, ok := c.service.kept(f, v, keptVersions); !ok && len(paths) > 0 {
		return m
	}
	return steps.Move{Send: c.service.update(v, c.successor(v, want, paths))}
}

// successor completes the spec that replaces the present one, from which it differs at some paths.
func (c change) successor(v view, want object, paths []string) object {
	architectures := get(want, platforms)
	if architectures == nil && !slices.Contains(paths, container+"Image") {
		architectures = get(v.Spec, platforms)
	}
	if c.service.restores == "" {
		want = patched(v.Spec, want, paths)
	} else { // a stored version is exact
		want = patched(v.Spec, want, topLevel(paths))
	}
	set(want, forceUpdate, get(v.Spec, forceUpdate))
	if slices.ContainsFunc(paths, replacesTasks) {
		v.renewPorts(want)
		set(want, platforms, architectures)
	}
	labels, healthy := made(want, "Labels"), v.lastHealthy(c.Interrupted)
	switch labels[swarm.OwnerLabel], labels[healthyLabel] = c.service.swarm.Owner, healthy; {
	case c.goal == app.GoBack:
		labels[healthyLabel] = c.service.restores
	case len(paths) == 0:
		labels[previousLabel] = v.label(previousLabel)
	case c.service.restores == "": // a copy keeps its own, so that each rollback goes further back
		labels[previousLabel] = healthy
	}
	labels[deployedLabel] = view{ID: v.ID, Spec: want}.version()
	return want
}

// renewPorts makes Swarm publish the ports of a spec anew. For a port that Docker picks, Swarm keeps the old number and
// protocol of its target unless the number of ports changes (manager/allocator/portallocator.go of SwarmKit). So the
// spec gets that port twice, which Docker publishes once.
func (v view) renewPorts(want object) {
	all := as[[]relay.Port](get(want, ports))
	for _, p := range all {
		p.Protocol = cmp.Or(p.Protocol, "tcp")
		picked := p.PublishMode == "host" && p.PublishedPort == 0
		known := slices.ContainsFunc(v.Endpoint.Ports, func(old relay.Port) bool {
			return old.TargetPort == p.TargetPort
		})
		if picked && known && len(all) == len(v.Endpoint.Ports) && !slices.Contains(v.Endpoint.Ports, p) {
			add(want, ports, p)
			return
		}
	}
}

// undone explains why the service differs at some paths although Swarm has accepted the spec.
func (v view) undone(paths []string) steps.Move {
	switch {
	case v.rolledBack() && v.updating():
		return steps.Move{State: "Swarm rolls the update back" + v.lastError()}
	case v.rolledBack():
		return steps.Move{Fail: "Swarm has rolled the update back" + v.lastError()}
	case v.ID == "":
		return steps.Move{State: "the service doesn't exist"}
	}
	for i, path := range paths {
		paths[i], _ = shown(path, nil)
	}
	return steps.Move{Fail: "the service has other values than were sent, for " +
		cmp.Or(strings.Join(paths, ", "), "instances") +
		". Either this version of Docker doesn't support them, or somebody else has changed the service"}
}

// kept reports whether the present version is stored; if not, the move works towards that.
func (a App) kept(f plan.Facts, v view, keep int) (steps.Move, bool) {
	q, err := a.keeping(f, v, keep)
	if err != nil {
		return steps.Move{Needs: "its stored versions: " + err.Error()}, false
	}
	return steps.Move{Needs: "a stored copy of its present version", Try: q}, q == nil
}

// update keeps the old form of networks while it can, because Swarm replaces the tasks when that changes.
func (a App) update(v view, spec object) *steps.Ask {
	if v.hasOldNetworks && codec.JSON(spec["TaskTemplate"]) == codec.JSON(v.Spec["TaskTemplate"]) {
		spec = as[object](spec)
		set(spec, oldNetworks, get(spec, networks))
		set(spec, networks, nil)
	}
	return a.submit(fmt.Sprintf("/services/%s/update?version=%d", v.ID, v.Version.Index), spec)
}

// submit always sends a placement, as Docker's client does. If an update or a rollback only takes it away, the
// managers crash at every start (nodeMatches in manager/orchestrator/task.go of SwarmKit).
func (a App) submit(path string, spec object) *steps.Ask {
	made(spec, template+"Placement")
	return a.withLogin(swarm.Post(a.swarm.API(), path, spec))
}

func (a App) withLogin(q steps.Ask) *steps.Ask {
	if a.login.IsSet() {
		q.Headers = map[string]string{"X-Registry-Auth": a.login.Reveal()}
	}
	return &q
}

func (c change) restart(_ plan.Facts, t steps.Turn, v view) steps.Move {
	if t.Sent > 0 {
		return c.finished(v)
	}
	spec := as[object](v.Spec)
	set(spec, forceUpdate, amount(spec, forceUpdate)+1)
	made(spec, "Labels")[healthyLabel] = v.lastHealthy(c.Interrupted)
	return steps.Move{Send: c.service.update(v, spec)}
}

// remove keeps the last version for a rollback, deletes the service, and waits for the end of its tasks.
func (a App) remove(f plan.Facts, t steps.Turn, v view) steps.Move {
	if owner := v.label(swarm.OwnerLabel); owner != "" && owner != a.swarm.Owner {
		return steps.Move{Done: true}
	}
	if v.ID != "" && t.Sent == 0 {
		if m, ok := a.kept(f, v, 0); !ok {
			return m
		}
		return steps.Move{Send: new(swarm.Delete(a.swarm.API(), "/services/"+v.ID))}
	}
	// Tasks know only the id of their service, so this waits for those of all removed services.
	services, err1 := swarm.Shared[[]service](f, a.get("/services"))
	tasks, err2 := swarm.Shared[[]task](f, a.everything().tasks)
	if err := cmp.Or(err1, err2); err != nil {
		return steps.Move{State: err.Error()}
	}
	v.tasks = tasks
	left := v.count(func(t task) bool {
		return t.Runs() && t.Spec["ContainerSpec"] != nil && v.nodes[t.NodeID].Status.State == "ready" &&
			!slices.ContainsFunc(services, func(s service) bool { return s.ID == t.ServiceID })
	})
	return steps.Move{Done: v.ID == "" && left == 0, State: "waiting for " + providers.Count(left, "task") + " to stop"}
}
