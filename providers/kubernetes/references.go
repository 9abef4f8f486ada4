package kubernetes

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// Objects refer to each other by names, labels, ports and keys, and the server checks none of them. This file finds
// the references that hold now, and won't after the plan. links.go reads them from each kind.

// reference is a way in which objects refer to others.
type reference struct {
	from []kube.Kind
	// to are the kinds that they may refer to, as group/kind. podKind stands for all workloads.
	to    []string
	links func(kube.Object) []link
	verb  string
	// follows says that the reference serves its target: nothing is lost if the target ends without a successor.
	follows bool
	// privileged says that the role edit can't list the referring objects, and far that they may be in any namespace.
	// Such objects count only if the login can list them.
	privileged, far bool
}

// starts reports whether objects of a kind have the reference.
func (r reference) starts(kind kube.Kind) bool {
	return slices.ContainsFunc(r.from, func(k kube.Kind) bool { return k.InGroup() == kind.InGroup() })
}

const (
	secretKind  = "/Secret"
	configKind  = "/ConfigMap"
	accountKind = "/ServiceAccount"
	rbacGroup   = "rbac.authorization.k8s.io"
)

func kinds(apiVersion string, names ...string) []kube.Kind {
	return providers.Map(names, func(name string) kube.Kind { return kube.Kind{APIVersion: apiVersion, Name: name} })
}

var bindingKinds = kinds(rbacGroup+"/v1", "RoleBinding", "ClusterRoleBinding")

// references follows the API reference of Kubernetes 1.31, and those of the Gateway API and OpenShift.
var references = []reference{
	{from: []kube.Kind{ingresses}, to: []string{serviceKind}, links: backends, verb: "leads to"},
	{from: []kube.Kind{ingresses}, to: []string{secretKind, ingressClassKind}, links: ingressSettings, verb: "uses"},
	{from: []kube.Kind{Routes}, to: []string{serviceKind}, links: backends, verb: "leads to", privileged: true},
	{from: []kube.Kind{Routes}, to: []string{secretKind}, links: ingressSettings, verb: "uses", privileged: true},
	{from: kinds("gateway.networking.k8s.io/v1", "HTTPRoute", "GRPCRoute"), to: []string{serviceKind},
		links: routeBackends, verb: "leads to", privileged: true, far: true},
	{from: []kube.Kind{services}, to: []string{podKind}, links: endpoints, verb: "leads to"},
	{from: workloadKinds, links: podSettings, verb: "uses",
		to: []string{secretKind, configKind, accountKind, claimKind, priorityKind}},
	{from: kinds("apps/v1", "StatefulSet"), to: []string{serviceKind, claimKind}, links: setSettings, verb: "uses"},
	{from: kinds("v1", "ServiceAccount"), to: []string{secretKind}, links: accountSecrets, verb: "uses"},
	{from: []kube.Kind{autoscalers}, to: []string{podKind}, links: scaleTarget,
		verb: "scales", follows: true},
	{from: kinds("policy/v1", "PodDisruptionBudget"), to: []string{podKind}, links: budgetPods, verb: "protects",
		follows: true},
	{from: []kube.Kind{policies}, to: []string{podKind}, links: peers, verb: "admits", follows: true, far: true},
	{from: []kube.Kind{policies}, to: []string{namespaceKind}, links: peerNamespaces, verb: "admits", follows: true},
	{from: kinds("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "MutatingWebhookConfiguration"),
		to: []string{serviceKind}, links: webhooks, verb: "calls", privileged: true, far: true},
	{from: kinds("apiregistration.k8s.io/v1", "APIService"), to: []string{serviceKind}, links: apiServer,
		verb: "calls", privileged: true, far: true},
	{from: bindingKinds, to: []string{rbacGroup + "/Role", rbacGroup + "/ClusterRole"}, links: boundRole,
		verb: "grants", privileged: true},
	{from: bindingKinds, to: []string{accountKind}, links: subjects, verb: "gives its rights to", follows: true,
		privileged: true, far: true},
}

// link is one reference of an object.
type link struct {
	kind      string // as group/kind; podKind with a selector
	namespace string // "" for any
	// It has a name, or a selector of pods and optionally one of their namespaces.
	name                 string
	selector, namespaces kube.Object
	part                 string // one of partsOf its target, "" for the whole
	address              string // that it serves, if any
}

// partsOf names the ports and keys of an object that links can refer to.
func partsOf(o kube.Object) (parts []string) {
	if kindOf(o) == serviceKind {
		for _, p := range o.Items("spec.ports") {
			parts = append(parts, port(p["name"]), port(p["port"]))
		}
	}
	for _, c := range containers(podOf(o)) {
		for _, p := range c.Items("ports") {
			parts = append(parts, port(p["name"]), port(p["containerPort"]))
		}
	}
	for _, data := range []string{"data", "binaryData"} {
		for name := range o.Part(data) {
			parts = append(parts, key(name))
		}
	}
	return slices.DeleteFunc(providers.SortedSet(parts), func(part string) bool { return part == "" })
}

// holds reports whether a link leads to an object.
func (p prospect) holds(l link, o kube.Object) bool {
	if l.kind == namespaceKind {
		return o.Matches(l.namespaces)
	}
	return l.leadsTo(o) && (l.namespaces == nil || p.namespace(namespaceOf(o)).Matches(l.namespaces))
}

// leadsTo is prospect.holds without the labels of namespaces.
func (l link) leadsTo(o kube.Object) bool {
	found := l.kind == kindOf(o) && l.name == o.Name()
	if l.selector != nil {
		found = podOf(o) != nil && podOf(o).Matches(l.selector)
	}
	return found && (l.namespace == "" || l.namespace == namespaceOf(o)) &&
		(l.part == "" || slices.Contains(partsOf(o), l.part))
}

// namespace returns a namespace with its labels. The server gives each one a label with its name.
func (p prospect) namespace(name string) kube.Object {
	kind := kube.Kind{APIVersion: "v1", Name: "Namespace"}
	all, _ := p.then(kind, kube.Everywhere)
	o, found := providers.First(all, func(o kube.Object) bool { return o.Name() == name })
	if !found {
		o = kube.Ref{Kind: kind, Name: name}.New()
		o.Make("metadata.labels")["kubernetes.io/metadata.name"] = name
	}
	return o
}

var (
	referenceBreaks = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
		When: "[A reference](kubernetes.md#references) holds now and won't afterwards, and the " +
			"referring object stays; or the login can't list a kind that may refer to the changed object.",
		Unchecked: "Routes, bindings, webhooks, APIServices, routes of the Gateway API and other namespaces, if the " +
			"login can't list them"}
	addressLosesTarget = plan.Rule{Kind: plan.Closes, Needs: plan.AllowInUse,
		When: "An Ingress or a route stays, and the Service or port behind one of its addresses goes."}
)

