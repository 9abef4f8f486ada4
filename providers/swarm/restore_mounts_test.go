package swarm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestRestoreChecksMounts(t *testing.T) {
	m := member{Swarm: &Swarm{Nodes: []Node{{Name: "w1", Address: "10.0.0.2"}}}, Name: "m1"}
	f, api := plan.Facts{}, m.Swarm.localAPI()
	const tasks = `[{"ID": "t", "ServiceID": "s", "NodeID": "2", "DesiredState": "running"}]`
	respond(f, m.Swarm.local("/tasks"), tasks)
	respond(f, askTasks(api), tasks)
	respond(f, m.Swarm.local("/nodes"), `[{"ID": "1", "Spec": {"Availability": "active"}},
		{"ID": "2", "Spec": {"Availability": "active"}, "Status": {"State": "ready", "Addr": "10.0.0.2"}}]`)
	respond(f, m.Swarm.local("/volumes"), `{"Volumes": [{"Name": "old"}, {"Name": "cache"}, {"Name": "busy"}]}`)
	respond(f, m.Swarm.local("/containers/json"), `[{"Mounts": [{"Type": "volume", "Name": "busy", "RW": true}]}]`)
	db := func(volume, constraint string) string {
		return fmt.Sprintf(`[{"ID": "s", "Spec": {"Name": "db", "Mode": {"Replicated": {"Replicas": 1}},
			"Labels": {"clusterform.movable": "cache", "disk": "a", "login": "secret"},
			"TaskTemplate": {"ContainerSpec": {"Env": ["PGDATA=/data/a", "TOKEN=secret"],
			"Mounts": [{"Type": "volume", "Source": %q, "Target": "/data",
			"VolumeOptions": {"DriverConfig": {"Options": {"o": "password=secret"}}}}]},
			"Placement": {"Constraints": [%q]}}}}]`, volume, constraint)
	}
	const pinned, free, removed, lost = "node.id==2", "node.id!=3", "[]", "leaves behind(data-loss)"
	moved := strings.Replace(db("old", pinned), "/data/a", "/data/b", 1)
	template := db("{{.Service.Labels.disk}}", pinned)
	public := func(constraint string) string {
		return fmt.Sprintf(`[{"ID": "s", "Spec": {"Name": "dns", "Mode": {"Global": {}},
			"EndpointSpec": {"Ports": [{"PublishedPort": 53, "PublishMode": "host"}]},
			"TaskTemplate": {"Placement": {"Constraints": [%q]}}}}]`, constraint)
	}
	for name, c := range map[string]struct{ then, now, want string }{
		"unchanged":                {db("busy", free), db("busy", free), ""},
		"another volume":           {db("old", pinned), db("new", pinned), lost},
		"disposable volume":        {db("old", pinned), db("cache", pinned), "leaves behind()"},
		"another directory":        {db("old", pinned), moved, lost},
		"same label":               {template, template, ""},
		"another label":            {template, strings.Replace(template, `"a"`, `"b"`, 1), lost},
		"returns anywhere":         {db("old", free), removed, lost},
		"returns to its node":      {db("old", pinned), removed, ""},
		"returns with a cache":     {db("cache", free), removed, ""},
		"its volume was deleted":   {db("gone", free), removed, ""},
		"second writer":            {db("busy", pinned), removed, "shares(data-loss)"},
		"a port returns to a node": {public(free), public(pinned), "opens(access)"},
		"a port leaves a node":     {public(pinned), public(free), ""},
		"no quorum":                {db("old", free), "unreadable", ""},
	} {
		respond(f, m.Swarm.local("/services"), c.then)
		backup, err := m.census(f)
		if err != nil || strings.Contains(string(backup[0].Storage), "secret") {
			t.Fatalf("%s: %v, %v", name, backup, err)
		}
		then := backupOf(m, m.replica(f).NodeStates, backup)
		respond(f, Get(api, "/services"), c.now)
		var got string
		for _, e := range compared(m, then, f).revertedMounts() {
			got += string(e.Kind) + "(" + e.Needs + ")"
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		backup[0].Storage = nil
		if effects := compared(m, then, f).revertedMounts(); effects != nil {
			t.Errorf("%s, without recorded mounts: %v", name, effects)
		}
	}
}
