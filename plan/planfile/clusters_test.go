package planfile

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestPlanIsStaleOnAnotherCluster(t *testing.T) {
	saved := &Outline{Clusters: map[string]plan.Identity{"k": {Server: "a", ID: "1", Authority: "x"}}}
	for identity, stale := range map[plan.Identity]bool{
		{Server: "b", ID: "1"}:                 false,
		{Server: "a", ID: "2", Authority: "x"}: true,
		{Server: "a", Authority: "x"}:          false,
		{Server: "a", Authority: "y"}:          true,
	} {
		now := Fingerprints{Clusters: map[string]plan.Identity{"k": identity}}
		if moved := ChangedSincePlanned(saved.Fingerprints(), now); (moved != nil) != stale {
			t.Errorf("%+v: %q", identity, moved)
		}
		if moved := ChangedSincePlanned(new(Outline).Fingerprints(), now); moved != nil {
			t.Errorf("a plan without identities: %q", moved)
		}
	}
}
