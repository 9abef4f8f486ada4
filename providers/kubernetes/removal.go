package kubernetes

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

// removal deletes an object that is no longer declared.
type removal struct {
	object  object
	existed bool
}

// irreplaceable are the kinds whose contents no later apply brings back.
var irreplaceable = map[string]bool{namespaceKind: true, definitionKind: true, claimKind: true, volumeKind: true}

func (r removal) Claim() plan.Claim { return r.object.Claim() }

func (r removal) Queries() []plan.Query {
	qs := []plan.Query{r.object.list()}
	for _, q := range r.object.clusters.Counterparts(r.object.ref) {
		qs = append(qs, q)
	}
	return qs
}

func (r removal) Diff(in plan.Input) plan.Change {
	o := r.object
	found, asked := o.list().In(in.Facts)
	live := found.ByName[o.ref.Name]
	leave := func(why string) plan.Change { return plan.Change{Action: plan.Forget, Why: []string{why}} }
	release := func(why string) plan.Change {
		c := leave(why)
		Transitions{Release(live)}.addTo(&c)
		return c
	}
	inherited, unread := o.clusters.Inherited(in.Facts, found, o.ref, o.id)
	switch {
	case !asked:
		return plan.Change{Action: plan.Unknown}
	case inherited:
		return leave("another block declares it now")
	case live == nil:
		return leave("it is gone, or no longer has the label of this configuration")
	case toolOf(live) != "":
		return release(toolOf(live) + " manages it, so it stays")
	case r.existed || Foreign(live):
		return release("it existed before clusterform, and stays")
	case keptBy(live) != "":
		return release("it has the annotation " + keptBy(live) + ", and stays")
	case unread != "":
		return plan.Change{Action: plan.Unknown, Notes: []string{"it stays for now: " + unread}}
	}
	if user := o.clusters.of(found.Lane).within(o, live); user != "" {
		return plan.Change{Action: plan.None, Refusal: plan.Unsafef("Deleting the %s would also delete "+
			"%s, which is still declared. Remove that too, or keep the %[1]s.", o.ref, user)}
	}
	c := plan.Change{Action: plan.Delete, Ends: []plan.End{End(live)}, Effects: hostData(live)}
	Transitions{o.clusters.Deletion(live)}.addTo(&c)
	planned := live.UID()
	o.ref.Kind = live.Ref().Kind // the recorded version may no longer be served
	if irreplaceable[kindOf(live)] {
		c.Risk.Level = plan.Irreversible
	} else if n := RolloutOf(live).Available; n > 0 {
		c.Risk, c.Agreed = plan.Risk{Level: plan.Kills, Tasks: n}, true
	}
	c.Ops = []plan.Operation{o.call("delete", func(f plan.Facts, _ steps.Turn) steps.Move {
		found, live := o.in(f)
		if live.Label(OwnerLabel) != o.owner || live.UID() != planned {
			return steps.Move{Done: true}
		}
		return deleting(found, live)
	})}
	return c
}

// keepMarks are the annotations with which manifests tell Helm, Argo CD, Flux and kapp not to delete an object.
var keepMarks = []struct{ key, value string }{
	{"helm.sh/resource-policy", "keep"},
	{"argocd.argoproj.io/sync-options", "Prune=false"},
	{"argocd.argoproj.io/sync-options", "Delete=false"},
	{"argocd.argoproj.io/sync-options", "Prune=confirm"},
	{"argocd.argoproj.io/sync-options", "Delete=confirm"},
	{"kapp.k14s.io/delete-strategy", "orphan"},
	{"kustomize.toolkit.fluxcd.io/prune", "disabled"},
}

// keptBy returns the annotation that keeps an object, "" for none.
func keptBy(live kube.Object) string {
	for _, mark := range keepMarks {
		if strings.Contains(live.Annotation(mark.key), mark.value) {
			return mark.key + ": " + mark.value
		}
	}
	return ""
}

// deleting returns the move that deletes an object, or waits for its end.
func deleting(found kube.Objects, live kube.Object) steps.Move {
	switch {
	case !live.Deleting():
		return steps.Move{Send: found.Delete(live)}
	case kindOf(live) == namespaceKind:
		return steps.Move{State: "Kubernetes is deleting its contents"}
	}
	return steps.Move{State: fmt.Sprint("it has the finalizers ", live.Get("metadata.finalizers"))}
}
