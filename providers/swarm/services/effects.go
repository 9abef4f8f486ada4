package services

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/swarm"
)

// stackLabel marks the services of docker stack deploy.
const stackLabel = "com.docker.stack.namespace"

var serviceTakenOver = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
	When:   "An `app` block changes a service that clusterform didn't make.",
	Unless: "None once an apply has found that service equal to its block."}

// effects are those of giving the service a spec.
func (a App) effects(in plan.Input, s app.State, v view, want object) []plan.Effect {
	if !s.Exists {
		return slices.Concat(a.portEffects(in.Facts, nil, want), a.routeEffects(nil, want),
			a.unprotected(want, a.rivals(in.Facts, want)...))
	}
	u := v.update(s, want)
	u.Disposable = a.disposable
	effects := slices.Concat(a.swarm.LeftBehind(in.Facts, u), a.unprotected(want, v.Spec), a.routeEffects(v.Spec, want),
		a.lostProtections(v.Spec, want), a.portEffects(in.Facts, v.Spec, want), a.swarm.MovedPorts(in.Facts, u),
		a.joinedNetworks(in.Facts, v.Spec, want))
	if s.Restarts {
		return effects
	}
	effects = append(effects, a.changedTemplates(v.Spec, want, s.Replaces)...)
	dropped := drops(normal(v.Spec), normal(want))
	if s.Owner != "" {
		return append(effects, withoutDelta(dropped, s.Deltas)...)
	}
	takeover := serviceTakenOver.On("the service "+a.name, v.origin(),
		"Use another name, or first apply the block that clusterform adopt writes for the service.")
	if adopted(in, s) {
		return slices.Concat([]plan.Effect{takeover.Waived()}, effects, withoutDelta(dropped, s.Deltas))
	}
	return slices.Concat([]plan.Effect{takeover}, effects, dropped)
}

// reruns returns the finder for an update of a service that lacks tasks, and that Swarm may not restart.
func (a App) reruns(s app.State, v view) []plan.Guard {
	if v.restartsAlways() || !s.Replaces || s.Restarts || s.Wanted == 0 || s.Running >= s.Instances {
		return nil
	}
	return []plan.Guard{rerun{a}}
}

var workRepeats = plan.Rule{Kind: plan.Starts, Needs: plan.AllowDataLoss,
	When: "An update, even of only a secret, runs a service again that has completed with `restart = \"none\"` or " +
		"`\"on-failure\"`, such as a one-time import."}

// rerun finds that an update repeats the work of tasks that have completed.
type rerun struct{ service App }

// Effects implements plan.Guard.
func (r rerun) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	f, _ := q.Ask(lane, r.service.queries(r.service.alone())...)
	v, err := r.service.view(f, r.service.alone())
	if err == nil && v.count(isComplete) == 0 {
		return nil
	}
	e := workRepeats.On("the service "+r.service.name+" again", "it has completed, and an update repeats its work",
		"If it must not run again, set instances = 0 or remove the service.")
	return []plan.Effect{swarm.IfSilent(e, f, r.service.alone().services, r.service.alone().tasks)}
}

// adopted reports whether an apply has found this service as it was declared.
func adopted(in plan.Input, s app.State) bool {
	if in.Owned == nil {
		return false
	}
	sameService := in.Owned.Object() == "" || in.Owned.Object() == s.Object // earlier releases record no id
	return in.Owned.Adopted && sameService && !plan.OtherCluster(in.Owned.Cluster(), s.Cluster)
}

func (v view) origin() string {
	if stack := v.label(stackLabel); stack != "" {
		return "docker stack deploy manages it as a part of " + stack
	}
	return "clusterform didn't make it"
}

// change returns the removal of the service, which callers complete to other changes.
func (v view) change() swarm.Update {
	u := swarm.Update{From: as[swarm.ServiceSpec](v.Spec)}
	for _, t := range v.tasks {
		if t.NodeID != "" && shouldRun(t) {
			u.Nodes = append(u.Nodes, t.NodeID)
		}
	}
	return u
}

// update returns the change of the service to a spec.
func (v view) update(s app.State, want object) swarm.Update {
	u := v.change()
	u.To = new(as[swarm.ServiceSpec](want))
	u.Tasks = s.Wanted
	u.Replaces = s.Replaces
	return u
}

