package kubernetes

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// A pod that no network policy selects has all traffic. Otherwise it has what any of its policies grants. This file
// compares that before and after a change of the pod's labels or of a policy.

var policies = kube.Kind{APIVersion: "networking.k8s.io/v1", Name: "NetworkPolicy"}

// direction has the names of the fields for incoming or outgoing traffic.
type direction struct{ policyType, rules, peers, adjective string }

var (
	incoming   = direction{"Ingress", "spec.ingress", "from", "incoming"}
	directions = []direction{incoming, {"Egress", "spec.egress", "to", "outgoing"}}
)

// grant admits traffic. A nil peer or port stands for all.
type grant struct{ peer, port kube.Object }

func (d direction) grants(policy kube.Object) (all []grant) {
	orAll := func(items []kube.Object) []kube.Object {
		if len(items) == 0 {
			return []kube.Object{nil}
		}
		return items
	}
	for _, rule := range policy.Items(d.rules) {
		for _, peer := range orAll(rule.Items(d.peers)) {
			for _, port := range orAll(rule.Items("ports")) {
				all = append(all, grant{peer, port})
			}
		}
	}
	return all
}

// limits reports whether a policy applies to this traffic of a workload.
func (d direction) limits(policy, workload kube.Object) bool {
	types, _ := policy.Get("spec.policyTypes").([]any)
	byDefault := len(types) == 0 && (d.policyType == "Ingress" || len(policy.Items(d.rules)) > 0)
	return (byDefault || slices.Contains(types, any(d.policyType))) && selects(policy, workload)
}

func selects(policy, workload kube.Object) bool {
	return namespaceOf(policy) == namespaceOf(workload) && podOf(workload).Matches(policy.Part("spec.podSelector"))
}

// traffic is what policies admit for a workload in one direction.
type traffic struct {
	policies []string // titles
	grants   []grant
}

func (d direction) traffic(all []kube.Object, workload kube.Object) (t traffic) {
	for _, policy := range all {
		if d.limits(policy, workload) {
			t.policies = append(t.policies, policy.Title())
			t.grants = append(t.grants, d.grants(policy)...)
		}
	}
	if t.policies == nil {
		t.grants = []grant{{}}
	}
	return t
}

// exceeds reports whether it may admit something that other traffic doesn't.
func (t traffic) exceeds(other traffic) bool {
	return slices.ContainsFunc(t.grants, func(g grant) bool {
		return !slices.ContainsFunc(other.grants, func(outer grant) bool {
			return coversPeer(outer.peer, g.peer) && coversPort(outer.port, g.port)
		})
	})
}

func coversPeer(outer, inner kube.Object) bool {
	switch {
	case outer == nil || inner == nil:
		return outer == nil
	case outer["ipBlock"] != nil || inner["ipBlock"] != nil:
		return outer["ipBlock"] != nil && inner["ipBlock"] != nil &&
			covers([]string{outer.Text("ipBlock.cidr")}, []string{inner.Text("ipBlock.cidr")}) &&
			covers(texts(inner.Get("ipBlock.except")), texts(outer.Get("ipBlock.except")))
	}
	allNamespaces := outer["namespaceSelector"] != nil && len(outer.Part("namespaceSelector")) == 0
	sameScope := (outer["namespaceSelector"] == nil) == (inner["namespaceSelector"] == nil)
	// A selector with more conditions selects less.
	return (sameScope || allNamespaces) && contains(inner, outer)
}

func coversPort(outer, inner kube.Object) bool {
	switch {
	case outer == nil || inner == nil:
		return outer == nil
	case cmp.Or(outer.Text("protocol"), "TCP") != cmp.Or(inner.Text("protocol"), "TCP"):
		return false
	case outer["port"] == nil:
		return true
	case outer.Int("port") == 0 || inner.Int("port") == 0: // a name
		return outer["port"] == inner["port"]
	}
	last := func(p kube.Object) int { return max(p.Int("port"), p.Int("endPort")) }
	return outer.Int("port") <= inner.Int("port") && last(inner) <= last(outer)
}

var (
	podsGetTraffic = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
		When: "Pods get more traffic, in or out, because their labels or namespace change, or because a " +
			"NetworkPolicy is created, changed or removed, if only during a rollout; or the login can't list the " +
			"policies or workloads."}
	podsLoseTraffic = plan.Rule{Kind: plan.Closes, Needs: plan.AllowInUse,
		When: "Running pods lose traffic, in or out, because their labels or namespace change, or because a " +
			"NetworkPolicy is created, changed or removed, if only during a rollout."}
)

