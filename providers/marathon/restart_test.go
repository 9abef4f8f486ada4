package marathon

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Instances that run without the short RestartSec get it, and keep running.
func TestRestartDelayNeedsNoRestart(t *testing.T) {
	m := newMarathons(t, 1, "1.10.26")
	m.apply("1.10.26", nil)
	h := m.hosts["m1"]
	started := h.Services[software.Name].Started
	delete(h.Files, software.RestartDelayPath())
	m.apply("1.10.26", nil)
	if h.Files[software.RestartDelayPath()].Content == "" || !h.Services[software.Name].Started.Equal(started) {
		t.Errorf("the drop-in is %+v, the service %+v", h.Files[software.RestartDelayPath()], h.Services[software.Name])
	}
}

// An instance that worked before masters restarted must work afterwards. Others can't block the run.
func TestGateAfterMasters(t *testing.T) {
	f, resources := good(t, 1, cluster(), block(1, "1.10.26", args{"mesos": "mesos.prod"}))
	g := gateOf(t, resources)
	for status, want := range map[int]plan.Action{200: plan.Wait, 503: plan.None} {
		facts := plan.Facts{g.Queries()[0].Key(): steps.HTTPFact{Status: status, Body: []byte(`{"leader": "m1:8080"}`)}}
		if c := g.Diff(plan.Input{Facts: facts, Changed: []string{f.Mesos.Restarted}}); c.Action != want {
			t.Errorf("after the answer %d: %+v", status, c)
		}
	}
}
