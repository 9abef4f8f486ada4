package apps

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestPrefixRenamesVariables(t *testing.T) {
	const checked = `"healthChecks":[{"protocol":"MESOS_HTTP"}]`
	for fields, want := range map[string]string{
		`"cmd":"httpd -p ${PORT0}"`:                           "they use PORT0",
		`"cmd":"httpd",` + checked:                            "learn their port",
		`"cmd":"httpd -p ${APP_PORT0:-$PORT0}",` + checked:    "",
		`"cmd":"work $HOSTNAME $PORT","env":{"PORT":"1"}`:     "",
		`"networks":[{"mode":"container/bridge"}],` + checked: "",
	} {
		p := Platform{Handle: handle("1.10.26"), seen: &Marathons{}}
		p.VariablePrefix = "APP_"
		answer := steps.HTTPFact{Status: 200, Body: []byte(`{"apps":[{"id":"/web","tasksRunning":1,` + fields + `}]}`)}
		q := &plan.Inquiry{Known: map[string]plan.Facts{"m1": {p.ask(list).Key(): answer}}}
		found := newPrefix{p, ""}.Effects(q, "m1")
		if (found == nil) != (want == "") || found != nil && !strings.Contains(found[0].Detail, want) {
			t.Errorf("%s: %+v", fields, found)
		}
	}
}
