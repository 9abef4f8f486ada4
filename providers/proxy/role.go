package proxy

import (
	"cmp"
	"fmt"
	"net"
	"strconv"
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

var (
	_ daemon.Evacuator = besideHAProxy{}
	_ daemon.Watchdog  = besideHAProxy{}
)

func (besideHAProxy) Queries() []plan.Query { return []plan.Query{statusFile} }

// Probes implements daemon.Watchdog.
func (r besideHAProxy) Probes() []plan.Query {
	return []plan.Query{statusFile, steps.Service{Name: haproxyService}, r.probe()}
}

// probe prefers the port of the health check, where HAProxy never waits for an app.
func (r besideHAProxy) probe() steps.TCP {
	s := r.proxy.settings
	port := cmp.Or(s.HealthPort, s.Port, s.HTTPSPort)
	return steps.Probe("http://" + net.JoinHostPort(r.proxy.localAddress(), strconv.Itoa(port)))
}

// localAddress is where its own host reaches the proxy.
func (p *proxy) localAddress() string {
	if ip := net.ParseIP(p.settings.Address); ip == nil || ip.IsUnspecified() {
		return "127.0.0.1"
	}
	return p.settings.Address
}

// Stuck implements daemon.Watchdog. A follower writes its status at every heartbeat, whatever its platforms do.
func (r besideHAProxy) Stuck(f plan.Facts) string {
	if answer, _ := r.probe().In(f); answer.Late {
		return haproxyService
	}
	status, written := statusIn(f)
	clock, _ := steps.Clock{}.In(f)
	return when(written && clock.Now.Sub(status.At) > 12*table.Heartbeat, followerService)
}

func (r besideHAProxy) Weigh(c *plan.Change, in plan.Input) {
	if c.Risk.Level != plan.Restart {
		return
	}
	c.Risk.Level = plan.Reload // HAProxy keeps serving
	status, _ := statusIn(in.Facts)
	lines := r.proxy.settings.Lines
	if len(status.Routes) > 0 && lines.Defaults+lines.Backend != "" {
		c.Ops = append(c.Ops, awaitFirstChecks(status))
	}
}

// checkRound is how long HAProxy takes after a reload to check each server, and to mark it as down.
const checkRound = 32 * time.Second

// awaitFirstChecks lets the user's own health checks take effect before the run judges the host. It ends as soon as
// there is something to judge.
func awaitFirstChecks(before table.Status) steps.WaitFor {
	return steps.WaitFor{What: "HAProxy to check its servers", Queries: []plan.Query{statusFile},
		Timeout: checkRound, Anyway: true, Until: func(f plan.Facts) (bool, string) {
			now, _ := statusIn(f)
			return failures(now) > failures(before), "none has failed so far"
		}}
}

// failures counts the servers that are down, and those whose clients get unusually many errors.
func failures(s table.Status) (n int) {
	for _, r := range s.Routes {
		n += r.Down + len(providers.Filter(r.Failing, func(a table.Answers) bool { return a.Worse(r.Usual) }))
	}
	return n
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
