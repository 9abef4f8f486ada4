package mesos

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/clusterform/clusterform/providers/mesos/scheduler"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

// OneOff is a task that runs once beside those of a framework, with that framework's role and user.
type OneOff struct {
	scheduler.Task
	// Role is "" for that of the framework.
	Role        string
	Constraints [][]string
	// Alone ends the task of the same name that an interrupted run has left.
	Alone   bool
	Timeout time.Duration // for the start, and again for the command
}

// RunOnce runs a task on the first agent that suits it. dial connects from a host of the cluster.
func (t *Tenant) RunOnce(ctx context.Context, dial steps.Dial, say func(string), o OneOff) (scheduler.Result, error) {
	k := newCanary(t.cluster)
	transport, err := scheduler.Transport(dial, k.Masters.TLS)
	if err != nil {
		return scheduler.Result{}, err
	}
	defer transport.CloseIdleConnections()
	spec := k.spec(transport, say, cmp.Or(o.Role, t.role, "*"))
	spec.Name, spec.User, spec.Task = o.Name, cmp.Or(t.user, spec.User), o.Task
	spec.Limits = scheduler.Limits{Offer: min(o.Timeout, 2*time.Minute), Start: o.Timeout, Run: o.Timeout}
	spec.Among = func(offer scheduler.Offer) bool {
		g := agentOf(offer)
		return !slices.ContainsFunc(o.Constraints, func(c []string) bool { return !workload.Fulfils(g, c) })
	}
	spec.Alone = o.Alone
	results, err := scheduler.Run(ctx, spec)
	return results[0], err
}

// agentOf returns what constraints see of an offer.
func agentOf(o scheduler.Offer) workload.Agent {
	g := workload.Agent{Hostname: o.Hostname, Domain: o.Domain, Attributes: map[string]any{}}
	for _, a := range o.Attributes {
		if g.Attributes[a.Name] = a.Text.Value; a.Scalar != nil {
			g.Attributes[a.Name] = a.Scalar.Value
		}
	}
	return g
}
