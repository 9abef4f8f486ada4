package app

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestNewAppWithTheDirectoryOfARemovedOne(t *testing.T) {
	for dir, want := range map[string]int{"/srv/db/": 1, "/srv/other": 0} {
		var volume Volume
		volume.Host.V, volume.Host.Set = dir, true
		next := &plan.Resource{Addr: "app.next", Spec: Resource{moving: moving{Volumes: []Volume{volume}}}}
		q := &plan.Inquiry{Planned: []plan.Planned{{Resource: next, Change: plan.Change{Action: plan.Create}}}}
		effects := dataOfNewApps{"/srv/db"}.Effects(q, "")
		if len(effects) != want || want > 0 && effects[0].Needs != plan.AllowDataLoss {
			t.Errorf("with %s, the effects are %v", dir, effects)
		}
	}
}
