package ssh

import (
	"context"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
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
	return over{m, &lane{all: l, name: name, count: &counters{}, machine: m}}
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

func (h *lane) readMachine(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	var asks []steps.Ask
	var rest []plan.Query
	for _, q := range qs {
		if a, ok := q.(steps.Ask); ok {
			asks = append(asks, a)
		} else {
			rest = append(rest, q)
		}
	}
	reading, err := h.machine.Read(ctx, rest)
	for i := 0; i < len(asks) && err == nil; i++ {
		reading.Facts[asks[i].Key()], err = h.all.leaders.ask(asks[i], h.machine.Request)
	}
	return reading, err
}
