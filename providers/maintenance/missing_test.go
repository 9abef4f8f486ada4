package maintenance

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestMemberNeedsItsService(t *testing.T) {
	s := service{member: true}
	s.Name = "zookeeper"
	h := &host{job: &job{}, services: []service{s}}
	for _, loaded := range []bool{false, true} {
		why := h.missing(plan.Facts{steps.Service{Name: s.Name}.Key(): steps.ServiceFact{Loaded: loaded}})
		if strings.Contains(why, "zookeeper is declared, but isn't installed") == loaded {
			t.Errorf("loaded is %t: %q", loaded, why)
		}
	}
}
