package kubernetes

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps/kube"
)

// This file finds the addresses of Ingresses that a change opens, closes or leaves without a protection.

var (
	ingresses = kube.Kind{APIVersion: "networking.k8s.io/v1", Name: "Ingress"}
	// Routes are the Ingresses of OpenShift. This package treats both kinds alike.
	Routes = kube.Kind{APIVersion: "route.openshift.io/v1", Name: "Route"}
)

func isIngress(o kube.Object) bool { return kindOf(o) == ingressKind || kindOf(o) == routeKind }

// rulesOf returns the rules of an Ingress, or their equivalent for a Route. A number in its targetPort is a port of the
// pods, not of the Service.
func rulesOf(o kube.Object) []kube.Object {
	if kindOf(o) != routeKind {
		return o.Items("spec.rules")
	}
	rule := kube.Object{"host": o.Text("spec.host")}
	for _, target := range append([]kube.Object{o.Part("spec.to")}, o.Items("spec.alternateBackends")...) {
		path := kube.Object{"path": o.Text("spec.path")}
		path.Set("backend.service.name", target.Text("name"))
		if name := o.Text("spec.port.targetPort"); name != "" {
			path.Set("backend.service.port.name", name)
		}
		rule.Add("http.paths", path)
	}
	return []kube.Object{rule}
}

func (c *Cluster) declaredIngresses() []kube.Object {
	return append(c.declaredOf(ingressKind), c.declaredOf(routeKind)...)
}

func address(rule, path kube.Object) string {
	return "http://" + cmp.Or(rule.Text("host"), "*") + "/" + strings.Trim(path.Text("path"), "/")
}

// addresses returns the URLs in the rules of an Ingress.
func addresses(ingress kube.Object) (urls []string) {
	for _, rule := range rulesOf(ingress) {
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
func exposures(rule plan.Rule, urls, lost []string) []plan.Effect {
	if len(lost) == 0 {
		return nil
	}
	return providers.Map(urls, func(url string) plan.Effect {
		return rule.On(url, "it loses "+strings.Join(lost, ", "),
			"Declare the protections; an app has ingress_annotations and ingress_tls.")
	})
}

// mayList is the remedy for objects that can't be listed.
func mayList(kinds, namespace string) string {
	return "Allow the login to list " + kinds + " in the namespace " + namespace + "."
}

const unlistedIngresses = "possibly, because other Ingresses can't be listed"

type ingressChange struct{ before, after kube.Object }

var (
	addressOpens = plan.Rule{Kind: plan.Opens,
		When: "An Ingress or a Route gets a new host or path."}
	addressCloses = plan.Rule{Kind: plan.Closes,
		When: "An Ingress or a Route loses a host or path."}
	addressIsTaken = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
		When: "An Ingress or a Route gets the host and path of somebody else's, or the login can't list the others " +
			"in its namespace.",
		Unchecked: "other namespaces, if the login can't list them"}
	ingressLosesProtection = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
		When: "An Ingress or a Route loses [a protection](kubernetes.md#protections), or its requests " +
			"go to one that lacks it: a successor, or a shorter path to the same Service.",
		Unchecked: "the values of annotations, except networks and switches"}
	gateIsBypassed = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
		When: "A new address lacks the login or networks of a shorter path on its host, or a new way to a Service " +
			"lacks those of all Ingresses that lead there, or the login can't list these."}
)

// Effects implements plan.Guard.
func (c ingressChange) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	p := prospect{q, lane}
	kept := protections(c.after)
	effects := exposures(ingressLosesProtection, served(c.after), lostProtections(c.before, c.after))
	for _, url := range addresses(c.after) {
		if slices.Contains(addresses(c.before), url) {
			continue
		}
		e := addressOpens.On(url,
			"the ingress controller serves it with "+cmp.Or(strings.Join(kept, ", "), "no known protection"), "")
		kind, namespace := c.after.Ref().Kind, c.after.Ref().Namespace
		near, read := p.now(kind, namespace)
		far, readAll := p.now(kind, kube.Everywhere)
		switch other := c.rival(slices.Concat(near, far), q.Name, url); {
		case other != nil:
			e = addressIsTaken.On(url, other.Title()+" has it too, and the ingress controller chooses between them",
				"Use another host or path.")
		case !read:
			e = addressIsTaken.On(url, unlistedIngresses, mayList("Ingresses", namespace))
			e = p.unlisted(e, namespace, kind)
		case !readAll: // many logins are limited to their namespace
			e.Detail += "; it is unknown whether another namespace has this address"
		}
		effects = append(effects, e)
		effects = append(effects, exposures(gateIsBypassed, []string{url}, c.bypassed(slices.Concat(near, far), url))...)
	}
	return distinct(slices.Concat(effects, c.rerouted(p), c.closed()))
}

// closed returns the addresses that the Ingress no longer has.
func (c ingressChange) closed() (effects []plan.Effect) {
	for _, url := range served(c.before) {
		if !slices.Contains(served(c.after), url) {
			effects = append(effects, addressCloses.On(url, "it leaves "+c.before.Title(), ""))
		}
	}
	return effects
}

