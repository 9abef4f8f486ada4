package state

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/mesos/amount"
)

// reserved is how much of each resource the reservations so far take, by host and name.
type reserved map[[2]string]amount.Value

// fits adds a reservation to those before it, and refuses it if they are more than an agent has.
func (c Cluster) fits(before reserved, r *reservationBlock, want map[string]string) (ds diag.List) {
	for _, a := range c.Agents {
		if !slices.Contains(r.Hosts.V, a.Host) {
			continue
		}
		for _, n := range slices.Sorted(maps.Keys(want)) {
			has, declared := a.Offers[n]
			key, all := [2]string{a.Host, n}, amount.Parse(want[n])
			if earlier, also := before[key]; also {
				all = amount.Plus(all, earlier)
			}
			if before[key] = all; ds == nil && declared && !amount.Minus(all, amount.Parse(has)).None() {
				ds = diag.Errorf(r.Resources.Item(n), "Not enough resources to reserve", "The reservations on %s "+
					"need %s of %s, but the agent has only %s unreserved. Reserve less, or raise it in resources "+
					"of its agents block.", a.Host, all.Show(), n, has)
			}
		}
	}
	return ds
}
