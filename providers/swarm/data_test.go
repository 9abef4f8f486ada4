package swarm

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/placement"
	"github.com/clusterform/clusterform/providers/providertest/datatest"
	"github.com/clusterform/clusterform/steps"
)

var mayLose = plan.Options{Allow: []string{plan.AllowDataLoss}}

// database starts a service with a named volume.
func (t *trial) database(hosts string, constraints ...string) {
	db := t.serve("db", hosts)
	db.mounts = []mount{{Type: "volume", Source: "orders"}}
	db.constraints = constraints
}

const leavesOrders = "leaves behind the volume orders of the service db"

func TestCasesOfAllPlatforms(t *testing.T) {
	datatest.Run(t, datatest.Swarm, func(tt *testing.T, c datatest.Case) []plan.Effect {
		const label = `labels = { w1 = { db = "yes" } }`
		t := newTrial(tt)
		t.apply(swarmOf("m1", "w1", label))
		db := t.serve("db", "w1")
		db.mounts = []mount{{Type: "bind", Source: c.Source}}
		if c.Source == datatest.Volume {
			db.mounts[0].Type = "volume"
		}
		if c.Pinned {
			db.constraints = []string{"node.labels.db==yes"}
		}
		switch c.Cause {
		case datatest.Drain:
			return t.effects(swarmOf("m1", "w1", label, "drained = [host.w1]"))
		case datatest.Exclusion:
			return t.effects(swarmOf("m1", "w1", `labels = { m1 = { db = "yes" } }`))
		case datatest.Departure:
			return t.effects(swarmOf("m1", ""))
		}
		s, f := &Swarm{Managers: []string{"m1"}}, plan.Facts{}
		f[askNodes(s.API()).Key()] = t.ask("m1", askNodes(s.API()))
		var spec ServiceSpec
		spec.TaskTemplate.ContainerSpec.Mounts, spec.TaskTemplate.Placement.Constraints = db.mounts, db.constraints
		return s.LeftBehind(f, Update{From: spec, To: &spec, Nodes: db.tasks, Tasks: 1, Replaces: true})
	})
}

func TestDrainsNameData(tt *testing.T) {
	for name, text := range map[string]string{
		"settings":    swarmOf("m1", "w1", logLevel),
		"drained":     swarmOf("m1", "w1", "drained = [host.m1]"),
		"replacement": swarmOf("m2", "w1"),
	} {
		tt.Run(name, func(tt *testing.T) {
			t := newTrial(tt)
			t.apply(swarmOf("m1", "w1"))
			t.database("m1")
			t.refuses(leavesOrders, text)
			t.apply(text, mayLose) // with new settings, the task moves on from w1
		})
	}
}

func TestTaskWaitsForItsNode(tt *testing.T) {
	t := newTrial(tt)
	const idle = "drained = [host.m1]\nrollout { allow_kills = true }"
	t.apply(swarmOf("m1", "w1", idle))
	t.database("w1")
	t.refuses(leavesOrders, swarmOf("m1", "w1", "drained = [host.m1, host.w1]"))
	t.refuses(leavesOrders, swarmOf("m1", "w1 w2", idle, logLevel))
	t.services[0].constraints = []string{"node.hostname==w1"}
	ds := t.run(t.desired(swarmOf("m1", "w1 w2", idle, logLevel)), plan.Options{})
	if ds.HasErrors() || t.services[0].tasks[0] != t.engines["w1"].id {
		t.Errorf("%v after %v", ds, t.log)
	}
	t.refuses(leavesOrders, swarmOf("m1", "w2", idle, logLevel))
}

func TestTaskAndItsSuccessorMayMoveAsOne(t *testing.T) {
	x, running := single("db", "1")
	x.Spec.TaskTemplate.Placement.MaxReplicas = 1
	w := newWorkload([]service{x}, []task{running, {ServiceID: x.ID, NodeID: "1", DesiredState: "ready"}})
	if got := w.parting(x, "1", nodes{{ID: "1"}, {ID: "2"}}, lasting); got != placement.MayMove {
		t.Errorf("the parting is %d", got)
	}
}

