package proxy

import (
	"cmp"
	"fmt"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

// besideHAProxy is the role of the follower. It still restarts host by host, so that a change that
// fails reaches only one of them.
type besideHAProxy struct{ proxy *proxy }

var _ daemon.Evacuator = besideHAProxy{}

func (besideHAProxy) Queries() []plan.Query { return []plan.Query{statusFile} }

func (besideHAProxy) Weigh(c *plan.Change, _ plan.Input) {
	if c.Risk.Level == plan.Restart {
		c.Risk.Level = plan.Reload // HAProxy keeps serving
	}
}

const drainedPath = table.StateDir + "/" + table.DrainedFile

// Evacuate implements daemon.Evacuator. The health check fails from before the host goes down until its services
// run again. Both times, the load balancer in front gets time to notice.
func (r besideHAProxy) Evacuate(in plan.Input) (e daemon.Evacuation) {
	status, running := statusIn(in.Facts)
	if r.proxy.settings.HealthPort == 0 && !status.Drained {
		return e
	}
	e.Started = []plan.Operation{steps.Unmark("return the proxy to service", drainedPath),
		r.await("the proxy to pass its health check", r.proxy.healthDelay, func(s table.Status) string {
			return when(s.Unready, "it fails; a new proxy must first read its platforms")
		})}
	if !running || status.PID == 0 {
		e.Notes = []string{"the proxy can't leave its load balancer first: its follower is down or outdated"}
		e.Started = e.Started[:1]
		return e
	}
	idle := r.await("the last requests of the proxy", 0, func(s table.Status) string {
		return when(s.Connections > 0, "it has "+providers.Count(s.Connections, "connection"))
	})
	idle.Timeout, idle.Anyway = time.Duration(r.proxy.settings.DrainTimeout)*time.Second, true
	e.Ops = []plan.Operation{steps.Mark("take the proxy out of service", drainedPath, "drained"),
		r.await("the load balancer to notice the drain", r.proxy.healthDelay, func(s table.Status) string {
			return when(!s.Drained, "the health check still passes")
		}), idle}
	e.Notes = []string{fmt.Sprintf("the proxy first fails its health check for %s", r.proxy.healthDelay)}
	return e
}

// await waits until the status has had no obstacle for some time.
func (besideHAProxy) await(what string, settle time.Duration, obstacle func(table.Status) string) steps.WaitFor {
	return steps.WaitFor{What: what, Queries: []plan.Query{statusFile}, Settle: settle, Timeout: settle + time.Minute,
		Logs: followerService, Until: func(f plan.Facts) (bool, string) {
			status, running := statusIn(f)
			why := cmp.Or(when(!running, "the follower doesn't run"), status.Error, obstacle(status))
			return why == "", why
		}}
}

func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}
