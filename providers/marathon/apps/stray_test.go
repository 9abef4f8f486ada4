package apps

import (
	"errors"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/marathon"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

func TestOwnerOfAStrayTask(t *testing.T) {
	const instance = "shop.instance-0b7e5c3a-1111-2222-3333-444455556666"
	task := daemon.Task{ID: instance + "._app.1", Framework: "marathon"}
	own := &daemon.Scheduler{Name: "marathon.main"}
	stray := strayTasks{App{Handle: &marathon.Handle{Scheduler: own}}}
	for name, c := range map[string]struct {
		block, cluster, lists string // "" doesn't answer
		owned                 bool
	}{
		"another Marathon lists it": {"marathon.team", "mesos.prod", task.ID, true},
		"it lists another task":     {"marathon.team", "mesos.prod", "blog" + task.ID[len("shop"):], false},
		"it doesn't answer":         {"marathon.team", "mesos.prod", "", false},
		"it is of another cluster":  {"marathon.team", "mesos.test", task.ID, false},
		"it is the app's own":       {own.Name, "mesos.prod", task.ID, false},
	} {
		other := &daemon.Scheduler{Name: c.block, Cluster: c.cluster, Framework: task.Framework}
		other.Read = func(plan.Facts) ([]census.Workload, error) {
			if c.lists == "" {
				return nil, errors.New("no answer")
			}
			return []census.Workload{ownerOfTask(c.lists)}, nil
		}
		q := &plan.Inquiry{Declared: []*plan.Resource{{Lane: "m1", Spec: daemon.Service{Scheduler: other}}}}
		if got := stray.hasOwner(q, &daemon.Worker{Cluster: "mesos.prod"}, task); got != c.owned {
			t.Errorf("%s: %t", name, got)
		}
	}
}
