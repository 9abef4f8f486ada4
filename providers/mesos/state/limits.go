package state

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/operator"
)

// Limits tell how much of each resource a role gets once the declared quotas are applied.
type Limits struct {
	masters  operator.Masters
	v1       bool
	declared map[string]map[string]float64
}

// NewLimits reads the declared quotas. v1 says that the masters are of 1.9.0 or later.
func NewLimits(masters operator.Masters, v1 bool, b Parts) Limits {
	l := Limits{masters, v1, map[string]map[string]float64{}}
	for _, r := range b.Roles {
		switch {
		case r.Quota == nil:
		case !v1:
			l.declared[r.Role], _ = scalarsOf(r.Quota.Guarantees) // Expand reports errors
		case r.Quota.Limits.Set:
			l.declared[r.Role], _ = scalarsOf(r.Quota.Limits)
		}
	}
	return l
}

// Reserved returns the amounts of the declared reservations, by host and role.
func (b Parts) Reserved() map[string]map[string]map[string]float64 {
	byHost := map[string]map[string]map[string]float64{}
	for _, r := range b.Reservations {
		amounts, _ := scalarsOf(r.Resources) // it leaves out ranges
		for _, h := range r.Hosts.V {
			if byHost[h] == nil {
				byHost[h] = map[string]map[string]float64{}
			}
			if byHost[h][r.Role.V] == nil {
				byHost[h][r.Role.V] = map[string]float64{}
			}
			for name, n := range amounts {
				byHost[h][r.Role.V][name] += n
			}
		}
	}
	return byHost
}

// Query asks for the limits that aren't declared.
func (l Limits) Query() plan.Query { return quota{Masters: l.masters}.query() }

// Of returns the limits of a role, and none if they are unknown.
func (l Limits) Of(f plan.Facts, role string) map[string]float64 {
	if limits, declared := l.declared[role]; declared {
		return limits
	}
	_, limits, _, _ := quota{Masters: l.masters, Role: role, V1: l.v1}.have(f)
	return limits
}
