package swarm

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestEvictedTasksThatStayDownNeedConsent(t *testing.T) {
	const stops, replicated = "stops tasks of the service db", `"Replicated": {"Replicas": 1}`
	s := &Swarm{Nodes: []Node{{Name: "m1", Address: "10.0.0.1"}}}
	before := node{ID: "2", Spec: nodeSpec{Labels: map[string]string{"db": "yes"}}}
	v := nodeChange{operator{member: member{s, Node{Name: "w1"}}}, before, node{ID: "2"}}
	volume := strings.Repeat("a", 64)
	files := steps.Search{Dir: "/srv/volumes/" + volume + "/_data"}
	for _, c := range []struct{ mode, template, volume, want string }{
		{replicated, "", "", stops},
		{replicated, "", volume, stops + "; leaves behind the data in /data of the service db: data-loss"},
		{replicated, `"RestartPolicy": {"Condition": "none"},`, "", stops + ": in-use"},
		{replicated, `"Resources": {"Reservations": {"NanoCPUs": 1}},`, "", stops + ": in-use"},
		{replicated, `"ContainerSpec": {"Mounts": [{"Type": "bind", "Source": "/conf", "ReadOnly": true}]},`, "",
			stops + ": in-use"},
		{`"ReplicatedJob": {}`, "", "", stops + ": in-use"},
	} {
		f := plan.Facts{files.Key(): steps.SearchFact{Files: []string{files.Dir + "/table"}},
			steps.File{Path: "/conf"}.Key(): steps.FileFact{Kind: steps.Absent}}
		respond(f, s.local("/info"), `{"DockerRootDir": "/srv"}`)
		respond(f, s.local("/containers/json"), `[{"Labels": {"com.docker.swarm.service.name": "db"},
			"Mounts": [{"Name": "`+c.volume+`", "Destination": "/data"}]}]`)
		respond(f, v.operator.nodes(), `[{"ID": "1", "Spec": {"Labels": {"db": "yes"}},
			"Status": {"State": "ready", "Addr": "10.0.0.1"}}]`)
		respond(f, Get(v.operator.api, "/services"), `[{"ID": "s", "Spec": {"Name": "db", "Mode": {`+c.mode+`},
			"TaskTemplate": {`+c.template+`"Placement": {"Constraints": ["node.labels.db==yes"]}}}}]`)
		respond(f, Get(v.operator.api, "/tasks"+filter("node", "2")), `[{"ServiceID": "s", "DesiredState": "complete"}]`)
		respond(f, askTasks(v.operator.api), `[]`)
		if c.mode == replicated {
			respond(f, askTasks(v.operator.api), `[{"ServiceID": "s", "NodeID": "2"}]`)
		}
		if got := summary(v.Effects(inquiryWith(f), "w1")); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestDestroyNamesServicesWithoutANode(t *testing.T) {
	var d dissolution
	d.own.Swarm.NodeID = "1"
	stays := node{ID: "2", Spec: nodeSpec{Availability: active}}
	stays.Status.State = "ready"
	for constraint, want := range map[string]string{"node.id==1": "stops the service db: in-use", "node.id!=3": ""} {
		x, running := single("db", "1")
		x.Spec.TaskTemplate.Placement.Constraints = []string{constraint}
		w := newWorkload([]service{x}, []task{running})
		if got := summary(d.stopped(new(plan.Inquiry), w, nodes{stays})); got != want {
			t.Errorf("%s: %q", constraint, got)
		}
	}
}

func TestDemotionNamesUsersOfTheSocket(t *testing.T) {
	s := &Swarm{socket: steps.Socket{Path: "/var/run/docker.sock"}}
	x, running := single("viz", "1")
	x.Spec.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "bind", Source: "/run/docker.sock"}}
	manager := node{ID: "1"}.withRole(roleManager)
	const closes = "closes the swarm's API to the service viz"
	for role, want := range map[string]string{roleManager: "", roleWorker: closes} {
		v := nodeChange{operator{Swarm: s}, manager, manager.withRole(role)}
		if got := summary(v.socketUsers(newWorkload([]service{x}, []task{running}))); got != want {
			t.Errorf("as a %s: %q", role, got)
		}
	}
}

func TestLabelMovesToAHostThatTheRunLeavesOut(tt *testing.T) {
	t := newTrial(tt)
	on := func(host string) string { return swarmOf("m1", "w1 w2", "labels = { "+host+" = { db = 1 } }") }
	t.apply(on("w1"))
	t.serve("db", "w1").constraints = []string{"node.labels.db==1"}
	t.refuses("no active node meets its constraints", on("w2"), plan.Options{Limit: []string{"w1"}})
	t.apply(on("w2"))
}

