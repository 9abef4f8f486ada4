package apps

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

func describedApps(t *testing.T, apps, pods string) []workload.App {
	t.Helper()
	s := serving{Platform{Handle: handle("1.10.26"), seen: &Marathons{}}}
	answer := func(body string) steps.HTTPFact { return steps.HTTPFact{Status: 200, Body: []byte(body)} }
	list, id, why := s.Apps(plan.Facts{s.ask(infoPath).Key(): answer(`{"frameworkId": "F"}`),
		s.apps().Key(): answer(`{"apps": [` + apps + `]}`), s.pods().Key(): answer("[" + pods + "]")})
	if id != "F" || why != "" {
		t.Fatalf("%q: %s", id, why)
	}
	return list
}

func TestTasksServeByResultsSinceTheirStart(t *testing.T) {
	const before, start, after = "2026-01-01T10:00:00.000Z", "2026-01-01T10:00:41.000Z", "2026-01-01T10:01:02.000Z"
	const (
		pending           = `{"alive": false}`
		passed, failed    = `{"alive": true, "lastSuccess": "` + after + `"}`, `{"lastFailure": "` + after + `"}`
		oldPass, oldFault = `{"alive": true, "lastSuccess": "` + before + `"}`, `{"lastFailure": "` + before + `"}`
		one, two          = `{}`, `{}, {}`
	)
	for _, c := range []struct {
		checks, results string
		want            workload.Health
	}{
		{one, ``, workload.Starting},
		{one, pending, workload.Starting},
		{one, oldPass, workload.Starting},
		{one, oldFault, workload.Starting},
		{one, passed, workload.Serving},
		{one, failed, workload.Failing},
		{one, oldPass + "," + passed, workload.Serving},
		{one, oldFault + "," + passed, workload.Serving},
		{one, oldPass + "," + failed, workload.Failing},
		{two, passed + "," + pending, workload.Starting},
		{two, passed + "," + oldPass, workload.Starting},
		{two, passed + "," + failed, workload.Failing},
		{two, passed, workload.Serving}, // the task is from before the second check
	} {
		results, want := c.checks+": "+c.results, c.want
		a := describedApps(t, fmt.Sprintf(`{"id": "/shop/web", "instances": 4, "healthChecks": [%s],
			"upgradeStrategy": {"minimumHealthCapacity": 0.5}, "tasks": [{"id": "old", "state": "TASK_KILLED"},
			{"id": "t", "slaveId": "S1", "state": "TASK_RUNNING", "startedAt": %q, "healthCheckResults": [%s]}]}`,
			c.checks, start, c.results), "")[0]
		if len(a.Tasks) != 1 || a.Tasks[0] != (workload.Task{ID: "t", Agent: "S1", Health: want}) {
			t.Errorf("%s: %+v", results, a.Tasks)
		}
		if a.Budget != 2 || a.Prefix != "shop_web." || a.End("t").Path != "/v2/apps/shop/web/tasks/t" {
			t.Errorf("%+v, %s", a, a.End("t").Path)
		}
	}
}

func TestPodsAreDescribedLikeApps(t *testing.T) {
	a := describedApps(t, "", `{"spec": {"id": "/p", "scaling": {"instances": 2}, "containers": [{"name": "c"}]},
		"instances": [{"id": "p.1", "status": "STABLE", "agentId": "S1", "containers": [{"status": "TASK_RUNNING"}]}]}`)[0]
	if a.Wanted != 2 || !a.UsesAgentAPI || a.Tasks[0].Health != workload.Serving ||
		a.End("p.1").Path != "/v2/pods/p::instances/p.1" {
		t.Errorf("%+v", a)
	}
}

func TestRoomOfApps(t *testing.T) {
	var agents []workload.Agent
	for i, rack := range []string{"r1", "r1", "r2"} {
		text := fmt.Sprintf(`{"hostname": "a%d", "attributes": {"rack": %q},
			"domain": {"fault_domain": {"region": {"name": "eu"}, "zone": {"name": %[2]q}}},
			"resources": {"cpus": 0.3, "mem": 512, "disk": 100, "ports": "[31000-32000]"}}`, i, rack)
		agents = append(agents, workload.Agent{})
		if err := json.Unmarshal([]byte(text), &agents[i]); err != nil {
			t.Fatal(err)
		}
	}
	const resident = `"container": {"volumes": [{"persistent": {"size": 1}}]},
		"tasks": [{"host": "a0"}, {"host": "gone"}]`
	for more, want := range map[string]int{
		`"mem": 1`:    9,
		`"mem": 1024`: 0,
		`"constraints": [["rack", "LIKE", "r1"]]`:                    6,
		`"constraints": [["rack", "LIKE", "r3"]]`:                    0,
		`"constraints": [["rack", "UNIQUE"]]`:                        2,
		`"constraints": [["hostname", "MAX_PER", "2"]]`:              6,
		`"constraints": [["@zone", "IS", "r2"]]`:                     3,
		`"requirePorts": true, "portDefinitions": [{"port": 31080}]`: 3,
		`"requirePorts": true, "portDefinitions": [{"port": 80}]`:    0,
		resident: 1,
	} {
		def := `{"id": "/a", "instances": 20, "cpus": 0.1, "networks": [{"mode": "host"}], ` + more + `}`
		if got := describedApps(t, def, "")[0].Room(agents); got != want {
			t.Errorf("%s: room for %d, want %d", more, got, want)
		}
	}
}
