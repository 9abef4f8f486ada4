package kubernetes

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps/kube"
)

// An object that no ledger lists may still have a past in the cluster. This file finds the data that it gets from
// there, and the data that it should have got.

// HistoryLabel marks the Secret with the versions of an app, and HistoryOwner is its annotation with the name of the
// configuration. That Secret outlives the app, as its claims do. The claims themselves have no owner: Kubernetes makes
// them from templates that can't change.
const (
	HistoryLabel = Bookkeeping + "versions-of"
	HistoryOwner = Bookkeeping + "stored-by"
)

// History asks for the Secret with the versions of an app.
func History(namespace, name string) kube.List {
	return kube.List{Kind: kube.Kind{APIVersion: "v1", Name: "Secret"}, Namespace: namespace, Name: name + ".versions"}
}

// Creation returns the finder for a new object that the ledger doesn't list. A manifest names its claims, while an app
// only implies their names.
func (cs *Clusters) Creation(want kube.Object, ofManifest bool) plan.Guard {
	return creation{cs, want, ofManifest}
}

type creation struct {
	clusters   *Clusters
	want       kube.Object
	ofManifest bool
}

// Effects implements plan.Guard.
func (c creation) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	p := prospect{q, lane}
	effects := c.existingClaims(p)
	for _, old := range c.unmanaged(p) {
		effects = append(effects, c.abandons(p, old)...)
	}
	return effects
}

var claimIsMounted = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
	When: "A new StatefulSet or app gets claims that exist already.",
	Unless: "None in a rollback, for claims that this configuration has left, and in a manifest for claims without " +
		"an owner.",
	Unchecked: "claims that the login can't list"}

func (c creation) existingClaims(p prospect) (effects []plan.Effect) {
	if kindOf(c.want) != statefulKind {
		return nil
	}
	for _, claim := range p.claimsOf(c.want) {
		owner := cmp.Or(claim.Label(OwnerLabel), p.historyOwner(c.want))
		origin := "no configuration is known to have left"
		if owner != "" {
			origin = fmt.Sprintf("the configuration %q has left", owner)
		}
		e := claimIsMounted.On(claim.Title(), "the new pods start with its data, which "+origin,
			"Use another name or namespace, or delete the claim first.")
		if owner == p.q.Name || owner == "" && c.ofManifest || p.q.Rollback {
			e = e.Waived()
		}
		effects = append(effects, e)
	}
	return effects
}

// claimsOf returns a claim, or the claims of a StatefulSet that outlive the plan.
func (p prospect) claimsOf(o kube.Object) []kube.Object {
	switch {
	case kindOf(o) == claimKind:
		return []kube.Object{o}
	case volumesOf(o) == nil:
		return nil
	}
	all, _ := p.now(claims, namespaceOf(o))
	return slices.DeleteFunc(slices.Clone(all), func(claim kube.Object) bool {
		_, is := ordinal(o, claim)
		return !is || claim.Deleting() || p.ends(claim.UID())
	})
}

// historyOwner returns the configuration that last had an app with the name of a StatefulSet, "" if that is unknown.
func (p prospect) historyOwner(set kube.Object) string {
	ask := History(namespaceOf(set), set.Name())
	ask.Optional = true
	f, _ := p.q.Ask(p.lane, ask)
	found, _ := ask.In(f)
	return found.ByName[ask.Name].Annotation(HistoryOwner)
}

// unmanaged returns the namesakes of a new workload or claim that have our label, and that no block manages. They
// remain when the namespace of a kubernetes block changes, because the ledger is in that namespace.
func (c creation) unmanaged(p prospect) []kube.Object {
	if !(kube.NoLedger{}).In(p.q.Known[p.lane]) || podOf(c.want) == nil && kindOf(c.want) != claimKind {
		return nil
	}
	ask := Owned(c.want.Ref().Kind, kube.Everywhere, p.q.Name)
	ask.Optional = true
	f, _ := p.q.Ask(p.lane, ask)
	found, _ := ask.In(f)
	return slices.DeleteFunc(found.All(), func(o kube.Object) bool {
		declares := func(cluster *Cluster) bool { return cluster.Declares(o.Ref()) }
		removes := func(t planned) bool { return t.before.UID() == o.UID() }
		return o.Name() != c.want.Name() || slices.ContainsFunc(c.clusters.sorted(), declares) ||
			slices.ContainsFunc(p.transitions(), removes)
	})
}

var (
	workloadIsAbandoned = plan.Rule{Kind: plan.LeavesBehind,
		When: "A `kubernetes` block has no ledger, as after a change of its `namespace`, and creates a workload " +
			"that a configuration of this name runs in another namespace.",
		Unchecked: "other clusters, and everything if the login can't list that kind in all namespaces"}
	claimIsAbandoned = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
		When: "A `kubernetes` block has no ledger, and creates a claim or a StatefulSet that has its data in " +
			"another namespace, under a configuration of this name.",
		Unchecked: "other clusters, and everything if the login can't list that kind in all namespaces"}
)

func (c creation) abandons(p prospect, old kube.Object) (effects []plan.Effect) {
	if podOf(old) != nil {
		effects = append(effects, workloadIsAbandoned.On(old.Title(),
			"it keeps running, but its ledger is in another namespace", ""))
	}
	for _, claim := range p.claimsOf(old) {
		effects = append(effects, claimIsAbandoned.On(claim.Title(),
			c.want.Title()+" starts with an empty volume instead",
			"Keep the earlier namespace of "+p.lane+". If these are two environments, give each its own name in "+
				"the clusterform block."))
	}
	return effects
}
