package agent

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// answer is what a real daemon said.
func answer(t *testing.T, name string) steps.HTTPFact {
	t.Helper()
	a, err := txtar.ParseFile("testdata/answers.txtar")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range a.Files {
		if f.Name != name {
			continue
		}
		first, body, _ := strings.Cut(string(f.Data), "\n")
		status, err := strconv.Atoi(first)
		if err != nil {
			t.Fatal(err)
		}
		return steps.HTTPFact{Status: status, Body: []byte(strings.TrimSpace(body))}
	}
	t.Fatalf("there is no answer %s", name)
	return steps.HTTPFact{}
}

func TestAnswersAboutAgents(t *testing.T) {
	const id = "d46f7d8e-3ef9-46c2-ae20-a42a9e47438f-S0"
	q := AskAgents(operator.Masters{}, id)
	local := Machine{Hostname: "127.0.0.1", IP: "127.0.0.1"}
	for _, c := range []struct {
		name, id string
		want     View
		why      string
	}{
		{"agents", id, View{Machine: local, Address: "127.0.0.1:5051"}, ""},
		{"agents-draining", id, View{Machine: local, Address: "127.0.0.1:5051", Deactivated: true, State: "DRAINING"}, ""},
		{"agents-drained", id, View{Machine: local, Address: "127.0.0.1:5051", Deactivated: true, State: "DRAINED"}, ""},
		{"agents-deactivated", id, View{Machine: local, Address: "127.0.0.1:5051", Deactivated: true}, ""},
		{"agents-recovered", "f72689ac-6318-4c1a-8efa-66f0d30511d0-S0", View{}, "hasn't registered again yet"},
		{"agents-recovered", id, View{Gone: true}, ""},
		{"agents-other-id", id, View{Gone: true}, ""},
	} {
		got, why := readAgent(plan.Facts{q.Key(): answer(t, c.name)}, q, c.id)
		got.listed = c.want.listed
		if !reflect.DeepEqual(got, c.want) || (why == "") != (c.why == "") || !strings.Contains(why, c.why) {
			t.Errorf("%s: %+v %q, want %+v", c.name, got, why, c.want)
		}
	}
}

func TestAnswersAboutMachines(t *testing.T) {
	q := askMachines(operator.Masters{})
	for _, c := range []struct {
		name    string
		machine Machine
		want    string
	}{
		{"machines-draining", Machine{Hostname: "node1.example", IP: "127.0.0.1"}, machineDraining},
		{"machines-draining", Machine{Hostname: "node1.example", IP: "10.0.0.1"}, ""},
		{"machines-down", Machine{Hostname: "Node1.Example", IP: "127.0.0.1"}, machineDown},
		{"machines-up", Machine{Hostname: "node1.example", IP: "127.0.0.1"}, ""},
		{"metrics-forbidden", Machine{Hostname: "node1.example", IP: "127.0.0.1"}, ""},
	} {
		if got := readMachines(plan.Facts{q.Key(): answer(t, c.name)}, q)(c.machine); got != c.want {
			t.Errorf("%s, %v: %q, want %q", c.name, c.machine, got, c.want)
		}
	}
	for name, machines := range map[string]int{"schedule": 1, "schedule-empty": 0} {
		var s struct{ Windows []Scheduled }
		if err := json.Unmarshal(answer(t, name).Body, &s); err != nil || len(s.Windows) != machines {
			t.Errorf("%s: %+v %v", name, s, err)
		}
		for _, w := range s.Windows {
			if w.ours() {
				t.Errorf("%s: a window of others is taken for ours", name)
			}
		}
	}
}

