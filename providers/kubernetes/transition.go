package kubernetes

import (
	"cmp"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps/kube"
)

// Every change carries a transition for each object that it applies or deletes. Together they tell how the cluster
// will be after the plan, which references.go, policies.go and mounts.go compare with how it is.

// Transition is what a change does to one object: it applies, deletes or releases it. It finds the effects on other
// objects and on access.
type Transition interface {
	plan.Guard
	// asPlanned leaves out what only the plan knows.
	asPlanned() planned
}

// Transitions are those of one change: its plan.Change.Transition, and one of its finders.
type Transitions []Transition

// Effects implements plan.Guard.
func (all Transitions) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	for _, t := range all {
		effects = append(effects, t.Effects(q, lane)...)
	}
	return effects
}

// addTo completes the change of a manifest's object.
func (all Transitions) addTo(c *plan.Change) {
	c.Transition = all
	c.Guards = append(c.Guards, all)
}

// transitionsOf returns what a change does to objects. The objects of a forgotten app stay.
func transitionsOf(c plan.Change) []planned {
	all, _ := app.OwnTransition(c).(Transitions)
	return providers.Map(all, func(t Transition) planned {
		if c.Action == plan.Forget {
			t = Release(t.asPlanned().before)
		}
		return t.asPlanned()
	})
}

// transition has an object before and after a change.
type transition struct {
	before, after kube.Object // nil if it doesn't exist then
	declared      kube.Object // after, without defaults and the fields of others
}

// TransitionTo returns an apply of want. Without want, the live object is deleted.
func TransitionTo(want kube.Object, d kube.DryRun) Transition {
	if d.Merged == nil {
		return transition{d.Live, want, want}
	}
	return transition{d.Live, d.Merged, want}
}

func (t transition) asPlanned() planned { return planned{transition: t} }

// Effects implements plan.Guard.
func (t transition) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	p := prospect{q, lane}
	switch {
	case t.before == nil:
		return slices.Concat(p.creation(t), p.ownerless(t), p.strayToken(t.after))
	case t.after == nil:
		return p.removal(t)
	}
	return slices.Concat(p.update(t), p.ownerless(t), p.strayToken(t.after))
}

func (p prospect) creation(t transition) []plan.Effect {
	switch kindOf(t.after) {
	case ingressKind, routeKind:
		return ingressChange{nil, t.after}.Effects(p.q, p.lane)
	case serviceKind:
		return p.published(t.after)
	case policyKind:
		return p.policyChange(t)
	}
	return slices.Concat(p.joined(t), teardownHook(t.after))
}

func (p prospect) update(t transition) (effects []plan.Effect) {
	switch kindOf(t.after) {
	case ingressKind, routeKind:
		effects = ingressChange{t.before, t.after}.Effects(p.q, p.lane)
	case serviceKind:
		effects = slices.Concat(exposedBalancer(t.after, lostByBalancer(t.before, t.after)), p.misled(t),
			p.reselected(t), p.detached(t), p.overwrittenEndpoints(t))
	case namespaceKind:
		effects = t.unconfined()
	case definitionKind:
		effects = append(p.pruned(t), p.unserved(t)...)
	}
	self := planned{transition: t, lane: p.lane}
	effects = slices.Concat(effects, closedEntrances(t.before, t.after), p.succession(t.before, self),
		t.overwrites(), t.remnants(), p.revoked(t.before, []planned{self}))
	if !t.withdraws() {
		return effects
	}
	return slices.Concat(effects, p.broken(t, []planned{self}), p.isolation(t, []planned{self}), p.joined(t))
}

func (p prospect) removal(t transition) (effects []plan.Effect) {
	if isIngress(t.before) {
		effects = append(p.uncovered(t.before), p.unproxied(t.before)...)
	}
	heirs := p.successors(t.before)
	if len(heirs) == 0 {
		effects = append(effects, addedKeys(t.before)...)
	}
	for _, next := range heirs {
		effects = slices.Concat(effects, next.lacks(t.before), p.succession(t.before, next),
			p.downtime(t.before, next))
	}
	return slices.Concat(effects, p.broken(t, heirs), p.isolation(t, heirs), p.revoked(t.before, heirs),
		readdressed(t.before, heirs))
}

