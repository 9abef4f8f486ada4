package workload

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps"
)

var oneByOne = [][]string{{"a1"}, {"a2"}, {"a3"}}

// Wherever tasks run and however agents are batched, no app exceeds its budget or what the plan
// showed, and all tasks serve at the end.
func TestAppsStayWithinTheirBudgets(t *testing.T) {
	for seed := range uint64(25) {
		r, m := rand.New(rand.NewPCG(seed, 0)), newModel(4)
		for i := range 3 {
			a := modelApp{name: fmt.Sprint("app", i), wanted: 2 + r.IntN(3), budget: 1 + r.IntN(2), start: r.IntN(12)}
			a.perAgent = []int{1, 9}[r.IntN(2)]
			var agents []string
			for _, g := range r.Perm(4)[:a.wanted] {
				if a.perAgent > 1 {
					g = r.IntN(2)
				}
				agents = append(agents, m.agents[g].ID)
			}
			m.run(a, agents...)
		}
		costs, _ := m.Outlook(m.lanes(), drains("a1", "a2", "a3", "a4"), nil, diag.Range{})
		if last := m.roll(slices.Collect(slices.Chunk([]string{"a1", "a2", "a3", "a4"}, 1+r.IntN(3)))...); last != "" {
			t.Fatalf("seed %d: %s", seed, last)
		}
		for i, a := range m.apps {
			if a.least < a.wanted-a.budget || a.least < costs[i].Least || m.serving(a) < a.wanted {
				t.Errorf("seed %d: %+v has %d serving tasks; the plan said %+v", seed, *a, m.serving(a), costs[i])
			}
		}
	}
}

func drains(agents ...string) (out []Change) {
	for _, g := range agents {
		out = append(out, Change{Host: g, ID: g, Flags: map[string]string{}, Moves: true, Drains: true})
	}
	return out
}

// The next run knows nothing of the one that was killed, and still waits for the task that it moved.
func TestRunAfterAKilledOne(t *testing.T) {
	for _, name := range []string{"web", "other"} {
		m := newModel(3)
		a := m.run(modelApp{name: name, wanted: 3, budget: 1, perAgent: 1, start: 100}, "a1", "a2", "a3")
		m.restart("a1")
		m.tick()
		if last := m.roll(oneByOne[1:]...); last != "" || a.least != 2 || m.serving(a) != 3 {
			t.Errorf("%s: %d served at the worst moment: %s", name, a.least, last)
		}
	}
	m := newModel(3)
	a := m.run(modelApp{name: "web", wanted: 3, budget: 1, perAgent: 1, start: 100}, "a1", "a2", "a3")
	m.restart("a3")
	if last := m.do(m.step("a3").Resumed()); last != "" || m.serving(a) != 3 {
		t.Errorf("after the last agent, %d serve: %s", m.serving(a), last)
	}
}

// While one agent of a batch is draining, its tasks still look healthy to their framework.
func TestTasksOnADrainingAgentDontCount(t *testing.T) {
	m := newModel(3)
	m.run(modelApp{name: "web", wanted: 3, budget: 1, perAgent: 1}, "a1", "a2", "a3")
	second := m.step("a2").Drain().(steps.Call)
	m.send(m.Masters.AgentCall("DRAIN_AGENT", "a1"))
	if q := second.Next(m.answers(), steps.Turn{Stalled: true}).Try; q != nil || second.Mutex == "" {
		t.Errorf("the second agent doesn't wait for its turn: %+v", q)
	}
}

func TestUnhealthyAppsDelayARolloutOnlyBriefly(t *testing.T) {
	m := newModel(3)
	short := m.run(modelApp{name: "short", wanted: 5, budget: 1, perAgent: 1, start: 5}, "a1", "a2", "a3")
	m.run(modelApp{name: "broken", wanted: 1, budget: 1, perAgent: 1, start: 1e6})
	m.tick()
	if last := m.roll(oneByOne...); last != "" || short.least != 2 || m.now > 150 {
		t.Errorf("after %d s, %d served at the worst moment: %s", m.now, short.least, last)
	}
}

func TestWaitsEndWithAReason(t *testing.T) {
	for _, name := range []string{"web", "other"} {
		m := newModel(3)
		a := m.run(modelApp{name: name, wanted: 3, budget: 1, perAgent: 1, start: 1e6}, "a1", "a2", "a3")
		if last := m.roll(oneByOne...); last != name+": 2 of 3 serve, 1 starting" || a.least != 2 {
			t.Errorf("%d served: %q", a.least, last)
		}
		m.Budgets = budgets{name: -1}
		if last := m.roll(oneByOne...); last != "" {
			t.Errorf("an exempt app is waited for: %s", last)
		}
	}

	m := newModel(2)
	m.run(modelApp{name: "web", wanted: 2, budget: 1, perAgent: 2}, "a1", "a1")
	m.agents[1].Deactivated = true
	if last := m.roll([]string{"a1"}); !strings.Contains(last, "1 without an agent") || m.agents[0].Deactivated {
		t.Errorf("%q; the task can't return to %+v", last, m.agents[0])
	}

	m = newModel(2)
	m.run(modelApp{name: "web", wanted: 2, budget: 1, perAgent: 1}, "a1", "a2")
	drain := m.step("a1").Drain()
	m.silent = true
	if last := m.do(drain); last != "marathon.main doesn't list its apps: connection refused" {
		t.Errorf("a gate that can't see says %q", last)
	}
}

