package swarm

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile"
)

func TestCopyFollowsAnotherEntry(t *testing.T) {
	const spec = `{"Labels":{"disk":"ssd"},"Role":"manager","Availability":"drain"}`
	const list = `[{"ID":"n1","Version":{"Index":7},"ManagerStatus":{"Leader":true},"Spec":` + spec + `}]`
	m := member{Swarm: new(Swarm), Name: "m1"}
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

func TestRestoreNamesDisconnectedWorkers(t *testing.T) {
	m := member{Swarm: &Swarm{Nodes: []Node{{Name: "w1"}}}}
	facts := func(path, body, root string) plan.Facts {
		return plan.Facts{m.Swarm.local(path).Key(): steps.HTTPFact{Status: 200, Body: []byte(body)},
			authority.Key(): steps.OutputFact{Stdout: []byte(root)}}
	}
	store := m.store(new(docker.Engine))
	then := backupfile.Entry{Nodes: store.Read(facts("/nodes", `[{"ID": "n1"}]`, "old")).Nodes}
	finder := store.Reverts(then)[0]
	for _, c := range []struct{ id, root, want string }{
		{"n1", "old", ""}, {"n1", "", ""}, {"", "", ""},
		{"n2", "old", "it joined after the backup"},
		{"n1", "new", "the swarm's root certificate has changed since the backup"},
	} {
		f := facts("/info", `{"Swarm": {"NodeID": "`+c.id+`"}}`, c.root)
		var got string
		for _, e := range finder.Effects(inquiryWith(f), "m1") {
			got, _, _ = strings.Cut(e.Detail, ",")
		}
		if got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestRestoreNamesTasksThatMayComplete(t *testing.T) {
	for condition, want := range map[string]string{"any": "", "on-failure": "stops tasks of the service db"} {
		x, running := single("db", "1")
		x.Spec.TaskTemplate.RestartPolicy.Condition = condition
		if got := summary(newWorkload([]service{x}, []task{running}).mayComplete("1")); got != want {
			t.Errorf("%s: %q", condition, got)
		}
	}
}