// isolation returns the effects of a transition on the traffic of pods. heirs are the object itself or its successors.
func (p prospect) isolation(t transition, heirs []planned) (effects []plan.Effect) {
	if kindOf(t.before) == policyKind {
		return p.policyChange(t)
	}
	for _, next := range heirs {
		if podOf(t.before) != nil {
			effects = append(effects, p.relabelling(t.before, next)...)
		}
	}
	return effects
}

// policyChange returns the workloads that get more or less traffic when a policy is created, changed or deleted.
func (p prospect) policyChange(t transition) (effects []plan.Effect) {
	policy := t.before
	if policy == nil {
		policy = t.after
	}
	namespace := namespaceOf(policy)
	before, readPolicies := p.now(policies, namespace)
	after, _ := p.then(policies, namespace)
	running, readPods := workloads(p.now, namespace)
	if !readPolicies || !readPods {
		e := podsGetTraffic.On("the pods of "+policy.Title(), "possibly, because they or their policies can't be listed",
			mayList("NetworkPolicies and workloads", namespace))
		return []plan.Effect{p.unlisted(e, namespace, append([]kube.Kind{policies}, workloadKinds...)...)}
	}
	remaining, _ := workloads(p.then, namespace)
	changed := func(old, next kube.Object) []plan.Effect {
		return append(exposedPods(before, after, old, next), isolatedPods(before, after, old, next)...)
	}
	for _, old := range running {
		var found []plan.Effect
		if next := withRef(remaining, old.Ref()); next != nil && (selects(t.before, old) || selects(t.after, next)) {
			found = changed(old, next)
		}
		// An update takes effect at once, while a deletion waits until the old pods are gone.
		if found == nil && t.after != nil && selects(t.before, old) && !selects(t.after, old) {
			found = providers.Map(changed(old, old), untilReplaced)
		}
		effects = append(effects, found...)
	}
	return effects
}

// untilReplaced limits an effect to the pods that run now.
func untilReplaced(e plan.Effect) plan.Effect {
	e.Detail += " until the old pods have ended"
	e.Remedy = "Give the policy a new name: the old one then stays until the rollout is done."
	return e
}

// relabelling returns the effects of giving the pods of a workload other labels or ports, or another place.
func (p prospect) relabelling(old kube.Object, next planned) []plan.Effect {
	before, read := p.now(policies, namespaceOf(old))
	after, _ := prospect{p.q, next.lane}.then(policies, namespaceOf(next.after)) // without them, none protects it
	if !read {
		e := podsGetTraffic.On("the pods of "+next.after.Title(), "possibly, because network policies can't be listed",
			mayList("NetworkPolicies", namespaceOf(old)))
		return []plan.Effect{p.unlisted(e, namespaceOf(old), policies)}
	}
	if effects := exposedPods(before, after, old, next.after); effects != nil {
		return effects
	}
	if isolatedPods(before, after, old, next.after) == nil {
		return portTraffic(before, after, old, next.after) // their policies follow their labels
	}
	remaining, _ := p.then(policies, namespaceOf(old))
	return isolatedPods(remaining, after, old, next.after)
}

func isolatedPods(before, after []kube.Object, old, next kube.Object) []plan.Effect {
	for _, d := range directions {
		if will := d.traffic(after, next); d.traffic(before, old).exceeds(will) {
			return []plan.Effect{podsLoseTraffic.On("the pods of "+next.Title(),
				"they lose "+d.adjective+" traffic under "+strings.Join(will.policies, ", "),
				"Check that the policies admit all clients and servers that the pods need.")}
		}
	}
	return nil
}

const keepPolicies = "Keep the policies and the labels that they select, or first add a policy for the new pods."

func exposedPods(before, after []kube.Object, old, next kube.Object) []plan.Effect {
	for _, d := range directions {
		was, will := d.traffic(before, old), d.traffic(after, next)
		if !will.exceeds(was) {
			continue
		}
		e := podsGetTraffic.On("the pods of "+next.Title(),
			"their "+d.adjective+" traffic is no longer limited by "+strings.Join(was.policies, ", "), keepPolicies)
		if will.policies != nil {
			e.Detail = "they get more " + d.adjective + " traffic under " + strings.Join(will.policies, ", ")
		}
		return []plan.Effect{e}
	}
	return nil
}
