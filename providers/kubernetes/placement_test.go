package kubernetes

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/providertest/datatest"
)

func TestCasesOfAllPlatforms(t *testing.T) {
	datatest.Run(t, datatest.Kubernetes, func(t *testing.T, c datatest.Case) []plan.Effect {
		volume := "hostPath: {path: " + c.Source + "}"
		if c.Source == datatest.Volume {
			volume = "persistentVolumeClaim: {claimName: orders}"
		}
		pod := func(node, value string) string {
			spec := fmt.Sprintf("volumes: [{name: v, %s}], containers: [{name: c, env: [{name: A, value: %s}], "+
				"volumeMounts: [{name: v, mountPath: /data}]}]", volume, value)
			if c.Pinned {
				spec += ", nodeSelector: {" + hostnameLabel + ": " + node + "}"
			}
			return spec
		}
		var next string
		switch c.Cause {
		case datatest.Update:
			next = pod("n1", "b")
		case datatest.Exclusion: // new labels of a node evict no pod
			next = pod("n2", "a")
		}
		live := objects{stored(t, podKind, "db-1", "labels: {app: db}", "nodeName: n1")}
		for _, name := range []string{"n1", "n2"} {
			node := stored(t, "/Node", name, "labels: {"+hostnameLabel+": "+name+"}", "")
			delete(node.Part("metadata"), "namespace")
			live = append(live, node)
		}
		update := changing(deployment(t, "db", "", pod("n1", "a")), deployment(t, "db", "", next))
		return effectsIn(live, plan.Inquiry{}, update)
	}, datatest.Update, datatest.Exclusion)
}
