package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// A restarted agent is back only if the leading master says so.
func TestConnectionIsRenewed(t *testing.T) {
	masters := operator.Masters{}
	c := Connection{Latest: steps.File{Path: "/w/latest"}, Service: steps.Service{Name: "mesos-slave"},
		Masters: &MastersView{Lanes: []string{"m1"}, Masters: masters}}
	host := func(id string, pid int) plan.Facts {
		f := plan.Facts{c.Service.Key(): steps.ServiceFact{MainPID: pid}}
		if id != "" {
			f[c.Latest.Key()] = steps.FileFact{Kind: steps.Symlink, Target: "/w/" + id}
		}
		return f
	}
	listing := func(agent string) steps.HTTPFact {
		return steps.HTTPFact{Status: 200, Body: []byte(`{"slaves":[{"id":"S1","registered_time":100,` + agent + `}]}`)}
	}
	lanes := map[string]plan.Facts{"m1": {AskAgents(masters, "").Key(): listing(`"active":true`)}}
	wait := c.Renewed(plan.Input{Facts: host("S1", 7), Lanes: lanes}, masters, 0)
	for _, x := range []struct {
		name, id string
		pid      int
		answer   steps.HTTPFact
		lacks    string
	}{
		{"registered again", "S1", 8, listing(`"active":true,"reregistered_time":200`), ""},
		{"drained, and registered again", "S1", 8, listing(`"deactivated":true,"reregistered_time":200`), ""},
		{"not restarted", "S1", 7, steps.HTTPFact{Error: "connection refused"}, ""},
		{"a new agent", "S2", 8, listing(`"active":false`), ""},
		{"disconnected", "S1", 8, listing(`"active":false,"reregistered_time":200`), "lost its connection"},
		{"drained, and not heard of", "S1", 8, listing(`"deactivated":true`), "since its restart"},
		{"given up", "S1", 8, steps.HTTPFact{Status: 200, Body: []byte(`{"slaves":[]}`)}, "doesn't list it"},
		{"a new agent without an id", "", 8, listing(`"active":true`), "no master has given it an id"},
		{"cut off", "S1", 8, steps.HTTPFact{Error: "connection refused"}, "connection refused"},
	} {
		f := host(x.id, x.pid)
		f[AskAgents(masters, "S1").Key()] = x.answer
		if ok, last := wait.Until(f); ok != (x.lacks == "") || !strings.Contains(last, x.lacks) {
			t.Errorf("%s: %v %q", x.name, ok, last)
		}
	}
}

// The masters may still give up an agent that returns late, until it has answered a ping.
func TestLateAgentAwaitsAPing(t *testing.T) {
	masters := operator.Masters{}
	c := Connection{Latest: steps.File{Path: "/w/latest"}, Service: steps.Service{Name: "mesos-slave"}}
	host := func(boot string, started, now int64, agents string) plan.Facts {
		return plan.Facts{c.Service.Key(): steps.ServiceFact{StartedAt: time.Unix(started, 0)},
			c.Latest.Key():                 steps.FileFact{Kind: steps.Symlink, Target: "/w/S1"},
			steps.Boot.Key():               steps.OutputFact{Stdout: []byte(boot)},
			steps.Clock{}.Key():            steps.ClockFact{Now: time.Unix(now, 0)},
			AskAgents(masters, "S1").Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"slaves":[` + agents + `]}`)}}
	}
	const back = `{"id":"S1","active":true,"registered_time":1,"reregistered_time":1000}`
	wait := c.Pinged(plan.Input{Facts: host("first", 1, 900, back)}, masters, 15*time.Second, 75*time.Second)
	for name, x := range map[string]struct {
		facts plan.Facts
		want  bool
	}{
		"a quick restart":          {host("first", 998, 1001, back), true},
		"a slow recovery":          {host("first", 935, 1001, back), false},
		"a slow recovery, pinged":  {host("first", 935, 1017, back), true},
		"a reboot":                 {host("second", 998, 1001, back), false},
		"a reboot, pinged":         {host("second", 998, 1017, back), true},
		"given up meanwhile":       {host("second", 998, 1017, ""), false},
		"the leader's clock leads": {host("first", 398, 401, back), true},
	} {
		if ok, last := wait.Until(x.facts); ok != x.want {
			t.Errorf("%s: %v %q", name, ok, last)
		}
	}
}
