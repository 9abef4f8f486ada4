package diagnosis

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestFindingsOfConnections(t *testing.T) {
	for name, c := range map[string]struct {
		connection
		answer any
		found  int
	}{
		"a free port":               {connection{}, steps.TCPFact{Refused: true}, 0},
		"a dropped free port":       {connection{}, steps.TCPFact{Error: "no connection within 2s"}, 1},
		"a rejected task":           {connection{listens: true}, steps.TCPFact{Refused: true}, 1},
		"a route with a login":      {connection{Restricted: true}, steps.HTTPFact{Status: 401}, 0},
		"an open route that denies": {connection{}, steps.HTTPFact{Status: 403}, 1},
		"a silent route":            {connection{}, steps.HTTPFact{Late: true}, 2},
		"an app without HEAD":       {connection{}, steps.HTTPFact{Status: 501}, 1},
		"no server":                 {connection{}, steps.HTTPFact{Status: 503}, 2},
	} {
		if found := c.findings(c.answer); len(found) != c.found {
			t.Errorf("%s: got %v", name, found)
		}
	}
}

// A run that moves tasks excuses a route without tasks, but not one whose tasks are silent.
func TestSilentRouteIsAFaultIfItHasTasks(t *testing.T) {
	for symptom, apps := range map[plan.Symptom][]plan.Addr{plan.TasksMissing: nil, plan.Fault: {"app.web"}} {
		route := connection{Apps: apps}
		if got := route.findings(steps.HTTPFact{Late: true})[0].Symptom; got != symptom {
			t.Errorf("with the apps %v: got the symptom %v", apps, got)
		}
	}
}

func TestOnlyAnErrorThatRepeatsIsAFinding(t *testing.T) {
	for name, x := range map[string]struct {
		statuses []int
		found    int
	}{
		"some requests fail": {[]int{200, 500, 500, 200}, 0},
		"all fail now":       {[]int{200, 500, 500, 500, 500, 500, 500}, 1},
		"all failed before":  {[]int{500}, 1},
	} {
		route := connection{Host: "m1", Site: "web", Apps: []plan.Addr{"app.web"}, from: "a1"}
		read := func(asked map[string][]plan.Query) map[string]plan.Facts {
			facts := plan.Facts{}
			for _, q := range asked["a1"] {
				facts[q.Key()], x.statuses = steps.HTTPFact{Status: x.statuses[0]}, x.statuses[1:]
			}
			return map[string]plan.Facts{"a1": facts}
		}
		c, errors := &clients{list: []connection{route}}, map[string]erred{}
		c.try(read, []string{"m1"}, errors)
		if got := c.try(read, []string{"m1"}, errors)[0].Findings; len(got) != x.found || len(x.statuses) > 0 {
			t.Errorf("%s: %v, and it didn't ask for %v", name, got, x.statuses)
		}
	}
}
