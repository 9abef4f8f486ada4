package kubeadm

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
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