// succession returns the effects that an update and a rename have in common.
func (p prospect) succession(old kube.Object, next planned) []plan.Effect {
	there := prospect{p.q, next.lane}
	return slices.Concat(widened(old, next.after), p.leftBehind(old, next), there.dangling(old, next.after),
		there.unscheduled(old, next.after), there.misrouted(old, next.after))
}

// withdraws reports whether an update changes something that other objects may depend on. Other updates cost no query.
func (t transition) withdraws() bool {
	kept := partsOf(t.after)
	return slices.ContainsFunc(partsOf(t.before), func(part string) bool { return !slices.Contains(kept, part) }) ||
		selectable(t.before).JSON() != selectable(t.after).JSON() || changedPorts(t.before, t.after) != nil ||
		kindOf(t.before) == policyKind && t.before.Part("spec").JSON() != t.after.Part("spec").JSON()
}

// selectable returns the labels by which other objects select a namespace, or the pods of a workload.
func selectable(o kube.Object) kube.Object {
	if kindOf(o) != namespaceKind {
		o = podOf(o)
	}
	return o.Part("metadata.labels")
}

// planned is a transition in its plan.
type planned struct {
	transition
	lane       string
	addr       plan.Addr
	ofManifest bool
	block      *[]object // its manifest, if that declares it
	replaced   bool      // its app or job goes on under another name, or on another platform
	stays      bool      // the object is only no longer declared
	cascades   bool      // its deletion may take other objects along
}

// prospect shows a cluster before and after a plan.
type prospect struct {
	q    *plan.Inquiry
	lane string
}

// transitions returns those of all clusters.
func (p prospect) transitions() []planned {
	return p.q.Once("kubernetes transitions", func() []planned {
		var all []planned
		for _, change := range p.q.Planned {
			for _, one := range transitionsOf(change.Change) {
				one.lane, one.addr, one.replaced = change.Lane, change.Addr, change.Replaced
				switch spec := change.Spec.(type) {
				case object:
					one.ofManifest, one.block = true, spec.block
				case removal:
					one.ofManifest = true
				}
				all = append(all, one)
			}
		}
		return all
	})
}

// reaches reports whether a lane is this cluster, which two blocks may name.
func (p prospect) reaches(lane string) bool {
	here, known := plan.Identity{}.In(p.q.Known[p.lane])
	there, _ := plan.Identity{}.In(p.q.Known[lane])
	return lane == p.lane || known && here.Is(there)
}

// now lists the objects of a kind. read is false if the login can't list them.
func (p prospect) now(kind kube.Kind, namespace string) (objects []kube.Object, read bool) {
	list := kube.List{Kind: kind, Namespace: namespace, Optional: true}
	f, _ := p.q.Ask(p.lane, list)
	found, asked := list.In(f)
	all := p.q.Once(p.lane+" "+list.Key(), func() []kube.Object { return found.All() })
	return all, asked && !found.Unread
}

// unlisted returns an effect that stands for objects which now can't list. It is only assumed if the cluster didn't
// answer, while a missing permission lasts.
func (p prospect) unlisted(e plan.Effect, namespace string, kinds ...kube.Kind) plan.Effect {
	for _, kind := range kinds {
		found, asked := kube.List{Kind: kind, Namespace: namespace}.In(p.q.Known[p.lane])
		if !asked || found.Silence != "" {
			return e.Assumed(cmp.Or(found.Silence, noAnswer))
		}
	}
	return e
}

