package kubernetes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

func TestGoingBackKeepsClaims(t *testing.T) {
	for policy, want := range map[string]string{"Retain": `"replicas":1`, "Delete": `"replicas":2`} {
		set := func(replicas int) kube.Object {
			o := stored(t, statefulKind, "db", "",
				fmt.Sprintf("replicas: %d, persistentVolumeClaimRetentionPolicy: {whenScaled: %s}", replicas, policy))
			Stamp(o, "us")
			o.Add("metadata.managedFields", fromJSON(t, `{"manager": "clusterform", "operation": "Apply",
				"fieldsV1": {"f:metadata": {"f:annotations": {}}, "f:spec": {"f:replicas": {}}}}`))
			return o
		}
		u := update{object{ref: set(1).Ref()}, set(1)}
		f := plan.Facts{kube.One(u.ref).Key(): kube.Objects{ByName: map[string]kube.Object{"db": set(2)}}}
		sent := u.restore(f, steps.Turn{}).Send.Body
		if !strings.Contains(sent, want) || strings.Contains(sent, digestAnnotation) != (policy == "Retain") {
			t.Errorf("%s: %s", policy, sent)
		}
	}
}