func TestEvictionsNameData(tt *testing.T) {
	t := newTrial(tt)
	const label = `labels = { w1 = { db = "yes" } }`
	t.apply(swarmOf("m1", "w1 w2", label))
	t.database("w1", "node.labels.db==yes", "node.role==worker")
	t.refuses(leavesOrders, swarmOf("m1", "w1 w2", `labels = { w2 = { db = "yes" } }`))
	t.refuses(leavesOrders, swarmOf("m1 w1 w2", "", label))
	t.apply(swarmOf("m1", "w1 w2", `labels = { w1 = { db = "yes", rack = "a" } }`))
}

func TestLastLabelOfAServiceNeedsConsent(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m1", "w1 w2", `labels = { w1 = { edge = "yes" }, w2 = { edge = "yes" } }`))
	t.serve("gate", "w1").constraints = []string{"node.labels.edge==yes"}
	t.refuses("stops tasks of the service gate", swarmOf("m1", "w1 w2"))
	t.apply(swarmOf("m1", "w1 w2", `labels = { w2 = { edge = "yes" } }`))
}

func TestLastEngineLabelOfAServiceNeedsConsent(tt *testing.T) {
	t := newTrial(tt)
	labelled := func(list string) string { return swarmOf("m1", "w1 w2", "docker { daemon = { labels = "+list+" } }") }
	t.apply(labelled(`["zone=a"]`))
	t.engineLabels = fields{"zone": "a"}
	t.serve("gate", "w1").constraints = []string{"engine.labels.zone==a"}
	t.refuses("stops tasks of the service gate", labelled(`["zone=b"]`))
	t.refuses("stops tasks of the service gate", swarmOf("m1", "w1 w2"))
	t.apply(labelled(`["zone=a", "rack=1"]`))
}

func TestLocalMounts(t *testing.T) {
	for text, want := range map[string]int{
		`"Type":"volume","Source":"a","ReadOnly":true`:  1,
		`"Type":"bind","Source":"/runs"`:                1,
		`"Source":"/srv"`:                               1,
		`"Type":"volume"`:                               0,
		`"Type":"volume","Source":"cache"`:              0,
		`"Type":"bind","Source":"/srv","ReadOnly":true`: 0,
		`"Type":"bind","Source":"/var/run/docker.sock"`: 0,

		`"Type":"volume","Source":"a","VolumeOptions":{"DriverConfig":{"Name":"ebs"}}`:             0,
		`"Type":"volume","Source":"a","VolumeOptions":{"DriverConfig":{"Options":{"type":"nfs"}}}`: 0,
		`"Type":"volume","Source":"a","VolumeOptions":{"DriverConfig":{"Options":{"type":"xfs"}}}`: 1,
	} {
		s := ServiceSpec{Labels: map[string]string{MovableLabel: "/logs, cache"}}
		err := json.Unmarshal([]byte("[{"+text+"}]"), &s.TaskTemplate.ContainerSpec.Mounts)
		if err != nil || len(s.data()) != want {
			t.Errorf("%s: %v, %v", text, s.data(), err)
		}
	}
}

func TestDestroyNamesForeignObjects(tt *testing.T) {
	t := newTrial(tt)
	text := swarmOf("m1 m2 m3", "w1")
	t.apply(text)
	t.objects["/secrets"] = []fields{{"ID": "x", "Spec": fields{"Name": "theirs"}}}
	t.refuses("deletes the secret theirs", text, plan.Options{Destroy: true})
	t.cluster["Spec"] = fields{}
	t.refuses("deletes the swarm c", text, plan.Options{Destroy: true, Allow: mayLose.Allow})
}

