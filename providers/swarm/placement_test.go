package swarm

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

// single returns a service with one task, which runs on a node.
func single(name, nodeID string) (service, task) {
	x := service{ID: name, Spec: ServiceSpec{Name: name}}
	x.Spec.Mode.Replicated = &struct{ Replicas int }{1}
	t := task{ServiceID: name, NodeID: nodeID, DesiredState: "running"}
	t.Status.State = "running"
	return x, t
}

func TestDrainCountsReservations(t *testing.T) {
	var services []service
	var tasks []task
	for _, c := range [][2]string{{"db", "1"}, {"queue", "1"}, {"cache", "2"}} {
		x, running := single(c[0], c[1])
		x.Spec.TaskTemplate.Resources.Reservations.MemoryBytes = 100
		running.Spec.Resources = x.Spec.TaskTemplate.Resources
		services, tasks = append(services, x), append(tasks, running)
	}
	const both = "db (memory), queue (memory)"
	for memory, want := range map[float64]string{199: both, 299: both, 300: ""} {
		other := node{ID: "2"}
		other.Description.Resources.MemoryBytes = memory
		var c plan.Change
		operator{Swarm: new(Swarm)}.weigh(&c, newWorkload(services, tasks), "1", nodes{other})
		_, got, _ := strings.Cut(strings.Join(c.Notes, ";"), "and then stop: ")
		if got != want || (c.Risk.Level == plan.Kills) != (want != "") {
			t.Errorf("%v: %+v, %q", memory, c.Risk, c.Notes)
		}
	}
}

func TestDrainWaitsForUnscheduledService(t *testing.T) {
	x, _ := single("db", "1")
	d := draining{operator: operator{member: member{Swarm: new(Swarm)}}, id: "1"}
	f := plan.Facts{}
	respond(f, d.own(), `[]`)
	respond(f, Get(d.operator.api, "/services"), `[{"ID": "db", "Spec": {"Mode": {"Replicated": {"Replicas": 1}}}}]`)
	respond(f, askTasks(d.operator.api),
		`[{"ServiceID": "db", "Status": {"State": "pending", "Err": "no suitable node"}}]`)
	for want, services := range map[string][]service{"": nil, "db: no suitable node": {x}} {
		d.mustMove = services
		if m := d.next(f, info{}, nodes{{ID: "1", Spec: nodeSpec{Availability: drained}}}); m.State != want {
			t.Errorf("got %+v, want %q", m, want)
		}
	}
}

