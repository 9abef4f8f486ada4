package apps

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// topRole returns the role whose quota limits the tasks of a definition: only top-level roles have one.
func (p Platform) topRole(def object) string {
	top, _, _ := strings.Cut(cmp.Or(text(def["role"]), p.role()), "/")
	return top
}

// overQuota says why the quota of its role keeps tasks of the app from starting, "" if it doesn't. def is
// the app in its normal form, and kept the number of old tasks that stay until a new one is healthy.
func (a App) overQuota(f plan.Facts, agents []agent, def object, now shown, kept int) string {
	role, instances := a.topRole(def), number(def["instances"], 1)
	limits := a.Tenant.Limits(f, role)
	if len(limits) == 0 {
		return ""
	}
	others := a.othersIn(role)
	for _, resource := range resources {
		limit, limited := limits[resource]
		if !limited {
			continue
		}
		// Masters offer a role its reservations even beyond its limit.
		limit = max(limit, reservedFor(agents, role, resource))
		each, taken := takes(def, resource), total(others, resource)
		over := func(own float64) bool { return own > 0 && own+taken > limit+1e-9 }
		has := fmt.Sprintf("The quota of the role %s is limited to %v of %s", role, limit, resource)
		if taken > 0 {
			has += fmt.Sprintf(", and its other apps take %v", taken)
		}
		old := takes(now.def, resource)
		switch want := each * instances; {
		case over(want) && want > old*float64(now.Instances):
			return fmt.Sprintf("%s: %s needs %v. Lower instances or %s, or raise limits in the quota of that role.",
				has, a.id, math.Round(want*1000)/1000, resource)
		case kept > 0 && !hasPersistent(def) && over(old*float64(kept)+each):
			return fmt.Sprintf("%s: no new task of %s could start beside the %d old ones that upgradeStrategy keeps. "+
				"Lower minimumHealthCapacity, or raise limits in the quota of that role.", has, a.id, kept)
		}
	}
	return ""
}

// othersIn returns the definitions of the other declared apps of a role. Undeclared ones may be about to go.
func (a App) othersIn(role string) (out []object) {
	for _, other := range a.seen.all(a.Platform) {
		if other.id != a.id && a.topRole(other.def) == role && other.def["instances"] != nil {
			out = append(out, normal(other.def, a.Version))
		}
	}
	return out
}

// total returns how much of a resource all instances of apps take.
func total(defs []object, resource string) (sum float64) {
	for _, def := range defs {
		sum += takes(def, resource) * number(def["instances"], 1)
	}
	return math.Round(sum*1000) / 1000
}

// reservedFor returns how much of a resource the agents have reserved for a role and those within it.
func reservedFor(agents []agent, top, resource string) (sum float64) {
	for _, g := range agents {
		for role, amounts := range g.Reserved {
			if role == top || strings.HasPrefix(role, top+"/") {
				sum += number(amounts[resource], 0)
			}
		}
	}
	return sum
}
