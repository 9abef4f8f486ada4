package apps

import (
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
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

// Traefik checks the tasks of a new app. An app that runs without those labels isn't deployed for them.
func TestCheckLabels(t *testing.T) {
	var b, port, route, health providers.Body
	route.SetText("host", "web.example.com", "")
	port.Block("route", route)
	health.SetText("http", "/health", "")
	b.SetText("command", "serve", "")
	b.Block("health", health)
	b.Blocks = append(b.Blocks, providers.NestedBlock{Type: "port", Labels: []string{"http"}, Body: port})
	r, ds := declare(t, "1.10.26", b)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	const path = "traefik.http.services.web-http.loadbalancer.healthcheck.path"
	a := appOf(r)
	if got := member(a.def, "labels")[path]; got != "/health" {
		t.Errorf("the path is %v", got)
	}
	for has, deltas := range map[any]int{nil: 0, "/health": 0, "/old": 1} {
		stored := copied(a.def)
		if member(stored, "labels")[path] = has; len(a.differs(shown{def: stored}, plan.Input{})) != deltas {
			t.Errorf("with the path %v: %+v", has, a.differs(shown{def: stored}, plan.Input{}))
		}
	}
}
