package marathon

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Apps outside of groups get a new role of Marathon together, once it has the consent to that.
func TestNewRole(t *testing.T) {
	_, resources := good(t, 1, block(1, "1.10.26", args{"role": str("web"), "former_role": str("*")}))
	var r newRole
	for _, one := range resources {
		if s, ok := one.Spec.(newRole); ok {
			if r = s; len(one.Needs) != 1 || !strings.Contains(one.Needs[0], "gate") {
				t.Errorf("it waits for %q", one.Needs)
			}
		}
	}
	answer := func(text string) plan.Facts {
		return plan.Facts{r.ask().Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"apps": [` + text + `]}`)}}
	}
	const before = `{"id": "/a", "role": "*", "tasksRunning": 2, "deployments": []}, {"id": "/b", "role": "*", "tasksRunning": 1, "deployments": []}, {"id": "/group/c", "role": "*", "tasksRunning": 1, "deployments": [{}]}`
	c := r.Diff(plan.Input{Facts: answer(before)})
	if c.Action != plan.Update || c.Risk.Tasks != 3 || len(c.Deltas) != 2 {
		t.Fatalf("%+v", c)
	}
	call := c.Ops[0].(steps.Call)
	q := call.Next(answer(before), steps.Turn{}).Send
	if q == nil || q.Body != `[{"id":"/a","role":"web"},{"id":"/b","role":"web"}]` {
		t.Errorf("%+v", q)
	}
	for text, want := range map[string]bool{before: false, strings.ReplaceAll(before, "*", "web"): true, `{"id": "/a", "role": "web", "deployments": [{}]}`: false} {
		if m := call.Next(answer(text), steps.Turn{Sent: 1}); m.Done != want {
			t.Errorf("%s: %+v", text, m)
		}
	}
	if c := r.Diff(plan.Input{Facts: answer(strings.ReplaceAll(before, "*", "web"))}); c.Action != plan.None {
		t.Errorf("%+v", c)
	}
}
