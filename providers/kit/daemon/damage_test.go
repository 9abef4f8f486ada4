package daemon

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

func TestOnlyDamagedDataWithACopyElsewhereIsSetAside(t *testing.T) {
	for _, c := range []struct {
		name, log, lacks, note string
		offered                bool
	}{
		{"damaged", "Corruption: no entry", "", "", true},
		{"another cause", "Address already in use", "", "", false},
		{"no quorum", "Corruption: no entry", "the others have no quorum", "clusterform restore", false},
	} {
		s := Service{Name: "db", Errors: []linux.LoggedError{{Pattern: "Corruption", Damaged: true}},
			Data: &Data{Paths: []string{"/var/lib/db"}, Lacks: func(map[string]plan.Facts) string { return c.lacks }}}
		start := plan.Change{Action: plan.Update, Ops: []plan.Operation{steps.ServiceDo{Name: "db", Verb: steps.Start}}}
		s.offerRepair(&start, plan.Input{Owned: &plan.Claim{}, Facts: plan.Facts{
			steps.Service{Name: "db"}.Key(): steps.ServiceFact{Loaded: true, Active: "failed"},
			steps.Logs("db").Key():          steps.OutputFact{Stdout: []byte(c.log)}}})
		notes := strings.Join(start.Notes, "")
		if offer := start.Instead; (offer != nil) != c.offered || !strings.Contains(notes, c.note) {
			t.Errorf("%s: got %+v", c.name, start)
		} else if c.offered && offer.Effects[0].Needs != plan.AllowDataLoss {
			t.Errorf("%s: the effects are %v", c.name, offer.Effects)
		}
	}
}