func TestAnswersAboutHealth(t *testing.T) {
	q := steps.HTTP{URL: "http://10.0.0.1:5050" + operator.MetricsPath}
	for _, c := range []struct {
		name string
		want string // up, recovered, leads, registered
	}{
		{"metrics-leader", "true true true false"},
		{"metrics-follower", "true true false false"},
		{"metrics-without-quorum", "true false true false"},
		{"metrics-agent", "true true false true"},
		{"metrics-without-credential", "true true false true"},
		{"metrics-forbidden", "true true false true"},
	} {
		h := operator.HealthOf(plan.Facts{q.Key(): answer(t, c.name)}, q)
		if got := fmt.Sprint(h.Up, h.Recovered(), h.Leads(), h.FoundLeader()); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
	j := process.VersionChange{Daemon: steps.HTTP{URL: "http://10.0.0.1:5050/version"}}
	if v := j.From(plan.Facts{j.Daemon.Key(): answer(t, "version")}); v == nil || v.String() != "1.12.0" {
		t.Errorf("version: %v", v)
	}
}

// The plan reports an agent that somebody else took out of service, and doesn't drain it. Where the
// masters reject the agent, the plan leaves it alone.
func TestOutOfServiceByOthers(t *testing.T) {
	m := operator.Masters{}
	o := &MastersView{Lanes: []string{"m1"}, Masters: m, Marker: MarkerOf("x"), Agents: map[string]string{"127.0.0.1:5051": "a1"}}
	const id = "d46f7d8e-3ef9-46c2-ae20-a42a9e47438f-S0"
	a := State{WorkDir: "/w", Window: &Window{Marker: o.Marker}, Masters: o}
	want := map[string]string{"hostname": "node1.example", "ip": "127.0.0.1"}
	for _, c := range []struct {
		agents, machines, marker string
		note, refusal, away      string
	}{
		{"agents", "machines-up", "", "", "", ""},
		{"agents-drained", "machines-up", "", "a1 (drained)", "This agent is drained by somebody else", ""},
		{"agents-drained", "machines-up", "drained " + id + "\n", "", "", ""},
		{"agents-deactivated", "machines-up", "", "a1 (deactivated)", "This agent is deactivated by somebody else", ""},
		{"agents-other-id", "machines-down", "", "", "in the maintenance schedule", "somebody else took its machine down for maintenance"},
		{"agents-other-id", "machines-draining", "", "", "in the maintenance schedule", ""},
	} {
		mark := steps.FileFact{Kind: steps.Absent}
		if c.marker != "" {
			mark = steps.FileFact{Kind: steps.Regular, Content: []byte(c.marker)}
		}
		// The agent keeps this file while it has an executor without tasks.
		left := steps.File{Path: "/w/meta/slaves/latest/drain.config"}
		own := plan.Facts{o.Marker.Key(): mark, left.Key(): steps.FileFact{Kind: steps.Regular}}
		lanes := map[string]plan.Facts{"a1": own, "m1": {AskAgents(m, "").Key(): answer(t, c.agents), askMachines(m).Key(): answer(t, c.machines)}}
		if got := strings.Join(o.Diff(plan.Input{Facts: lanes["m1"], Lanes: lanes}).Notes, "\n"); !strings.Contains(got, c.note) || c.note == "" && got != "" {
			t.Errorf("%s, %s: it is told %q, want %q", c.agents, c.machines, got, c.note)
		}
		s := process.Daemon{Want: want}
		if got := a.foreign(a.known(s, id, nil, plan.Input{Lanes: lanes}), true, own); !strings.Contains(got, c.refusal) || c.refusal == "" && got != "" {
			t.Errorf("%s, %s: refused with %q, want %q", c.agents, c.machines, got, c.refusal)
		}
		if got := a.Barred(s, plan.Input{Lanes: lanes}); !strings.Contains(got, c.away) || c.away == "" && got != "" {
			t.Errorf("%s, %s: left alone because %q, want %q", c.agents, c.machines, got, c.away)
		}
	}
}

// An agent that runs without the flag hostname keeps its id when the flag is added with the name
// under which it is registered.
func TestHostnameAsRegistered(t *testing.T) {
	m := operator.Masters{}
	o := &MastersView{Lanes: []string{"m1"}, Masters: m, Agents: map[string]string{}}
	lanes := map[string]plan.Facts{"m1": {AskAgents(m, "").Key(): answer(t, "agents")}}
	a := State{WorkDir: "/w", Policy: "equal", Incompatible: "drain", Masters: o}
	f := plan.Facts{a.Latest().Key(): steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/d46f7d8e-3ef9-46c2-ae20-a42a9e47438f-S0"}}
	for hostname, want := range map[string]plan.Action{"127.0.0.1": plan.Update, "a1.example": plan.Replace} {
		c := plan.Change{Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}}
		a.Recovery(process.Daemon{Want: map[string]string{"hostname": hostname}, Role: a}, &c, map[string]string{}, plan.Input{Facts: f, Lanes: lanes})
		if c.Action != want {
			t.Errorf("hostname = %s: %+v, want %s", hostname, c, want)
		}
	}
}
