package swarm

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// nodeChange finds what other labels, another role or another availability of a node do to tasks and their data. Swarm
// stops the tasks whose constraints the node no longer meets (SwarmKit, manager/orchestrator/constraintenforcer).
type nodeChange struct {
	operator      operator
	before, after node // before has no id if the node joins
}

// edit tells the finders of all changes that a node gets other settings, and adds its evictions.
func (o operator) edit(c *plan.Change, before, after node) {
	c.Transition = nodeEdit{before, after}
	c.Guards = append(c.Guards, nodeChange{o, before, after})
}

// mayEvict adds the evictions of a node to its change. It also has the tasks read, so that the node's gate waits for
// their successors.
func (o operator) mayEvict(c *plan.Change, in plan.Input, before, after node) {
	o.edit(c, before, after)
	host, answers := providers.First(o.Swarm.Managers, func(host string) bool { return in.Lanes[host] != nil })
	if _, err := o.Swarm.workload(in.Lanes); err != nil && answers {
		in.Ask(host, askWorkload(o.Swarm.API())...)
	}
}

// Effects implements plan.Guard.
func (v nodeChange) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	w, all, listed := v.operator.survey(q, lane)
	switch {
	case v.before.ID == "":
		return v.waitingData(q, w, all)
	case !listed:
		return v.operator.withoutSurvey(q, lane)
	}
	evicted := v.evicted(q, lane, w)
	effects := slices.Concat(v.excludedData(q, w, all, evicted), v.stoppedTasks(q, lane, w, all, evicted),
		v.openedPorts(w), v.socketUsers(w), v.waitingData(q, w, all))
	drains := v.operator.Drained || !maps.Equal(v.before.Description.Engine.Labels, v.after.Description.Engine.Labels)
	if evicted == nil || drains { // a drain names the volumes itself
		return effects
	}
	return append(effects, v.operator.unnamedOf(workload{services: evicted}).Effects(q, lane)...)
}

// evicted returns the services and jobs whose tasks on the node stop.
func (v nodeChange) evicted(q *plan.Inquiry, lane string, w workload) []service {
	placed := providers.Filter(w.services, func(x service) bool { return w.placed(x, v.before.ID) })
	return providers.Filter(append(placed, v.operator.runningJobs(q, lane, w, v.before.ID)...), v.excludes)
}

// excludes reports whether the node ceases to meet the constraints of a service.
func (v nodeChange) excludes(x service) bool {
	return x.Spec.admits(v.before) && !x.Spec.admits(v.after)
}

func constrainFirst(x service) string { return "Change the constraints of " + x.Spec.Name + " first." }

// Relabelled implements docker.LabelUser.
func (e engineClient) Relabelled(q *plan.Inquiry, labels map[string]string) []plan.Effect {
	lane := e.m.Node.Name
	own, _ := e.m.Swarm.engine(lane, q.Known[lane])
	view := e.m.Swarm.view(q.Known)
	me, listed := view.nodes.of(e.m.Node, own)
	if !listed {
		return nil
	}
	v := nodeChange{operator{e.m, view.api}, me, me}
	v.after.Description.Engine.Labels = labels
	return v.Effects(q, lane)
}

const noLongerMeets = "that node no longer meets its constraints"

// excludedData returns the data on the node whose services may no longer run there.
func (v nodeChange) excludedData(q *plan.Inquiry, w workload, all nodes, evicted []service) (effects []plan.Effect) {
	for _, x := range providers.Filter(w.services, v.excludes) {
		runsHere := slices.ContainsFunc(evicted, func(other service) bool { return other.ID == x.ID })
		for _, m := range x.Spec.data() {
			if runsHere || w.idle(x, all) && v.operator.Swarm.hasFiles(q, v.operator.Node.Name, x.Spec.Name, m) {
				effects = append(effects, x.Spec.leftBehind(m, v.before, noLongerMeets, constrainFirst(x)))
			}
		}
	}
	return effects
}

var tasksEvicted = plan.Rule{Kind: plan.Stops, Needs: plan.AllowInUse,
	When: "A node gets other labels, engine labels or another role, and no longer meets the constraints of its " +
		"tasks.",
	Unless: "None if the service's `app` block is removed, or if another task is sure to run. For a running job, the " +
		"restart condition `none` and an unfinished update, other tasks don't count."}

