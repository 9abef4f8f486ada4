package swarm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

// Docker stops all tasks of a drained node at once, before their successors run. That is an outage
// for a service that runs nowhere else. So the node is paused first, and such a service is updated
// without a change: its tasks then move by the service's own rules, such as start-first. Nodes are
// drained one at a time, or two of them could each count on the other's tasks.

// drain returns the operation that moves the node's tasks, and adds its cost to a change.
func (o operator) drain(c *plan.Change, in plan.Input, own info, away absence) steps.Call {
	id := own.Swarm.NodeID
	w, err := o.Swarm.workload(in.Lanes)
	all := o.Swarm.plannedView(in.Lanes).nodes
	v := vacancy{operator: o, id: id, away: away, busy: own.ContainersRunning > 0, named: err == nil && all != nil}
	if c.Risk = (plan.Risk{Level: plan.Drains, Tasks: own.ContainersRunning}); err == nil {
		v.endangered = o.weigh(c, w, id, o.Swarm.declaredChanges(in.Lanes).madeTo(all).inService().without(id))
	} else if v.busy {
		c.Notes = append(c.Notes, "the plan can't tell which services stop or have downtime: "+err.Error())
	}
	if v.named {
		c.Effects = append(c.Effects, v.dataAndPorts(w, all)...)
	}
	c.Guards = append(c.Guards, v)
	d := draining{operator: o, id: id, before: w.shortfalls(),
		mayKill: o.Swarm.rules.mayKill || c.Risk.Level == plan.Kills}
	d.unfinished, d.moving = map[string]bool{}, map[string]service{}
	for _, x := range w.stranded(id) {
		d.unfinished[x.ID], d.moving[x.ID] = w.unfinished(x), x
	}
	if away != brief && !d.mayKill { // a failure would only delay the return of the node
		d.mustMove = w.stranded(id)
	}
	call := o.call("drain the node", d.next, append(askWorkload(o.api), d.own())...)
	call.Timeout, call.Mutex = o.Swarm.rules.drainTimeout, o.Swarm.Name+".drain"
	call.Hint = "The node may take no new tasks until an apply succeeds there, or until undrain ends a drain. " +
		"See docker service ps on a manager"
	return call
}

// movesWithoutGap reports whether an update keeps one of so many tasks running.
func (x service) movesWithoutGap(tasks int) bool {
	atOnce := 1
	if n := x.Spec.UpdateConfig.Parallelism; n != nil {
		atOnce = cmp.Or(*n, tasks)
	}
	return x.Spec.Mode.Replicated != nil && (tasks > atOnce || x.Spec.UpdateConfig.Order == "start-first")
}

// draining is a drain under way.
type draining struct {
	operator   operator
	id         string
	before     map[string]int     // see workload.shortfalls
	unfinished map[string]bool    // by id; an update would cost these services their rollback
	moving     map[string]service // by id; they ran only on this node
	mayKill    bool
	mustMove   []service
}

func (d draining) own() steps.Ask { return askTasksOn(d.operator.api, d.id) }

func (d draining) next(f plan.Facts, _ info, all nodes) steps.Move {
	w, err := readWorkload(f, d.operator.api)
	own, other := Read[[]task](f, d.own())
	me, listed := all.find(func(n node) bool { return n.ID == d.id })
	switch {
	case !listed:
		return steps.Move{Done: true}
	case err != nil || other != nil:
		return steps.Move{Needs: "the list of tasks"}
	case me.Spec.Availability != drained:
		return d.evacuate(f, w, me, all)
	}
	// A task that waits for its restart delay stays on the node for that long, without running.
	isIdle := func(t task) bool { return t.ended() || t.DesiredState == "ready" }
	if left := len(slices.DeleteFunc(own, isIdle)); left > 0 && me.ready() {
		return steps.Move{State: "the node still has " + plan.CountTasks(left)}
	}
	state := cmp.Or(w.regressed(d.before), w.unscheduled(d.mustMove))
	return steps.Move{Done: state == "", State: state, Settle: d.watch(w)}
}

// A task without a health check counts as running from its start, even if it then crashes.
const (
	steady    = 3 * time.Second
	probation = 20 * time.Second
)

// watch returns how long the services that have moved must keep their tasks. It is longer if Swarm has seen one fail.
func (d draining) watch(now workload) (period time.Duration) {
	for _, x := range now.services {
		state := x.UpdateStatus.State
		switch before, moved := d.moving[x.ID]; {
		case !moved:
		case x.Version != before.Version && (state == "paused" || strings.HasPrefix(state, "rollback")):
			return probation
		default:
			period = steady
		}
	}
	return period
}

