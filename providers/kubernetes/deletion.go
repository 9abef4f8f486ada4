package kubernetes

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/steps/kube"
)

// Kubernetes deletes more than it is asked to: the contents of a namespace, the objects of a definition, and every
// object whose owners are gone. This file finds them; volumes.go says what becomes of their data.

// Kinds with rules of their own, as group/kind.
const (
	namespaceKind  = "/Namespace"
	definitionKind = "apiextensions.k8s.io/CustomResourceDefinition"
	claimKind      = "/PersistentVolumeClaim"
	volumeKind     = "/PersistentVolume"
	statefulKind   = "apps/StatefulSet"
	serviceKind    = "/Service"
	endpointsKind  = "/Endpoints"
	ingressKind    = "networking.k8s.io/Ingress"
	routeKind      = "route.openshift.io/Route"
	policyKind     = "networking.k8s.io/NetworkPolicy"
	podKind        = "/Pod"
)

// derivedKinds are made by the controllers of Kubernetes. Their owners stand for them in a plan.
var derivedKinds = []string{podKind, "apps/ReplicaSet", "apps/ControllerRevision", jobKind,
	"discovery.k8s.io/EndpointSlice"}

func kindOf(o kube.Object) string { return o.Ref().Kind.InGroup() }

// End tells the finders of other changes that the plan deletes an object.
func End(live kube.Object) plan.End { return plan.End{Kind: objectKind, ID: live.UID(), Shared: true} }

// Deletion returns the transition that also finds what goes with an object.
func (cs *Clusters) Deletion(live kube.Object) Transition { return deletion{cs, live} }

type deletion struct {
	clusters *Clusters
	live     kube.Object
}

func (d deletion) asPlanned() planned {
	return planned{before: d.live, cascades: true}
}

// surroundings are the objects of a namespace or a cluster.
type surroundings struct {
	kube.Inventory
	q          *plan.Inquiry
	lane       string
	byUID      map[string]kube.Object
	dependents map[string][]kube.Object // by the UID of an owner
}

func surroundingsOf(q *plan.Inquiry, lane, namespace string) surroundings {
	contents := kube.Contents{Namespace: namespace}
	return q.Once(lane+" "+contents.Key(), func() surroundings {
		s := surroundings{q: q, lane: lane, byUID: map[string]kube.Object{}, dependents: map[string][]kube.Object{}}
		f, read := q.Ask(lane, contents)
		if s.Inventory, _ = contents.In(f); !read {
			s.Unread, s.Silence = map[string]string{"/": noAnswer}, noAnswer
		}
		for _, o := range s.Objects {
			s.byUID[o.UID()] = o
			for _, owner := range ownersOf(o) {
				s.dependents[owner.Text("uid")] = append(s.dependents[owner.Text("uid")], o)
			}
		}
		return s
	})
}

const noAnswer = "the cluster doesn't answer"

func ownersOf(o kube.Object) []kube.Object { return o.Items("metadata.ownerReferences") }

// ended reports whether a change of the plan deletes exactly the object with this UID.
func (s surroundings) ended(uid string) bool { return s.q.Ends(plan.Ident{Kind: objectKind, ID: uid}) }

// root follows the owners of an object, up to one that the plan deletes or that has none.
func (s surroundings) root(o kube.Object) kube.Object {
	for seen := map[string]bool{}; !seen[o.UID()] && !s.ended(o.UID()); {
		seen[o.UID()] = true
		if owners := ownersOf(o); len(owners) > 0 && s.byUID[owners[0].Text("uid")] != nil {
			o = s.byUID[owners[0].Text("uid")]
		}
	}
	return o
}

// collected adds to objects what the garbage collector deletes after them.
func (s surroundings) collected(all []kube.Object) []kube.Object {
	gone := map[string]bool{}
	for _, o := range all {
		gone[o.UID()] = true
	}
	stays := func(owner kube.Object) bool {
		uid := owner.Text("uid")
		return s.byUID[uid] != nil && !gone[uid] && !s.ended(s.root(s.byUID[uid]).UID())
	}
	for i := 0; i < len(all); i++ {
		for _, o := range s.dependents[all[i].UID()] {
			if !gone[o.UID()] && !slices.ContainsFunc(ownersOf(o), stays) {
				gone[o.UID()] = true
				all = append(all, o)
			}
		}
	}
	return all
}