// then lists the objects of a kind as they are after the plan.
func (p prospect) then(kind kube.Kind, namespace string) (objects []kube.Object, read bool) {
	live, read := p.now(kind, namespace)
	return p.q.Once(p.lane+" planned "+kind.InGroup()+" "+namespace, func() []kube.Object {
		var all []kube.Object
		changed, endedNamespaces := map[string]bool{}, map[string]bool{}
		for _, t := range p.transitions() {
			if t.stays || !p.reaches(t.lane) {
				continue
			}
			if t.before != nil {
				changed[t.before.UID()] = true
			}
			if t.after == nil && kindOf(t.before) == namespaceKind {
				endedNamespaces[t.before.Name()] = true
			}
			inScope := namespace == kube.Everywhere || namespace == namespaceOf(t.after)
			if inScope && kindOf(t.after) == kind.InGroup() {
				all = append(all, t.after)
			}
		}
		ownerEnds := func(owner kube.Object) bool { return p.ends(owner.Text("uid")) }
		return append(all, providers.Filter(live, func(o kube.Object) bool {
			collected := endedNamespaces[namespaceOf(o)] || slices.ContainsFunc(ownersOf(o), ownerEnds)
			return !changed[o.UID()] && !o.Deleting() && !collected
		})...)
	}), read
}

func (p prospect) ends(uid string) bool { return p.q.Ends(plan.Ident{Kind: objectKind, ID: uid}) }

func namespaceOf(o kube.Object) string { return o.Ref().Namespace }

// workloadKinds are the kinds that have pods.
var workloadKinds = []kube.Kind{
	{APIVersion: "apps/v1", Name: "Deployment"}, {APIVersion: "apps/v1", Name: "StatefulSet"},
	{APIVersion: "apps/v1", Name: "DaemonSet"}, {APIVersion: "apps/v1", Name: "ReplicaSet"},
	{APIVersion: "batch/v1", Name: "CronJob"}, {APIVersion: "batch/v1", Name: "Job"}, {APIVersion: "v1", Name: "Pod"},
	replicationControllers,
}

// Custom roles often omit replicationControllers. If the login can't list them, their pods count instead.
var replicationControllers = kube.Kind{APIVersion: "v1", Name: "ReplicationController"}

func isWorkload(kind kube.Kind) bool {
	return slices.ContainsFunc(workloadKinds, func(k kube.Kind) bool { return k.InGroup() == kind.InGroup() })
}

// podOf returns a pod, or the template of a workload's pods; nil for other objects.
func podOf(o kube.Object) kube.Object {
	switch {
	case !isWorkload(o.Ref().Kind):
		return nil
	case kindOf(o) == podKind:
		return o
	case kindOf(o) == "batch/CronJob":
		return o.Part("spec.jobTemplate.spec.template")
	}
	return o.Part("spec.template")
}

// derivedOrDone reports whether an object has pods that another workload stands for, or that never run again.
func derivedOrDone(o kube.Object) bool {
	derived := slices.ContainsFunc(ownersOf(o), func(owner kube.Object) bool { return isWorkload(owner.Ref().Kind) })
	outdated := (kindOf(o) == "apps/ReplicaSet" || kindOf(o) == "/ReplicationController") && o.Int("spec.replicas") == 0
	return podOf(o) != nil && (derived || hasFinished(o) || outdated)
}

// hasFinished reports whether a pod or a Job has succeeded or failed.
func hasFinished(o kube.Object) bool {
	return o.Text("status.phase") == "Succeeded" || o.Text("status.phase") == "Failed" ||
		o.Condition("Complete")["status"] == "True" || o.Condition("Failed")["status"] == "True"
}

// lister is prospect.now or prospect.then.
type lister func(kind kube.Kind, namespace string) (objects []kube.Object, read bool)

// redundant is derivedOrDone, except for the running pods of ReplicationControllers that the login can't list.
func redundant(o kube.Object, list lister, namespace string) bool {
	replicates := func(owner kube.Object) bool { return owner.Ref().Kind == replicationControllers }
	if kindOf(o) == podKind && slices.ContainsFunc(ownersOf(o), replicates) {
		_, read := list(replicationControllers, namespace)
		return read || hasFinished(o)
	}
	return derivedOrDone(o)
}

// workloads lists the objects that have pods.
func workloads(list lister, namespace string) (all []kube.Object, read bool) {
	read = true
	for _, kind := range workloadKinds {
		objects, ok := list(kind, namespace)
		all = append(all, objects...)
		read = read && (ok || kind == replicationControllers)
	}
	return slices.DeleteFunc(all, func(o kube.Object) bool { return redundant(o, list, namespace) }), read
}
