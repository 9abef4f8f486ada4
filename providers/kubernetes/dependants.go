package kubernetes

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// This file finds what a change costs although no object loses one that it refers to.

var serviceLosesPods = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "A Service leads to pods now, and to none with its new selector or ports."}

// misled returns the effect of a Service that leads to pods now, and to none with its new selector or ports.
// A pod needn't declare a port that the Service has by its number, so a number counts only in place of a declared one.
func (p prospect) misled(t transition) []plan.Effect {
	before := endpoints(t.before)
	after := endpoints(t.after)
	dropped := providers.Filter(before, func(l link) bool { return !slices.ContainsFunc(after, l.sameTarget) })
	for _, l := range after {
		named := slices.ContainsFunc(t.after.Items("spec.ports"), func(x kube.Object) bool {
			return x.Text("targetPort") != "" && port(x["targetPort"]) == l.part
		})
		same := func(old link) bool { return old.part == l.part && old.selector.JSON() == l.selector.JSON() }
		if before == nil || l.part != "" && !named && len(dropped) == 0 || slices.ContainsFunc(before, same) {
			continue
		}
		now, read := workloads(p.now, l.namespace)
		former := before[0]
		if l.part != "" && !named {
			former = dropped[0]
		}
		led := slices.ContainsFunc(now, func(o kube.Object) bool { return p.holds(former, o) })
		if (led || !read) && !p.served(l) {
			e := serviceLosesPods.On(t.before.Title(), "no known pod has its new labels and ports",
				"Check its selector and targetPort.")
			return []plan.Effect{p.unlisted(e, l.namespace, workloadKinds...)}
		}
	}
	return nil
}

var serviceLosesSelector = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "A Service loses the selector of its pods, doesn't become an `ExternalName`, and the plan applies no " +
		"Endpoints or EndpointSlice for it."}

// detached returns the effect of a Service that loses the selector of its pods, unless the plan gives it other targets.
func (p prospect) detached(t transition) []plan.Effect {
	if endpoints(t.before) == nil || endpoints(t.after) != nil || t.after.Text("spec.type") == "ExternalName" {
		return nil
	}
	supplies := func(next planned) bool {
		service := next.after.Label("kubernetes.io/service-name") // of an EndpointSlice
		if kindOf(next.after) == endpointsKind {
			service = next.after.Name()
		}
		return service == t.after.Name() && namespaceOf(next.after) == namespaceOf(t.after) && p.reaches(next.lane)
	}
	running, read := workloads(p.now, namespaceOf(t.before))
	led := slices.ContainsFunc(running, func(o kube.Object) bool { return p.leadsTo(t.before, o) })
	if read && !led || slices.ContainsFunc(p.transitions(), supplies) {
		return nil
	}
	e := serviceLosesSelector.On(t.before.Title(), "without a selector, it no longer follows its pods",
		"Keep the selector, or declare an EndpointSlice for the Service.")
	return []plan.Effect{p.unlisted(e, namespaceOf(t.before), workloadKinds...)}
}

var endpointsAreOverwritten = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowInUse,
	When:      "A Service gets a selector while its Endpoints have addresses other than pods.",
	Unchecked: "Endpoints that the login can't list"}

// overwrittenEndpoints returns the addresses that somebody has written for a Service which now gets a selector.
func (p prospect) overwrittenEndpoints(t transition) (effects []plan.Effect) {
	if endpoints(t.before) != nil || endpoints(t.after) == nil {
		return nil
	}
	all, _ := p.then(kube.Kind{APIVersion: "v1", Name: "Endpoints"}, namespaceOf(t.after))
	written, _ := providers.First(all, func(o kube.Object) bool { return o.Name() == t.after.Name() })
	for _, subset := range written.Items("subsets") {
		for _, target := range subset.Items("addresses") {
			if target.Text("targetRef.kind") != "Pod" {
				effects = append(effects, endpointsAreOverwritten.On(
					"the address "+target.Text("ip")+" of "+written.Title(),
					"Kubernetes overwrites the Endpoints of a Service with a selector",
					"Remove the selector, or use another Service for the pods."))
			}
		}
	}
	return distinct(effects)
}

var addedKeyIsDeleted = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "A deleted Secret or ConfigMap has keys that others have added."}

// addedKeys returns the effects of deleting a Secret or a ConfigMap with keys that only others have set.
func addedKeys(o kube.Object) (effects []plan.Effect) {
	if kindOf(o) != secretKind && kindOf(o) != configKind || o.Text("type") == "kubernetes.io/service-account-token" {
		return nil
	}
	for _, data := range []string{"data", "binaryData"} {
		for _, name := range slices.Sorted(maps.Keys(o.Part(data))) {
			var managers []string
			for _, entry := range o.Items("metadata.managedFields") {
				if _, has := entry.Part("fieldsV1.f:" + data)["f:"+name]; has {
					managers = append(managers, entry.Text("manager"))
				}
			}
			if managers != nil && !slices.Contains(managers, kube.Manager) {
				effects = append(effects, addedKeyIsDeleted.On(key(name)+" of "+o.Title(), managers[0]+" has set it",
					"Copy the value first."))
			}
		}
	}
	return effects
}

var fieldIsPruned = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "The schema of a definition loses a field that its objects have, also by the removal of " +
		"`x-kubernetes-preserve-unknown-fields` or by a new storage version without a webhook, or the login can't " +
		"list the objects.",
	Unchecked: "fields in `status`"}

