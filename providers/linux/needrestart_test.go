package linux

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestWhoIsExemptedFromNeedrestart(t *testing.T) {
	lacking := steps.ListingFact{Exists: true}
	exempt := steps.ListingFact{Exists: true, Entries: []steps.Entry{{Name: "clusterform-zookeeper.conf"}}}
	for name, c := range map[string]struct {
		dir    steps.ListingFact
		owned  *plan.Claim
		action plan.Action
		writes int
	}{
		"a new service":          {lacking, nil, plan.Create, 1},
		"one that we made":       {lacking, &plan.Claim{}, plan.None, 1},
		"one that is found":      {lacking, nil, plan.None, 0},
		"an adopted one":         {lacking, &plan.Claim{Adopted: true}, plan.None, 0},
		"a changed, adopted one": {lacking, &plan.Claim{Adopted: true}, plan.Update, 1},
		"an exempt one":          {exempt, &plan.Claim{}, plan.None, 0},
		"no needrestart":         {steps.ListingFact{}, nil, plan.Create, 0},
	} {
		change := plan.Change{Action: c.action}
		in := plan.Input{Facts: plan.Facts{AskExemptions.Key(): c.dir}, Owned: c.owned, Lanes: map[string]plan.Facts{}}
		Service{Name: "zookeeper"}.Exempt(&change, in)
		if len(change.Ops) != c.writes || c.writes > 0 && !change.IsChange() || change.Risk.Level != plan.Safe {
			t.Errorf("%s: %+v", name, change)
		}
	}
}

func TestNeedrestartFromTheSameRunFailsNoVerification(t *testing.T) {
	change, installed := plan.NoChange(), plan.Facts{AskExemptions.Key(): steps.ListingFact{Exists: true}}
	Service{Name: "zookeeper"}.Exempt(&change, plan.Input{Facts: installed, Owned: &plan.Claim{}})
	if change.IsChange() {
		t.Errorf("%+v", change)
	}
}
