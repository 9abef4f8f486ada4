package kubernetes

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps/kube"
)

// Each object records whether we made it or found it. The record is on the object, so it holds when the object moves
// to another block or ledger, and ends when somebody replaces the object. It isn't a part of the digest: objects of
// early releases have none, and need no change.
const (
	originAnnotation = Bookkeeping + "origin"
	originMade       = "made"
	originFound      = "found"
)

// toolMarks are the labels and annotations by which tools know their objects.
var toolMarks = []struct{ place, key, tool string }{
	{"annotations", "meta.helm.sh/release-name", "Helm"},
	{"annotations", "argocd.argoproj.io/tracking-id", "Argo CD"},
	{"labels", "argocd.argoproj.io/instance", "Argo CD"},
	{"labels", "kustomize.toolkit.fluxcd.io/name", "Flux"},
	{"labels", "kapp.k14s.io/app", "kapp"},
	{"labels", "applyset.kubernetes.io/part-of", "an ApplySet"},
	{"annotations", "config.k8s.io/owning-inventory", "kpt"},
}

// toolManagers are the field managers of tools that may set no mark.
var toolManagers = map[string]string{"helm": "Helm", "argocd-controller": "Argo CD", "Terraform": "Terraform",
	"HashiCorp": "Terraform"}

const managedByLabel = "app.kubernetes.io/managed-by"

// toolOf returns what else manages an object, "" for nothing. Marks that we have applied ourselves don't count: the
// output of helm template has some.
func toolOf(live kube.Object) string {
	mark := func(place, key string) string {
		if live.OurFields().Part("f:metadata.f:" + place)["f:"+key] != nil {
			return ""
		}
		value, _ := live.Part("metadata." + place)[key].(string)
		return value
	}
	for _, row := range toolMarks {
		if mark(row.place, row.key) != "" {
			return row.tool
		}
	}
	for _, owner := range live.Items("metadata.ownerReferences") {
		if owner["controller"] == true && live.OurFields().Get("f:metadata.f:ownerReferences") == nil {
			return "the " + owner.Text("kind") + " " + owner.Text("name")
		}
	}
	if live.Annotation(originAnnotation) == originMade { // the other signs may come from a policy or a single edit
		return ""
	}
	for _, m := range live.Items("metadata.managedFields") {
		if tool := toolManagers[m.Text("manager")]; tool != "" {
			return tool
		}
	}
	return mark("labels", managedByLabel)
}

// Foreign reports whether somebody else has made an object with our label, or manages it now. It is never deleted.
func Foreign(live kube.Object) bool {
	origin := live.Annotation(originAnnotation)
	return origin == originFound || toolOf(live) != "" || origin == "" && predatesUs(live)
}

// predatesUs reports whether another client wrote the spec of an object at its creation. Of the controllers of
// Kubernetes, one binds claims within that second.
func predatesUs(live kube.Object) bool {
	return slices.ContainsFunc(live.Items("metadata.managedFields"), func(m kube.Object) bool {
		other := m["manager"] != kube.Manager && m["manager"] != "kube-controller-manager" && m["subresource"] == nil
		first := m["time"] == live.Get("metadata.creationTimestamp")
		fromFile := m["manager"] == "kubectl-client-side-apply" // it has only the time of its last change
		return other && m.Get("fieldsV1.f:spec") != nil && (first || fromFile)
	})
}

var (
	objectIsAdopted = plan.Rule{Kind: plan.TakesOver,
		When: "A declared object exists already, and nothing else claims it."}
	objectIsTakenOver = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
		When: "A declared object exists already, and is managed by Helm, Argo CD, Flux, kapp, kpt, Terraform or a " +
			"controller, has the label `app.kubernetes.io/managed-by`, is a Secret whose values change, or would " +
			"become a part of an app or a job without coming from its export."}
)

