package kubeadm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/steps"
)

const twoNodes = `version = "1.34.3"; endpoint = "api:6443"; control_planes = [k1]; workers = [w1]`

func TestUnsafeDepartures(t *testing.T) {
	c, _, _ := evaluate(t, twoNodes)
	leaving := departure{c, plan.Claim{Data: map[string]string{"host": "w1"}}}
	forgotten := gone{leaving.node()}
	for want, x := range map[string]struct {
		spec   plan.Spec
		host   string
		query  plan.Query
		answer any
	}{
		"another cluster than k1":     {leaving, "w1", caFile, file("other")},
		"no control plane that stays": {leaving, "k1", etcdHealth, printed(`{"health":"false"}`)},
		"may still run pods":          {forgotten, "w1", forgotten.object(), printed("w1 True")},
	} {
		w := running(t, twoNodes)
		w.facts[x.host][x.query.Key()] = x.answer
		change := x.spec.Diff(plan.Input{Facts: w.facts["w1"], Lanes: w.facts})
		if !change.Unsafe() || !strings.Contains(change.Problem(), want) {
			t.Errorf("want a refusal with %q, got %q", want, change.Problem())
		}
	}
}

func TestResetOfTheOnlyEtcdNeedsConsent(t *testing.T) {
	c, desired, _ := evaluate(t, twoNodes)
	w := running(t, twoNodes)
	delete(w.facts, "w1")
	w.facts["k1"][kubeletFile.Key()] = steps.FileFact{Kind: steps.Absent}
	w.facts["k1"][member{c, c.Nodes[0]}.survey().Key()] = printed(started + " yes\n" + ownEtcd + " /var/lib/etcd\n")
	_, ds := planner.Make(t.Context(), desired, w, plan.Options{})
	if said := fmt.Sprint(ds); !strings.Contains(said, "sets aside /var/lib/etcd") {
		t.Errorf("the plan says %s", said)
	}
}
