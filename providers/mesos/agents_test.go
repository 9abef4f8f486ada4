package mesos

import (
	"fmt"
	"strings"
	"testing"
	"time"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// After an election the gate waits for the agents that the former leader had. Other agents that
// register in the meantime don't make up for them, and an agent that the former leader was still
// waiting for may never come back. The rollout goes on without a single one, but not without most.
func TestAgentsAreBack(t *testing.T) {
	masters := operator.Masters{}
	c := &deployment{Cluster: &cluster.Cluster{}, view: &agent.MastersView{Lanes: []string{"m1"}, Masters: masters,
		Agents: map[string]string{"a1:1": "a1", "a2:1": "a2", "a3:1": "a3"}}}
	list := func(connected, recovered string) plan.Facts {
		var agents, ids []string
		for name := range strings.FieldsSeq(connected) {
			agents = append(agents, fmt.Sprintf(`{"id":"S-%s","pid":"s@%[1]s:1","hostname":"%[1]s","active":true}`, name))
		}
		for name := range strings.FieldsSeq(recovered) {
			ids = append(ids, fmt.Sprintf(`{"id":"S-%s"}`, name))
		}
		body := fmt.Appendf(nil, `{"slaves":[%s],"recovered_slaves":[%s]}`, strings.Join(agents, ","), strings.Join(ids, ","))
		return plan.Facts{agent.AskAgents(masters, "").Key(): steps.HTTPFact{Status: 200, Body: body}}
	}
	had := list("a1 a2 a3 other", "awaited")
	for _, x := range []struct {
		before, now plan.Facts
		missing     string
		enough      bool
	}{
		{had, list("a1 a2 a3 other", "awaited"), "", true},
		{had, list("a1 a2 a3", ""), "", true}, // the undeclared one has left
		{had, list("a1 a3 new other", "a2"), "a2", true},
		{had, list("a1 a3", ""), "a2", true}, // masters before 1.2 don't list whom they wait for
		{had, list("a1 other", "a2 a3"), "a2, a3", false},
		{list("a1", ""), list("", "a1"), "a1", false},
		{nil, list("a1", "a3"), "S-a3", true},
	} {
		ops := c.agentsBack(map[string]plan.Facts{"m1": x.before}, masters)
		all, last := ops[0].(steps.WaitFor).Until(x.now)
		gate := ops[1].(steps.WaitFor)
		enough, _ := gate.Until(x.now)
		if all != (x.missing == "") || !strings.HasSuffix(last, x.missing) || enough != x.enough || gate.Anyway {
			t.Errorf("%s: all %v, enough %v: %s", x.now, all, enough, last)
		}
	}
}

// An agent that somebody else has taken out of service is not restarted: they may be working on it.
func TestAgentOfOthersIsLeft(t *testing.T) {
	w := newWorld(t)
	w.more = []string{nestedBlock("rollout", "", args{"drain": str("needed")})}
	w.walk(nil, plan.Options{})
	w.link("a1", "/var/lib/mesos/meta/slaves/latest", "/var/lib/mesos/meta/slaves/S1")
	answer, state := w.hosts["m1"].Remote, `,"active":true`
	w.hosts["m1"].Remote = func(h *conformance.Host, q plan.Query) any {
		if ask, ok := q.(steps.Ask); ok && ask.Path == "/slaves" {
			return steps.HTTPFact{Status: 200, Body: []byte(`{"slaves":[{"id":"S1","hostname":"10.0.0.21","pid":"slave(1)@10.0.0.21:5051"` + state + `}]}`)}
		}
		return answer(h, q)
	}
	restart := func(a args) { a["flags"] = object1("executor_shutdown_grace_period", "7secs") }
	if p, ds := w.plan(restart, plan.Options{}); ds.HasErrors() || p.Summary().Risk.Level != plan.Restart {
		t.Errorf("an agent in service, at the risk %v: %v\n%s", p.Summary().Risk, ds, changes(p))
	}
	state = `,"deactivated":true,"drain_info":{"state":"DRAINED"}`
	if _, ds := w.plan(restart, plan.Options{}); !strings.Contains(ds.Error(), "This agent is drained by somebody else") {
		t.Errorf("it is not refused: %v", ds)
	}
}

// An agent that a run left out of service is registered but runs no tasks. It doesn't serve, so the
// rollout must not disturb other agents in the belief that it does.
func TestDrainedAgentDoesNotServe(t *testing.T) {
	a := cluster.Node{Host: &providers.Host{Name: "a1"}, IP: "10.0.0.21", Port: 5051}
	in := &providers.Instance{Addr: "mesos.prod", World: &providers.World{Name: "x"}}
	c := &deployment{in: in, Cluster: &cluster.Cluster{Groups: []*cluster.Group{{Nodes: []cluster.Node{a}}}}}
	marker := agent.MarkerOf("x")
	g := c.agentsRules()
	counts := func(f plan.Facts) bool { return g.HealthOf("a1", map[string]plan.Facts{"a1": f}).Counts() }
	f := plan.Facts{c.Metrics(a).Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1}`)}}
	if !counts(f) {
		t.Error("a registered agent does not serve")
	}
	for _, hidden := range []steps.HTTPFact{{Error: "no answer", Late: true}, {Error: "x509", Untrusted: true}, {Error: "connection reset", Taken: true}, {Status: 503}} {
		if f := (plan.Facts{c.Metrics(a).Key(): hidden}); !counts(f) {
			t.Errorf("an agent that cannot be heard is taken for one that is down: %+v", hidden)
		}
	}
	for body, serves := range map[string]bool{`{"slave/registered":0,"slave/tasks_running":2}`: true, `{"slave/registered":0}`: false} {
		f := plan.Facts{c.Metrics(a).Key(): steps.HTTPFact{Status: 200, Body: []byte(body)}}
		if counts(f) != serves || g.Decide([]plan.Member{{Lane: "a1", Facts: f}}, nil).Unsettled == "" {
			t.Errorf("while no master leads, %s: it serves, or this is taken for how things are", body)
		}
	}
	if why := g.Decide([]plan.Member{{Lane: "a1", Facts: f}}, nil).Unsettled; why != "" {
		t.Errorf("registered: %s", why)
	}
	if counts(plan.Facts{c.Metrics(a).Key(): steps.HTTPFact{Error: "connection refused"}}) {
		t.Error("an agent that is down serves")
	}
	f[marker.Key()] = steps.FileFact{Kind: steps.Absent}
	if !counts(f) {
		t.Error("a registered agent without a marker does not serve")
	}
	f[marker.Key()] = steps.FileFact{Kind: steps.Regular, Content: []byte("drained S1\n")}
	if counts(f) {
		t.Error("an agent that is out of service serves")
	}
	asked := false
	for _, q := range g.Ask("a1") {
		asked = asked || q.Key() == marker.Key()
	}
	if !asked || g.Ask("elsewhere") != nil {
		t.Error("the marker is not asked for")
	}
}

// Masters before 0.25 have no maintenance schedule.
func TestAgentsWithoutWindow(t *testing.T) {
	in := &providers.Instance{Addr: "mesos.prod", World: &providers.World{Name: "x"}}
	for v, moves := range map[string]bool{"0.24.0": false, "0.25.0": true} {
		n := cluster.Node{Host: &providers.Host{Name: "a1"}}
		c := &deployment{in: in, Cluster: &cluster.Cluster{Version: version.Must(version.NewVersion(v)), Masters: onePlace(), Groups: []*cluster.Group{{Nodes: []cluster.Node{n}}}}}
		c.block = &cluster.Block{}
		if w := c.window(n); (w != nil) != moves || c.mastersView() == nil {
			t.Errorf("%s: %+v", v, w)
		}
	}
}

// An agent with tasks is rolled back before the masters give it up. An agent without tasks may use
// its whole time limit.
func TestAgentIsPutBackInTime(t *testing.T) {
	slow := settings.Flags{"slave_ping_timeout": {Value: "30secs"}, "max_agent_ping_timeouts": {Value: "10"}}
	const busy, idle = `{"slave/registered":1,"slave/tasks_running":1}`, `{"slave/registered":1,"slave/tasks_running":0}`
	for _, c := range []struct {
		name        string
		window      *agent.Window
		version     string
		metrics     string
		flags       settings.Flags
		start, want time.Duration
	}{
		{"with tasks", &agent.Window{Drain: "needed"}, "1.11.0", busy, nil, 2 * time.Minute, 50 * time.Second},
		{"without", &agent.Window{Drain: "needed"}, "1.11.0", idle, nil, 2 * time.Minute, 2 * time.Minute},
		{"drained", &agent.Window{}, "1.11.0", busy, nil, 2 * time.Minute, 2 * time.Minute},
		{"in a window, where tasks may stay", &agent.Window{Drain: "always"}, "1.8.0", busy, nil, 2 * time.Minute, 50 * time.Second},
		{"an agent from before masters could drain it", &agent.Window{}, "1.8.0", busy, nil, 2 * time.Minute, 50 * time.Second},
		{"nobody can drain it", nil, "1.11.0", busy, nil, 2 * time.Minute, 50 * time.Second},
		{"patient masters", &agent.Window{Drain: "needed"}, "1.11.0", busy, slow, 4 * time.Minute, 200 * time.Second},
		{"less was given", &agent.Window{Drain: "needed"}, "1.11.0", busy, nil, 30 * time.Second, 30 * time.Second},
	} {
		n := cluster.Node{Host: &providers.Host{Name: "a1"}, IP: "10.0.0.21", Port: 5051}
		cl := &deployment{Cluster: &cluster.Cluster{Version: version.Must(version.NewVersion(c.version)), Masters: onePlace()}}
		cl.Masters.Flags = c.flags
		f := plan.Facts{cl.Metrics(n).Key(): steps.HTTPFact{Status: 200, Body: []byte(c.metrics)}}
		change := cl.agentGate(n, &cluster.Group{Start: c.start, WorkDir: "/w"}, c.window).Diff(plan.Input{Facts: f, Changed: []string{"service"}})
		if got := change.Ops[0].(steps.WaitFor).Timeout; got != c.want {
			t.Errorf("%s: it is waited %s for, want %s", c.name, got, c.want)
		}
	}
}

// An agent's recovery counts errors again that its metadata already had. They don't stop a rollout.
func TestOldRecoveryErrors(t *testing.T) {
	n := cluster.Node{Host: &providers.Host{Name: "a1"}, IP: "10.0.0.21", Port: 5051}
	cl := &deployment{Cluster: &cluster.Cluster{Version: version.Must(version.NewVersion("1.11.0")), Masters: onePlace()}}
	errors := func(n string) steps.HTTPFact {
		return steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1,"slave/recovery_errors":` + n + `}`)}
	}
	for _, c := range []struct {
		before, after string
		ok            bool
	}{{"0", "0", true}, {"0", "1", false}, {"2", "2", true}, {"2", "3", false}} {
		own := cl.Metrics(n).Key()
		wait := cl.agentGate(n, &cluster.Group{WorkDir: "/w"}, nil).Diff(plan.Input{Facts: plan.Facts{own: errors(c.before)}, Changed: []string{"service"}}).Ops[0].(steps.WaitFor)
		if ok, last := wait.Until(plan.Facts{own: errors(c.after)}); ok != c.ok {
			t.Errorf("%s errors, then %s: %v %s", c.before, c.after, ok, last)
		}
	}
}