// pruned returns the effects of a definition whose new schema makes the server drop fields of its objects.
func (p prospect) pruned(t transition) (effects []plan.Effect) {
	const schema = "schema.openAPIV3Schema"
	for _, old := range t.before.Items("spec.versions") {
		for _, next := range t.after.Items("spec.versions") {
			// Without a webhook, an object moves to a new storage version with its fields as they are.
			stores := old["name"] == next["name"] ||
				next["storage"] == true && t.after.Text("spec.conversion.strategy") != "Webhook"
			if !stores || old["storage"] != true || old.Part(schema).JSON() == next.Part(schema).JSON() {
				continue
			}
			kind := kube.Kind{APIVersion: t.before.Text("spec.group") + "/" + old.Text("name"),
				Name: t.before.Text("spec.names.kind")}
			const remedy = "Keep the field in the schema, or remove it from the objects first."
			objects, read := p.then(kind, kube.Everywhere)
			if !read {
				e := fieldIsPruned.On("unknown fields of the kind "+kind.Name, "possibly, because it can't be listed",
					remedy)
				return []plan.Effect{p.unlisted(e, kube.Everywhere, kind)}
			}
			for _, o := range objects {
				for _, field := range prunedFields(o, next.Part(schema)) {
					object := fmt.Sprintf("the field %s of %s", field, o.Title())
					effects = append(effects, fieldIsPruned.On(object, "the new schema lacks it", remedy))
				}
			}
		}
	}
	return distinct(effects)
}

// servedKind returns a version of its kind that a definition serves. The storage version needs no conversion, so it
// comes first.
func servedKind(definition kube.Object) (kind kube.Kind, served bool) {
	for _, version := range definition.Items("spec.versions") {
		if version["served"] == true && (!served || version["storage"] == true) {
			kind = kube.Kind{APIVersion: definition.Text("spec.group") + "/" + version.Text("name"),
				Name: definition.Text("spec.names.kind")}
			served = true
		}
	}
	return kind, served
}

var kindIsUnserved = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "A definition loses its last served version, so its objects stay stored but unreadable."}

// unserved returns the objects that nobody can read once their definition serves no version.
func (p prospect) unserved(t transition) (effects []plan.Effect) {
	kind, was := servedKind(t.before)
	if _, will := servedKind(t.after); will || !was {
		return nil
	}
	e := kindIsUnserved.On("unknown objects of the kind "+kind.Name,
		"the definition no longer serves any version, so clients can't read or delete its objects",
		"Keep served: true in one version, or delete the objects in an earlier run.")
	objects, read := p.now(kind, kube.Everywhere) // the definition may change before the plan deletes them
	if !read {
		return []plan.Effect{p.unlisted(e, kube.Everywhere, kind)}
	}
	for _, o := range objects {
		e.Object = o.Title()
		effects = append(effects, e)
	}
	return effects
}

// resourceFields need no schema, in an object and in an embedded resource.
var resourceFields = []string{"apiVersion", "kind", "metadata"}

// prunedFields returns the paths that an object loses under a schema, except its status, which a controller rewrites.
func prunedFields(o, schema kube.Object) []string {
	content := maps.Clone(o)
	maps.DeleteFunc(content, func(name string, _ any) bool {
		return name == "status" || slices.Contains(resourceFields, name)
	})
	return unknownFields(content, schema, "")
}

// unknownFields returns the paths in a value that a structural schema doesn't keep.
func unknownFields(value any, schema kube.Object, path string) (paths []string) {
	if schema == nil {
		return nil
	}
	items, _ := value.([]any)
	for _, item := range items {
		paths = append(paths, unknownFields(item, schema.Part("items"), path)...)
	}
	fields := kube.AsObject(value)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if schema["x-kubernetes-embedded-resource"] == true && slices.Contains(resourceFields, name) {
			continue
		}
		inner := strings.TrimPrefix(path+"."+name, ".")
		property := kube.AsObject(schema.Part("properties")[name])
		if property == nil {
			property = schema.Part("additionalProperties")
		}
		keeps := schema["x-kubernetes-preserve-unknown-fields"] == true || schema["additionalProperties"] == true
		if property == nil && !keeps {
			paths = append(paths, inner)
		}
		paths = append(paths, unknownFields(fields[name], property, inner)...)
	}
	return paths
}

// uncovered returns the protections that requests lose if an Ingress goes, and a shorter path of another one leads
// them to the same Service.
func (p prospect) uncovered(gone kube.Object) (effects []plan.Effect) {
	others, _ := p.then(gone.Ref().Kind, namespaceOf(gone))
	for _, other := range others {
		if !catches(other, gone) {
			continue
		}
		heir := maps.Clone(gone)
		heir["metadata"] = other["metadata"]
		for _, e := range (ingressChange{gone, heir}).Effects(p.q, p.lane) {
			if e.Needs == plan.AllowAccess {
				e.Detail += "; " + other.Title() + " gets its requests"
				effects = append(effects, e)
			}
		}
	}
	return effects
}

// catches reports whether an Ingress has a shorter path for the host and Service of another.
func catches(wide, narrow kube.Object) bool {
	return slices.ContainsFunc(backends(narrow), func(n link) bool {
		return slices.ContainsFunc(backends(wide), func(w link) bool {
			return w.name == n.name && w.above(n.address)
		})
	})
}
