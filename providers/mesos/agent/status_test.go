package agent

import (
	"bytes"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

func TestStatusOfAgents(t *testing.T) {
	m := operator.Masters{}
	o := &MastersView{Lanes: []string{"m1"}, Masters: m, Marker: MarkerOf("x"), Agents: map[string]string{"127.0.0.1:5051": "a1"}}
	ours := steps.FileFact{Kind: steps.Regular, Content: []byte("drained d46f7d8e\n")}
	for _, c := range []struct {
		agents, machines string
		marker           steps.FileFact
		state, problem   string
	}{
		{"agents", "machines-up", steps.FileFact{}, "in service", ""},
		{"agents", "machines-down", steps.FileFact{}, "in maintenance by somebody else", ""},
		{"agents-drained", "machines-up", steps.FileFact{}, "drained by somebody else", "gets no tasks"},
		{"agents-drained", "machines-up", ours, "drained", "a run took it out of service"},
	} {
		list := answer(t, c.agents)
		list.Body = bytes.Replace(list.Body, []byte(`"active"`), []byte(`"resources":{"cpus":4,"mem":2048,"disk":10240,"ports":"[1-2]"},"used_resources":{"cpus":2.8,"mem":512},"active"`), 1)
		machines := answer(t, c.machines)
		machines.Body = bytes.Replace(machines.Body, []byte("node1.example"), []byte("127.0.0.1"), 1)
		lanes := map[string]plan.Facts{"a1": {o.Marker.Key(): c.marker}, "m1": {AskAgents(m, "").Key(): list, askMachines(m).Key(): machines,
			AskFrameworks(m).Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"get_frameworks":{"frameworks":[{"framework_info":{"id":{"value":"f"},"name":"marathon"},"connected":false}]}}`)}}}
		got := o.Status(plan.Input{Facts: lanes["m1"], Lanes: lanes})
		if len(got) != 2 || got[1].Name != "marathon" || got[1].Well() {
			t.Fatalf("%s: %+v", c.agents, got)
		}
		texts := ""
		for _, f := range got[0].Facts {
			texts += f.Text + "; "
		}
		problem := ""
		for _, f := range got[0].Findings {
			problem += f.Problem
		}
		if got[0].Name != "a1" || !strings.HasPrefix(texts, "1.2/4; 1.5/2.0 GB; 10/10 GB; ") || !strings.Contains(texts, "; "+c.state+"; ") || !strings.Contains(problem, c.problem) || c.problem == "" && problem != "" {
			t.Errorf("%s, %s: %+v", c.agents, c.machines, got[0])
		}
	}
	lost := plan.Facts{AskAgents(m, "").Key(): steps.HTTPFact{Error: "no leader"}}
	if got := o.Status(plan.Input{Facts: lost}); len(got) != 1 || got[0].Well() {
		t.Errorf("without a leader: %+v", got)
	}
}

func TestStatusOfADisconnectedAgent(t *testing.T) {
	m := operator.Masters{}
	o := &MastersView{Lanes: []string{"m1"}, Masters: m, Agents: map[string]string{"127.0.0.1:5051": "a1"}}
	list := answer(t, "agents")
	list.Body = bytes.Replace(list.Body, []byte(`"active":true`), []byte(`"resources":{"cpus":4},"active":false`), 1)
	got := o.Status(plan.Input{Facts: plan.Facts{AskAgents(m, "").Key(): list}})[0]
	if got.Facts[0].Text != "0/4" || got.Fact("state").Text != "disconnected" {
		t.Errorf("%+v", got)
	}
}
