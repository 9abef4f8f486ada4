// Package state handles what the masters of a cluster keep in their registry at run time: the
// weights and quotas of roles, and reservations on agents with their persistent volumes. It turns
// the blocks for these into resources, which are read and written through the operator API. It must
// not import providers/mesos; Cluster has what it needs to know of a cluster.
//
// Start reading at Cluster.Expand; weight.go is the shortest resource, reservation.go
// the longest. What is on an agent is read in reservation_use.go.
package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Parts are the blocks. They are inside the mesos block because they share its masters, version,
// TLS, credentials and agents. Objects of the API can't be marked as clusterform's, so the ledger
// of a master's host says which ones it owns.
type Parts struct {
	Roles        []roleBlock        `cf:"role,block" doc:"the weight and the quota of a role"`
	Reservations []reservationBlock `cf:"reservation,block" doc:"a dynamic reservation of agent resources for a role"`
}

// Cluster is what must be known of the cluster that the blocks stand in.
type Cluster struct {
	Masters operator.Masters
	Version *version.Version
	Lanes   []string          // hosts of the masters
	Flags   map[string]string // of the masters
	// Closed: the masters accept changes only from authenticated clients. Operator is the principal
	// that clusterform uses, "" for none.
	Closed   bool
	Operator string
	Agents   []Agent
	// MastersReady and AgentsReady are barriers.
	MastersReady, AgentsReady string
}

// Agent is an agent of the cluster.
type Agent struct {
	Host string
	Addr string // ip:port, since the agent's id may change
	Gate string // key of the resource that shows that it is registered
	// Offers are the declared resources that aren't reserved for a role. It doesn't include those
	// that the agent measures.
	Offers map[string]string
	// Users names the tasks that use a persistent volume, as far as the agent told; may be
	// nil.
	Users func(f plan.Facts, volume string) []string
}

func (c Cluster) agent(host string) (Agent, bool) {
	return providers.First(c.Agents, func(a Agent) bool { return a.Host == host })
}

// These are kinds of claims. Provider.Orphans doesn't handle them: without the cluster's block
// there are no masters to ask, and what masters keep disappears with them.
const (
	weightKind      = "mesos_weight"
	quotaKind       = "mesos_quota"
	reservationKind = "mesos_reservation"
)

// blind is a change of something that couldn't be read. It is made when the masters answer, and
// only if it is still needed then.
func blind(in plan.Input, why string, ops []plan.Operation, deltas ...plan.Delta) plan.Change {
	c := plan.Change{Action: plan.Create, Ops: ops, Why: []string{"the masters don't answer now, so this is decided when they do: " + why}}
	if in.Owned != nil {
		c.Action = plan.Update
	}
	for _, d := range deltas {
		d.Before = "(not known)"
		c.Deltas = append(c.Deltas, d)
	}
	return c
}

// leave is the removal of something that must stay, or can't be removed.
func leave(why string) plan.Change {
	return plan.Change{Action: plan.Forget, Why: []string{why}}
}

// untouched handles the removal of something that stays: permanently if it existed before
// clusterform, or for now if the masters can't be asked, for the reason why. ok is false for what
// is to be removed.
func untouched(in plan.Input, why string) (c plan.Change, ok bool) {
	switch {
	case in.Owned != nil && in.Owned.Adopted:
		return leave("it existed before clusterform, and stays"), true
	case why != "":
		return plan.Change{Action: plan.Unknown, Notes: []string{"it can't be removed yet, and stays until a later apply: " + why}}, true
	}
	return plan.Change{}, false
}

// claimID names runtime state: shared, since all masters know it.
func (c Cluster) claimID(in *providers.Instance, parts ...string) string {
	return string(in.Addr) + "/" + strings.Join(parts, "/")
}

// Expand adds the resources of roles and reservations. orphan makes the removals of those that are
// no longer declared.
func (c Cluster) Expand(in *providers.Instance, b Parts, x *providers.Expansion) (orphan func(plan.Orphan) plan.Spec, ds diag.List) {
	consent := map[string]map[string]string{}
	orphan = c.removals(in, consent)
	if ds = c.check(b); ds.HasErrors() {
		return orphan, ds
	}
	add := func(sub string, spec plan.Spec, at diag.Range, needs ...string) {
		r := in.Resource(sub, c.Lanes[0], spec)
		r.Via, r.Words.Explain = c.Lanes[1:], explain(plan.Addr(sub), spec)
		r.Source, r.Needs = at, append([]string{c.MastersReady}, needs...)
		x.Resources = append(x.Resources, r)
	}
	for _, r := range b.Roles {
		sub := fmt.Sprintf("role[%q]", r.Role)
		if r.Weight.Set {
			add(sub+".weight", weight{Masters: c.Masters, ID: c.claimID(in, r.Role), Role: r.Role, Value: r.Weight.V}, r.Range)
		}
		if r.Quota != nil {
			q, more := c.newQuota(in, r)
			ds = append(ds, more...)
			var needs []string
			if len(c.Agents) > 0 {
				// Masters compare guarantees with the resources of registered agents.
				needs = append(needs, c.AgentsReady)
			}
			add(sub+".quota", q, r.Quota.Range, needs...)
		}
	}
	taken := reserved{}
	for i := range b.Reservations {
		r := &b.Reservations[i]
		list, more := c.newReservations(in, &b, r, taken)
		ds = append(ds, more...)
		for _, s := range list {
			consent[s.ID] = s.consent()
			add(fmt.Sprintf("reservation[%q].agent[%q]", r.Name, s.Host), s, r.Range, s.gate)
		}
	}
	return orphan, ds
}

// removals makes the removals of weights, quotas and reservations that are no longer declared.
func (c Cluster) removals(in *providers.Instance, consent map[string]map[string]string) func(plan.Orphan) plan.Spec {
	return func(cl plan.Orphan) plan.Spec {
		if !strings.HasPrefix(cl.ID, c.claimID(in, "")) {
			return nil
		}
		switch cl.Kind {
		case weightKind:
			return weight{Masters: c.Masters, ID: cl.ID, Role: cl.Data["role"], Value: 1, Gone: true}
		case quotaKind:
			return quota{Masters: c.Masters, ID: cl.ID, Role: cl.Data["role"], V1: release.QuotaLimits.In(c.Version), Gone: true}
		case reservationKind:
			return c.unreservation(cl, consent[cl.ID])
		}
		return nil
	}
}

// namesIn are the keys of both maps, in order.
func namesIn[V any](a, b map[string]V) []string {
	return providers.SortedSet(slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b)))
}

// HasQuotas reports whether a role has a quota.
func (p Parts) HasQuotas() bool {
	return slices.ContainsFunc(p.Roles, func(r roleBlock) bool { return r.Quota != nil })
}
