package workloads

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

// Kubernetes can't change the claim templates of a StatefulSet. So they keep their first size, and a larger one goes to
// the claims themselves. No pod restarts, and earlier versions of the app remain valid.

const (
	requestedSize = "spec.resources.requests.storage"
	actualSize    = "status.capacity.storage"
)

var storageClasses = kube.List{Kind: kube.Kind{APIVersion: "storage.k8s.io/v1", Name: "StorageClass"}, Optional: true}

// smaller compares two quantities. A missing one is 0.
func smaller(a, b string) bool {
	first, _ := resource.ParseQuantity(a)
	second, _ := resource.ParseQuantity(b)
	return first.Cmp(second) < 0
}

// keepTemplates gives the claim templates that grow their live size. It returns the declared sizes by template.
func keepTemplates(want, live object) map[string]string {
	sizes := map[string]string{}
	for _, next := range want.Items("spec.volumeClaimTemplates") {
		for _, old := range live.Items("spec.volumeClaimTemplates") {
			if old.Name() == next.Name() && smaller(old.Text(requestedSize), next.Text(requestedSize)) {
				sizes[next.Name()] = next.Text(requestedSize)
				next.Set(requestedSize, old.Text(requestedSize))
			}
		}
	}
	return sizes
}

func (w workload) allClaims() kube.List {
	kind := kube.Kind{APIVersion: "v1", Name: "PersistentVolumeClaim"}
	return kube.List{Kind: kind, Namespace: w.namespace, Optional: true}
}

// growthLists returns the queries of an app with persistent volumes.
func (w workload) growthLists() []kube.List {
	if d := w.definition(); len(d.Objects) == 0 || d.Objects[0]["kind"] != statefulSet.Name {
		return nil
	}
	return []kube.List{w.allClaims(), storageClasses}
}

// growth is a claim that is smaller than declared.
type growth struct {
	claim object
	size  string
}

// growths leaves out the claims of which only the file system has yet to grow: that may wait for their next pod.
func (w workload) growths(v view) (all []growth) {
	found, _ := w.allClaims().In(v.facts)
	for _, template := range v.main.Items("spec.volumeClaimTemplates") {
		size, grows := v.grown[template.Name()]
		if !grows {
			continue
		}
		for _, claim := range found.All() {
			ordinal, named := strings.CutPrefix(claim.Name(), template.Name()+"-"+w.name+"-")
			if !named || !digits.MatchString(ordinal) || claim.Text("status.phase") != "Bound" {
				continue
			}
			onNode := claim.Condition("FileSystemResizePending") != nil && !smaller(claim.Text(requestedSize), size)
			if smaller(claim.Text(actualSize), size) && !onNode {
				all = append(all, growth{claim, size})
			}
		}
	}
	return all
}

// compareClaims adds the claims that must grow to a state.
func (w workload) compareClaims(s *app.State, v view) {
	if found, _ := w.allClaims().In(v.facts); found.Unread && len(v.grown) > 0 {
		s.Impossible = "Its volumes can't grow, because their claims can't be listed. Allow the login to list " +
			"PersistentVolumeClaims in the namespace " + w.namespace + "."
	}
	classes, _ := storageClasses.In(v.facts)
	for _, g := range w.growths(v) {
		s.Deltas = append(s.Deltas, plan.Delta{Field: "claims[" + g.claim.Name() + "].size",
			Before: g.claim.Text(actualSize), After: g.size})
		class := g.claim.Text("spec.storageClassName")
		if !classes.Unread && classes.ByName[class]["allowVolumeExpansion"] != true {
			s.Impossible = fmt.Sprintf("The claim %s can't grow: its storage class %q lacks allowVolumeExpansion. "+
				"Keep the size, or copy the data to a new app.", g.claim.Name(), class)
		}
	}
}

// growing continues a finished change with the claims, including those of its new pods.
func (w workload) growing(change next) next {
	return func(f plan.Facts, t steps.Turn, v view) steps.Move {
		m := change(f, t, v)
		if !m.Done {
			return m
		}
		found, _ := w.allClaims().In(f)
		for _, g := range w.growths(v) {
			if smaller(g.claim.Text(requestedSize), g.size) {
				patch := object{}
				patch.Set(requestedSize, g.size)
				return steps.Move{Send: found.Patch(g.claim.Name(), patch)}
			}
			m = steps.Move{State: "waiting for the storage driver to grow " + g.claim.Title()}
		}
		return m
	}
}
