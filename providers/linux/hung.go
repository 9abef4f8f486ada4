package linux

import (
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Probe returns steps.Probe of the server that a query asks.
func Probe(q steps.HTTP, f plan.Facts) steps.TCP {
	q, _ = q.Where(f)
	return steps.Probe(q.URL)
}

// Silent completes the verdict on a daemon that gave no answer in time. It hangs if it also ignores a probe.
func (d Daemon) Silent(h plan.Health, in plan.Input, probe steps.TCP) plan.Health {
	answer, _ := probe.In(in.Facts)
	return d.Stuck(h, in, answer.Late, probe)
}

// Stuck is like Silent, for a daemon whose provider knows if it is stuck. One that may still be starting doesn't hang.
func (d Daemon) Stuck(h plan.Health, in plan.Input, stuck bool, probes ...plan.Query) plan.Health {
	service, clock := steps.Service{Name: d.Unit}, steps.Clock{}
	in.Missing.Add(in.Lane, append([]plan.Query{service, clock}, probes...)...) // all of one moment
	have, _ := service.In(in.Facts)
	now, _ := clock.In(in.Facts)
	if stuck && have.Running() && !have.StartedAt.IsZero() && now.Now.Sub(have.StartedAt) > max(d.Start, time.Minute) {
		h.State, h.Hung = plan.Down, d.Unit
	}
	return h
}
