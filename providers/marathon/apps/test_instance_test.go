package apps

import (
	"net/http"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

func TestTestInstance(t *testing.T) {
	if describedApps(t, `{"id":"/web"}`, "")[0].Try != nil {
		t.Error("an app is copied although no block allows that")
	}
	a := App{Handle: handle("1.10.26"), id: "/web"}
	x := a.testInstance(object{"cmd": "serve", "instances": 3.0, "labels": object{"HAPROXY_GROUP": "external"},
		"portDefinitions": []any{object{"port": 10001.0, "labels": object{"VIP_0": "web:80"}}}}, "a1")
	move := func(status int, fields string) steps.Move {
		answer := steps.HTTPFact{Status: status,
			Body: []byte(`{"app":{"version":"2","healthChecks":[{}],` + fields + `}}`)}
		return x.try(plan.Facts{x.app.one().Key(): answer}, steps.Turn{}, workload.PullFailed)
	}
	const want = `{"cmd":"serve","constraints":[["hostname","CLUSTER","a1"]],"id":"/web-clusterform-test",` +
		`"instances":1,"portDefinitions":[{"port":0}]}`
	if got := strings.TrimSpace(move(http.StatusNotFound, "").Send.Body); got != want {
		t.Errorf("the copy is %s", got)
	}
	const failed = `"lastTaskFailure":{"state":"TASK_FAILED","version":`
	for fields, want := range map[string][2]bool{ // done, failed
		`"tasksRunning":1`:                          {},
		`"tasksHealthy":1,` + failed + `"1"}`:       {true, false},
		failed + `"2","message":"docker pull web"}`: {true, false},
		failed + `"2"}`:                             {false, true},
	} {
		if m := move(http.StatusOK, fields); [2]bool{m.Done, m.Fail != "" && m.Try != nil} != want {
			t.Errorf("%s: %+v", fields, m)
		}
	}
}
