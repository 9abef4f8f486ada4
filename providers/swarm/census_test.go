package swarm

import (
	"reflect"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

func TestCensusDistrustsTasksOfLostNodes(t *testing.T) {
	m := member{Swarm: new(Swarm), Name: "m1"}
	const runs = `"ServiceID": "s", "DesiredState": "running", "Status": {"State": "running"}`
	f := plan.Facts{}
	for path, text := range map[string]string{
		"/services": `[{"ID": "s", "Spec": {"Name": "web"}}]`,
		"/nodes": `[{"ID": "m2", "Status": {"State": "ready"}, "ManagerStatus": {}},
			{"ID": "w1", "Status": {"State": "ready"}}, {"ID": "w2", "Status": {"State": "unknown"}}]`,
		"/tasks": `[{"ID": "a", "NodeID": "m2", ` + runs + `}, {"ID": "b", "NodeID": "w1", ` + runs + `},
			{"ID": "c", "NodeID": "w2", ` + runs + `}]`,
	} {
		f[m.Swarm.local(path).Key()] = steps.HTTPFact{Status: 200, Body: []byte(text)}
	}
	want := []census.Task{{ID: "a", Serves: true, Interrupted: true}, {ID: "b", Serves: true}, {ID: "c"}}
	if list, err := m.census(f); err != nil || !reflect.DeepEqual(list[0].Tasks, want) {
		t.Errorf("%+v: %v", list, err)
	}
}

func TestCensusRecordsAddresses(t *testing.T) {
	m, f := member{Swarm: new(Swarm)}, plan.Facts{}
	respond(f, m.Swarm.local("/nodes"), `[]`)
	respond(f, m.Swarm.local("/tasks"), `[{"ID": "run", "DesiredState": "complete", "Status": {"State": "running"}}]`)
	respond(f, m.Swarm.local("/networks"), `[{"Id": "inner", "Internal": true}]`)
	respond(f, m.Swarm.local(hostNetworkPath), `{"Id": "h"}`)
	for network, want := range map[string][]string{
		"back": {"port 53/udp"}, "inner": {}, "h": {"every undeclared port", "port 53/udp"},
	} {
		respond(f, m.Swarm.local("/services"), `[{"Spec": {"Labels": {"traefik.frontend.Auth.basic": "u:x",
			"traefik.port": "80"},
			"TaskTemplate": {"Networks": [{"Target": "`+network+`"}], "RestartPolicy": {"Condition": "none"}},
			"EndpointSpec": {"Ports": [{"PublishMode": "host", "PublishedPort": 53, "Protocol": "udp",
			"TargetPort": 5353}]}}}]`)
		list, err := m.census(f)
		if err != nil {
			t.Fatal(err)
		}
		w := list[0]
		protected := w.Traefik.Limits["traefik.frontend.auth.basic"] != nil
		if !reflect.DeepEqual(w.Published, want) || !protected || !w.NeverRestarts || len(w.Tasks) != 1 {
			t.Errorf("%s: %+v", network, w)
		}
		if w.Forwards["port 53/udp"] != 5353 || w.Traefik.Limits["traefik.port"] == nil {
			t.Errorf("%s: the ports in the container aren't recorded: %+v", network, w)
		}
	}
}
