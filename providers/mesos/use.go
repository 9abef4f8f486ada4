package mesos

import (
	"cmp"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

var _ app.Meter = gate{}

func (g gate) statistics() steps.HTTP {
	q := g.own
	q.URL = strings.TrimSuffix(q.URL, operator.MetricsPath) + "/monitor/statistics"
	return q
}

// AskUse implements app.Meter.
func (g gate) AskUse() plan.Query {
	if g.watch.of == release.Master {
		return nil
	}
	return g.statistics()
}

// Use implements app.Meter. Agents measure executors. That of a single task has the task's id, and that of a pod has a
// prefix before the id of its instance. Their limits include the executor's own allowance.
func (g gate) Use(f plan.Facts) map[string]app.Use {
	type answer []struct {
		ID         string `json:"executor_id"`
		Statistics struct {
			Timestamp   float64
			Memory      float64 `json:"mem_rss_bytes"`
			MemoryLimit float64 `json:"mem_limit_bytes"`
			CPULimit    float64 `json:"cpus_limit"`
			CPUs        float64 `json:"cpus_soft_limit"` // since 1.10, the other is missing without a CFS quota
			User        float64 `json:"cpus_user_time_secs"`
			System      float64 `json:"cpus_system_time_secs"`
		}
	}
	executors, _ := g.statistics().Decode[answer](f) // an agent that doesn't tell has no samples
	samples := map[string]app.Use{}
	for _, e := range executors {
		s := e.Statistics
		samples[strings.TrimPrefix(e.ID, "instance-")] = app.Use{Memory: s.Memory, MemoryLimit: s.MemoryLimit,
			CPUTime: s.User + s.System, At: s.Timestamp, CPULimit: cmp.Or(s.CPULimit, s.CPUs)}
	}
	return samples
}
