package linux

import (
	"net/url"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Probe returns a request that every HTTP server answers or rejects by itself, without its peers or a login. A server
// that expects TLS closes the connection.
func Probe(q steps.HTTP, f plan.Facts) steps.TCP {
	q, _ = q.Where(f)
	probe := steps.TCP{Send: "OPTIONS * HTTP/1.0\r\n\r\n"}
	if u, err := url.Parse(q.URL); err == nil {
		if probe.Address = u.Host; u.Port() == "" {
			probe.Address += map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
		}
	}
	return probe
}

// Silent completes the verdict on a daemon that gave no answer in time. It hangs if it also ignores a probe.
func (d Daemon) Silent(h plan.Health, f plan.Facts, probe steps.TCP) plan.Health {
	answer, _ := probe.In(f)
	h = d.Stuck(h, f, answer.Late)
	h.Wants = append(h.Wants, probe)
	return h
}

// Stuck is like Silent, for a daemon whose provider knows if it is stuck. One that may still be starting doesn't hang.
func (d Daemon) Stuck(h plan.Health, f plan.Facts, stuck bool) plan.Health {
	service, clock := steps.Service{Name: d.Unit}, steps.Clock{}
	h.Wants = []plan.Query{service, clock}
	have, _ := service.In(f)
	now, _ := clock.In(f)
	if stuck && have.Running() && !have.StartedAt.IsZero() && now.Now.Sub(have.StartedAt) > max(d.Start, time.Minute) {
		h.State, h.Hung = plan.Down, d.Unit
	}
	return h
}
