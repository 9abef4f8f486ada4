package kubernetes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// A reference can break at either end. references.go follows a change of its target, and this file a change of the
// object that has it.

// actionPort marks a back end of AWS's ingress controller that is an annotation, not a Service.
const actionPort = "use-annotation"

var referenceDangles = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "An object gets [a reference](kubernetes.md#references) to something that doesn't exist.",
	Unless: "Only in a job or a pod, or in place of an earlier reference. None in a Deployment, a StatefulSet or a " +
		"DaemonSet, whose rollout fails, or if cert-manager or a custom resource of the plan may create the target."}

// dangling returns the new references of an object or its successor that lead nowhere after the plan. The rollout of a
// workload finds them too, and goes back. Nothing else does, so other objects need consent if they stop working.
func (p prospect) dangling(old, next kube.Object) (effects []plan.Effect) {
	for _, r := range references {
		if !r.starts(next.Ref().Kind) {
			continue
		}
		before, after := r.links(old), r.links(next)
		for _, l := range after {
			fromTemplate := kindOf(next) == statefulKind && l.kind == claimKind
			if l.name == "" || fromTemplate || slices.ContainsFunc(before, l.sameTarget) || !p.absent(r, l) {
				continue
			}
			e := referenceDangles.On(next.Title(), fmt.Sprintf("it %s %s, which doesn't exist", r.verb, l.title()),
				"Correct the reference, or create that first.")
			replaces := slices.ContainsFunc(before, func(x link) bool {
				dropped := x.name != "" && x.kind == l.kind && !slices.ContainsFunc(after, x.sameTarget)
				return dropped || l.address != "" && (x.address == l.address || x.above(l.address))
			})
			switch {
			case p.mayAppear(l, next):
				e.Detail += " unless a controller creates it"
				e = e.Waived()
			case next.Ref().Kind.Group() == "apps", !replaces && podOf(next) == nil:
				e = e.Waived()
			}
			effects = append(effects, e)
		}
	}
	return distinct(effects)
}

var ownersAreMissing = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When:      "An applied object has only unknown UIDs in its `ownerReferences`, as in an export from another cluster.",
	Unchecked: "owners of kinds that the login can't list"}

// ownerless returns the deletion of an object that gets other owners, none of which exists. Exported objects often
// have the UIDs of another cluster.
func (p prospect) ownerless(t transition) []plan.Effect {
	owners := ownersOf(t.after)
	sameUID := func(a, b kube.Object) bool { return a.Text("uid") == b.Text("uid") }
	if len(owners) == 0 || slices.EqualFunc(owners, ownersOf(t.before), sameUID) {
		return nil
	}
	for _, owner := range owners {
		all, read := p.now(owner.Ref().Kind, namespaceOf(t.after))
		if !read || slices.ContainsFunc(all, func(o kube.Object) bool { return o.UID() == owner.Text("uid") }) {
			return nil
		}
	}
	return []plan.Effect{ownersAreMissing.On(t.after.Title(),
		"no owner with a UID from its ownerReferences exists, so the garbage collector deletes it",
		"Remove metadata.ownerReferences, or correct the UIDs.")}
}

// tokenAccount returns the ServiceAccount whose token a Secret is, "" for other objects.
func tokenAccount(o kube.Object) string {
	if kindOf(o) != secretKind || o.Text("type") != "kubernetes.io/service-account-token" {
		return ""
	}
	return o.Annotation("kubernetes.io/service-account.name")
}

var accountIsMissing = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "The ServiceAccount of an applied token Secret is missing, or has another UID."}

// strayToken returns the deletion of a token whose ServiceAccount is missing after the plan, or has another UID.
func (p prospect) strayToken(token kube.Object) []plan.Effect {
	name, uid := tokenAccount(token), token.Annotation("kubernetes.io/service-account.uid")
	if name == "" || name == "default" && uid == "" { // a new namespace gets that account by itself
		return nil
	}
	account := beside(token, accountKind, name)
	all, read := p.then(account.targetKind(), account.namespace)
	matches := func(o kube.Object) bool { return o.Name() == name && (uid == "" || uid == o.UID()) }
	if !read || slices.ContainsFunc(all, matches) {
		return nil
	}
	return []plan.Effect{accountIsMissing.On(token.Title(),
		account.title()+" is missing or has another UID, so Kubernetes deletes the token",
		"Declare the account, and omit the annotation kubernetes.io/service-account.uid.")}
}

func (l link) sameTarget(other link) bool {
	return l.kind == other.kind && l.namespace == other.namespace && l.name == other.name && l.part == other.part
}

// targetKind relies on all kinds that links name having the version v1.
func (l link) targetKind() kube.Kind {
	group, name, _ := strings.Cut(l.kind, "/")
	return kube.Kind{APIVersion: strings.TrimPrefix(group+"/v1", "/"), Name: name}
}