// scope returns the namespace of the objects that the deletion may affect, "" for all.
func (d deletion) scope() string {
	switch kindOf(d.live) {
	case namespaceKind:
		return d.live.Name()
	case volumeKind:
		return d.live.Text("spec.claimRef.namespace")
	}
	return d.live.Ref().Namespace
}

// contains reports whether objects of a kind within the scope go with it, whoever owns them.
func (d deletion) contains(kind string) bool {
	group := d.live.Text("spec.group") + "/"
	defined := kind == group || kind == group+d.live.Text("spec.names.kind")
	return kindOf(d.live) == namespaceKind || kindOf(d.live) == definitionKind && defined
}

// accompanies reports whether a controller deletes an object of the scope with it, although it isn't the owner: the
// tokens of a ServiceAccount, and the Endpoints that somebody has written for a Service without a selector.
func (d deletion) accompanies(o kube.Object) bool {
	switch kindOf(d.live) {
	case accountKind:
		return kindOf(o) == secretKind && o.Annotation("kubernetes.io/service-account.name") == d.live.Name()
	case serviceKind:
		return kindOf(o) == endpointsKind && o.Name() == d.live.Name() && len(d.live.Part("spec.selector")) == 0
	}
	return false
}

var jobIsCutShort = plan.Rule{Kind: plan.Stops,
	When: "A deleted CronJob or Namespace has a Job that hasn't finished."}

// Effects implements plan.Guard.
func (d deletion) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	s := surroundingsOf(q, lane, d.scope())
	out := distinct(slices.Concat(d.unknown(s), d.data(s), d.access(prospect{q, lane}),
		transition{before: d.live}.Effects(q, lane), prospect{q, lane}.mentioned(d.live, s.Objects)))
	going := []kube.Object{d.live}
	for _, o := range s.Objects {
		if d.contains(kindOf(o)) || d.accompanies(o) {
			going = append(going, o)
		}
	}
	for _, o := range s.collected(going)[1:] {
		root := s.root(o)
		_, fromTemplate := ordinal(d.live, o)
		switch {
		case s.ended(root.UID()) && root.UID() != d.live.UID(), fromTemplate: // named elsewhere
		case !s.incidental(o) || d.accompanies(o):
			out = append(out, d.casualty(s, o, root)...)
		case kindOf(o) == jobKind && s.unfinished(o):
			out = append(out, jobIsCutShort.On(o.Title(), "it hasn't finished, and goes with "+root.Title(), ""))
		}
	}
	// A refusal lists only the first ones.
	slices.SortStableFunc(out, func(a, b plan.Effect) int { return cmp.Compare(importance(b), importance(a)) })
	return out
}

func importance(e plan.Effect) int {
	if strings.Contains(e.Object, "PersistentVolume") {
		return 1
	}
	return 0
}

var contentsAreUnknown = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "The login can't list a kind that goes with a deleted Namespace or definition, or the claims that a " +
		"deleted object may own."}

// storesNothing matches the kinds of the APIs for metrics, which compute their answers. Their servers are pods, and
// often down.
var storesNothing = lazy.Compile(`^((custom|external)\.)?metrics\.k8s\.io/`)

// unknown stands for the objects that couldn't be listed. A login for one namespace can't list all kinds, so of the
// dependents only claims count.
func (d deletion) unknown(s surroundings) []plan.Effect {
	var kinds []string
	why := ""
	for _, kind := range slices.Sorted(maps.Keys(s.Unread)) {
		if storesNothing.MatchString(kind) {
			continue
		}
		if d.contains(kind) || kind == "/" || kind == claimKind && d.mayOwnClaims() {
			kinds = append(kinds, cmp.Or(strings.Trim(kind, "/"), "any kind"))
			why = cmp.Or(why, s.Unread[kind])
		}
	}
	if _, served := servedKind(d.live); kindOf(d.live) == definitionKind && !served {
		kinds = []string{d.live.Text("spec.names.kind")}
		why = "no version is served"
	}
	if kinds == nil {
		return nil
	}
	e := contentsAreUnknown.On("unknown objects of "+d.live.Title(),
		fmt.Sprintf("the objects of %s can't be listed: %s", diag.Listed(kinds, 5), why), "")
	return []plan.Effect{e.Assumed(s.Silence)}
}