// Each service has one task on each node of its list. The nodes a and b remain.
func TestDisplacedTasksCompeteForRoom(t *testing.T) {
	const (
		port = `"EndpointSpec": {"Ports": [{"PublishMode": "host", "PublishedPort": 80}]}`
		onA  = `"Placement": {"Constraints": ["node.id==a"]}`
		gpu  = `"Resources": {"Reservations": {"GenericResources":
			[{"DiscreteResourceSpec": {"Kind": "gpu", "Value": 2}}]}}`
		global = `"Mode": {"Replicated": null, "Global": {}}, `
	)
	memory := func(n int) string { return fmt.Sprintf(`"Resources": {"Reservations": {"MemoryBytes": %d}}`, n) }
	tasks := func(fields ...string) string { return `"TaskTemplate": {` + strings.Join(fields, ",") + "}" }
	var remaining nodes
	decode(t, &remaining, `[{"ID": "a", "Description": {"Platform": {"Architecture": "x86_64"},
		"Engine": {"Plugins": [{"Type": "Log", "Name": "loki:latest"}]}, "Resources": {"MemoryBytes": 100,
		"GenericResources": [{"NamedResourceSpec": {"Kind": "gpu"}}, {"NamedResourceSpec": {"Kind": "gpu"}}]}}},
		{"ID": "b", "Description": {"Resources": {"MemoryBytes": 100}, "Engine": {"Plugins": []}}}]`)
	type declared struct{ nodes, spec string }
	for name, c := range map[string]struct {
		services []declared
		want     string // the tasks that each one keeps
	}{
		"a port for each":     {[]declared{{"1", port}, {"2", port}}, "1 1"},
		"three for two ports": {[]declared{{"1", port}, {"2", port}, {"3", port}}, "0 0 0"},
		"a rival with choice": {[]declared{{"1", port}, {"2", port + "," + tasks(onA)}}, "1 0"},
		"a port that is kept": {[]declared{{"a b", port}, {"1", port}}, "2 0"},
		"a waiting rival":     {[]declared{{"-", port}, {"1", port + "," + tasks(onA)}}, "0 0"},
		"a global rival":      {[]declared{{"", global + port}, {"1", port}}, "0 0"},
		"a displaced holder":  {[]declared{{"b", port + "," + tasks(onA)}, {"1", port}}, "0 1"},
		"memory for all":      {[]declared{{"1 2", tasks(memory(50))}, {"3 4", tasks(memory(50))}}, "2 2"},
		"scattered memory":    {[]declared{{"1 2", tasks(memory(30))}, {"3", tasks(memory(80))}}, "2 0"},
		"fewer tasks":         {[]declared{{"a 1 2", tasks(memory(60))}}, "2"},
		"generic resources":   {[]declared{{"1 2", tasks(gpu)}}, "1"},
		"a plugin":            {[]declared{{"1 2", port + "," + tasks(`"LogDriver": {"Name": "loki"}`)}}, "1"},
		"a platform": {[]declared{{"1", tasks(`"Placement": {"Platforms": [{"Architecture": "arm64"}]}`)},
			{"1", tasks(`"Placement": {"Platforms": [{"Architecture": "amd64"}]}`)}}, "0 1"},
	} {
		w := workload{tasks: map[string][]task{}}
		for i, d := range c.services {
			x, running := single(fmt.Sprint(i), "")
			decode(t, &x.Spec, "{"+d.spec+"}")
			running.Spec.Resources = x.Spec.TaskTemplate.Resources
			w.services = append(w.services, x)
			for id := range strings.FieldsSeq(d.nodes) {
				running.NodeID = strings.Trim(id, "-")
				w.tasks[x.ID] = append(w.tasks[x.ID], running)
			}
		}
		var kept []string
		for _, x := range w.services {
			f := w.placeOn(remaining).Fate(x.ID)
			kept = append(kept, fmt.Sprint(f.Staying+f.Room))
		}
		if got := strings.Join(kept, " "); got != c.want {
			t.Errorf("%s: the services keep %s tasks, want %s", name, got, c.want)
		}
	}
}

func decode(t *testing.T, into any, text string) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), into); err != nil {
		t.Fatal(err)
	}
}

// A plan may count on a node that isn't there when the drain begins.
func TestDrainWaitsForRoom(t *testing.T) {
	x, running := single("db", "1")
	x.Spec.TaskTemplate.Resources.Reservations.MemoryBytes = 100
	w := newWorkload([]service{x}, []task{running})
	var all nodes
	decode(t, &all, `[{"ID": "1"}, {"ID": "2", "Status": {"State": "ready"}}]`)
	for mayKill, want := range map[bool]string{false: "no other node has room for db (memory)", true: ""} {
		d := draining{operator: operator{member: member{Swarm: new(Swarm)}}, id: "1", mayKill: mayKill}
		if m := d.evacuate(nil, w, all[0], all); m.State != want || (m.Send != nil) != mayKill {
			t.Errorf("with mayKill %t: %+v", mayKill, m)
		}
	}
}

func TestDrainNeedsTheDriverOfANetwork(t *testing.T) {
	var other node
	decode(t, &other, `{"ID": "2", "Description": {"Engine": {"Plugins": [{"Type": "Network", "Name": "overlay"}]}}}`)
	for driver, kills := range map[string]bool{"overlay": false, "weave": true} {
		x, running := single("db", "1")
		decode(t, &running, `{"NetworksAttachments": [{"Network": {"DriverState": {"Name": "`+driver+`"}}}]}`)
		var c plan.Change
		w := newWorkload([]service{x}, []task{running})
		operator{Swarm: new(Swarm)}.weigh(&c, w, "1", nodes{other})
		if (c.Risk.Level == plan.Kills) != kills {
			t.Errorf("%s: %+v, %q", driver, c.Risk, c.Notes)
		}
	}
}
