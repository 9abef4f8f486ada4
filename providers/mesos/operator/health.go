package operator

import (
	"fmt"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// MetricsPath is where every daemon shows its metrics.
const MetricsPath = "/metrics/snapshot"

// Health is what a daemon says about itself.
type Health struct {
	Up      bool
	Closed  bool // it asks for credentials
	Hidden  bool // something answers, but the metrics can't be read
	Metrics map[string]float64
	Last    string
}

// HealthOf reads what a daemon answered about itself.
func HealthOf(f plan.Facts, q steps.HTTP) Health {
	a, ok := q.In(f)
	switch {
	case !ok:
		return Health{Last: "not asked"}
	case a.Untrusted:
		return Health{Hidden: true, Last: a.Error + "; while you replace a certificate, keep both the old and the new one in ca of the tls block"}
	case a.Error != "":
		return Health{Last: a.Error, Hidden: a.Taken || a.Late}
	case a.Status == 401 && q.Authorization.IsSet():
		return Health{Hidden: true, Last: "it rejects the operator's secret"}
	case a.Status == 401 || a.Status == 403:
		return Health{Up: true, Closed: true, Last: "its metrics require authentication"}
	case a.Status != 200:
		return Health{Last: fmt.Sprintf("HTTP status %d", a.Status), Hidden: true}
	}
	metrics, err := q.Decode[map[string]float64](f)
	if err != nil {
		return Health{Last: "its metrics are unreadable", Hidden: true}
	}
	return Health{Up: true, Metrics: metrics}
}

// Tasks is the number of an agent's tasks that haven't ended. A task that is being killed may take
// as long as its kill policy allows.
func (h Health) Tasks() int {
	n := 0.0
	for _, state := range []string{"staging", "starting", "running", "killing"} {
		n += h.Metrics["slave/tasks_"+state]
	}
	return int(n)
}

// Metric returns one of the metrics, 0 where it isn't known.
func Metric(f plan.Facts, q steps.HTTP, name string) int { return int(HealthOf(f, q).Metrics[name]) }

// Recovered reports whether the replica of the log is a full member again. The metric exists from
// 1.4.0 on; before, every master that answers counts as recovered.
func (h Health) Recovered() bool {
	v, has := h.Metrics["registrar/log/recovered"]
	return h.Up && (!has || v == 1)
}

func (h Health) Leads() bool { return h.Metrics["master/elected"] == 1 }

// HasRegistry reports whether an elected master has read its registry, or doesn't tell. It can't while its peers reject
// it. The registrar has no size until then (_registry_size_bytes in src/master/registrar.cpp).
func (h Health) HasRegistry() bool {
	_, tells := h.Metrics["registrar/queued_operations"]
	_, has := h.Metrics["registrar/registry_size_bytes"]
	return has || !tells
}

// FoundLeader reports whether an agent knows which master leads, or doesn't tell. Despite its name, the metric
// says nothing more: only that master knows whether the agent is registered.
func (h Health) FoundLeader() bool {
	return h.Closed || h.Hidden || h.Metrics["slave/registered"] == 1
}
