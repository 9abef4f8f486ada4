package apps

import (
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

// Only tasks that run have an address, and where Marathon doesn't answer none is known.
func TestURLs(t *testing.T) {
	r, ds := declare(t, "1.10.26", fromJSON(`{"id": "/web", "cmd": "serve", "portDefinitions": [{"port": 0, "name": "http"}]}`))
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	a := appOf(r)
	tasks := `{"app": {"tasks": [{"id": "a", "host": "10.0.0.22", "ports": [31571], "state": "TASK_RUNNING"}, {"id": "b", "host": "10.0.0.21", "ports": [31084, 31085], "state": "TASK_RUNNING"},
 {"host": "10.0.0.23", "ports": [31000], "state": "TASK_STAGING"}, {"host": "10.0.0.23", "ports": [], "state": "TASK_RUNNING"}]}}`
	for _, c := range []struct {
		fact steps.HTTPFact
		want []string
		ok   bool
	}{
		{steps.HTTPFact{Status: 200, Body: []byte(tasks)}, []string{"http://10.0.0.21:31084", "http://10.0.0.22:31571"}, true},
		{steps.HTTPFact{Status: 404, Body: []byte(`{"message": "App '/web' does not exist"}`)}, nil, false},
		{steps.HTTPFact{Error: "connection refused"}, nil, false},
	} {
		f := plan.Facts{a.one().Key(): c.fact, a.deployments().Key(): steps.HTTPFact{}}
		if got, ok := app.URLs(a, f); !slices.Equal(got, c.want) || ok != c.ok {
			t.Errorf("%v: %v, %v", c.fact.Status, got, ok)
		}
	}
}
