package kubernetes

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// Only updates can go back. With what stays, they could make a state that nobody has declared, such as a new Ingress
// in front of old pods that have no login. This file decides whether all of them go back, or none.

// returning returns the updates that go back, and notes on how the run leaves the objects that it has changed.
func (b fallback) returning(f plan.Facts) (back []update, notes []string) {
	var created, kept []update
	var replaced bool
	obstacles := slices.Clone(b.obstacles)
	for _, u := range b.updates {
		switch _, live := u.in(f); {
		case u.ref.Kind.InGroup() == jobKind, u.before == nil && live == nil:
		case u.before == nil && isPassive(live):
			created = append(created, u)
		case u.before == nil:
			obstacles = append(obstacles, "creates the "+u.ref.String())
		case live.UID() != u.before.UID() || live.Deleting():
			replaced = true
			obstacles = append(obstacles, "replaces the "+u.ref.String())
		case !Applied(u.declared(), live): // this run hasn't changed it
		case live["immutable"] == true && u.before["immutable"] != true:
			obstacles = append(obstacles, "makes the "+u.ref.String()+" immutable")
		case irreplaceable[kindOf(live)]: // an earlier schema or size may cost data
			kept = append(kept, u)
		default:
			back = append(back, u)
		}
	}
	switch {
	case back == nil && !replaced:
		return nil, nil
	case obstacles != nil:
		return nil, []string{"The manifest doesn't go back, because the run " + strings.Join(obstacles, ", ") +
			". A partial rollback could open access or stop traffic. To go back, apply the earlier text."}
	}
	return back, slices.Concat(listed("The updates of its manifest go back", back),
		listed("New objects stay", created), listed("Updates that affect data stay", kept))
}

func listed(text string, updates []update) []string {
	if len(updates) == 0 {
		return nil
	}
	names := providers.Map(updates, func(u update) string { return u.ref.String() })
	return []string{text + ": " + strings.Join(names, ", ") + "."}
}

// settingKinds do nothing unless a pod uses them.
var settingKinds = []string{configKind, secretKind, accountKind}

// passiveGroups have no kinds that steer traffic.
var passiveGroups = []string{rbacGroup, "autoscaling", "policy", "scheduling.k8s.io", "storage.k8s.io"}

// isPassive reports whether a new object is known to leave the traffic of the old pods as it is.
func isPassive(o kube.Object) bool {
	if kindOf(o) == serviceKind {
		return o.Text("spec.type") == "ClusterIP" && o.Get("spec.externalIPs") == nil
	}
	kind := o.Ref().Kind
	return isWorkload(kind) || irreplaceable[kindOf(o)] || slices.Contains(settingKinds, kindOf(o)) ||
		slices.Contains(passiveGroups, kind.Group())
}

// obstacles describes the changes outside a manifest that may rely on its updates. A failure doesn't stop them.
func (o object) obstacles(failure *plan.Failure) (all []string) {
	targets := providers.Map(*o.block, object.declared)
	outside := func(x kube.Object) bool {
		own := func(one object) bool { return one.ref == x.Ref() }
		return o.spans(namespaceOf(x)) && kindOf(x) != jobKind && !slices.ContainsFunc(*o.block, own)
	}
	found, _ := o.list().In(failure.Input.Facts)
	for _, service := range o.clusters.of(found.Lane).declaredOf(serviceKind) {
		if leadsToAny(endpoints(service), targets) {
			targets = append(targets, service)
		}
	}
	var earlier []link
	for _, one := range *o.block {
		d, _ := one.read(failure.Input.Facts)
		earlier = append(earlier, linksOf(d.Live)...)
	}
	displaces := slices.ContainsFunc(*o.block, func(one object) bool { return one.displaces(failure.Input.Facts) })
	for _, change := range failure.Beside {
		for _, t := range transitionsOf(change) {
			if t.cascades && displaces && outside(t.before) {
				all = append(all, "deletes the "+t.before.Ref().String())
			}
			if t.after != nil && outside(t.after) && (t.reliesOn(targets) || slices.ContainsFunc(earlier, t.cuts)) {
				all = append(all, "applies the "+t.after.Ref().String())
			}
		}
	}
	return all
}

// reliesOn reports whether a change steers the traffic of some objects, or begins to refer to one of them.
func (t transition) reliesOn(targets []kube.Object) bool {
	links := linksOf(t.after)
	if isPassive(t.after) {
		old := linksOf(t.before)
		links = slices.DeleteFunc(links, func(l link) bool { return slices.ContainsFunc(old, l.sameTarget) })
	}
	return kindOf(t.after) == policyKind || leadsToAny(links, targets)
}

// cuts reports whether a change takes away the target of a link.
func (t transition) cuts(l link) bool { return l.leadsTo(t.before) && !l.leadsTo(t.after) }

func linksOf(o kube.Object) (links []link) {
	for _, r := range references {
		if r.starts(o.Ref().Kind) {
			links = append(links, r.links(o)...)
		}
	}
	return links
}

func leadsToAny(links []link, targets []kube.Object) bool {
	return slices.ContainsFunc(links, func(l link) bool { return slices.ContainsFunc(targets, l.leadsTo) })
}