func TestOtherChangesSeeANodeThatReturnsToService(t *testing.T) {
	s := &Swarm{Managers: []string{"m1"}, Nodes: []Node{{Name: "m1", Manager: true}}}
	f := plan.Facts{}
	respond(f, s.local("/info"), `{"Swarm": {"NodeID": "1", "LocalNodeState": "active"}}`)
	respond(f, s.local("/nodes"), `[{"ID": "1", "Spec": {"Availability": "drain"}}]`)
	q := inquiryWith(f)
	returned := member{s, s.Nodes[0]}.Evacuate(plan.Input{Facts: f, Lanes: q.Known})
	q.Planned = []plan.Planned{{Resource: new(plan.Resource), Change: plan.Change{Transition: returned.Transition}}}
	if after := s.changesIn(q).madeTo(s.view(q.Known).nodes); !after[0].active() {
		t.Errorf("the nodes are %+v", after)
	}
}

func TestUpdateDoesNotCountOnADrainOutsideTheRun(t *testing.T) {
	s := &Swarm{Nodes: []Node{{Name: "a", Address: "10.0.0.1"}, {Name: "b", Address: "10.0.0.2", Drained: true}}}
	var all nodes
	decode(t, &all, `[{"ID": "a", "Spec": {"Availability": "active"}, "Status": {"Addr": "10.0.0.1"}},
		{"ID": "b", "Spec": {"Availability": "active"}, "Status": {"Addr": "10.0.0.2"}}]`)
	spec := ServiceSpec{Name: "db"}
	spec.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "volume", Source: "rows"}}
	e := Deployment{s, Update{From: spec, To: &spec, Nodes: []string{"a"}, Tasks: 1, Replaces: true}, nil, all}
	drain := plan.Planned{Resource: &plan.Resource{Spec: member{s, s.Nodes[1]}}}
	for want, planned := range map[string][]plan.Planned{
		"": {drain}, "leaves behind the volume rows of the service db: data-loss": nil,
	} {
		if got := summary(e.unforeseen(s.changesIn(&plan.Inquiry{Planned: planned}).madeTo(all))); got != want {
			t.Errorf("with %d changes: %q", len(planned), got)
		}
	}
}

func TestUpdateNeedsANodeAfterTheRun(t *testing.T) {
	s := &Swarm{Nodes: []Node{{Name: "b", Address: "10.0.0.2", Drained: true}}}
	var all nodes
	decode(t, &all, `[{"ID": "b", "Spec": {"Availability": "active"},
		"Status": {"State": "ready", "Addr": "10.0.0.2"}}]`)
	spec := ServiceSpec{Name: "db"}
	u := Update{From: spec, To: &spec, Nodes: []string{"a"}, Tasks: 1, Replaces: true, AfterNodes: true}
	d := Deployment{s, u, nil, all}
	drain := plan.Planned{Resource: &plan.Resource{Spec: member{s, s.Nodes[0]}}}
	for want, planned := range map[string][]plan.Planned{
		"": nil, "breaks the update of the service db: in-use": {drain},
	} {
		if got := summary(d.Find(&plan.Inquiry{Planned: planned}, nil)); got != want {
			t.Errorf("with %d changes: %q", len(planned), got)
		}
	}
}

func TestRunningJobTakesRoom(t *testing.T) {
	const reserves = `"Resources": {"Reservations": {"MemoryBytes": 60}}`
	before := node{ID: "2", Spec: nodeSpec{Labels: map[string]string{"db": "yes"}}}
	v := nodeChange{operator{member: member{new(Swarm), Node{Name: "w1"}}}, before, node{ID: "2"}}
	for state, needs := range map[string]string{"running": plan.AllowInUse, "complete": ""} {
		f := plan.Facts{}
		respond(f, v.operator.nodes(), `[{"ID": "1", "Spec": {"Labels": {"db": "yes"}}, "Status": {"State": "ready"},
			"Description": {"Resources": {"MemoryBytes": 100}}}]`)
		respond(f, Get(v.operator.api, "/services"), `[{"ID": "job", "Spec": {"TaskTemplate": {`+reserves+`}}},
			{"ID": "db", "Spec": {"Mode": {"Replicated": {"Replicas": 1}},
			"TaskTemplate": {`+reserves+`, "Placement": {"Constraints": ["node.labels.db==yes"]}}}}]`)
		respond(f, askTasks(v.operator.api), `[{"ServiceID": "db", "NodeID": "2"}]`)
		respond(f, Get(v.operator.api, "/tasks"+filter("node", "2")), `[]`)
		respond(f, Get(v.operator.api, "/tasks"+filter("desired-state", "complete")),
			`[{"ServiceID": "job", "NodeID": "1", "DesiredState": "complete", "Status": {"State": "`+state+`"},
			"Spec": {`+reserves+`}}]`)
		if got := v.Effects(inquiryWith(f), "w1"); len(got) != 1 || got[0].Needs != needs {
			t.Errorf("beside a job that is %s: %+v", state, got)
		}
	}
}
