package mesos

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// An agent whose work_dir changes finds no metadata there: it is drained and comes back as a new
// agent. The old directory stays where it is.
func TestAgentInAnotherDirectory(t *testing.T) {
	w := newWorld(t)
	w.walk(nil, plan.Options{})
	const old = "/var/lib/mesos/meta/slaves/latest"
	w.link("a1", old, "/var/lib/mesos/meta/slaves/S1")
	declare := func(way string) func(args) {
		return func(a args) { a["work_dir"], a["on_incompatible"] = str("/data/mesos"), str(way) }
	}
	refused := func(way string, words ...string) {
		t.Helper()
		_, ds := w.plan(declare(way), plan.Options{})
		for _, word := range words {
			if len(ds) != 1 || !strings.Contains(ds[0].Detail, word) {
				t.Errorf("%s: it is refused with %v, want %q", way, ds, word)
			}
		}
	}
	refused("refuse", "work_dir changes from /var/lib/mesos to /data/mesos", "it now runs three tasks")
	refused("drain", "the masters don't list it")

	answer := w.hosts["m1"].Remote
	w.hosts["m1"].Remote = func(h *conformance.Host, q plan.Query) any {
		if ask, ok := q.(steps.Ask); ok && ask.Path == "/slaves" {
			return steps.HTTPFact{Status: 200, Body: []byte(`{"slaves":[{"id":"S0","pid":"slave(1)@10.0.0.20:5051"},{"id":"S1","hostname":"10.0.0.21","pid":"slave(1)@10.0.0.21:5051","active":true,"capabilities":["AGENT_DRAINING"]}]}`)}
		}
		return answer(h, q)
	}
	p, ds := w.plan(declare("drain"), plan.Options{})
	if r := p.Summary().Risk; ds.HasErrors() || r != (plan.Risk{Level: plan.Drains, Tasks: 3}) {
		t.Errorf("the risk is %v, want that three tasks are drained: %v", r, ds)
	}
	text := conformance.Render(p)
	for _, want := range []string{"/var/lib/mesos stays, with the data of persistent volumes", "drain the agent on a1"} {
		if !strings.Contains(text, want) {
			t.Errorf("the plan does not say %q:\n%s", want, text)
		}
	}

	// The directory may name an agent that ran there earlier.
	w.link("a1", "/data/mesos/meta/slaves/latest", "/data/mesos/meta/slaves/earlier")
	p, _ = w.plan(declare("drain"), plan.Options{})
	if h := p.Rules("mesos.prod.agents").HealthOf("a1", p.Read.Facts); !h.Counts() {
		t.Errorf("the agent counts as down: %s", h.Why)
	}

	w.walk(declare("replace"), plan.Options{})
	if _, there := w.hosts["a1"].Files[old]; !there {
		t.Error("the old directory was removed")
	}
	if p, ds := w.plan(declare("replace"), plan.Options{}); ds.HasErrors() || !p.Empty() {
		t.Errorf("there is something left to do: %v\n%s", ds, changes(p))
	}
}