// With max_failures a rollout continues after a failed agent, but not at the cost of the same app.
func TestAppThatTheRunHasHurt(t *testing.T) {
	m := newModel(3)
	a := m.run(modelApp{name: "web", wanted: 3, budget: 1, perAgent: 1, start: 1e6}, "a1", "a2", "a3")
	m.roll([]string{"a1"})
	if next := m.step("a2"); m.do(next.Ready(), next.Drain()) == "" || a.least != 2 {
		t.Errorf("the next agent was drained, and %d tasks served", a.least)
	}
}

// The way back of an agent drains it again, although the task that it waited for doesn't serve.
func TestStartingTasksDontBlockTheirOwnDrain(t *testing.T) {
	m := newModel(2)
	m.run(modelApp{name: "web", wanted: 2, budget: 1, perAgent: 1, start: 1e6}, "a1", "a2")
	again, next := m.step("a1").Drain(), m.step("a2").Drain()
	m.restart("a1")
	m.tick()
	if last := m.do(next); last == "" {
		t.Error("the last serving task was drained")
	}
	if last := m.do(again); last != "" {
		t.Error(last)
	}
}

// A task that has completed its work needs no successor.
func TestFinishedTasksAreNotWaitedFor(t *testing.T) {
	m := newModel(2)
	a := m.run(modelApp{name: "other", wanted: 2, perAgent: 1}, "a1", "a2")
	wait := m.step("a1").Recovered()
	m.ended, a.tasks, a.wanted = append(m.ended, m.listed(a, a.tasks[0], "TASK_FINISHED")), a.tasks[1:], 1
	if last := m.do(wait); last != "" {
		t.Error(last)
	}
}

func TestOutlook(t *testing.T) {
	m := newModel(3)
	m.run(modelApp{name: "web", wanted: 3, budget: 1, perAgent: 1}, "a1", "a2", "a3")
	m.run(modelApp{name: "one", wanted: 1, perAgent: 1}, "a1")
	m.run(modelApp{name: "other", wanted: 3, perAgent: 2}, "a1", "a1", "a3")
	m.run(modelApp{name: "untouched", wanted: 1, perAgent: 1}, "a3")
	costs, ds := m.Outlook(m.lanes(), drains("a1", "a2"), []string{"wep"}, diag.Range{})
	var got []string
	for _, c := range costs {
		got = append(got, fmt.Sprint(c.Name, " ", c.Least, " ", c.Why))
	}
	want := []string{"one 0 it has one instance", "other 1 its tasks on a1 end together", "web 2 "}
	if !slices.Equal(got, want) || len(ds) != 2 || ds.HasErrors() || !strings.Contains(ds[1].Detail, "web") ||
		!strings.Contains(ds[0].Detail, "the framework other") {
		t.Errorf("%q, %v", got, ds)
	}

	leaves := []Change{{Host: "a2", ID: "a2", Moves: true, Drains: true}}
	if _, ds = m.Outlook(m.lanes(), leaves, nil, diag.Range{}); len(ds) != 1 || ds[0].Kind != diag.Refused ||
		!strings.HasPrefix(ds[0].Detail, "web has three serving tasks. After this change, the agents have room for 2") {
		t.Errorf("an agent that is needed leaves: %v", ds)
	}
	replaced := append(leaves, Change{Host: "a4", Flags: map[string]string{}})
	if _, ds = m.Outlook(m.lanes(), replaced, nil, diag.Range{}); ds != nil {
		t.Errorf("another agent takes its place: %v", ds)
	}
}

func TestAgentsThatWouldRejectExecutors(t *testing.T) {
	m := newModel(1)
	m.run(modelApp{name: "other", wanted: 1, perAgent: 1}, "a1")
	for kind, refused := range map[string]bool{"DEFAULT": true, "CUSTOM": false} {
		lanes := m.lanes()
		lanes["m1"][m.Masters.Get("GET_EXECUTORS").Key()] = steps.HTTPFact{Status: 200, Body: fmt.Appendf(nil,
			`{"get_executors":{"executors":[{"executor_info":{"type":%q,"framework_id":{"value":"other"}}}]}}`, kind)}
		closes := []Change{{Host: "a1", ID: "a1", Flags: map[string]string{}, ClosesAPI: true}}
		_, ds := m.Outlook(lanes, closes, nil, diag.Range{})
		if ds.HasErrors() != refused {
			t.Errorf("%s: %v", kind, ds)
		}
	}
}

func TestAgentAfterItsChange(t *testing.T) {
	was := Agent{Hostname: "a1", Attributes: map[string]any{"old": "x"},
		Resources: map[string]any{"cpus": 8.0, "mem": 64.0}}
	flags := map[string]string{"attributes": "rack:r2;level:3", "resources": "cpus:1;cpus(web):2;ports:[80-90]"}
	g := Change{Flags: flags}.after(was)
	const want = "a1 map[level:3 rack:r2] map[cpus:3 disk:1e+12 mem:64 ports:[80-90]]"
	if got := fmt.Sprint(g.Hostname, " ", g.Attributes, " ", g.Resources); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
