package maintenance

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

func TestMemberNeedsItsService(t *testing.T) {
	s := service{member: true,
		Name: "zookeeper"}
	h := &host{job: &job{}, services: []service{s}}
	for _, loaded := range []bool{false, true} {
		refusal := h.missing(plan.Facts{steps.Service{Name: s.Name}.Key(): steps.ServiceFact{Loaded: loaded}})
		why := refusal.Change().Problem()
		if strings.Contains(why, "zookeeper is declared, but isn't installed") == loaded {
			t.Errorf("loaded is %t: %q", loaded, why)
		}
	}
}

// unfit is a daemon that wouldn't start again.
type unfit struct {
	daemon.Role
	harms bool
}

func (u unfit) RefuseStart(plan.Facts) *plan.Refusal {
	return &plan.Refusal{Problem: "it is unfit", Unsafe: u.harms}
}

func TestBrokenPairIsNotRestarted(t *testing.T) {
	s := service{Role: unfit{}}
	for operation, refused := range map[string]bool{Patch: true, Reboot: true, Exec: false} {
		h := &host{job: &job{Operation: operation, Reboot: Never}, services: []service{s}}
		if why := h.missing(nil); (why != nil) != refused {
			t.Errorf("%s: %v", operation, why)
		}
		if h.services = []service{{Role: unfit{harms: true}}}; h.missing(nil) == nil {
			t.Errorf("%s restarts a daemon whose start does harm", operation)
		}
	}
}
