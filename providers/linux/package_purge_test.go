package linux

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

func TestPurgeSparesOlderSettings(t *testing.T) {
	s := Package{Name: "memcached", Purge: true}
	for _, left := range []bool{false, true} {
		absent := steps.PackageFact{ConfigLeft: left, Available: []string{"1"}}
		claim := s.Claim()
		claim.Found = s.Diff(plan.Input{Facts: plan.Facts{s.query().Key(): absent}}).Found
		installed := plan.Facts{steps.Package{Name: s.Name}.Key(): steps.PackageFact{Version: "1"}}
		c := removePackage(plan.Orphan{Claim: claim}).(providers.Removal).Decide(installed)
		if op := c.Ops[0].(steps.Uninstall); op.Purge == left {
			t.Errorf("with older settings = %v: %+v", left, op)
		}
	}
}
