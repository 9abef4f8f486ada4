package apps

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestNeighboursRunOnTheSameHost(t *testing.T) {
	a := App{Handle: handle("1.10.26"), seen: &Marathons{}, id: "/upload"}
	volume := object{"hostPath": "/srv/up", "containerPath": "/up", "mode": "RO"}
	var all []object
	for id, host := range map[string]string{"/upload": "a1", "/gallery": "a1", "/far": "a2"} {
		all = append(all, object{"id": id, "container": object{"volumes": []any{volume}},
			"tasks": []any{object{"host": host, "state": "TASK_RUNNING"}}})
	}
	answer := steps.HTTPFact{Status: 200, Body: encoded(object{"apps": all})}
	replay := plan.Facts{a.each().Key(): answer}
	if got, err := a.Neighbours(replay.Ask, []string{"a1"}); err != nil || len(got) != 1 || len(got["/gallery"]) != 1 {
		t.Errorf("got %v, %v", got, err)
	}
}
