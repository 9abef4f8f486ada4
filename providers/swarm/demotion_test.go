package swarm

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestDemotionMayReplaceTasks(t *testing.T) {
	d := demotion{operator{member: member{&Swarm{}, Node{Name: "w1"}}}, node{ID: "2"}}
	for constraint, want := range map[string]int{"node.id!=3": 2, "node.id==2": 1, "node.role==manager": 0} {
		f := plan.Facts{}
		respond(f, d.nodes(), `[{"ID": "1", "Spec": {"Availability": "active"}}, {"ID": "2"}]`)
		respond(f, Get(d.api, "/services"), `[{"ID": "s", "Spec": {"Name": "db", "Mode": {"Replicated": {}},
			"TaskTemplate": {"Placement": {"Constraints": ["`+constraint+`"]},
			"ContainerSpec": {"Mounts": [{"Type": "volume", "Source": "orders"}]}}}}]`)
		respond(f, askTasks(d.api), `[{"ServiceID": "s", "NodeID": "2"}]`)
		got := d.Effects(inquiryWith(f), "w1")
		if len(got) != want || want == 2 && got[1].Needs != plan.AllowDataLoss {
			t.Errorf("with %s: %s", constraint, summary(got))
		}
	}
}
