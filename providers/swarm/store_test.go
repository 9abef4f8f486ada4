package swarm

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/steps"
)

func TestCopyFollowsAnotherEntry(t *testing.T) {
	const spec = `{"Labels":{"disk":"ssd"},"Role":"manager","Availability":"drain"}`
	const list = `[{"ID":"n1","Version":{"Index":7},"ManagerStatus":{"Leader":true},"Spec":` + spec + `}]`
	m := member{Swarm: new(Swarm), Node: Node{Name: "m1"}}
	flush := m.store(new(docker.Engine)).Flush[0].(steps.Call)
	f := plan.Facts{flush.Watch[0].Key(): steps.HTTPFact{Status: 200, Body: []byte(list)}}

	sent := flush.Next(f, steps.Turn{}).Send
	if sent == nil || sent.Path != "/nodes/n1/update?version=7" || string(sent.Body) != spec {
		t.Errorf("it sends %+v", sent)
	}
	if flush.Next(nil, steps.Turn{}).Done || !flush.Next(f, steps.Turn{Sent: 1}).Done {
		t.Error("it must end when the swarm has accepted the entry, and not before")
	}
}