// Takeover returns the effect of applying a declaration to an object that isn't ours. It needs consent if another
// tool manages the object, or if the caller has a reason.
func Takeover(live kube.Object, reason string) []plan.Effect {
	tool := toolOf(live)
	lost := tool != "" && live.Annotation(originAnnotation) == originMade
	if live == nil || live.Label(OwnerLabel) != "" && !lost {
		return nil
	}
	if tool != "" {
		reason = tool + " manages it"
	}
	const stays = "it stays when it is no longer declared"
	if reason == "" {
		return []plan.Effect{objectIsAdopted.On(live.Title(), stays, "")}
	}
	return []plan.Effect{objectIsTakenOver.On(live.Title(), reason+"; "+stays, "Use another name or namespace.")}
}

const declareSettings = "Declare the settings that must stay."

var appliedFieldIsDropped = plan.Rule{Kind: plan.Drops, Needs: plan.AllowDrops,
	When: "A takeover removes a field that `kubectl apply`, Helm, Argo CD or Flux has applied, and that the " +
		"configuration lacks."}

// Pruned returns the effects of taking over the fields of the tool that has applied an object so far.
// except has the paths of fields that stay.
func Pruned(d kube.DryRun, except ...string) (effects []plan.Effect) {
	if d.Unpruned == nil || d.Merged == nil {
		return nil
	}
	before, after := flatten(map[string]string{}, "", d.Unpruned), flatten(map[string]string{}, "", d.Merged)
	for _, path := range slices.Sorted(maps.Keys(before)) {
		if before[path] != after[path] && !slices.Contains(except, path) {
			effects = append(effects, appliedFieldIsDropped.On(path+" of "+d.Live.Title(),
				"the earlier tool has applied it, and the configuration lacks it", declareSettings))
		}
	}
	return effects
}

// Surprise says why an operation must not go on with takeovers that its plan didn't show, "" if there are none.
func Surprise(shown, now []plan.Effect) string {
	if more := plan.Unannounced(shown, now); len(more) > 0 {
		return more[0].Object + " belongs to somebody else, which the plan didn't say. Make a new plan to see why"
	}
	return ""
}

// WithOrigin adds the record of its origin to a stamped object that is about to be applied.
func WithOrigin(want, live kube.Object) kube.Object {
	origin := live.Annotation(originAnnotation)
	switch {
	case live == nil:
		origin = originMade
	case live.Label(OwnerLabel) == "" || Foreign(live):
		origin = originFound
	}
	if origin != "" {
		want.Make("metadata.annotations")[originAnnotation] = origin
	}
	return want
}

// ledgerAnnotation has the namespace of the ledger whose run last applied an object. Two configurations of one name
// have the same label, and with ledgers in different namespaces nothing else tells them apart.
const ledgerAnnotation = Bookkeeping + "ledger"

// WithLedger adds the record of a lane's ledger to a stamped object that is about to be applied.
func (cs *Clusters) WithLedger(want kube.Object, lane string) kube.Object {
	if c := cs.of(lane); c != nil {
		want.Make("metadata.annotations")[ledgerAnnotation] = c.Namespace
	}
	return want
}

var namesakeHasApplied = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
	When: "A changed object was last applied by a configuration of the same name with its ledger in another " +
		"namespace (annotation `clusterform.ledger`)."}

// Namesake returns the effect of changing an object that another configuration of this name has applied.
func (cs *Clusters) Namesake(live kube.Object) []plan.Effect {
	namespace := live.Annotation(ledgerAnnotation)
	if namespace == "" || live.Label(OwnerLabel) == "" ||
		slices.ContainsFunc(cs.sorted(), func(c *Cluster) bool { return c.Namespace == namespace }) {
		return nil
	}
	return []plan.Effect{namesakeHasApplied.On(live.Title(),
		"a configuration of the same name, with its ledger in the namespace "+namespace+", has applied it",
		"If they are two configurations, set another name in the clusterform block of this one.")}
}