// The gate must see an executor fail that the restarted agent has given up, or whose calls it rejects.
func TestExecutorsSettle(t *testing.T) {
	n := cluster.Node{Host: &providers.Host{Name: "a1"}, IP: "10.0.0.21", Port: 5051}
	v := version.Must(version.NewVersion("1.11.0"))
	cl := &deployment{Cluster: &cluster.Cluster{Version: v, Masters: onePlace()}}
	facts := func(terminating, tasks string) plan.Facts {
		own, list := cl.Metrics(n), agent.FrameworksOf(cl.Metrics(n))
		list.Body = `{"type":"GET_TASKS"}`
		metrics := `{"slave/registered":1,"slave/tasks_running":1,"slave/executors_terminating":` + terminating + `}`
		return plan.Facts{own.Key(): steps.HTTPFact{Status: 200, Body: []byte(metrics)},
			list.Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"get_tasks":{"launched_tasks":[` + tasks + `]}}`)}}
	}
	const plain, inPod = `{"task_id":{"value":"a"}}`, `{"task_id":{"value":"b"},"executor_id":{"value":"pod"}}`
	gate := cl.agentGate(n, &cluster.Group{WorkDir: "/w"}, nil)
	wait := func(tasks string) steps.WaitFor {
		return gate.Diff(plan.Input{Facts: facts("1", tasks), Changed: []string{"service"}}).Ops[0].(steps.WaitFor)
	}
	settles := map[string]time.Duration{plain: tasksSettle, plain + "," + inPod: podsSettle, "": podsSettle}
	for tasks, want := range settles {
		if got := wait(tasks).Settle; got != want {
			t.Errorf("the tasks %s must run for %s, want %s", tasks, got, want)
		}
	}
	for terminating, want := range map[string]bool{"1": true, "2": false} {
		if ok, last := wait(plain).Until(facts(terminating, plain)); ok != want {
			t.Errorf("with %s terminating executors: %v %s", terminating, ok, last)
		}
	}
}

// The gate also waits for the frameworks that were connected: Marathon exits when the leading
// master does.
func TestFrameworksAreBack(t *testing.T) {
	client := connectedFrameworks{deployed(t, []string{"m1"}, args{})}
	q := client.Queries()[0]
	at := func(connected map[string]bool) plan.Facts {
		var list []string
		for id, is := range connected {
			list = append(list, fmt.Sprintf(`{"framework_info":{"id":{"value":%q},"name":"name-%s"},"connected":%v}`, id, id, is))
		}
		return plan.Facts{q.Key(): steps.HTTPFact{Status: 200, Body: fmt.Appendf(nil, `{"type":"GET_FRAMEWORKS","get_frameworks":{"frameworks":[%s]}}`, strings.Join(list, ","))}}
	}
	if op := client.Back(at(map[string]bool{"f": false}), plan.Input{}); op != nil {
		t.Errorf("it waits for one that wasn't connected: %+v", op)
	}
	op := client.Back(at(map[string]bool{"f": true, "g": false}), plan.Input{})[0].(steps.WaitFor)
	for _, x := range []struct {
		now map[string]bool
		bad string
	}{{nil, "not back: name-f"}, {map[string]bool{"f": false, "h": true}, "not back: name-f"}, {map[string]bool{"f": true}, ""}} {
		if ok, last := op.Until(at(x.now)); ok != (x.bad == "") || !ok && last != x.bad {
			t.Errorf("%v: %v %q", x.now, ok, last)
		}
	}
}

func TestHiddenFrameworksAreBack(t *testing.T) {
	wait := asManyFrameworks("frameworks", 2, operator.Masters{})
	for n, want := range map[int]bool{1: false, 2: true} {
		answer := steps.HTTPFact{Status: 200, Body: fmt.Appendf(nil, `{"master/frameworks_connected":%d}`, n)}
		if ok, last := wait.Until(plan.Facts{wait.Queries[0].Key(): answer}); ok != want {
			t.Errorf("with %d: %v %s", n, ok, last)
		}
	}
}

// The restart of the only ZooKeeper server may end the leading master.
func TestMastersLeadAgain(t *testing.T) {
	client := soleServerMasters{"mesos.prod", steps.Ask{Path: "/api/v1"}}
	leading := plan.Facts{client.ask.Key(): steps.HTTPFact{Status: 200, Body: []byte("{}")}}
	down := plan.Facts{client.ask.Key(): steps.HTTPFact{Error: "connection refused"}}
	if client.Restarts(down) != "" || client.Back(down, plan.Input{}) != nil {
		t.Error("the step depends on masters that were down before it")
	}
	if name := client.Restarts(leading); !strings.Contains(name, "mesos.prod") {
		t.Errorf("the timeline names %q", name)
	}
	wait := client.Back(leading, plan.Input{})[0].(steps.WaitFor)
	if ok, why := wait.Until(down); ok || why != "connection refused" {
		t.Errorf("without a leader: %v, %q", ok, why)
	}
	if ok, why := wait.Until(leading); !ok {
		t.Errorf("with a leader: %s", why)
	}
}
