package kubeadm

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestDrainNamesObstacles(t *testing.T) {
	pod := func(name, disk string) string {
		return fmt.Sprintf(`{"metadata": {"namespace": "a", "labels": {"app": %q},
			"ownerReferences": [{"kind": "ReplicaSet", "name": "%[1]s-5d"}]},
			"spec": {"nodeName": "w1", "nodeSelector": {"disk": %q}}}`, name, disk)
	}
	budget := func(namespace, name string, healthy int) string {
		return fmt.Sprintf(`{"metadata": {"namespace": %q, "name": %q},
			"spec": {"selector": {"matchLabels": {"app": %[2]q}}},
			"status": {"expectedPods": 2, "desiredHealthy": %d}}`, namespace, name, healthy)
	}
	list := func(items ...string) any { return printed(`{"items": [` + strings.Join(items, ",") + "]}") }
	o := obstacles{node: Node{Host: "w1"}, restarted: []string{"a/alone"}}
	facts := plan.Facts{
		podsOn(o.node).Key(): list(pod("held", "hdd"), pod("held", "hdd"), pod("free", "hdd"), pod("alone", "hdd"),
			pod("pinned", "ssd")),
		budgetsList.Key(): list(budget("a", "held", 2), budget("a", "free", 1), budget("b", "free", 2),
			budget("a", "alone", 2)),
		nodesList.Key(): list(`{"metadata": {"name": "w1", "labels": {"disk": "ssd"}}}`,
			`{"metadata": {"name": "w2", "labels": {"disk": "hdd"}}}`),
	}
	got := o.Effects(&plan.Inquiry{Known: map[string]plan.Facts{o.admin: facts}}, "w1")
	want := regexp.MustCompile(`a/held.*Budget held allows no eviction.*a/pinned.*fits no other node`)
	if len(got) != 2 || !want.MatchString(fmt.Sprint(got)) {
		t.Errorf("the effects are %v", got)
	}
}