// mayOwnClaims reports whether it deletes its claims, or has a kind that an operator defines.
func (d deletion) mayOwnClaims() bool {
	group := d.live.Ref().Kind.Group()
	return deletesClaims(d.live, "whenDeleted") || strings.Contains(group, ".") && !strings.HasSuffix(group, ".k8s.io")
}

// incidental reports whether Kubernetes has made an object by itself, so that nobody misses it.
func (s surroundings) incidental(o kube.Object) bool {
	switch kind := kindOf(o); kind {
	case "/ServiceAccount":
		return o.Name() == "default"
	case "/ConfigMap":
		return o.Name() == "kube-root-ca.crt"
	case endpointsKind:
		return slices.ContainsFunc(s.Objects, func(x kube.Object) bool {
			return x.Name() == o.Name() && kindOf(x) == serviceKind
		})
	case claimKind:
		return false
	default:
		return o.Deleting() || slices.Contains(derivedKinds, kind) && s.root(o).UID() != o.UID()
	}
}

func (s surroundings) unfinished(job kube.Object) bool {
	lacks, failed := progress(s.whole("batch/v1", "Job", namespaceOf(job))[job.Name()])
	return lacks != "" && !failed
}

var (
	bystanderIsDeleted = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowInUse,
		When: "An object that you don't remove goes with a Namespace, a CustomResourceDefinition, a ServiceAccount " +
			"(its tokens) or a Service without a selector (its Endpoints), or belongs to another configuration and " +
			"goes with its owner.",
		Unless:    "None for Leases, the stored versions of apps, and the ledger in a `destroy`.",
		Unchecked: "what a finalizer deletes outside the cluster, and objects that appear during the run"}
	dependentIsDeleted = plan.Rule{Kind: plan.Deletes,
		When: "A deleted object owns others, as an operator's database does."}
	claimGoesWithOwner = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
		When: "A claim goes with an owner other than a pod, or with the Namespace of a StatefulSet that would have " +
			"left it."}
)

// casualty returns the effects on an object that goes with the deleted one. root is its topmost owner.
func (d deletion) casualty(s surroundings, o, root kube.Object) []plan.Effect {
	on := func(rule plan.Rule, detail string) plan.Effect {
		return rule.On(o.Title(), detail, "Keep "+d.live.Title()+" in the configuration.")
	}
	owner := o.Label(OwnerLabel)
	isClaim, isOwned := kindOf(o) == claimKind, root.UID() == d.live.UID()
	ownLedger := s.q.Destroy && o.Name() == kube.LedgerName(s.q.Name)
	var e plan.Effect
	switch {
	case owner != "" && owner != s.q.Name:
		e = on(bystanderIsDeleted, fmt.Sprintf("it belongs to the configuration %q", owner))
	case isOwned && isClaim && ownersOf(o)[0]["kind"] != "Pod": // that of a pod is scratch space
		e = on(claimGoesWithOwner, "its owner is "+root.Title())
	case isOwned:
		e = on(dependentIsDeleted, "its owner is "+root.Title())
	case isClaim && s.ofEndedSet(o):
		e = on(claimGoesWithOwner, "its StatefulSet would have left it")
	case o.Label(HistoryLabel) != "" || kindOf(o) == "coordination.k8s.io/Lease" || ownLedger:
		e = on(bystanderIsDeleted, "").Waived()
	default:
		e = on(bystanderIsDeleted, "it isn't one of the objects that you remove")
	}
	if isClaim && e.Needs != "" {
		return append([]plan.Effect{e}, s.released(o, false)...)
	}
	return []plan.Effect{e}
}
