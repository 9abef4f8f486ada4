package mesos

import (
	"reflect"
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/scheduler"
	"github.com/clusterform/clusterform/steps"
)

// TestCanaryFind matches declared agents with those that the masters know.
func TestCanaryFind(t *testing.T) {
	k := &Canary{Masters: steps.API{Servers: []steps.Server{{URL: "http://10.0.0.11:5050"}}}, first: "m1",
		hosts:  map[string]string{"10.0.0.11:5050": "m1", "10.0.0.21:5051": "a1"},
		Agents: []CanaryAgent{{"a1", "http://10.0.0.21:5051", "10.0.0.21:5051", "*"}, {"a2", "http://10.0.0.22:5051", "10.0.0.22:5051", "*"}, {"a3", "http://10.0.0.23:5051", "10.0.0.23:5051", "*"}}}
	answer := `{"slaves":[{"id":"S7","pid":"slave(1)@10.0.0.21:5051","active":true},{"id":"S8","pid":"slave(1)@10.0.0.22:5051","active":false}],"recovered_slaves":[]}`
	f := plan.Facts{k.Registered().Key(): steps.HTTPFact{Status: 200, Body: []byte(answer)}}
	found, missing, err := k.Find(f)
	if err != nil || len(found) != 1 || found[0].ID != "S7" || found[0].Name != "a1" || len(missing) != 2 || missing["a2"] == missing["a3"] {
		t.Errorf("%+v %v %v", found, missing, err)
	}
	if _, _, err := k.Find(plan.Facts{k.Registered().Key(): steps.HTTPFact{Status: 401}}); err == nil {
		t.Error("the masters refused, and nobody said so")
	}
	if k.Host("10.0.0.21:5051") != "a1" || k.Host("10.9.9.9:1") != "m1" || !slices.Equal(k.Through(), []string{"m1"}) || k.On([]string{"m1"}) || !k.On(nil) {
		t.Errorf("%+v", k)
	}
}

// Frameworks before 1.3 have a single role, and access rules may forbid some roles, so each role
// gets a framework of its own.
func TestCanaryByRole(t *testing.T) {
	k := &Canary{Agents: []CanaryAgent{{Host: "a1", role: "*"}, {Host: "a2", role: "public"}, {Host: "a3", role: "*"}}}
	got := k.ByRole([]scheduler.Agent{{Name: "a3"}, {Name: "a2"}, {Name: "a1"}})
	if want := map[string][]scheduler.Agent{"*": {{Name: "a3"}, {Name: "a1"}}, "public": {{Name: "a2"}}}; !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
