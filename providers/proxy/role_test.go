package proxy

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

func TestTheDaemonThatHangsIsNamed(t *testing.T) {
	now := time.Date(2027, 1, 5, 3, 0, 0, 0, time.UTC)
	role := besideHAProxy{&proxy{settings: table.Settings{Address: "0.0.0.0", Port: 80}}}
	follower := daemon.Service{Name: followerService, Role: role,
		Check: daemon.Check{Command: "check"}}
	for name, c := range map[string]struct {
		silent              bool
		statusAge, startAge time.Duration
		hung                string
	}{
		"HAProxy is silent":       {true, 0, time.Hour, haproxyService},
		"HAProxy is starting":     {true, 0, time.Second, ""},
		"the follower is stuck":   {false, time.Hour, time.Hour, followerService},
		"HAProxy rejects a route": {false, 0, time.Hour, ""},
	} {
		status, _ := json.Marshal(table.Status{At: now.Add(-c.statusAge)})
		running := steps.ServiceFact{Loaded: true, Active: "active", Sub: "running", StartedAt: now.Add(-c.startAge)}
		h := follower.Health(plan.Input{Facts: plan.Facts{
			follower.Check.Output().Key():              steps.OutputFact{Status: 1},
			steps.Service{Name: followerService}.Key(): running,
			steps.Service{Name: haproxyService}.Key():  running,
			steps.Clock{}.Key():                        steps.ClockFact{Now: now},
			statusFile.Key():                           steps.FileFact{Content: status},
			steps.Probe("http://127.0.0.1:80").Key():   steps.TCPFact{Open: true, Late: c.silent},
		}})
		if h.Hung != c.hung {
			t.Errorf("%s: %+v", name, h)
		}
	}
}
