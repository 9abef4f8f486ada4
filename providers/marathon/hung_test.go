package marathon

import (
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

func TestOnlyAnInstanceThatHangsIsRestarted(t *testing.T) {
	late := steps.HTTPFact{Late: true, Taken: true, Error: "no answer"}
	for name, c := range map[string]struct {
		age           time.Duration
		answer        steps.HTTPFact
		ignoresProbes bool
		state         plan.State
		restarts      bool
	}{
		"it hangs":                {time.Hour, late, true, plan.Down, true},
		"it is starting":          {0, late, true, plan.Down, false},
		"it waits for the leader": {time.Hour, late, false, plan.Waits, false},
		"it denies access":        {time.Hour, steps.HTTPFact{Status: 401}, false, plan.Unclear, false},
	} {
		m := newMarathons(t, 2, "1.10.26")
		m.apply("1.10.26", nil)
		h := m.hosts["m2"]
		healthy := h.Remote
		h.Now = h.Now.Add(c.age)
		h.Remote = func(h *conformance.Host, q plan.Query) any {
			switch q.(type) {
			case steps.HTTP:
				return c.answer
			case steps.TCP:
				return steps.TCPFact{Open: true, Late: c.ignoresProbes}
			}
			return healthy(h, q)
		}
		p, ds := m.plan("1.10.26", nil)
		got := p.Rules("marathon.main").HealthOf("m2", p.Read.Facts)
		if ds.HasErrors() || got.State != c.state || (len(p.Disturbed()) > 0) != c.restarts {
			t.Errorf("%s: %+v; %d groups restart: %v", name, got, len(p.Disturbed()), ds)
		}
	}
}
