package swarm

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestFirstTasksMayMissTheirVolume(t *testing.T) {
	s := &Swarm{Nodes: []Node{{Name: "w1", Address: "10.0.0.1"}, {Name: "w2", Address: "10.0.0.2"}}}
	all := s.declaredChanges(nil).madeTo(nil)
	all[0].ID, all[1].ID = "1", "2"
	listing := func(body string) plan.Facts {
		return plan.Facts{s.local("/volumes").Key(): steps.HTTPFact{Status: 200, Body: []byte(body)}}
	}
	known := map[string]plan.Facts{"w1": listing(`{"Volumes":[{"Name":"db-1"}]}`), "w2": listing(`{}`)}
	for _, c := range []struct {
		source, constraint string
		isNew              bool
		want               int
	}{
		{"db-1", "node.role==worker", false, 1},
		{"db-1", "node.role==worker", true, 1},
		{"db-1", "node.hostname==w1", false, 0},
		{"db-1", "node.hostname==w2", false, 1},
		{"db-1", "node.hostname==w2", true, 0},
		{"other", "node.role==worker", false, 0},
		{"{{.Service.Name}}-{{.Task.Slot}}", "node.role==worker", false, 1},
		{"db-{{.Task.ID}}", "node.role==worker", false, 0},
	} {
		u := Update{To: &ServiceSpec{Name: "db"}, Tasks: 1}
		u.To.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "volume", Source: c.source}}
		if !c.isNew {
			u.From = *u.To
		}
		u.To.TaskTemplate.Placement.Constraints = []string{c.constraint}
		q := &plan.Inquiry{Known: known, Missing: map[string][]plan.Query{}}
		if got := (Deployment{s, u, nil, all}).Find(q, nil); len(got) != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestLeavingNodeHasDataOfAStoppedService(t *testing.T) {
	d := vacancy{operator: operator{member: member{&Swarm{}, Node{Name: "w1"}}}, id: "2", away: permanent}
	for volume, want := range map[string]string{
		"orders": "leaves behind the volume orders of the service db: data-loss", "other": "",
	} {
		f := plan.Facts{}
		respond(f, d.operator.nodes(), `[{"ID": "2"}]`)
		respond(f, Get(d.operator.api, "/services"), `[{"ID": "s", "Spec": {"Name": "db", "Mode": {"Replicated": {}},
			"TaskTemplate": {"ContainerSpec": {"Mounts": [{"Type": "volume", "Source": "orders"}]}}}}]`)
		respond(f, askTasks(d.operator.api), `[]`)
		respond(f, d.operator.Swarm.local("/volumes"), `{"Volumes": [{"Name": "`+volume+`"}]}`)
		if got := summary(d.Effects(inquiryWith(f), "w1")); got != want {
			t.Errorf("with the volume %s: %q", volume, got)
		}
	}
}

func TestRelabelledNodeHasDataOfAStoppedService(t *testing.T) {
	before := node{ID: "2", Spec: nodeSpec{Labels: map[string]string{"db": "yes"}}}
	v := nodeChange{operator{member: member{&Swarm{}, Node{Name: "w1"}}}, before, node{ID: "2"}}
	for volume, want := range map[string]string{
		"orders": "leaves behind the volume orders of the service db: data-loss", "other": "",
	} {
		f := plan.Facts{}
		respond(f, v.operator.nodes(), `[{"ID": "2"}]`)
		respond(f, Get(v.operator.api, "/services"), `[{"ID": "s", "Spec": {"Name": "db", "Mode": {"Replicated": {}},
			"TaskTemplate": {"ContainerSpec": {"Mounts": [{"Type": "volume", "Source": "orders"}]},
			"Placement": {"Constraints": ["node.labels.db==yes"]}}}}]`)
		respond(f, askTasks(v.operator.api), `[]`)
		respond(f, v.operator.Swarm.local("/volumes"), `{"Volumes": [{"Name": "`+volume+`"}]}`)
		if got := summary(v.Effects(inquiryWith(f), "w1")); got != want {
			t.Errorf("with the volume %s: %q", volume, got)
		}
	}
}

func TestWaitingTaskMayStartWithoutItsData(t *testing.T) {
	const leaves = "leaves behind the volume orders of the service db: data-loss"
	as := func(role, availability string) node {
		return node{ID: "2", Spec: nodeSpec{Role: role, Availability: availability}}
	}
	worker := as(roleWorker, active)
	for name, c := range map[string]struct {
		before, after        node
		taskOn, volume, want string
	}{
		"it joins":                 {node{}, worker, "", "", leaves},
		"it is demoted":            {as(roleManager, active), worker, "", "orders", leaves},
		"it is promoted":           {worker, as(roleManager, active), "", "", ""},
		"it returns":               {as(roleWorker, drained), worker, "", "", leaves},
		"it returns with the data": {as(roleWorker, drained), worker, "", "orders", ""},
		"no task waits":            {node{}, worker, "1", "", "leaves behind the data of the service db on w0"},
	} {
		d := nodeChange{operator{member: member{&Swarm{}, Node{Name: "w1"}}}, c.before, c.after}
		f := plan.Facts{}
		respond(f, d.operator.nodes(), `[{"ID": "1", "Description": {"Hostname": "w0"},
			"Spec": {"Role": "worker", "Availability": "drain"}}]`)
		respond(f, Get(d.operator.api, "/services"), `[{"ID": "s", "Spec": {"Name": "db",
			"Mode": {"Replicated": {"Replicas": 1}},
			"TaskTemplate": {"Placement": {"Constraints": ["node.role==worker"]},
			"ContainerSpec": {"Mounts": [{"Type": "volume", "Source": "orders"}]}}}}]`)
		respond(f, askTasks(d.operator.api), `[{"ServiceID": "s", "NodeID": "`+c.taskOn+`"}]`)
		respond(f, d.operator.Swarm.local("/volumes"), `{"Volumes": [{"Name": "`+c.volume+`"}]}`)
		if got := summary(d.Effects(inquiryWith(f), "w1")); got != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestStoppedEngineMayHoldTheData(t *testing.T) {
	s := &Swarm{Nodes: []Node{{Name: "w1", Address: "10.0.0.1"}}}
	holder := s.declaredChanges(nil).madeTo(nil)[0]
	holder.Status.State = "ready" // the managers notice late
	d := nodeChange{operator: operator{member: member{s, Node{Name: "w2"}}}}
	effects := d.awaited(inquiryWith(plan.Facts{}), holder, service{}, mount{Type: "volume", Source: "orders"})
	if len(effects) != 1 || effects[0].Unread == "" {
		t.Errorf("a node that doesn't answer has the effects %+v", effects)
	}
}