// replacement returns the change from the service to another app in its swarm.
func (v view) replacement(next App) swarm.Update {
	want := next.spec()
	u := v.update(app.State{Wanted: int(amount(want, replicas)), Replaces: true}, want)
	u.Disposable = next.disposable
	return u
}

// rivals returns the specs of the services that have a rule of Traefik in common with a new one.
func (a App) rivals(f plan.Facts, want object) (specs []object) {
	services, _ := swarm.Shared[[]service](f, a.everything().services) // Compare reports the error
	labels := traefikLabels(want)
	for _, other := range services {
		if len(labels) > 0 && sharesRule(labels, traefikLabels(other.Spec)) {
			specs = append(specs, other.Spec)
		}
	}
	return specs
}

// writers returns the services whose data the new tasks may write too. Package app decides whether an app may run
// beside the one that it replaces, if the block says so or that one never runs twice. An adopted service stays, so
// overlap = true doesn't excuse it.
func (a App) writers(in plan.Input, v view, u swarm.Update) (others []swarm.Update) {
	if !u.To.HasData() {
		return nil
	}
	services, _ := swarm.Shared[[]service](in.Facts, a.everything().services) // Compare reports the errors
	tasks, _ := swarm.Shared[[]task](in.Facts, a.everything().tasks)
	for _, x := range services {
		own := providers.Filter(tasks, func(t task) bool { return t.ServiceID == x.ID })
		other := view{service: x, tasks: own}.change()
		old, precedes := providers.First(in.Predecessors, x.is)
		decided := other.From.Alone()
		if a.statesOverlap {
			decided = a.exclusive || !old.Adopted
		}
		if x.ID != v.ID && !(precedes && decided) {
			others = append(others, other)
		}
	}
	return others
}

var foreignServiceDeleted = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowTakeover,
	When: "The removal of an `app` block deletes a service that clusterform has neither made nor adopted."}

// removalEffects are those of deleting the service. Its named volumes stay on their nodes.
func (a App) removalEffects(in plan.Input, s app.State, v view) []plan.Effect {
	u := v.change()
	var want object
	successor, _ := in.Successor.(app.Resource)
	if next, ok := successor.App.(App); ok && next.reaches(s.Cluster, in.Lanes) {
		want, u = next.spec(), v.replacement(next)
	}
	effects := slices.Concat(a.swarm.LeftBehind(in.Facts, u), a.closedPorts(in.Facts, v.Spec, want),
		a.closedRoutes(v.Spec, want))
	if u.To != nil {
		if get(want, replicas) == nil { // a new app without instances starts with one task
			u.Tasks = 1
		}
		effects = slices.Concat(effects, a.swarm.MovedPorts(in.Facts, u), a.lostProtections(v.Spec, want),
			a.lostEncryption(in.Facts, v.Spec, want), a.changedTemplates(v.Spec, want, true))
	}
	if s.Owner == "" && !adopted(in, s) {
		effects = append(effects, foreignServiceDeleted.On("the service "+a.name, v.origin(),
			"To keep the service, give it the label "+swarm.OwnerLabel+" with the name of its owner."))
	}
	return effects
}

// unnamedVolumes finds the files that go with the tasks that a change ends.
func (a App) unnamedVolumes(s app.State, v view) []plan.Guard {
	if !s.Exists || !s.Replaces && s.Wanted >= s.Instances {
		return nil
	}
	return a.swarm.UnnamedVolumes(as[swarm.ServiceSpec](v.Spec))
}

// Removal implements app.Composite.
func (a App) Removal(f plan.Facts) (_ app.Ending, found bool) {
	v, _ := a.view(f, a.everything()) // Compare reports the error
	removal := transition{app: a, before: v.Spec}
	finders := append(a.swarm.UnnamedVolumes(as[swarm.ServiceSpec](v.Spec)), naming{removal, f}, fewerTasks{v.Spec})
	return app.Ending{Guards: finders, Transition: removal,
		IfKept: []plan.Guard{keptData{a}}}, false
}

