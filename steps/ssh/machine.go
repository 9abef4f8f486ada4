package ssh

import (
	"context"
	"maps"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
)

// Machine replaces the shell and the network of a host in tests. As a lane it gets no Ask, no
// WaitFor and no Call.
type Machine interface {
	plan.Lane
	// Request sends one request as seen from the host. An error means that the lane is lost.
	Request(steps.HTTP) (steps.HTTPFact, error)
}

// Over returns a lane that waits, calls APIs and finds their leaders as it does over SSH, and
// leaves everything else to a machine.
func (l *Lanes) Over(name string, m Machine) plan.Lane {
	h := &lane{all: l, name: name, count: &counters{}, machine: m}
	h.noForward.Store(true)
	request := func(_ context.Context, qs []plan.Query) (plan.Facts, error) { // one of an Ask
		f, err := m.Request(qs[0].(steps.HTTP))
		return plan.Facts{qs[0].Key(): f}, err
	}
	h.route = &api.Route{Client: &l.client, Host: h.name, Dial: h.forward, Probe: request}
	return over{m, h}
}

type over struct {
	Machine
	h *lane
}

func (o over) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	return o.h.Read(ctx, qs)
}

func (o over) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	return o.h.Run(ctx, b, on)
}

func (o over) Send(ctx context.Context, q steps.Ask) (steps.HTTPFact, error) { return o.h.Send(ctx, q) }

func (o over) Stream(ctx context.Context, q steps.Ask) (*api.Stream, error) {
	return o.h.Stream(ctx, q)
}

func (h *lane) readMachine(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	var asks, rest []plan.Query
	for _, q := range qs {
		if _, ok := q.(steps.Ask); ok {
			asks = append(asks, q)
		} else {
			rest = append(rest, q)
		}
	}
	reading, err := h.machine.Read(ctx, rest)
	if err != nil {
		return reading, err
	}
	answers, err := h.route.Read(ctx, asks)
	maps.Copy(reading.Facts, answers.Facts)
	return reading, err
}