func TestRestoreNamesDataOfTasks(t *testing.T) {
	m := member{Swarm: new(Swarm), Name: "m1"}
	api := m.Swarm.localAPI()
	volume := strings.Repeat("a", 64)
	files := steps.Search{Dir: "/srv/volumes/" + volume + "/_data"}
	f := plan.Facts{files.Key(): steps.SearchFact{Files: []string{files.Dir + "/table"}}}
	answers := func(q steps.Ask, text string) { f[q.Key()] = steps.HTTPFact{Status: 200, Body: []byte(text)} }
	answers(m.Swarm.local("/info"), `{"DockerRootDir": "/srv", "Swarm": {"NodeID": "1"}}`)
	answers(m.Swarm.local("/nodes"), `[{"ID": "1"}, {"ID": "2", "Spec": {"Availability": "active"}}]`)
	answers(askTasks(api), `[{"ServiceID": "s", "NodeID": "1", "DesiredState": "running"}]`)
	answers(m.Swarm.local("/containers/json"), `[{"Labels": {"com.docker.swarm.service.name": "db"}, "Mounts": [
		{"Name": "`+volume+`", "Destination": "/data"}, {"Name": "`+volume+`", "Destination": "/mnt/mesos/sandbox"}]}]`)
	for labels, want := range map[string]string{
		``: leavesOrders + "; leaves behind the data in /data of the service db",

		`"clusterform.owner": "us"`:             leavesOrders + "; leaves behind the data in /data of the service db",
		`"clusterform.movable": "orders,/data"`: "",
	} {
		answers(Get(api, "/services"), `[{"ID": "s", "Spec": {"Name": "db", "Labels": {`+labels+`},
			"TaskTemplate": {"ContainerSpec": {"Mounts": [{"Type": "volume", "Source": "orders"}]}}}}]`)
		q := &plan.Inquiry{Known: map[string]plan.Facts{"m1": f}}
		var names []string
		for _, e := range plan.Unannounced(nil, interruption{m}.Effects(q, "m1")) {
			names = append(names, e.Name())
		}
		if got := strings.Join(names, "; "); got != want {
			t.Errorf("%s: %s", labels, got)
		}
	}
}

func TestUnknownVolumesNeedConsent(t *testing.T) {
	w := vacancy{operator: operator{member: member{&Swarm{}, Node{Name: "w1"}}}}
	info := steps.HTTPFact{Status: 200, Body: []byte(`{"ContainersRunning": 1}`)}
	facts := plan.Facts{w.operator.Swarm.local("/info").Key(): info}
	for _, q := range append(askWorkload(w.operator.api), w.operator.nodes()) {
		facts[q.Key()] = steps.HTTPFact{Status: 503}
	}
	got := w.Effects(&plan.Inquiry{Known: map[string]plan.Facts{"w1": facts}}, "w1")
	if len(got) != 1 || got[0].Needs != plan.AllowDataLoss {
		t.Errorf("the effects are %+v", got)
	}
}

func TestDestroyOfALockedSwarmNeedsConsent(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m1", ""))
	t.engines["m1"].locked = true
	t.refuses("deletes the state of the swarm", swarmOf("m1", ""), plan.Options{Destroy: true})
}

func TestUpdateThatStartsFirstSharesData(t *testing.T) {
	for order, want := range map[string]string{
		"start-first": "shares the directory /srv/db during the update", "stop-first": "",
	} {
		var spec ServiceSpec
		spec.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "bind", Source: "/srv/db"}}
		spec.UpdateConfig.Order = order
		u := Update{From: spec, To: &spec, Nodes: []string{"1"}, Replaces: true}
		if got := summary(u.overlapping()); got != want {
			t.Errorf("%s: %q", order, got)
		}
	}
}

func TestSlowTaskSharesDataWithItsSuccessor(t *testing.T) {
	for grace, want := range map[time.Duration]int{time.Minute: 0, 5 * time.Minute: 1} {
		var spec ServiceSpec
		spec.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "volume", Source: "orders"}}
		spec.TaskTemplate.ContainerSpec.StopGracePeriod = grace
		if got := (Update{From: spec, To: &spec, Nodes: []string{"1"}, Replaces: true}).overlapping(); len(got) != want {
			t.Errorf("%s: %v", grace, got)
		}
	}
}

