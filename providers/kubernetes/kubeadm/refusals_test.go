package kubeadm

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestNodeIsNotRolledBack(t *testing.T) {
	c := member{}.Return(plan.Snapshot{}).Diff(plan.Input{})
	if !c.Unsafe() || !strings.Contains(c.Problem(), "can't undo what kubeadm has done") {
		t.Errorf("the change is %+v", c)
	}
}

func TestForgottenNodeNeedsAHealthyControlPlane(t *testing.T) {
	c, _, _ := evaluate(t, twoNodes)
	forgotten := gone{member{c, c.Nodes[1]}}
	w := running(t, twoNodes)
	w.facts["w1"][forgotten.object().Key()] = printed("w1 Unknown")
	w.facts["k1"][etcdHealth.Key()] = printed(`{"health":"false"}`)
	change := forgotten.Diff(plan.Input{Facts: w.facts["w1"], Lanes: w.facts})
	if !strings.Contains(change.Problem(), "while a control plane is healthy") {
		t.Errorf("the refusal is %q", change.Problem())
	}
}

func TestUpgradeWaitsForOldKubelets(t *testing.T) {
	at := func(version string) string { return strings.Replace(twoNodes, "1.34.3", version, 1) }
	c, _, _ := evaluate(t, at("1.35.0"))
	w := running(t, twoNodes)
	planes := []plan.Member{{Lane: "k1", Facts: w.facts["k1"], Serving: true, Changing: true}}
	for version, refused := range map[string]bool{"1.31.0": true, "1.32.0": false} {
		w.facts["w1"] = running(t, at(version)).facts["w1"]
		if why := c.skew(planes, w.facts); strings.Contains(why, "minor versions behind") != refused {
			t.Errorf("with a kubelet %s: %q", version, why)
		}
	}
}

func TestHostBehindARouterGetsNoRoutes(t *testing.T) {
	for route, refused := range map[string]bool{"10.0.0.1 via 10.0.1.254 dev eth0": true, "10.0.0.1 dev eth0": false} {
		var n neighbour
		c := plan.Change{Action: plan.Create}
		n.Weigh(&c, plan.Input{Facts: plan.Facts{n.route.Key(): printed(route)}})
		if strings.Contains(c.Problem(), "no route to pods") != refused {
			t.Errorf("%s: %+v", route, c)
		}
	}
}