func (l link) title() string {
	whole := kube.Ref{Kind: l.targetKind(), Namespace: l.namespace, Name: l.name}.New().Title()
	if l.part == "" {
		return whole
	}
	return l.part + " of " + whole
}

// absent reports whether the target of a link is known to be missing after the plan.
func (p prospect) absent(r reference, l link) bool {
	known := slices.Contains(r.to, l.kind) || isWorkload(l.targetKind())
	if !known || l.part == port(actionPort) || strings.Contains(l.name, "/") {
		return false
	}
	all, read := p.then(l.targetKind(), cmp.Or(l.namespace, kube.Everywhere))
	return read && !slices.ContainsFunc(all, func(o kube.Object) bool {
		return p.holds(l, o) || o.Name() == l.name && o.Text("spec.type") == "ExternalName" // it has any port
	})
}

// mayAppear reports whether the plan may make a controller create the target of a link: cert-manager for an Ingress,
// or the operator of a custom resource that has its name, or begins it.
func (p prospect) mayAppear(l link, referrer kube.Object) bool {
	if l.kind == secretKind && strings.Contains(referrer.Part("metadata.annotations").JSON(), "cert-manager.io/") {
		return true
	}
	return slices.ContainsFunc(p.transitions(), func(t planned) bool {
		return isCustom(t.after.Ref().Kind) && t.after.Ref() != referrer.Ref() &&
			(strings.HasPrefix(l.name, t.after.Name()) || strings.Contains(t.after.JSON(), `"`+l.name+`"`))
	})
}

var rightsAreRevoked = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When:   "The ServiceAccount of a workload loses a binding to a role.",
	Unless: "None for workloads of this configuration."}

// revoked returns the workloads whose service account loses a binding. heirs are that binding or its successors.
func (p prospect) revoked(binding kube.Object, heirs []planned) (effects []plan.Effect) {
	if binding.Ref().Kind.Group() != rbacGroup {
		return nil
	}
	for _, l := range subjects(binding) {
		binds := func(o kube.Object) bool { return slices.ContainsFunc(subjects(o), l.sameTarget) }
		if l.kind != accountKind || slices.ContainsFunc(heirs, func(next planned) bool { return binds(next.after) }) {
			continue
		}
		others, _ := p.referrers(reference{from: bindingKinds}, namespaceOf(binding))
		if slices.ContainsFunc(providers.Filter(others, binds), func(o kube.Object) bool {
			return o.Part("roleRef").JSON() == binding.Part("roleRef").JSON() &&
				(namespaceOf(o) == "" || namespaceOf(o) == namespaceOf(binding))
		}) {
			continue
		}
		users, _ := p.referrers(reference{from: workloadKinds}, l.namespace)
		for _, o := range users {
			if cmp.Or(podOf(o).Text("spec.serviceAccountName"), "default") != l.name {
				continue
			}
			e := rightsAreRevoked.On(o.Title(),
				fmt.Sprintf("%s loses the rights of %s", l.title(), boundRole(binding)[0].title()),
				"Keep the binding, or add another one first.")
			if o.Label(OwnerLabel) == p.q.Name {
				e = e.Waived()
			}
			effects = append(effects, e)
		}
	}
	return distinct(effects)
}

var daemonSetLeavesNodes = plan.Rule{Kind: plan.Stops, Needs: plan.AllowInUse,
	When: "New constraints or fewer tolerations keep a DaemonSet from nodes where it runs, or the login can't list " +
		"the nodes.",
	Unless: "None if a node still admits its pods."}

// unscheduled returns the nodes that a DaemonSet leaves. Without any node, its rollout succeeds at once.
func (p prospect) unscheduled(old, next kube.Object) []plan.Effect {
	was, will := podOf(old), podOf(next)
	losesTolerations := was.Get("spec.tolerations") != nil && will.Get("spec.tolerations") == nil
	same := constraintsOf(was) == constraintsOf(will) && !losesTolerations
	if kindOf(next) != "apps/DaemonSet" || same {
		return nil
	}
	e := daemonSetLeavesNodes.On("the pods of "+old.Title(), "", "Check its nodeSelector, affinity and tolerations.")
	all, read := p.now(nodes, kube.Everywhere)
	left := providers.Filter(all, func(node kube.Object) bool { return Admits(node, was) && !Admits(node, will) })
	switch {
	case !read:
		e.Detail = "possibly, because the nodes can't be listed"
		e = p.unlisted(e, kube.Everywhere, nodes)
	case len(left) == 0:
		return nil
	case slices.ContainsFunc(all, func(node kube.Object) bool { return Admits(node, will) }):
		e.Detail = "on " + diag.Listed(providers.Map(left, kube.Object.Name), 5)
		e = e.Waived()
	default:
		e.Detail = "no node admits the new ones"
	}
	return []plan.Effect{e}
}
