package apptest

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/providers/app"
)

func TestMemory(t *testing.T) { Run(t, NewMemory()) }

// A rollback doesn't bring back an app that moved: its successor would have to go at the same time.
func TestRollbackAfterMove(t *testing.T) {
	s := &suite{T: t, Target: NewMemory(), dir: t.TempDir(),
		kind: app.Apps, owner: "a", platform: "memory.one", name: "x", version: "one", instances: 1}
	s.apply("create")
	s.platform = s.Second
	s.apply("create delete")
	r := s.must("", options{Rollback: true, planOnly: true})
	s.contains(r.text(), "The rollback is incomplete")
}

// An app that was never healthy stays as it failed, and its output can still be read.
func TestNeverHealthy(t *testing.T) {
	s := &suite{T: t, Target: NewMemory(), dir: t.TempDir(),
		kind: app.Apps, owner: "a", platform: "memory.one", name: "x", version: "broken", instances: 1}
	s.fails(options{}, "Last lines of stderr of the task on m1:\n  err-broken\n", "no earlier version")
	s.exists(true)
	s.contains(s.output(app.LogOptions{Stream: app.Stdout}), "out-broken")
}

// containers is a workload with ended tasks that have these containers.
type containers struct {
	app.Workload
	names []string
}

func (c containers) Tasks(_ app.Ask, ended bool) (out []app.Instance, _ error) {
	for i := 0; ended && i < len(c.names); i++ {
		out = append(out, app.Instance{ID: fmt.Sprint(i), Container: c.names[i], State: app.Failed})
	}
	return out, nil
}

// Logs of an ended task include all its containers, and nothing of an earlier app with the same name.
func TestLogsOfEndedContainers(t *testing.T) {
	for want, names := range map[string][]string{"43": {"", "a", "b", "a", "b"}, "2": {"a", "", ""}} {
		tasks, err := app.LoggedTasks(containers{names: names}, nil, app.LogOptions{})
		got := ""
		for _, task := range tasks {
			got += task.ID
		}
		if got != want || err != nil {
			t.Errorf("%q: tasks %s (%v), want %s", names, got, err, want)
		}
	}
}
