package master

import (
	_ "embed"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// metricNames lists what /metrics/snapshot of a master always shows, most of it
// zero in a double, one name per line.
//
//go:embed metrics.txt
var metricNames string

func (m *Master) metrics() map[string]info.Number {
	out := endpoint.Zeros(metricNames)
	m.mu.Lock()
	defer m.mu.Unlock()
	out["master/uptime_secs"] = info.Number(time.Since(m.start).Seconds())
	if m.leading() {
		out["master/elected"] = 1
	}
	active := map[bool]string{true: "active", false: "inactive"}
	connected := map[bool]string{true: "connected", false: "disconnected"}
	var total []info.Resource
	for _, a := range m.agents {
		out["master/slaves_"+active[a.active()]]++
		out["master/slaves_"+connected[a.connected]]++
		total = append(total, a.info.Resources...)
	}
	endpoint.Usage(out, "master/", total, task.Plain(m.used("", nil)))
	for _, f := range m.sched.frameworks {
		out["master/frameworks_"+active[f.stream != nil]]++
		out["master/frameworks_"+connected[f.stream != nil]]++
		for _, t := range f.tasks {
			if !task.Terminal(t.State) {
				out["master/"+task.Metric(t.State)]++
			}
		}
		out["master/tasks_unreachable"] += info.Number(len(f.unreachable))
	}
	out["master/outstanding_offers"] = info.Number(len(m.sched.offers))
	m.registrar.metrics(out, m.build.AtLeast("1.4.0"))
	if !m.build.AtLeast("1.2.0") {
		delete(out, "master/slaves_unreachable")
	}
	return out
}

// metrics adds what the registrar knows; log metrics exist from 1.4.0 on and only
// with a replicated log.
func (r *registrar) metrics(out map[string]info.Number, log bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if log && r.file != "" {
		out["registrar/log/ensemble_size"] = info.Number(max(1, len(r.peers)))
		out["registrar/log/recovered"] = 0
		if r.state.Status == "VOTING" {
			out["registrar/log/recovered"] = 1
		}
	}
	out["master/slaves_unreachable"] = info.Number(len(r.current.Unreachable))
}
