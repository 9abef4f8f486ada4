package workload

import (
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps"
)

func TestTasksThatStay(t *testing.T) {
	for _, c := range []struct {
		app  modelApp
		on   string
		want string
	}{
		{modelApp{name: "web", wanted: 2, perAgent: 2}, "a1 a2", ""},
		{modelApp{name: "web", wanted: 3, perAgent: 3}, "a1 a1 a1", ""},
		{modelApp{name: "web", wanted: 1, perAgent: 1}, "a2", ""},
		{modelApp{name: "web", wanted: 1, perAgent: 1}, "a1", "web has one instance"},
		{modelApp{name: "web", wanted: 3, perAgent: 1}, "a1 a2 a3", "no other agent can run a task of web"},
		{modelApp{name: "web", wanted: 2, perAgent: 2}, "a1", "no other task of web serves"},
		{modelApp{name: "other", wanted: 3, perAgent: 3}, "a1 a1 a2", "2 tasks of other would end together"},
	} {
		m := newModel(3)
		m.run(c.app, strings.Fields(c.on)...)
		if got := m.Stays(m.lanes(), "a1"); got != c.want {
			t.Errorf("%+v on %s: %q, want %q", c.app, c.on, got, c.want)
		}
	}
}

// In the worst case, each task lands on the agent that changes next.
func TestNoTaskMovesThreeTimes(t *testing.T) {
	m := newModel(5)
	a := m.run(modelApp{name: "web", wanted: 2, perAgent: 1, start: 1}, "a1", "a5")
	for _, g := range []string{"a1", "a2", "a3", "a4"} {
		if m.Stays(m.lanes(), g) == "" {
			if last := m.roll([]string{g}); last != "" {
				t.Fatal(last)
			}
		}
		m.agents[g[1]-'1'].Deactivated = true
	}
	if a.started != mostMoves {
		t.Errorf("the task has moved %d times", a.started)
	}
}

func TestSuccessorStartsFirst(t *testing.T) {
	for overlaps, least := range map[bool]int{true: 1, false: 0} {
		m := newModel(2)
		a := m.run(modelApp{name: "web", wanted: 1, perAgent: 1, start: 20, overlaps: overlaps}, "a1")
		costs, _ := m.Outlook(m.lanes(), []Change{{ID: "a1", Moves: true, Drains: true}}, nil, diag.Range{})
		if last := m.roll([]string{"a1"}, []string{"a2"}); last != "" || a.least != least || costs[0].Least != least {
			t.Errorf("%d served at the worst moment, want %d; the plan said %+v. %s", a.least, least, costs, last)
		}
	}
}

// The plan showed that the tasks move one by one. Then the other agents are lost.
func TestDrainKeepsToThePlan(t *testing.T) {
	m := newModel(3)
	a := m.run(modelApp{name: "web", wanted: 3, perAgent: 3}, "a3", "a3", "a3")
	m.plan("a3")
	m.agents = m.agents[2:]
	s := m.step("a3")
	if last := m.do(s.Ready(), s.Drain()); !strings.Contains(last, "web would serve with 0 of 3") || m.serving(a) != 3 {
		t.Errorf("%d tasks serve after %q", m.serving(a), last)
	}
}

// The unchanged agents run all tasks of the app, which says nothing about the changed one.
func TestFailuresOnChangedAgent(t *testing.T) {
	for _, c := range []struct {
		name, changed string
		wanted        int
		blamed        bool
	}{
		{"tasks fail there", "a1", 2, true},
		{"they fail on another agent", "a3", 2, false},
		{"the app lacked tasks before", "a1", 3, false},
	} {
		m := newModel(3)
		m.broken = "a1"
		m.run(modelApp{name: "web", wanted: c.wanted, perAgent: 3}, "a2", "a3")
		watch := m.step(c.changed).Watch(steps.File{}, func(plan.Facts) string { return c.changed })
		m.do(watch)
		s := m.Step(m.lanes(), "a2", "a2", time.Minute)
		m.restart("a2")
		last, fault := m.do(s.Recovered()), m.Failures(m.lanes(), c.changed)
		const want = "a task of web has failed on a1 since its change: Executor terminated"
		if c.blamed && (last != want || fault != want) || !c.blamed && last+fault != "" {
			t.Errorf("%s: the wait says %q, and the agent's fault is %q", c.name, last, fault)
		}
	}
}

func TestFailureOnEarlierBatchEndsDrain(t *testing.T) {
	m := newModel(2)
	m.broken = "a1"
	m.run(modelApp{name: "web", wanted: 3, perAgent: 3}, "a2", "a2", "a2")
	m.do(m.step("a1").Watch(steps.File{}, func(plan.Facts) string { return "a1" }))
	if last := m.roll([]string{"a2"}); !strings.Contains(last, "has failed on a1") || m.agents[1].Deactivated {
		t.Errorf("after %d s: %q; %+v", m.now, last, m.agents[1])
	}
}

func TestRepairDoesNotWaitForFailingApp(t *testing.T) {
	m := newModel(3)
	m.broken = "a1"
	m.run(modelApp{name: "web", wanted: 3, perAgent: 1}, "a2", "a3")
	m.tick()
	m.tick()
	began, s := m.now, m.step("a2")
	if last := m.do(s.Resumed(), s.Ready()); last != "" || m.now > began {
		t.Errorf("it waits for %d s: %s", m.now-began, last)
	}
}

func TestAppLosesItsContainerizer(t *testing.T) {
	m := newModel(2)
	m.agents[1].PID = "slave(1)@10.0.0.22:5051"
	m.run(modelApp{name: "web", wanted: 2, perAgent: 2}, "a1", "a1")
	changes := drains("a1")
	changes[0].Loses = Docker
	for containerizers, refused := range map[string]bool{"mesos": true, "docker,mesos": false} {
		other := RuntimesOf(map[string]string{"containerizers": containerizers})
		m.Lacks = map[string]Runtimes{"10.0.0.22:5051": ^other}
		_, ds := m.Outlook(m.lanes(), changes, nil, diag.Range{})
		if ds.HasErrors() != refused || refused && !strings.Contains(ds.Error(), `"docker" in containerizers`) {
			t.Errorf("the other agent has %s: %v", containerizers, ds)
		}
	}
}