func TestSecondWriterBehindALink(t *testing.T) {
	worker := node{ID: "2"}
	worker.Status.Addr = "10.0.0.2"
	other := Update{From: ServiceSpec{Name: "db"}, Nodes: []string{worker.ID}}
	other.From.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "bind", Source: "/srv/disk/db"}}
	w := Deployment{swarm: &Swarm{Nodes: []Node{{Name: "w1", Address: "10.0.0.2"}}}, others: []Update{other},
		update: Update{To: &ServiceSpec{Name: "report"}}}
	for target, want := range map[string]int{"/srv/disk/db\n": 1, "/srv/db\n": 0} {
		q := inquiryWith(plan.Facts{askRealPath("/srv/db").Key(): steps.OutputFact{Stdout: []byte(target)}})
		if got := w.writers(q, worker, mount{Type: "bind", Source: "/srv/db"}); len(got) != want {
			t.Errorf("%q has the writers %q", target, got)
		}
	}
}

func TestTwoWritersStartInOneRun(t *testing.T) {
	starting := func(name, volume string) Update {
		spec := ServiceSpec{Name: name}
		spec.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "volume", Source: volume}}
		return Update{To: &spec, Tasks: 1}
	}
	for volume, want := range map[string]string{"orders": "shares the volume orders on 1", "other": ""} {
		both := []Update{starting("one", "orders"), starting("two", volume)}
		d := Deployment{swarm: new(Swarm), update: both[0], nodes: nodes{{ID: "1"}}}
		if got := summary(d.Find(inquiryWith(nil), both)); got != want {
			t.Errorf("beside the volume %s: %q", volume, got)
		}
	}
}

func TestTwoTasksStartOnOneVolume(t *testing.T) {
	spec := ServiceSpec{Name: "db"}
	spec.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "volume", Source: "orders"}}
	for needs, from := range map[string]ServiceSpec{plan.AllowDataLoss: spec, "": {}} {
		w := Deployment{swarm: &Swarm{}, update: Update{From: from, To: &spec, Tasks: 2}, nodes: nodes{{ID: "1"}}}
		if effects := w.Find(inquiryWith(nil), nil); len(effects) != 1 || effects[0].Needs != needs {
			t.Errorf("from %q: %+v", from.Name, effects)
		}
	}
}

func TestTwoTasksBeginToWrite(t *testing.T) {
	mounting := func(readOnly bool) (spec ServiceSpec) {
		spec.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "volume", Source: "orders", ReadOnly: readOnly}}
		return spec
	}
	for readOnly, want := range map[bool]int{true: 1, false: 0} {
		u := Update{From: mounting(readOnly), To: new(mounting(false)), Nodes: []string{"1", "1"}, Tasks: 2}
		if got := u.doubled(nodes{{ID: "1"}}, node{ID: "1"}); len(got) != want {
			t.Errorf("if it was read-only (%t), the tasks begin to share %v", readOnly, got)
		}
	}
}

func TestSecondWriterThroughATemplate(t *testing.T) {
	const perSlot = "{{.Service.Name}}-{{ .Task.Slot }}"
	for _, c := range []struct {
		running, arriving string
		want              int
	}{
		{perSlot, "db-2", 1}, {perSlot, "db-old", 0}, {perSlot, perSlot, 0},
		{"report-1", perSlot, 1}, {"db-1", perSlot, 0},
	} {
		other := Update{From: ServiceSpec{Name: "db"}, Nodes: []string{"1"}}
		other.From.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "volume", Source: c.running}}
		w := Deployment{swarm: &Swarm{}, update: Update{To: &ServiceSpec{Name: "report"}}, others: []Update{other}}
		got := w.writers(&plan.Inquiry{}, node{ID: "1"}, mount{Type: "volume", Source: c.arriving})
		if len(got) != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestOnlySilenceIsWorthAnotherPlan(t *testing.T) {
	ask := new(Swarm).local("/nodes")
	for name, c := range map[string]struct {
		facts   plan.Facts
		assumed bool
	}{
		"not asked": {nil, true},
		"timeout":   {plan.Facts{ask.Key(): steps.HTTPFact{Error: "timeout", Late: true}}, true},
		"stopped":   {plan.Facts{ask.Key(): steps.HTTPFact{Error: "connection refused"}}, false},
		"no quorum": {plan.Facts{ask.Key(): steps.HTTPFact{Status: 503}}, false},
	} {
		if got := unknownContents(c.facts, ask)[0].Unread; (got != "") != c.assumed {
			t.Errorf("%s: %q", name, got)
		}
	}
}
