package swarm

import (
	"fmt"
	"maps"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps/backupfile"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

func TestRestoreChecksNetworks(t *testing.T) {
	m, f := member{Swarm: new(Swarm)}, plan.Facts{}
	respond(f, m.Swarm.local("/nodes"), `[]`)
	respond(f, m.Swarm.local("/tasks"), `[]`)
	respond(f, m.Swarm.local("/networks"), `[{"Id": "1", "Name": "public"}, {"Id": "2", "Name": "back"}]`)
	const on = `[{"Spec": {"Name": "admin", "TaskTemplate": {"Networks": [{"Target": %q}]}}}]`
	respond(f, m.Swarm.local("/services"), fmt.Sprintf(on, "1"))
	backup, err := m.census(f)
	if err != nil {
		t.Fatal(err)
	}
	const swapped = "opens the service admin to the network public(access) " +
		"closes the service admin to the network back() "
	for id, want := range map[string]string{"1": "", "2": swapped} {
		respond(f, m.Swarm.local("/services"), fmt.Sprintf(on, id))
		got, then := "", backupOf(m, nil, backup)
		then.Objects = []string{"1", "2"}
		for _, e := range compared(m, then, f).revertedNetworks() {
			got += e.Name() + "(" + e.Needs + ") "
		}
		if now, _ := m.census(f); got != want || maps.Equal(now[0].Settings, backup[0].Settings) != (want == "") {
			t.Errorf("on the network %s: %q, with the settings %v", id, got, now[0].Settings)
		}
	}
}

func TestRestoreKnowsNetworksByTheirIDs(t *testing.T) {
	s, f := new(Swarm), plan.Facts{}
	respond(f, s.local("/networks"), `[{"Id": "2", "Name": "jail", "Internal": true}]`)
	respond(f, s.local("/services"), `[{"Spec": {"Name": "job", "TaskTemplate": {"Networks": [{"Target": "2"}]}}}]`)
	backup := []census.Workload{{Name: "job", Networks: []string{"jail"}}}
	for _, c := range []struct {
		objects []string
		consent bool
	}{{[]string{"1"}, true}, {[]string{"2"}, false}, {nil, false}} {
		then := backupOf(member{Swarm: s}, nil, backup)
		then.Objects = c.objects
		effects := compared(member{Swarm: s}, then, f).revertedNetworks()
		if consent := len(effects) == 1 && effects[0].Needs == plan.AllowAccess; consent != c.consent {
			t.Errorf("with the ids %q: %+v", c.objects, effects)
		}
	}
}

func TestRestoreBesideOtherManagers(t *testing.T) {
	for reachability, want := range map[string]int{"reachable": 1, "unreachable": 0} {
		m, f := member{Swarm: new(Swarm)}, plan.Facts{}
		respond(f, m.Swarm.local("/info"), `{"Swarm": {"NodeID": "1"}}`)
		respond(f, m.Swarm.local("/nodes"), fmt.Sprintf(`[{"ID": "1", "ManagerStatus": {"Reachability": "reachable"}},
			{"ID": "2", "ManagerStatus": {"Reachability": %q}}]`, reachability))
		got := compared(m, backupfile.Entry{}, f).otherManagers()
		if len(got) != want {
			t.Errorf("the other one is %s: %v", reachability, got)
		}
	}
}
