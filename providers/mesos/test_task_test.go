package mesos

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/scheduler"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// A full agent doesn't stop a rollout and isn't rolled back.
func TestTestOfFullAgent(t *testing.T) {
	c, said := &deployment{block: &cluster.Block{}}, ""
	say := func(s string) { said = s }
	full := scheduler.Result{Err: &scheduler.Full{Agent: "a1", What: "mem", Has: 1024, Used: 1024}}
	if err := c.passed(full, say); err != nil || !strings.Contains(said, "no room") {
		t.Errorf("%v %q", err, said)
	}
	if c.passed(scheduler.Result{Err: &scheduler.Late{What: "an offer of a1"}, Withheld: true}, say) == nil {
		t.Error("an agent that is not offered passes")
	}
}

// An image without a shell says nothing against the agent. An executor that can't start does.
func TestLacksShell(t *testing.T) {
	const exit = "Container exited with status 127"
	for message, want := range map[string]bool{exit: true, "Failed to launch container: " + exit: false} {
		if got := lacksShell(scheduler.Result{State: "TASK_FAILED", Message: message}); got != want {
			t.Errorf("%s: %v", message, got)
		}
	}
}

// Each containerizer that tasks use on an agent gets a test, and the plan says which one can't.
func TestTestsOfAgent(t *testing.T) {
	const (
		command  = `{"state":"TASK_RUNNING"}`
		inDocker = `{"state":"TASK_RUNNING","container":{"type":"DOCKER","docker":{"image":"web:1"}}}`
		plain    = "a test task on a1"
		docker   = plain + " in Docker"
	)
	for _, x := range []struct {
		name, containerizers, task, tasks string
		want                              []string
		note                              string
	}{
		{"by default", "", "", command, []string{plain}, ""},
		{"both in use", "docker,mesos", "", command + "," + inDocker, []string{plain, docker}, ""},
		{"only Docker in use", "docker,mesos", "", inDocker, []string{docker}, ""},
		{"the block's own task", "docker,mesos", "test -d /data", inDocker, []string{plain, docker}, ""},
		{"idle", "docker,mesos", "", "", []string{plain}, ""},
		{"no image", "docker", "", "", nil, "clusterform verify -docker"},
	} {
		c := deployed(t, []string{"m1"}, args{})
		n := cluster.Node{Host: c.Masters.Nodes[0].Host, IP: "10.0.0.21", Port: 5051}
		host := *n.Host
		host.Name, n.Host = "a1", &host
		g := &cluster.Group{Daemons: c.Masters.Daemons}
		g.Flags = settings.Flags{"containerizers": {Value: x.containerizers}}
		c.Rollout.Task = x.task
		list := agent.FrameworksOf(c.Metrics(n))
		list.Body = `{"type":"GET_TASKS"}`
		// No master answers, as in a new cluster.
		in := plan.Input{Facts: plan.Facts{list.Key(): steps.HTTPFact{Status: 200,
			Body: []byte(`{"get_tasks":{"launched_tasks":[` + x.tasks + `]}}`)}}}
		ops, notes := c.agentTest(g, n, occasion{})(in)
		var got []string
		for _, op := range ops {
			// Another framework may hold the offer of an agent for minutes (min_offer_hold_time of Aurora).
			if got = append(got, op.Describe()); op.(steps.Tunnel).Timeout < 7*time.Minute {
				t.Errorf("%s: %+v", x.name, op)
			}
		}
		said := strings.Join(notes, "\n")
		if !slices.Equal(got, x.want) || !strings.Contains(said, x.note) || x.note == "" && said != "" {
			t.Errorf("%s: %q, with the notes %q", x.name, got, notes)
		}
		if c.Rollout.Untested = true; c.agentTest(g, n, occasion{}) != nil {
			t.Errorf("%s: task = false doesn't switch the test off", x.name)
		}
	}
}
