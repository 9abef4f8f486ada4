package kubeadm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/providertest/datatest"
)

const podsWithVolumes = `{"items": [
{"metadata": {"namespace": "a", "ownerReferences": [{"kind": "ReplicaSet", "name": "ours-5d"}]},
 "spec": {"volumes": [{"name": "tmp", "emptyDir": {}}]}},
{"metadata": {"namespace": "a", "ownerReferences": [{"kind": "DaemonSet", "name": "logs"}]},
 "spec": {"volumes": [{"name": "tmp", "emptyDir": {}}]}},
{"metadata": {"namespace": "a", "ownerReferences": [{"kind": "StatefulSet", "name": "db"}]},
 "spec": {"containers": [{"volumeMounts": [{"name": "files"}, {"name": "certs", "readOnly": true}]}],
  "volumes": [{"name": "queue", "emptyDir": {}}, {"name": "files", "hostPath": {"path": "/srv/files"}},
   {"name": "certs", "hostPath": {"path": "/srv/certs"}}, {"persistentVolumeClaim": {"claimName": "data"}},
   {"persistentVolumeClaim": {"claimName": "shared"}}]}}]}`

const boundVolumes = `{"items": [
{"metadata": {"name": "disk"}, "status": {"phase": "Bound"}, "spec": {"claimRef": {"namespace": "a", "name": "data"},
 "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"operator": "In", "values": ["w1"]}]}]}}}},
{"metadata": {"name": "nfs"}, "status": {"phase": "Bound"}, "spec": {"claimRef": {"namespace": "a", "name": "shared"}}}
]}`

func TestDrainNamesLocalData(t *testing.T) {
	const scratch = "deletes the emptyDir volume tmp of the Deployment a/ours ()\n" +
		"deletes the emptyDir volume queue of the StatefulSet a/db (data-loss)\n"
	const files = "leaves behind /srv/files on w1 "
	for want, d := range map[string]localData{
		files + "()\nleaves behind the PersistentVolume disk ()":                   {},
		files + "(data-loss)\nleaves behind the PersistentVolume disk ()":          {moves: true},
		files + "(data-loss)\nleaves behind the PersistentVolume disk (data-loss)": {leaves: true},
	} {
		d.node.Host = "w1"
		facts := plan.Facts{podsOn(d.node).Key(): printed(podsWithVolumes), volumesList.Key(): printed(boundVolumes),
			nodesList.Key(): printed(`{"items": [{"metadata": {"name": "w2"}}]}`),
			appsTable.Key(): printed("a/ours|Deployment|1|1|shop\na/db|StatefulSet|1|1|\n")}
		var lines []string
		for _, e := range d.Effects(&plan.Inquiry{Name: "shop", Known: map[string]plan.Facts{d.admin: facts}}, "w1") {
			lines = append(lines, e.Name()+" ("+e.Needs+")")
		}
		if got := strings.Join(lines, "\n"); got != scratch+want {
			t.Errorf("%+v:\n%s", d, got)
		}
	}
}

// drainOf returns the facts of the workers w1 and w2. w1 has the label db, and the pod of a case.
func drainOf(c datatest.Case) *plan.Inquiry {
	volume, volumes, selector := fmt.Sprintf(`"hostPath": {"path": %q}`, c.Source), `{}`, `{}`
	if c.Source == datatest.Volume {
		volume, volumes = `"persistentVolumeClaim": {"claimName": "data"}`, boundVolumes
	}
	if c.Pinned {
		selector = `{"db": "yes"}`
	}
	pods := fmt.Sprintf(`{"items": [{
		"metadata": {"namespace": "a", "ownerReferences": [{"kind": "StatefulSet", "name": "db"}]},
		"spec": {"containers": [{"volumeMounts": [{"name": "v"}]}], "volumes": [{"name": "v", %s}],
			"nodeSelector": %s}}]}`, volume, selector)
	const nodes = `{"items": [{"metadata": {"name": "w1", "labels": {"db": "yes"}}}, {"metadata": {"name": "w2"}}]}`
	facts := plan.Facts{podsOn(Node{Host: "w1"}).Key(): printed(pods), volumesList.Key(): printed(volumes),
		nodesList.Key(): printed(nodes), appsTable.Key(): printed("")}
	return &plan.Inquiry{Known: map[string]plan.Facts{"": facts}}
}

func TestCasesOfAllPlatforms(t *testing.T) {
	datatest.Run(t, datatest.Kubernetes, func(t *testing.T, c datatest.Case) []plan.Effect {
		d := localData{node: Node{Host: "w1"}, moves: true, leaves: c.Cause == datatest.Departure}
		return d.Effects(drainOf(c), "w1")
	}, datatest.Drain, datatest.Departure)
}

func TestPinnedPodMayMoveToADeclaredNode(t *testing.T) {
	for name, c := range map[string]struct {
		declared Node
		want     int
	}{
		"unchanged":   {Node{Host: "w2"}, 0},
		"other label": {Node{Host: "w2", Labels: map[string]string{"db": "no"}}, 0},
		"its label":   {Node{Host: "w2", Labels: map[string]string{"db": "yes"}}, 1},
		"joins":       {Node{Host: "w3"}, 1},
	} {
		d := localData{node: Node{Host: "w1"}, declared: []Node{c.declared}, moves: true}
		got := d.Effects(drainOf(datatest.Case{Pinned: true, Source: datatest.Directory}), "w1")
		if len(got) != c.want || len(plan.Unannounced(nil, got)) != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
