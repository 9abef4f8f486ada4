package workload

import (
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/diag"
)

var bridged = map[string]any{"type": "DOCKER", "docker": map[string]any{"image": "web:1", "network": "BRIDGE"}}

// Tasks in Docker move at the cost that the plan shows, and the others stay.
func TestMoveOfDockerTasks(t *testing.T) {
	for _, c := range []struct {
		app   modelApp
		on    string
		least int
	}{
		{modelApp{wanted: 3, perAgent: 3}, "a1 a1 a1", 2},
		{modelApp{wanted: 1, perAgent: 1, overlaps: true}, "a1", 1},
		{modelApp{wanted: 4, perAgent: 2}, "a1 a1 a2 a2", 2},
	} {
		m := newModel(2)
		c.app.name, c.app.start, c.app.container = "web", 5, bridged
		web, db := m.run(c.app, strings.Fields(c.on)...), m.run(modelApp{name: "db", wanted: 1, perAgent: 1}, "a1")
		change := Change{ID: "a1", Same: true, Moves: true, Drains: true, OnlyDocker: m.CanMoveDocker(m.lanes(), "a1")}
		costs, ds := m.Outlook(m.lanes(), []Change{change}, nil, diag.Range{})
		if len(ds) > 0 || len(costs) != 1 || costs[0].Least != c.least {
			t.Errorf("on %s: %+v, %v", c.on, costs, ds)
		}
		last := m.do(m.step("a1").InDocker().Move())
		if last != "" || web.least != c.least || len(web.on("a1")) > 0 || db.least != 1 || !m.agents[0].Deactivated {
			t.Errorf("on %s: %+v, %+v. %s", c.on, web, db, last)
		}
		if m.run(modelApp{name: "other", container: bridged}, "a1"); m.CanMoveDocker(m.lanes(), "a1") {
			t.Error("a task of an undeclared framework can move without a drain")
		}
	}
}

func TestNeedsOfIdleAgent(t *testing.T) {
	m := newModel(2)
	m.run(modelApp{name: "web", wanted: 1, perAgent: 1, container: bridged}, "a1")
	m.run(modelApp{name: "bound", wanted: 1}, "a1")
	want := []Need{{Docker: true, Image: "web:1", Mode: "BRIDGE"}}
	if got := m.Needs(m.lanes(), "a2", nil); !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}
