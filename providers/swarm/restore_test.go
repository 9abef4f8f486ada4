package swarm

import (
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// backupOf returns an entry with nodes and workloads.
func backupOf(m member, states map[string]census.Node, list []census.Workload) backupfile.Entry {
	return backupfile.Entry{NodeStates: states, Workloads: map[string][]census.Workload{m.Swarm.Name: list}}
}

// compared returns a backup beside a swarm whose hosts m1 and w1 have some facts.
func compared(m member, then backupfile.Entry, f plan.Facts) comparison {
	return restoration{m, then}.compare(inquiryWith(f), "m1")
}

func TestRestoreNamesDataOfNewerTasks(t *testing.T) {
	m := member{Swarm: &Swarm{Nodes: []Node{{Name: "w1", Address: "10.0.0.2"}}}, Name: "m1"}
	api := m.Swarm.localAPI()
	volume := strings.Repeat("a", 64)
	files := steps.Search{Dir: "/srv/volumes/" + volume + "/_data"}
	f := plan.Facts{files.Key(): steps.SearchFact{Files: []string{files.Dir + "/table"}}}
	answers := func(q steps.Ask, text string) { f[q.Key()] = steps.HTTPFact{Status: 200, Body: []byte(text)} }
	answers(m.Swarm.local("/info"), `{"DockerRootDir": "/srv"}`)
	answers(m.Swarm.local("/nodes"), `[{"ID": "1", "Spec": {"Availability": "active"}},
		{"ID": "2", "Status": {"State": "ready", "Addr": "10.0.0.2"}}]`)
	answers(askTasks(api), `[{"ID": "new", "ServiceID": "s", "NodeID": "2"}]`)
	answers(Get(api, "/services"), `[{"ID": "s", "Spec": {"Name": "db",
		"TaskTemplate": {"Placement": {"Constraints": ["node.id==2"]},
		"ContainerSpec": {"Mounts": [{"Type": "volume", "Source": "orders"}]}}}}]`)
	answers(m.Swarm.local("/containers/json"), `[{"Mounts": [{"Name": "`+volume+`", "Destination": "/data"}],
		"Labels": {"com.docker.swarm.service.name": "db", "com.docker.swarm.task.id": "new"}}]`)
	for _, c := range []struct {
		service, task string
		constraints   []string
		volumes       int
	}{
		{"db", "new", []string{}, 0}, {"db", "old", []string{}, 2}, {"web", "old", []string{}, 2},
		{"db", "old", []string{"node.id==2"}, 1}, {"db", "old", nil, 1},
	} {
		backup := []census.Workload{{Name: c.service, Constraints: c.constraints, Tasks: []census.Task{{ID: c.task}}}}
		got := compared(m, backupOf(m, nil, backup), f).newerTasks()
		if len(got) != c.volumes {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestRestoreNamesRevokedTokens(t *testing.T) {
	m := member{Swarm: new(Swarm)}
	facts := func(id, token string) plan.Facts {
		body := `{"ID": "` + id + `", "JoinTokens": {"Worker": "w", "Manager": "` + token + `"}}`
		return plan.Facts{m.Swarm.local("/swarm").Key(): steps.HTTPFact{Status: 200, Body: []byte(body)}}
	}
	then := backupfile.Entry{Tokens: m.replica(facts("a", "old")).Tokens}
	for _, c := range []struct {
		id, token string
		revoked   int
	}{{"a", "old", 0}, {"a", "new", 1}, {"b", "new", 0}} {
		got := restoration{m, then}.Effects(inquiryWith(facts(c.id, c.token)), "m1")
		if len(got) != c.revoked {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestRestoreNamesRevertedNodes(t *testing.T) {
	m := member{Swarm: new(Swarm), Name: "m1"}
	f, api := plan.Facts{}, m.Swarm.localAPI()
	answers := func(q steps.Ask, text string) { f[q.Key()] = steps.HTTPFact{Status: 200, Body: []byte(text)} }
	setNode := func(availability, disk string) {
		answers(m.Swarm.local("/nodes"), `[{"ID": "1", "Status": {"State": "ready"}, "Spec": {"Availability": "active"}},
			{"ID": "2", "Status": {"State": "ready"},
			"Spec": {"Availability": "`+availability+`", "Labels": {"disk": "`+disk+`"}}}]`)
	}
	answers(askTasks(api), `[{"ID": "new", "ServiceID": "s", "NodeID": "2"}]`)
	answers(Get(api, "/services"), `[{"ID": "s", "Spec": {"Name": "db"}}]`)
	pinned := []string{"node.labels.disk==ssd"}
	for _, c := range []struct {
		availability, disk, task string
		constraints              []string
		want                     string
	}{
		{active, "ssd", "old", pinned, ""},
		{drained, "ssd", "old", pinned, "drops() stops(in-use)"},
		{drained, "ssd", "old", nil, "drops()"},
		{paused, "ssd", "old", pinned, "drops() stops(in-use)"},
		{paused, "ssd", "new", pinned, "drops()"},
		{active, "hdd", "old", pinned, "drops() stops(in-use)"},
	} {
		setNode(c.availability, c.disk)
		db := census.Workload{Name: "db", Wanted: 1, Constraints: c.constraints, Tasks: []census.Task{{ID: c.task}}}
		then := backupOf(m, m.replica(f).NodeStates, []census.Workload{db})
		setNode(active, "ssd")
		var got []string
		for _, e := range compared(m, then, f).revertedNodes() {
			got = append(got, string(e.Kind)+"("+e.Needs+")")
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestRestoreNamesDemotedManagers(t *testing.T) {
	m := member{Swarm: new(Swarm), Name: "m1"}
	f := plan.Facts{}
	setRole := func(role string) {
		respond(f, m.Swarm.local("/nodes"), `[{"ID": "2", "Status": {"State": "ready"}, "Spec": {"Role": "`+role+`"}}]`)
	}
	for _, c := range []struct{ then, now, needs string }{
		{roleManager, roleWorker, plan.AllowAccess}, {roleManager, roleManager, ""}, {"", roleWorker, ""},
	} {
		setRole(c.then)
		then := backupOf(m, m.replica(f).NodeStates, nil)
		setRole(c.now)
		var needs string
		for _, e := range compared(m, then, f).revertedNodes() {
			needs += e.Needs
		}
		if needs != c.needs {
			t.Errorf("%+v: %q", c, needs)
		}
	}
}

func TestRestoreNamesDemotedManagersThatAreDown(t *testing.T) {
	m := member{Swarm: new(Swarm), Name: "m1"}
	f := plan.Facts{}
	respond(f, m.Swarm.local("/nodes"), `[{"ID": "2", "Status": {"State": "down"}, "Spec": {"Role": "worker"}}]`)
	states := map[string]census.Node{"2": {Role: roleManager}}
	effects := compared(m, backupOf(m, states, nil), f).revertedNodes()
	if len(effects) != 1 || effects[0].Kind != plan.Exposes || effects[0].Needs != "" {
		t.Errorf("%+v", effects)
	}
}

func TestRestoreNamesRemovedNodes(t *testing.T) {
	m := member{Swarm: new(Swarm), Name: "m1"}
	f := plan.Facts{}
	respond(f, m.Swarm.local("/nodes"), `[{"ID": "1"}, {"ID": "2", "Description": {"Hostname": "guest"}},
		{"ID": "3", "Spec": {"Labels": {"clusterform.host": "w3"}}, "Description": {"Hostname": "w3"}}]`)
	then := backupOf(m, m.replica(f).NodeStates, nil)
	for now, want := range map[string]string{
		`[{"ID": "1"}]`: "opens the swarm to the removed node guest(access) " +
			"opens the swarm to the removed node w3(access)",
		`[{"ID": "9"}]`: "", // a new swarm
		"no quorum":     "",
	} {
		respond(f, m.Swarm.local("/nodes"), now)
		var got []string
		for _, e := range compared(m, then, f).revertedNodes() {
			got = append(got, e.Name()+"("+e.Needs+")")
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q", now, got)
		}
	}
}

func TestRestoreNamesNewerAttachments(t *testing.T) {
	m, f := member{Swarm: &Swarm{Nodes: []Node{{Name: "m1"}, {Name: "w1"}}}}, plan.Facts{}
	answers := func(q steps.Ask, text string) { f[q.Key()] = steps.HTTPFact{Status: 200, Body: []byte(text)} }
	answers(m.Swarm.local("/info"), `{"Swarm": {"NodeID": "2"}}`)
	answers(m.Swarm.local("/nodes"), `[{"ID": "2"}]`)
	answers(m.Swarm.local("/networks"), `[{"Name": "back", "Scope": "swarm", "Driver": "overlay"},
		{"Name": "lan", "Scope": "swarm", "Driver": "macvlan"}]`)
	answers(m.Swarm.local("/containers/json"), `[{"Id": "c", "Names": ["/tool"],
		"NetworkSettings": {"Networks": {"back": {"IPAddress": "10.0.1.5"}, "lan": {"IPAddress": "10.9.0.2"}}}}]`)
	reserves := func(id, address string) string {
		return `[{"NodeID": "2", "Spec": {"NetworkAttachmentSpec": {"ContainerID": "` + id + `"}},
			"NetworksAttachments": [{"Addresses": ["` + address + `/24"]}]}]`
	}
	for tasks, want := range map[string]int{
		"[]": 1, "unreadable": 0,
		reserves("c", "10.0.1.5"): 0, reserves("c", "10.0.1.50"): 1, reserves("other", "10.0.1.5"): 1,
	} {
		answers(m.Swarm.askAttachments(), tasks)
		got := compared(m, backupOf(m, m.replica(f).NodeStates, nil), f).newerAttachments()
		if len(got) != want || want > 0 && got[0].Needs != plan.AllowInUse {
			t.Errorf("%s: %+v", tasks, got)
		}
	}
}

func TestRestoreNamesLostAutolock(t *testing.T) {
	s := new(Swarm)
	for locks, want := range map[string]int{"false": 0, "true": 1} {
		body := `{"Spec": {"EncryptionConfig": {"AutoLockManagers": ` + locks + `}}}`
		f := plan.Facts{s.local("/swarm").Key(): steps.HTTPFact{Status: 200, Body: []byte(body)}}
		got := compared(member{Swarm: s}, backupfile.Entry{}, f).lostAutolock()
		if len(got) != want {
			t.Errorf("autolock %s: %+v", locks, got)
		}
	}
}

func TestRestoreNamesNewerObjectsOfOthers(t *testing.T) {
	s, f := &Swarm{Owner: "prod"}, plan.Facts{}
	for _, kind := range kinds {
		respond(f, s.askObjectList(kind), `[{"Id": "1", "Name": "old"}]`)
	}
	finder := restoration{member{Swarm: s}, backupfile.Entry{Objects: s.objectIDs(f)}}
	respond(f, s.askObjectList(Secret), `[{"ID": "2", "Spec": {"Name": "new"}},
		{"ID": "3", "Spec": {"Name": "own", "Labels": {"clusterform.owner": "prod"}}}]`)
	if got := summary(finder.Effects(inquiryWith(f), "w1")); got != "deletes the secret new: data-loss" {
		t.Errorf("the effects are %q", got)
	}
}

func TestRestoreNamesDataOfAStoppedService(t *testing.T) {
	s := &Swarm{Nodes: []Node{{Name: "w1", Address: "10.0.0.2"}}}
	worker := node{ID: "2"}
	worker.Status.Addr = "10.0.0.2"
	x := service{Spec: ServiceSpec{Name: "db"}}
	x.Spec.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "volume", Source: "orders"}}
	for volume, want := range map[string]string{"orders": leavesOrders + ": data-loss", "other": ""} {
		f := plan.Facts{}
		respond(f, s.local("/volumes"), `{"Volumes": [{"Name": "`+volume+`"}]}`)
		if got := summary(s.orphanedData(inquiryWith(f), workload{}, x, nodes{worker})); got != want {
			t.Errorf("with the volume %s: %q", volume, got)
		}
	}
}

func TestRestoreNamesAShortenedStopGrace(t *testing.T) {
	for grace, want := range map[time.Duration]int{0: 0, engineGrace: 0, time.Minute: 1} {
		x, running := single("worker", "1")
		x.Spec.TaskTemplate.ContainerSpec.StopGracePeriod = grace
		w := newWorkload([]service{x}, []task{running})
		if len(w.cutShort("1")) != want || w.cutShort("2") != nil {
			t.Errorf("%s: %v", grace, w.cutShort("1"))
		}
	}
}

func TestRestoredLabelMovesATaskFromItsData(t *testing.T) {
	labelled := census.Node{Availability: active, Labels: map[string]string{"db": "yes"}}
	backup := []census.Workload{{Name: "db", Constraints: []string{"node.labels.db==yes"}}}
	for _, manager := range []string{"10.0.0.1", "10.0.0.2"} {
		m, f := member{new(Swarm), Node{Name: "w1", Address: manager}}, plan.Facts{}
		respond(f, m.Swarm.local("/nodes"), `[{"ID": "1", "Spec": {"Availability": "active"}},
			{"ID": "2", "Spec": {"Labels": {"db": "yes"}}, "Status": {"State": "ready", "Addr": "10.0.0.2"}}]`)
		respond(f, askTasks(m.Swarm.localAPI()), `[{"ID": "new", "ServiceID": "s", "NodeID": "2"}]`)
		respond(f, Get(m.Swarm.localAPI(), "/services"), `[{"ID": "s", "Spec": {"Name": "db",
			"TaskTemplate": {"Placement": {"Constraints": ["node.labels.db==yes"]},
			"ContainerSpec": {"Mounts": [{"Type": "volume", "Source": "orders"}]}}}}]`)
		for id, want := range map[string]string{"1": leavesOrders + ": data-loss", "2": ""} {
			then := backupOf(m, map[string]census.Node{id: labelled}, backup)
			if got := summary(compared(m, then, f).newerTasks()); got != want {
				t.Errorf("the manager is %s, and the label goes to the node %s: %q", manager, id, got)
			}
		}
	}
}