// evacuate moves the services that run only on this node, and then drains it.
func (d draining) evacuate(f plan.Facts, w workload, me node, all nodes) steps.Move {
	set := func(availability string) steps.Move {
		return steps.Move{Send: d.operator.update(me, func(spec *nodeSpec) { spec.Availability = availability })}
	}
	p := w.placeOn(all.without(d.id).inService())
	var waiting string
	for _, x := range w.stranded(d.id) {
		here, _ := w.serving(x, d.id)
		tasks := w.tasks[x.ID]
		unplaced := slices.IndexFunc(tasks, task.unplaced)
		current := func(t task) bool { return t.Spec.ForceUpdate == x.Spec.TaskTemplate.ForceUpdate }
		switch fate := p.Fate(x.ID); {
		case d.mayKill && (p.takers(x) == nil || unplaced >= 0):
		case p.takers(x) == nil:
			waiting = "no other node can run " + x.Spec.Name
		case fate.Stops() && !d.mayKill && !x.movesWithoutGap(here):
			waiting = fmt.Sprintf("no other node has room for %s (%s)", x.Spec.Name, strings.Join(fate.Scarce, ", "))
		case !x.movesWithoutGap(here), d.unfinished[x.ID]:
		case me.Spec.Availability != paused:
			return set(paused)
		case unplaced >= 0:
			waiting = x.Spec.Name + ": " + tasks[unplaced].Status.Err
		case x.UpdateStatus.State != "updating" && !x.failedAfter(me) &&
			slices.ContainsFunc(tasks, func(t task) bool { return t.NodeID == d.id && current(t) }):
			return steps.Move{Send: d.redeploy(f, x)}
		default:
			waiting = x.Spec.Name + " runs on no other node yet"
		}
	}
	if waiting != "" {
		return steps.Move{State: waiting}
	}
	return set(drained)
}

// failedAfter reports whether an update of the service has failed since the node was paused. Both
// versions are positions in the managers' log.
func (x service) failedAfter(n node) bool {
	state := x.UpdateStatus.State
	return state != "" && state != "completed" && x.Version.Index > n.Version.Index
}

// redeploy returns the request of docker service update --force. It keeps the fields that this
// package doesn't know.
func (d draining) redeploy(f plan.Facts, x service) *steps.Ask {
	type members = map[string]json.RawMessage
	type raw struct {
		ID   string
		Spec members
	}
	list, _ := Read[[]raw](f, Get(d.operator.api, "/services")) // x is from the same answer
	spec := list[slices.IndexFunc(list, func(r raw) bool { return r.ID == x.ID })].Spec
	template := members{}
	_ = json.Unmarshal(spec["TaskTemplate"], &template)
	template["ForceUpdate"] = fmt.Append(nil, x.Spec.TaskTemplate.ForceUpdate+1)
	spec["TaskTemplate"], _ = json.Marshal(template)
	q := Post(d.operator.api, fmt.Sprintf("/services/%s/update?version=%d", x.ID, x.Version.Index), spec)
	return &q
}

// engineClient is the docker.Client of a node.
type engineClient struct{ m member }

func (e engineClient) Queries() []plan.Query { return e.m.Swarm.ask(e.m.Manager) }

func (e engineClient) EngineRestarts(c *plan.Change, in plan.Input) {
	if daemon.Starts(c.Ops) {
		before, after := e.m.aroundRestart(c, in)
		c.Ops = slices.Concat(before, c.Ops, after)
		c.Guards = append(c.Guards, attachments{e.m.Swarm, brief})
	}
}

// Evacuate implements daemon.Evacuator.
func (m member) Evacuate(in plan.Input) (e daemon.Evacuation) {
	e.Ops, e.Started = m.aroundRestart(&e.Change, in)
	e.Restarted = []plan.Guard{attachments{m.Swarm, brief}}
	own, _ := m.Swarm.engine(m.Node.Name, in.Facts)
	v := m.Swarm.view(in.Lanes)
	me, listed := v.nodes.of(m.Node, own)
	if !listed || me.Spec.Availability == m.availability() {
		return e
	}
	after := me
	after.Spec.Availability = m.availability() // the gate sets it
	e.Notes = append(e.Notes, fmt.Sprintf("the node returns to service as declared: its availability goes "+
		"from %q to %q", me.Spec.Availability, after.Spec.Availability))
	e.Transition = nodeEdit{me, after}
	e.Returned = []plan.Guard{nodeChange{operator{m, v.api}, me, after}}
	return e
}

// aroundRestart drains the node before its engine restarts, and unlocks it afterwards. The gate
// returns it to service.
func (m member) aroundRestart(c *plan.Change, in plan.Input) (before, after []plan.Operation) {
	own, _ := m.Swarm.engine(m.Node.Name, in.Facts)
	if own.state() == inactive {
		return nil, nil
	}
	v := m.Swarm.view(in.Lanes)
	o := operator{m, v.api}
	me, _ := v.nodes.of(o.Node, own)
	voters, reachable := v.nodes.votes()
	locks := me.votes() && v.cluster.Spec.EncryptionConfig.AutoLockManagers
	othersTell := !me.reachable() || voters > 2
	if own.state() == active {
		before = append(before, o.drain(c, in, own, brief))
	}
	switch {
	case !locks || othersTell:
	case !o.Swarm.rules.unlockKey.IsSet():
		c.Refusal = plan.Unsafe("The manager would be locked after its restart, and no other manager could tell " +
			"the key. Set unlock_key. To print the key, run on the manager: docker swarm unlock-key")
	default:
		before = append([]plan.Operation{o.checkKey()}, before...)
	}
	if me.reachable() {
		before = append(before, o.awaitSpare())
	}
	if me.reachable() && voters < 3 && reachable == voters {
		c.Notes = append(c.Notes, "the swarm has no quorum while this manager restarts; other tasks keep running",
			"for up to a minute after it, tasks may not reach those of other nodes through overlay networks")
	}
	if locks || own.state() == locked {
		after = append(after, o.unlock(othersTell))
	}
	return before, after
}
