package app

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestRevivedApps(t *testing.T) {
	on := func(platform string, exclusive bool) *plan.Resource {
		return &plan.Resource{Spec: Resource{App: knownApp{}, managed: managed{ID: claimID(platform, "db")},
			moving: moving{exclusive: exclusive}}}
	}
	for name, c := range map[string]struct {
		declared []*plan.Resource
		want     int
	}{
		"moved":         {[]*plan.Resource{on("swarm.main", true)}, 1},
		"may run twice": {[]*plan.Resource{on("swarm.main", false)}, 0},
		"a namesake":    {[]*plan.Resource{on("swarm.main", true), on("marathon.main", true)}, 0},
	} {
		effects := Revived(&plan.Desired{Resources: c.declared}, "marathon.main", []string{"/db", "/web"})
		if refused := plan.Unannounced(nil, effects); len(refused) != c.want {
			t.Errorf("%s: these need consent: %v", name, refused)
		}
	}
}
