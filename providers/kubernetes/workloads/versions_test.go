package workloads

import (
	"testing"

	"github.com/clusterform/clusterform/steps/kube"
)

func TestOutageKeepsTheHealthyVersion(t *testing.T) {
	down := workload{namespace: "shop", name: "web"}.ref(kube.Kind{APIVersion: "apps/v1", Name: "Deployment"}).New()
	down.Set("spec.replicas", 2.0)
	down.Make("metadata.annotations")[healthyAnnotation] = "older"
	for interrupted, want := range map[bool]string{false: versionOf(down), true: "older"} {
		if got := lastHealthy(down, interrupted); got != want {
			t.Errorf("interrupted %v: it goes back to %q, want %q", interrupted, got, want)
		}
	}
}

func TestRolloutOfOthersKeepsTheHealthyVersion(t *testing.T) {
	stuck := workload{namespace: "shop", name: "web"}.ref(kube.Kind{APIVersion: "apps/v1", Name: "Deployment"}).New()
	stuck.Set("spec.replicas", 1.0)
	stuck.Set("status.replicas", 2.0)
	stuck.Set("status.updatedReplicas", 1.0)
	stuck.Make("metadata.annotations")[healthyAnnotation] = "older"
	stuck.Make("metadata.annotations")[versionAnnotation] = "last"
	if got := lastHealthy(stuck, false); got != "lastx1" {
		t.Errorf("it goes back to %q", got)
	}
}
