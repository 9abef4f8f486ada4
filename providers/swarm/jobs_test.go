package swarm

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

func respond(f plan.Facts, q steps.Ask, body string) {
	f[q.Key()] = steps.HTTPFact{Status: 200, Body: []byte(body)}
}

// inquiryWith has the same facts for the hosts m1 and w1.
func inquiryWith(f plan.Facts) *plan.Inquiry {
	return &plan.Inquiry{Known: map[string]plan.Facts{"m1": f, "w1": f}, Missing: map[string][]plan.Query{}}
}

// summary lists effects with the consent that they need.
func summary(effects []plan.Effect) string {
	return strings.Join(providers.Map(effects, func(e plan.Effect) string {
		return strings.TrimSuffix(e.Name()+": "+e.Needs, ": ")
	}), "; ")
}

func TestDrainNamesRunningJobs(t *testing.T) {
	o, f := operator{Swarm: new(Swarm)}, plan.Facts{}
	respond(f, Get(o.api, "/services"), `[{"ID": "s", "Spec": {"Name": "migrate", "Mode": {"GlobalJob": {}}}}]`)
	respond(f, Get(o.api, "/tasks"+filter("node", "1")), `[
		{"ID": "a", "ServiceID": "s", "DesiredState": "complete", "Status": {"State": "running"}},
		{"ID": "b", "ServiceID": "gone", "DesiredState": "complete", "Status": {"State": "running"}},
		{"ID": "c", "ServiceID": "gone", "DesiredState": "complete", "Status": {"State": "complete"}},
		{"ID": "d", "ServiceID": "web", "DesiredState": "running", "Status": {"State": "running"}}]`)
	const want = "waits for the job migrate; waits for the removed job with the task b"
	w, _, _ := o.survey(inquiryWith(f), "w1")
	if got := summary(vacancy{operator: o, id: "1"}.awaitedJobs(inquiryWith(f), "w1", w)); got != want {
		t.Errorf("the effects are %q", got)
	}
}