// stoppedTasks names the evicted services, and their host ports.
func (v nodeChange) stoppedTasks(q *plan.Inquiry, lane string, w workload, all nodes, evicted []service) []plan.Effect {
	if evicted == nil {
		return nil
	}
	var effects []plan.Effect
	after := v.operator.withJobs(q, lane, w).placeOn(v.operator.Swarm.changesIn(q).madeTo(all).inService())
	for _, x := range evicted {
		e := tasksEvicted.On("tasks of the service "+x.Spec.Name,
			"they are on "+v.before.name()+", and "+noLongerMeets, constrainFirst(x))
		e.FollowsTask = true
		f := after.Fate(x.ID)
		if f.Staying == 0 {
			e.Detail += "; it has downtime"
		}
		if f.Room < f.Moving && x.Spec.Mode.Global == nil {
			e.Detail += fmt.Sprintf("; it may keep only %d of %d tasks", f.Staying+f.Room, f.Staying+f.Moving)
		}
		if reason := v.staysDown(q, x, w, after); reason != "" && !x.Spec.undeclared(q) {
			e.Detail = reason
		} else {
			e = e.Waived()
		}
		effects = append(effects, e)
		effects = append(effects, portsOn(portMayClose, x.Spec.fixedPorts(hostMode), v.before.name(),
			x.Spec.Name+" no longer runs there")...)
	}
	return effects
}

// openedPorts names the host ports of the global services that start on the node.
func (v nodeChange) openedPorts(w workload) (effects []plan.Effect) {
	for _, x := range w.services {
		if x.Spec.Mode.Global != nil && !v.operator.Drained && !x.Spec.admits(v.before) && x.Spec.admits(v.after) {
			effects = append(effects, portsOn(portMayOpen, x.Spec.fixedPorts(hostMode), v.before.name(),
				"the global service "+x.Spec.Name+" starts there")...)
		}
	}
	return effects
}

var socketLosesAPI = plan.Rule{Kind: plan.Closes,
	When: "A manager becomes a worker while a service on it mounts Docker's socket."}

// socketUsers names the services that stay on a demoted node with its engine's socket. Many need only the engine.
func (v nodeChange) socketUsers(w workload) (effects []plan.Effect) {
	if v.before.Spec.Role != roleManager || v.after.Spec.Role == roleManager {
		return nil
	}
	isSocket := func(m mount) bool { return path.Base(m.Source) == path.Base(v.operator.Swarm.socket.Path) }
	for _, x := range w.services {
		if w.placed(x, v.before.ID) && x.Spec.admits(v.after) && slices.ContainsFunc(x.Spec.mounts(), isSocket) {
			effects = append(effects, socketLosesAPI.On("the swarm's API to the service "+x.Spec.Name,
				"it mounts Docker's socket on "+v.before.name()+", which becomes a worker", ""))
		}
	}
	return effects
}

// staysDown says why the other nodes don't make up for the evicted tasks of a service; "" if they do.
func (v nodeChange) staysDown(q *plan.Inquiry, x service, w workload, after schedule) string {
	switch {
	case x.isJob():
		return "the job on " + v.before.name() + " ends before it is complete"
	case x.neverRestarts() && x.Spec.Mode.Global == nil:
		return "its restart condition is none, so Swarm doesn't replace them"
	case w.unfinished(x) && x.Spec.Mode.Global == nil:
		return "its update is unfinished, so Swarm replaces them with a version that may fail"
	}
	return v.operator.Swarm.homeless(q, after, x, v.operator.Node.Name)
}

// undeclared reports whether the service is an app that the user has removed from the configuration.
func (s ServiceSpec) undeclared(q *plan.Inquiry) bool {
	owner := s.Labels[OwnerLabel]
	return owner != "" && owner == q.Name && !slices.ContainsFunc(q.Declared, func(r *plan.Resource) bool {
		declared, isApp := r.Spec.(app.Resource)
		return isApp && declared.App.Name() == s.Name
	})
}