// broken returns the effects of the references to an object that no longer hold after the plan. heirs are the object
// itself or its successors.
func (p prospect) broken(t transition, heirs []planned) (effects []plan.Effect) {
	target := kindOf(t.before)
	if podOf(t.before) != nil {
		target = podKind
	}
	for _, r := range references {
		if !slices.Contains(r.to, target) || r.follows && len(heirs) == 0 {
			continue
		}
		referrers, unread := p.referrers(r, namespaceOf(t.before))
		if unread.Name != "" {
			e := referenceBreaks.On("unknown references to "+t.before.Title(),
				"possibly, because objects of the kind "+unread.Name+" can't be listed",
				mayList("the kind "+unread.Name, namespaceOf(t.before)))
			effects = append(effects, p.unlisted(e, namespaceOf(t.before), unread))
		}
		for _, o := range referrers {
			for _, l := range r.links(o) {
				if p.holds(l, t.before) && !p.survives(r, l, heirs) {
					effects = append(effects, r.effect(o, l, t.before))
				}
			}
		}
	}
	return distinct(effects)
}

// referrers returns the objects after the plan that may refer to one in a namespace, "" for one without. unread is a
// kind that the login should be able to list, and can't.
func (p prospect) referrers(r reference, namespace string) (all []kube.Object, unread kube.Kind) {
	scope := cmp.Or(namespace, kube.Everywhere)
	for _, kind := range r.from {
		near, read := p.then(kind, scope)
		if !read && !r.privileged && kind != replicationControllers && namespace != "" {
			unread = cmp.Or(unread, kind)
		}
		all = append(all, near...)
		if r.far {
			far, _ := p.then(kind, kube.Everywhere)
			all = append(all, far...)
		}
	}
	// An object that stays because we found it is still one that the user removes.
	released := providers.Filter(p.transitions(), func(t planned) bool { return t.stays })
	return slices.DeleteFunc(all, func(o kube.Object) bool {
		is := func(t planned) bool { return t.before.UID() == o.UID() }
		return redundant(o, p.then, scope) || slices.ContainsFunc(released, is)
	}), unread
}

// survives reports whether a link still leads somewhere. The pods of any workload can serve a selector.
func (p prospect) survives(r reference, l link, heirs []planned) bool {
	inherits := func(next planned) bool { return p.reaches(next.lane) && p.holds(l, next.after) }
	return slices.ContainsFunc(heirs, inherits) || l.selector != nil && !r.follows && p.served(l)
}

// served reports whether a selector has pods after the plan.
func (p prospect) served(l link) bool {
	all, _ := workloads(p.then, l.namespace)
	return slices.ContainsFunc(all, func(o kube.Object) bool { return p.holds(l, o) && o.Get("spec.replicas") != 0.0 })
}

func (r reference) effect(referrer kube.Object, l link, target kube.Object) plan.Effect {
	what := target.Title()
	if l.selector != nil {
		what = "the pods of " + what
	}
	if l.part != "" {
		what = l.part + " of " + what
	}
	remedy := "Keep what it refers to, or change that " + referrer.Text("kind") + " first."
	if l.address != "" {
		return addressLosesTarget.On(l.address, fmt.Sprintf("%s %s %s", referrer.Title(), r.verb, what), remedy)
	}
	return referenceBreaks.On(referrer.Title(), fmt.Sprintf("it %s %s", r.verb, what), remedy)
}

// distinct keeps the first of the effects with one name and one consent.
func distinct(effects []plan.Effect) []plan.Effect {
	seen := map[string]bool{}
	return providers.Filter(effects, func(e plan.Effect) bool {
		first := !seen[e.Name()+e.Needs]
		seen[e.Name()+e.Needs] = true
		return first
	})
}
