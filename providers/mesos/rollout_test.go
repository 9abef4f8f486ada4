package mesos

import (
	"testing"
	"time"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// The rollout settings of a block reach the group that the engine works with.
func TestRolloutRules(t *testing.T) {
	s := newSite(t)
	s.beside = []string{nestedBlock("rollout", "", args{
		"batches": "[1, \"30%\"]", "pause": str("2m"), "max_failures": "0",
	})}
	d, ds := s.desired()
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	g := d.Groups[1]
	if g.Name != "mesos.prod.agents" || g.Budget == nil || *g.Budget != 0 || g.Pause != 2*time.Minute {
		t.Errorf("%+v", g)
	}
}

// Expected times follow the flags that set Mesos's timeouts.
func TestExpectedTimes(t *testing.T) {
	n := cluster.Node{Host: &providers.Host{Name: "m1"}, IP: "10.0.0.11", Port: 5050}
	two := &deployment{Cluster: &cluster.Cluster{Masters: cluster.Masters{Daemons: cluster.Daemons{Nodes: []cluster.Node{n, {Host: &providers.Host{Name: "m2"}, IP: "10.0.0.12", Port: 5050}}}}}}
	for body, want := range map[string]time.Duration{`{"master/elected":1}`: 10 * time.Second, `{"master/elected":0}`: 0} {
		f := plan.Facts{two.Metrics(n).Key(): steps.HTTPFact{Status: 200, Body: []byte(body)}}
		if got := two.masterTakes(plan.Member{Lane: "m1", Facts: f}); got != want {
			t.Errorf("%s: %s, want %s", body, got, want)
		}
	}
	if got := two.masterTakes(plan.Member{Lane: "m1"}); got != 0 {
		t.Errorf("a master that was not read is expected to take %s", got)
	}
	a := cluster.Node{Host: &providers.Host{Name: "a1"}, IP: "10.0.0.21", Port: 5051}
	one := &deployment{Cluster: &cluster.Cluster{Version: version.Must(version.NewVersion("1.11.0")), Groups: []*cluster.Group{{Nodes: []cluster.Node{a}}}, Rollout: cluster.Rollout{Drain: "needed"}}}
	m := plan.Member{Lane: "a1", Facts: plan.Facts{one.Metrics(a).Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"slave/executors_running":2}`)}}}
	if got := one.agentTakes(m); got != 2*time.Second {
		t.Errorf("an agent that waits for its executors takes %s", got)
	}
	if m.Moves = true; one.agentTakes(m) != 0 {
		t.Error("an agent that was drained has no executors to wait for")
	}
	c := &cluster.Cluster{Masters: cluster.Masters{Daemons: cluster.Daemons{Flags: settings.Flags{}}}}
	for value, want := range map[string]time.Duration{"": 10 * time.Second, "20secs": 20 * time.Second, "x": 10 * time.Second} {
		if value != "" {
			c.Masters.Flags.Set("zk_session_timeout", value)
		}
		if got := c.Masters.Duration("zk_session_timeout", 10*time.Second); got != want {
			t.Errorf("%q: %s, want %s", value, got, want)
		}
	}
}
