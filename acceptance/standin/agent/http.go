package agent

import (
	_ "embed"
	"net/http"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
)

// metricNames lists what /metrics/snapshot of an agent always shows, most of it
// zero in a double, one name per line.
//
//go:embed metrics.txt
var metricNames string

func (a *Agent) server(realms map[string]map[string]string) *endpoint.Server {
	own := map[string]endpoint.Route{
		"health":     {Handle: endpoint.Empty},
		"flags":      endpoint.View(func() any { return info.Object{{Name: "flags", Value: a.flags.Map()}} }),
		"containers": endpoint.View(func() any { return a.containers() }),
		"state": {Realm: "readonly", Handle: func(w http.ResponseWriter, r *http.Request) {
			a.mu.Lock()
			ready := a.recovered
			a.mu.Unlock()
			if !ready {
				endpoint.Text(w, http.StatusServiceUnavailable, "Agent has not finished recovery")
				return
			}
			endpoint.JSON(w, a.state())
		}},
	}
	if a.build.AtLeast("1.0.0") {
		own["api/v1"] = endpoint.Route{Realm: "readwrite", Handle: a.v1()}
	}
	global := endpoint.Globals(a.build, a.metrics)
	global["files/read"] = endpoint.Route{Realm: "readonly", Handle: a.readFile}
	private := map[string]endpoint.Route{
		wire.Executor:       {Methods: []string{http.MethodPost}, Handle: a.hello},
		wire.ExecutorUpdate: {Methods: []string{http.MethodPost}, Handle: a.report},
	}
	return &endpoint.Server{Process: "slave(1)", Daemon: "agent", Own: own, Global: global, Private: private, Realms: realms}
}

func (a *Agent) state() any {
	a.mu.Lock()
	defer a.mu.Unlock()
	now, done := a.frameworkViews((*framework).view)
	id := ""
	if a.info.ID != nil {
		id = a.info.ID.Value
	}
	return info.Object{{Name: "version", Value: a.build.Version}, {Name: "id", Value: id}, {Name: "hostname", Value: a.info.Hostname},
		{Name: "frameworks", Value: now}, {Name: "completed_frameworks", Value: done}}
}

func (a *Agent) metrics() map[string]info.Number {
	out := endpoint.Zeros(metricNames)
	a.mu.Lock()
	defer a.mu.Unlock()
	endpoint.Usage(out, "slave/", a.info.Resources, task.Plain(a.used()))
	out["slave/uptime_secs"] = info.Number(time.Since(a.start).Seconds())
	a.taskMetrics(out)
	if a.detected { // whatever the name says (Mesos src/slave/slave.hpp, _registered)
		out["slave/registered"] = 1
	}
	return out
}

func (a *Agent) v1() http.HandlerFunc {
	return endpoint.V1("agent", map[string]endpoint.Call{"GET_TASKS": a.getTasks, "GET_FRAMEWORKS": a.getFrameworks,
		"GET_HEALTH": endpoint.Static("GET_HEALTH", info.Object{{Name: "healthy", Value: true}})})
}
