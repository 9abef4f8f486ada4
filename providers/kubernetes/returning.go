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
	var obstacles []string
	for _, u := range slices.Concat(b.updates, b.displaced) {
		switch _, live := u.in(f); {
		case u.ref.Kind.InGroup() == jobKind, u.before == nil && live == nil:
		case u.before == nil && isPassive(live):
			created = append(created, u)
		case u.before == nil:
			obstacles = append(obstacles, "created the "+u.ref.String())
		case live == nil || live.Deleting():
			obstacles = append(obstacles, "deleted the "+u.ref.String())
		case live.UID() != u.before.UID():
			obstacles = append(obstacles, "replaced the "+u.ref.String())
		case u.block == nil || !Applied(u.declared(), live): // this run hasn't changed it
		case irreplaceable[kindOf(live)]: // an earlier schema or size may cost data
			kept = append(kept, u)
		default:
			back = append(back, u)
		}
	}
	switch {
	case back == nil:
		return nil, nil
	case obstacles != nil:
		return nil, []string{"The manifest doesn't go back, because the run has " + strings.Join(obstacles, ", ") +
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

// displaced returns the objects of the configuration that the run may delete before the manifest is ready.
func (o object) displaced(f plan.Facts) (all []update) {
	if !slices.ContainsFunc(*o.block, func(one object) bool { return one.displaces(f) }) {
		return nil
	}
	seen := map[kube.Ref]bool{}
	for _, one := range *o.block {
		seen[one.ref] = true
	}
	for _, fact := range f {
		list, _ := fact.(kube.Objects)
		for _, live := range list.All() {
			ours := live.Label(OwnerLabel) == o.owner && o.spans(namespaceOf(live)) && len(ownersOf(live)) == 0
			if ours && !seen[live.Ref()] && !slices.Contains(settingKinds, kindOf(live)) {
				all = append(all, update{object{ref: live.Ref()}, live})
				seen[live.Ref()] = true
			}
		}
	}
	slices.SortFunc(all, func(a, b update) int { return strings.Compare(a.ref.String(), b.ref.String()) })
	return all
}
