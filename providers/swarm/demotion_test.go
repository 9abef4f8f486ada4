package swarm

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestDemotionMayReplaceTasks(t *testing.T) {
	d := demotion{operator{member: member{&Swarm{}, Node{Name: "w1"}}}, node{ID: "2"}}
	for constraint, want := range map[string]int{"node.id!=3": 2, "node.id==2": 1, "node.role==manager": 0} {
		f := plan.Facts{}
		respond(f, d.operator.nodes(), `[{"ID": "1", "Spec": {"Availability": "active"}}, {"ID": "2"}]`)
		respond(f, Get(d.operator.api, "/services"), `[{"ID": "s", "Spec": {"Name": "db", "Mode": {"Replicated": {}},
			"TaskTemplate": {"Placement": {"Constraints": ["`+constraint+`"]},
			"ContainerSpec": {"Mounts": [{"Type": "volume", "Source": "orders"}]}}}}]`)
		respond(f, askTasks(d.operator.api), `[{"ServiceID": "s", "NodeID": "2"}]`)
		got := d.Effects(inquiryWith(f), "w1")
		if len(got) != want || want == 2 && got[1].Needs != plan.AllowDataLoss {
			t.Errorf("with %s: %s", constraint, summary(got))
		}
	}
}

func TestDemotionHasNoWayBack(t *testing.T) {
	for kind, want := range map[string]bool{managerClaim: true, nodeClaim: false} {
		noted := departure{swarm: new(Swarm), claim: plan.Claim{Kind: kind}}.Note(plan.Input{})
		if (noted[plan.NoWayBack] != "") != want {
			t.Errorf("the removal of a %s notes %q", kind, noted)
		}
	}
}

func TestSwarmExistsBeforeItsNewManagersAnswer(t *testing.T) {
	s := &Swarm{Managers: []string{"next"}}
	for state, want := range map[string]bool{active: true, inactive: false} {
		f := plan.Facts{}
		respond(f, s.local("/info"), `{"Swarm": {"LocalNodeState": "`+state+`"}}`)
		if s.Exists(map[string]plan.Facts{"former": f}) != want {
			t.Errorf("beside a host that is %s: %t", state, !want)
		}
	}
}

func TestDepartingManagerListsTheTasks(t *testing.T) {
	s, f := &Swarm{Managers: []string{"next"}}, plan.Facts{}
	for _, q := range (departure{swarm: s, claim: plan.Claim{Kind: managerClaim}}).Queries() {
		if ask, is := q.(steps.Ask); is {
			respond(f, ask, `[{"ID": "1"}]`)
		}
	}
	respond(f, s.local("/info"), `{"Swarm": {"LocalNodeState": "active", "ControlAvailable": true}}`)
	if w, err := s.workload(map[string]plan.Facts{"former": f}); err != nil || len(w.services) != 1 {
		t.Errorf("%+v: %v", w, err)
	}
}
