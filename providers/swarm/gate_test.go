package swarm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/steps"
)

func TestRunFailsIfSwarmFindsNoNodeAfterAll(tt *testing.T) {
	t := newTrial(tt)
	on := func(hosts string) string {
		return swarmOf("m1", "w1 w2", "labels = { "+hosts+" }")
	}
	t.apply(on("w1 = { db = 1 }, w2 = { db = 1 }"))
	db := t.serve("db", "w1")
	db.constraints, db.lacksPlugin = []string{"node.labels.db==1"}, true
	ds := t.run(t.desired(on("w2 = { db = 1 }")), plan.Options{})
	if !ds.HasErrors() || !strings.Contains(fmt.Sprint(ds), "db: no suitable node") {
		t.Fatalf("got %v after %v", ds, t.log)
	}
}

// An engine stays active when the managers have lost it.
func TestManagersCountTheNodes(t *testing.T) {
	s := &Swarm{Name: "swarm.main", Managers: []string{"m1"}, engines: &docker.Engine{}}
	answer := func(body string) steps.HTTPFact { return steps.HTTPFact{Status: 200, Body: []byte(body)} }
	for listed, want := range map[string]string{
		`"ID": "x", "Status": {"State": "ready"}`:                     "",
		`"ID": "x", "Status": {"State": "unknown"}`:                   "",
		`"ID": "x", "Status": {"State": "down"}`:                      "the managers list the node as down",
		`"ID": "y"`:                                                   "the managers don't list the node",
		`"ID": "x", "ManagerStatus": {"Reachability": "unreachable"}`: "the other managers can't reach it",
	} {
		lanes := map[string]plan.Facts{
			"m1": {askNodes(s.API()).Key(): answer("[{" + listed + "}]")},
			"w1": {s.local("/info").Key(): answer(`{"Swarm": {"NodeID": "x", "LocalNodeState": "active"}}`)}}
		if got := s.fault("w1", lanes); got != want {
			t.Errorf("%s: got %q", listed, got)
		}
	}
}

func TestGateNamesTheLastFailure(t *testing.T) {
	q := askTasksOn(steps.API{}, "x")
	f := plan.Facts{q.Key(): steps.HTTPFact{Status: 200, Body: []byte(`[
		{"Status": {"Timestamp": "2026-01-01T10:00:02Z", "State": "rejected", "Err": "no such log driver"}},
		{"Status": {"Timestamp": "2026-01-01T10:00:01Z", "State": "failed", "Err": "earlier"}},
		{"Status": {"Timestamp": "2026-01-01T10:00:03Z", "State": "running"}}]`)}}
	if got := lastFailure(f, q); !strings.HasSuffix(got, ": no such log driver") {
		t.Errorf("got %q", got)
	}
}
