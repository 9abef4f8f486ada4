package kubernetes

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// Ingresses and network policies refer to an app by its name, and other teams may have made or edited them. This file
// finds the addresses that a change opens, closes or leaves without a protection.

// addresses returns the URLs of an Ingress that lead to a Service, or with "" all of them.
func addresses(ingress kube.Object, service string) (urls []string) {
	if service != "" && ingress.Text("spec.defaultBackend.service.name") == service {
		urls = append(urls, "http://*/")
	}
	for _, rule := range ingress.Items("spec.rules") {
		for _, p := range rule.Items("http.paths") {
			if service == "" || p.Text("backend.service.name") == service {
				urls = append(urls, "http://"+cmp.Or(rule.Text("host"), "*")+"/"+strings.Trim(p.Text("path"), "/"))
			}
		}
	}
	return providers.SortedSet(urls)
}

// exposures returns the addresses of an Ingress that the next one serves without some of its protections.
func exposures(old, next kube.Object, lost []string) (effects []plan.Effect) {
	for _, url := range addresses(next, "") {
		if len(lost) > 0 && (old.Ref() == next.Ref() || slices.Contains(addresses(old, ""), url)) {
			effects = append(effects, plan.Effect{Kind: plan.Exposes, Object: url, Needs: plan.AllowAccess,
				Detail: "it loses " + strings.Join(lost, ", "),
				Remedy: "Declare the protections; an app has ingress_annotations and ingress_tls."})
		}
	}
	return effects
}

func networkingList(kind, namespace string) kube.List {
	return kube.List{Kind: kube.Kind{APIVersion: "networking.k8s.io/v1", Name: kind}, Namespace: namespace,
		Optional: true}
}

// networking lists the objects of a kind of that group. read is false if the login can't list them.
func networking(q *plan.Inquiry, lane, kind, namespace string) (objects []kube.Object, read bool) {
	list := networkingList(kind, namespace)
	f, _ := q.Facts(lane, list)
	found, asked := list.In(f)
	return found.All(), asked && !found.Unread
}

// mayList is the remedy for objects that can't be listed.
func mayList(kinds, namespace string) string {
	return "Allow the login to list " + kinds + " in the namespace " + namespace + "."
}

// Access returns the finders of the addresses that change when an object of an app is applied.
func Access(want kube.Object, d kube.DryRun) []plan.EffectFinder {
	if d.Merged != nil {
		want = d.Merged
	}
	if kindOf(want) != ingressKind {
		return nil
	}
	return []plan.EffectFinder{ingressChange{d.Live, want}}
}

type ingressChange struct{ before, after kube.Object }

// Effects implements plan.EffectFinder.
func (c ingressChange) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	kept := protections(c.after)
	effects := exposures(c.before, c.after, lostProtections(c.before, c.after))
	for _, url := range addresses(c.after, "") {
		if slices.Contains(addresses(c.before, ""), url) {
			continue
		}
		e := plan.Effect{Kind: plan.Opens, Object: url,
			Detail: "the ingress controller serves it with " + cmp.Or(strings.Join(kept, ", "), "no known protection")}
		namespace := c.after.Ref().Namespace
		near, read := networking(q, lane, "Ingress", namespace)
		far, readAll := networking(q, lane, "Ingress", kube.Everywhere)
		switch other := c.rival(slices.Concat(near, far), q.Name, url); {
		case other != nil:
			e = plan.Effect{Kind: plan.TakesOver, Object: url, Needs: plan.AllowTakeover,
				Detail: other.Title() + " has it too, and the ingress controller chooses between them",
				Remedy: "Use another host or path."}
		case !read:
			e = plan.Effect{Kind: plan.TakesOver, Object: url, Needs: plan.AllowTakeover,
				Detail: "possibly, because other Ingresses can't be listed", Remedy: mayList("Ingresses", namespace)}
		case !readAll: // many logins are limited to their namespace
			e.Detail += "; it is unknown whether another namespace has this address"
		}
		effects = append(effects, e)
	}
	return effects
}

