package kubernetes

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// This file finds the addresses of Ingresses and Services that a change opens, closes or leaves without a protection.

var ingresses = kube.Kind{APIVersion: "networking.k8s.io/v1", Name: "Ingress"}

func address(rule, path kube.Object) string {
	return "http://" + cmp.Or(rule.Text("host"), "*") + "/" + strings.Trim(path.Text("path"), "/")
}

// addresses returns the URLs in the rules of an Ingress.
func addresses(ingress kube.Object) (urls []string) {
	for _, rule := range ingress.Items("spec.rules") {
		for _, p := range rule.Items("http.paths") {
			urls = append(urls, address(rule, p))
		}
	}
	return providers.SortedSet(urls)
}

// served also has the address of the default back end.
func served(ingress kube.Object) []string {
	return providers.SortedSet(providers.Map(backends(ingress), func(l link) string { return l.address }))
}

// exposures returns the effects of serving addresses without some protections.
func exposures(urls, lost []string) (effects []plan.Effect) {
	for _, url := range urls {
		if len(lost) > 0 {
			effects = append(effects, plan.Effect{Kind: plan.Exposes, Object: url, Needs: plan.AllowAccess,
				Detail: "it loses " + strings.Join(lost, ", "),
				Remedy: "Declare the protections; an app has ingress_annotations and ingress_tls."})
		}
	}
	return effects
}

// Unserved returns the effects of a proxy taking over the addresses of an Ingress, whose annotations it ignores.
func Unserved(ingress kube.Object) []plan.Effect {
	effects := exposures(served(ingress), lostProtections(ingress, nil))
	for i := range effects {
		effects[i].Remedy = "Keep ingress = true, or check that the proxy protects the route as well as before."
	}
	return effects
}

// mayList is the remedy for objects that can't be listed.
func mayList(kinds, namespace string) string {
	return "Allow the login to list " + kinds + " in the namespace " + namespace + "."
}

type ingressChange struct{ before, after kube.Object }

// Effects implements plan.EffectFinder.
func (c ingressChange) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	kept := protections(c.after)
	effects := exposures(served(c.after), lostProtections(c.before, c.after))
	for _, url := range addresses(c.after) {
		if slices.Contains(addresses(c.before), url) {
			continue
		}
		e := plan.Effect{Kind: plan.Opens, Object: url,
			Detail: "the ingress controller serves it with " + cmp.Or(strings.Join(kept, ", "), "no known protection")}
		namespace := c.after.Ref().Namespace
		near, read := prospect{q, lane}.now(ingresses, namespace)
		far, readAll := prospect{q, lane}.now(ingresses, kube.Everywhere)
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
		if sameClass && o.Label(OwnerLabel) != owner && slices.Contains(addresses(o), url) {
			return o
		}
	}
	return nil
}

// access returns the effects of deleting an Ingress whose addresses stay.
func (d deletion) access(p prospect) (effects []plan.Effect) {
	if kindOf(d.live) != ingressKind || p.q.Destroy || p.q.Rollback {
		return nil
	}
	for _, next := range d.clusters.of(p.lane).declaredOf(ingressKind) {
		all, _ := p.now(ingresses, namespaceOf(next)) // without it, more counts as lost
		inLive := lostProtections(d.live, withRef(all, next.Ref()))
		lost := providers.Filter(lostProtections(d.live, next), func(name string) bool {
			return slices.Contains(inLive, name)
		})
		shared := providers.Filter(served(next), func(url string) bool { return slices.Contains(served(d.live), url) })
		effects = append(effects, exposures(shared, lost)...)
	}
	return effects
}

// entrances names the ways in which clients outside the cluster reach a Service.
func entrances(service kube.Object) (all []string) {
	switch service.Text("spec.type") {
	case loadBalancer:
		all = []string{"the load balancer", "the node ports"}
	case "NodePort":
		all = []string{"the node ports"}
	}
	return append(all, texts(service.Get("spec.externalIPs"))...)
}

// serviceChange returns the effects of applying a Service. Another type needs no consent, like a new route.
func serviceChange(before, after kube.Object) []plan.Effect {
	effects := exposedBalancer(after, lostByBalancer(before, after))
	add := func(kind plan.EffectKind, with, without kube.Object) {
		for _, name := range entrances(with) {
			if !slices.Contains(entrances(without), name) {
				effects = append(effects, plan.Effect{Kind: kind, Object: name + " of " + after.Title()})
			}
		}
	}
	add(plan.Closes, before, after)
	add(plan.Opens, after, before)
	return effects
}

func exposedBalancer(service kube.Object, lost []string) []plan.Effect {
	if len(lost) == 0 {
		return nil
	}
	return []plan.Effect{{Kind: plan.Exposes, Object: "the load balancer of " + service.Title(),
		Needs: plan.AllowAccess, Detail: "it loses " + strings.Join(lost, ", "),
		Remedy: "Declare the protections. An app has service_annotations; for networks, use " +
			rangesAnnotation + "."}}
}