// successors returns the new services that take the place of one. If the label of a block is new, only their equal
// signature tells.
func successors(q *plan.Inquiry, old object, signature func(spec object) string) (found []App) {
	for _, p := range q.Planned {
		resource, _ := p.Spec.(app.Resource)
		next, isService := resource.App.(App)
		if !isService || p.Change.Action != plan.Create {
			continue
		}
		if signature(next.spec()) == signature(old) || slices.ContainsFunc(p.Predecessors, service{Spec: old}.is) {
			found = append(found, next)
		}
	}
	return found
}

func imageOf(spec object) string { return app.ImageName(text(spec, container+"Image")) }

// programOf tells apart the apps that share a general image.
func programOf(spec object) string {
	return imageOf(spec) + " " + codec.JSON(get(spec, container+"Args"))
}

// keptData finds the data that stays with an adopted service, while a new one takes its place.
type keptData struct{ service App }

// Effects implements plan.Guard. It is enough that one of several successors gets the data.
func (k keptData) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	f := q.Known[lane]
	v, err := k.service.view(f, k.service.everything())
	if err != nil || v.ID == "" {
		return nil
	}
	for _, next := range successors(q, v.Spec, programOf) {
		if !next.reaches(k.service.swarm.ID(f), q.Known) {
			continue
		}
		if effects = k.service.swarm.LeftBehind(f, v.replacement(next)); effects == nil {
			break
		}
	}
	return effects
}

var replicasDropped = plan.Rule{Kind: plan.Drops, Needs: plan.AllowDrops,
	When: "An app without `instances` gets a new name, so it starts with one task, although it has more now."}

// fewerTasks finds the new app that takes the place of a service, and starts with one task because it has no instances.
type fewerTasks struct{ old object }

// String keeps the variables of the spec out of printed changes.
func (r fewerTasks) String() string { return "the replicas of " + text(r.old, "Name") }

// Effects implements plan.Guard.
func (r fewerTasks) Effects(q *plan.Inquiry, _ string) []plan.Effect {
	name, tasks := text(r.old, "Name"), int(amount(r.old, replicas))
	likely := successors(q, r.old, programOf)
	if likely == nil {
		likely = successors(q, r.old, imageOf)
	}
	for _, next := range likely {
		if want := next.spec(); tasks > 1 && get(want, replicas) == nil && get(want, global) == nil {
			return []plan.Effect{replicasDropped.On("the replicas of the service "+name,
				fmt.Sprintf("it has %d, and %s starts with 1", tasks, next.name),
				fmt.Sprintf("Set instances = %d for this run.", tasks))}
		}
	}
	return nil
}

var settingDropped = plan.Rule{Kind: plan.Drops, Needs: plan.AllowDrops,
	When:   "A service has a field or an item of a list that its `app` block lacks.",
	Unless: "None if clusterform has made or adopted the service."}

// drops names the fields and the items of lists that one normal form has and another lacks. It shows no
// value of a field, because that may be a secret.
func drops(have, want map[string]any) (effects []plan.Effect) {
	for _, path := range different(have, want) {
		field, _ := shown(path, nil)
		e := settingDropped.On(field, "", "Declare the settings that must stay.")
		if lost := lostItems(have[path], want[path]); slices.Contains(unordered, path) && len(lost) > 0 {
			e.Detail = listed(lost, itemFields[path])
		}
		if want[path] == nil || e.Detail != "" {
			effects = append(effects, e)
		}
	}
	return effects
}

// withoutDelta returns the dropped items of lists that no delta shows, such as a network that somebody
// added by hand. They need no consent, like any other drift.
func withoutDelta(dropped []plan.Effect, deltas []plan.Delta) (effects []plan.Effect) {
	for _, e := range dropped {
		if e.Detail != "" && !slices.ContainsFunc(deltas, func(d plan.Delta) bool { return d.Field == e.Object }) {
			effects = append(effects, e.Waived())
		}
	}
	return effects
}

// lostItems returns the items of one list that another lacks.
func lostItems(have, want any) []any {
	wanted := as[[]any](want)
	return slices.DeleteFunc(as[[]any](have), func(item any) bool {
		return slices.ContainsFunc(wanted, func(other any) bool { return codec.JSON(other) == codec.JSON(item) })
	})
}