// rival returns somebody else's Ingress with an address, nil for none.
func (c ingressChange) rival(all []kube.Object, owner, url string) kube.Object {
	class := c.after.Text("spec.ingressClassName")
	for _, o := range all {
		sameClass := class == "" || cmp.Or(o.Text("spec.ingressClassName"), class) == class
		if sameClass && o.Label(OwnerLabel) != owner && slices.Contains(addresses(o, ""), url) {
			return o
		}
	}
	return nil
}

// access returns the effects of deleting an Ingress whose addresses stay, or a Service that an Ingress leads to.
func (d deletion) access(s surroundings) (effects []plan.Effect) {
	c := d.clusters.of(s.lane)
	switch kind := kindOf(d.live); {
	case kind == ingressKind && !s.q.Destroy && !s.q.Rollback:
		for _, next := range c.declaredOf(ingressKind) {
			all, _ := networking(s.q, s.lane, "Ingress", next.Ref().Namespace) // without it, more counts as lost
			inLive := lostProtections(d.live, withRef(all, next.Ref()))
			lost := providers.Filter(lostProtections(d.live, next), func(name string) bool {
				return slices.Contains(inLive, name)
			})
			effects = append(effects, exposures(d.live, next, lost)...)
		}
	case kind == serviceKind:
		all, read := networking(s.q, s.lane, "Ingress", d.live.Ref().Namespace)
		if !read {
			return []plan.Effect{{Kind: plan.Closes, Object: "the addresses of " + d.live.Title(),
				Detail: "possibly, because Ingresses can't be listed",
				Needs:  plan.AllowInUse, Remedy: mayList("Ingresses", d.live.Ref().Namespace)}}
		}
		for _, live := range all {
			next := live
			if live.Label(OwnerLabel) == s.q.Name {
				next = c.declarationOf(live)
			}
			if s.ended(s.root(live).UID()) {
				continue
			}
			for _, url := range addresses(next, d.live.Name()) {
				effects = append(effects, plan.Effect{Kind: plan.Closes, Object: url, Needs: plan.AllowInUse,
					Detail: live.Title() + " leads to " + d.live.Title(), Remedy: "Change that Ingress first."})
			}
		}
	}
	return effects
}

// Isolation returns the finder of the network policies that protect the pods of a workload, but not those of the one
// that replaces it.
func (cs *Clusters) Isolation(old kube.Ref, next kube.Object) plan.EffectFinder {
	return isolation{cs, old, next}
}

type isolation struct {
	clusters *Clusters
	old      kube.Ref
	next     kube.Object
}

// Effects implements plan.EffectFinder. Policies only add allowed traffic, so any one isolates a pod.
func (i isolation) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	live, _ := networking(q, lane, "NetworkPolicy", i.next.Ref().Namespace) // without it, none protects them
	after := slices.Concat(live, i.clusters.of(lane).declaredOf(policyKind))
	if slices.ContainsFunc(after, func(policy kube.Object) bool { return isolates(policy, i.next) }) {
		return nil
	}
	old := surroundings{q: q, lane: lane}.whole(i.old.Kind.APIVersion, i.old.Kind.Name, i.old.Namespace)[i.old.Name]
	e := plan.Effect{Kind: plan.Exposes, Object: "the pods of " + i.next.Title(), Needs: plan.AllowAccess}
	before, read := networking(q, lane, "NetworkPolicy", i.old.Namespace)
	if !read {
		e.Detail = "possibly, because network policies can't be listed"
		e.Remedy = mayList("NetworkPolicies", i.old.Namespace)
		return []plan.Effect{e}
	}
	for _, policy := range before {
		if isolates(policy, old) {
			e.Detail = policy.Title() + " selects only those of " + old.Title()
			e.Remedy = "First add a policy for the new name and namespace."
			return []plan.Effect{e}
		}
	}
	return nil
}

// isolates reports whether a network policy limits the connections to the pods of a workload.
func isolates(policy, workload kube.Object) bool {
	types, _ := policy.Get("spec.policyTypes").([]any)
	return (len(types) == 0 || slices.Contains(types, any("Ingress"))) &&
		policy.Ref().Namespace == workload.Ref().Namespace &&
		workload.Part("spec.template").Matches(policy.Part("spec.podSelector"))
}