// rerouted returns the new ways to a Service that lack the gates of all present ones, whether or not their address is
// new.
func (c ingressChange) rerouted(p prospect) (effects []plan.Effect) {
	for _, l := range backends(c.after) {
		leads := func(o kube.Object) bool {
			return slices.ContainsFunc(backends(o), func(x link) bool { return x.name == l.name })
		}
		if leads(c.before) {
			continue
		}
		all, read := p.now(c.after.Ref().Kind, l.namespace)
		ways := providers.Filter(all, leads)
		switch {
		case !read && c.before != nil:
			e := gateIsBypassed.On(l.address, unlistedIngresses, mayList("Ingresses", l.namespace))
			effects = append(effects, p.unlisted(e, l.namespace, c.after.Ref().Kind))
		case len(ways) > 0 && !slices.ContainsFunc(ways, func(o kube.Object) bool { return c.lacking(o) == nil }):
			effects = append(effects, exposures(gateIsBypassed, []string{l.address}, c.lacking(ways[0]))...)
		}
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
	if !isIngress(d.live) || p.q.Destroy || p.q.Rollback {
		return nil
	}
	for _, next := range d.clusters.of(p.lane).declaredIngresses() {
		all, _ := p.now(next.Ref().Kind, namespaceOf(next)) // without it, more counts as lost
		inLive := lostProtections(d.live, withRef(all, next.Ref()))
		lost := providers.Filter(lostProtections(d.live, next), func(name string) bool {
			return slices.Contains(inLive, name)
		})
		shared := providers.Filter(served(next), func(url string) bool { return slices.Contains(served(d.live), url) })
		effects = append(effects, exposures(ingressLosesProtection, shared, lost)...)
	}
	return effects
}

// unproxied returns the protections that requests lose if an Ingress goes, and proxies or another platform serve its
// hosts or its app. They ignore its annotations.
func (p prospect) unproxied(gone kube.Object) []plan.Effect {
	lost := lostProtections(gone, nil)
	if !isIngress(gone) || lost == nil || p.q.Destroy || p.successors(gone) != nil {
		return nil
	}
	change, _ := providers.First(p.transitions(), func(t planned) bool { return t.before.UID() == gone.UID() })
	routed := slices.ContainsFunc(app.Routes(p.q.Declared), func(r app.Routed) bool {
		return r.App == change.addr || sharesHost(gone, r)
	})
	if !routed && !change.replaced {
		return nil
	}
	return withoutIngress(gone, lost)
}

func sharesHost(ingress kube.Object, r app.Routed) bool {
	return slices.ContainsFunc(rulesOf(ingress), func(rule kube.Object) bool {
		return slices.Contains(r.Hosts, rule.Text("host"))
	})
}

var ingressIsBypassed = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "A proxy or another platform gets the host or the app of a protected Ingress, also in a `move`."}

func withoutIngress(ingress kube.Object, lost []string) []plan.Effect {
	effects := exposures(ingressIsBypassed, served(ingress), lost)
	for i := range effects {
		effects[i].Detail += " outside the Ingress"
		effects[i].Remedy = "Keep the Ingress alone, or check that the route is protected as well as before."
	}
	return effects
}

// secondSides finds the new apps that proxies serve under the host of a protected Ingress, as in a move.
func (cs *Clusters) secondSides(declared []*plan.Resource) plan.JointEffects {
	return func(q *plan.Inquiry) map[string][]plan.Effect {
		var guarded []kube.Object
		for _, c := range cs.sorted() {
			guarded = append(guarded, providers.Filter(c.declaredIngresses(), func(o kube.Object) bool {
				return gates(o) != nil
			})...)
		}
		if guarded == nil {
			return nil
		}
		created := map[string]bool{}
		for _, p := range q.Planned {
			created[p.Key()] = p.Change.Action == plan.Create
		}
		found := map[string][]plan.Effect{}
		for _, r := range app.Routes(declared) {
			for _, side := range providers.Filter(r.Resources, func(x *plan.Resource) bool { return created[x.Key()] }) {
				for _, o := range providers.Filter(guarded, func(o kube.Object) bool { return sharesHost(o, r) }) {
					found[side.Key()] = distinct(append(found[side.Key()], withoutIngress(o, gates(o))...))
				}
			}
		}
		return found
	}
}

// gates names the protections of an Ingress that decide who gets in.
func gates(ingress kube.Object) []string {
	return providers.Filter(protections(ingress), func(name string) bool {
		return name != "TLS" && !strings.HasSuffix(name, "ssl-redirect")
	})
}

// lacking returns the gates of another Ingress that the changed one lacks.
func (c ingressChange) lacking(o kube.Object) []string {
	return providers.Filter(gates(o), func(name string) bool { return !slices.Contains(gates(c.after), name) })
}

// bypassed returns what a new address lacks of the gates of a shorter path on its host.
func (c ingressChange) bypassed(all []kube.Object, url string) []string {
	var nearest link
	var above kube.Object
	for _, o := range all {
		for _, l := range backends(o) {
			if l.above(url) && len(l.address) > len(nearest.address) {
				nearest, above = l, o
			}
		}
	}
	return c.lacking(above)
}

// above reports whether a link has a shorter path on the host of an address.
func (l link) above(url string) bool {
	return l.address != url && strings.HasPrefix(url, strings.TrimSuffix(l.address, "/")+"/")
}
