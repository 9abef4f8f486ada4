package apps

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/steps"
)

// The ended tasks of an app are told from those of apps with similar names, and of other Marathons.
func TestEndedTasks(t *testing.T) {
	r, _ := declare(t, "1.10.26", fromJSON(`{"id": "/shop/web", "cmd": "serve"}`))
	const uuid = "5e1c0b52-1f6a-11f1-9d0e-0242ac110002"
	var ended []any
	for i, id := range []string{
		"shop_web.instance-" + uuid + "._app.1", "shop_web." + uuid, "shop_web.instance-" + uuid + ".2nd.3",
		"shop_web.v2.instance-" + uuid + "._app.1", "shop_web2." + uuid, "shop_web.instance-" + uuid + "._app.2",
	} {
		framework := map[bool]string{true: "other", false: "ours"}[i == 5]
		ended = append(ended, object{"task_id": object{"value": id}, "framework_id": object{"value": framework},
			"agent_id": object{"value": "S1"}, "state": "TASK_FAILED", "statuses": []any{object{"timestamp": 60 * i}}})
	}
	answers := map[string]object{
		"/v2/apps/shop/web": {"app": object{"versionInfo": object{"lastConfigChangeAt": "1970-01-01T00:00:30.000Z"}}},
		"/v2/info":          {"frameworkId": "ours", "marathon_config": object{"mesos_leader_ui_url": "http://m1/"}},
		"/slaves":           {"slaves": []any{object{"id": "S1", "hostname": "a1"}}},
		"/api/v1":           {"get_tasks": object{"completed_tasks": ended}},
	}
	tasks, err := appOf(r).Tasks(func(qs ...plan.Query) (plan.Facts, error) {
		f := plan.Facts{}
		for _, q := range qs {
			path, _, _ := strings.Cut(q.(steps.Ask).Path, "?")
			f[q.Key()] = steps.HTTPFact{Status: 200, Body: encoded(answers[path])}
		}
		return f, nil
	}, true)
	got := ""
	for _, task := range tasks {
		got += fmt.Sprintf("%s %q outdated=%v; ", task.Host, task.Container, task.Outdated)
	}
	if want := `a1 "" outdated=true; a1 "" outdated=false; a1 "2nd" outdated=false; `; got != want || err != nil {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}

// Marathon's word for a task only counts if the masters have its agent, or don't say which agents they have.
func TestUnconfirmedTasks(t *testing.T) {
	for agents, want := range map[string]int{
		`{"slaves": [{"id": "S1"}, {"id": "S2", "active": false}]}`:      0,
		`{"slaves": [{"id": "S1"}], "recovered_slaves": [{"id": "S2"}]}`: 1,
		`{"slaves": []}`: 2,
		`no JSON`:        0,
	} {
		a, facts := onAgents(t, `{"id": "/web", "cmd": "serve", "instances": 2}`, agents, mesos.DeclaredAgents{})
		shown := running(a.def)
		shown["tasks"] = []object{{"slaveId": "S1", "state": "TASK_RUNNING"}, {"slaveId": "S2", "state": "TASK_RUNNING"},
			{"slaveId": "S3", "state": "TASK_UNREACHABLE"}}
		maps.Copy(facts, listed(shown))
		facts[a.one().Key()] = steps.HTTPFact{Status: 200, Body: encoded(object{"app": shown})}
		if s := a.Compare(plan.Input{Facts: facts}); s.Unconfirmed != want || s.Running != 2-want {
			t.Errorf("%s: %d unconfirmed and %d running", agents, s.Unconfirmed, s.Running)
		}
	}
}
