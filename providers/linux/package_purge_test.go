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

// The purge of Debian's package empties Docker's directory, also one that the plan leaves on the host.
func TestPurgeEmptiesDockersDirectory(t *testing.T) {
	purge := casualties{Name: dockerPackage, Purge: true}
	volumes := steps.Search{Dir: dockerDir + "/volumes", Depth: 2}
	for entry, consent := range map[string]string{"overlay2": "", "notes.txt": plan.AllowDataLoss} {
		listing := steps.ListingFact{Exists: true, Entries: []steps.Entry{{Name: entry}}}
		facts := plan.Facts{steps.Casualties(purge).Key(): steps.CasualtiesFact{}, volumes.Key(): steps.SearchFact{},
			steps.Listing{Path: dockerDir}.Key(): listing}
		effects := purge.Effects(&plan.Inquiry{Known: map[string]plan.Facts{"h": facts}}, "h")
		if len(effects) != 1 || effects[0].Kind != plan.Deletes || effects[0].Needs != consent {
			t.Errorf("with %s: %+v", entry, effects)
		}
	}
}
