// Package offers says why the masters don't offer a framework what its task needs: a quota, another framework, or a
// lack of room. It performs no I/O, and knows no framework's API. Start reading at Market.
package offers

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
)

// Demand is a task that waits.
type Demand struct {
	Framework, Role string
	Needs           map[string]float64 // by resource
	// Agents says by id which agents could run it if they had room.
	Agents map[string]bool
}

// Market is what the leading master says about its resources. The zero value explains nothing.
type Market struct {
	agents     []message.Agent
	frameworks []framework
	roles      []role
}

type framework struct {
	Info    message.Framework  `json:"framework_info"`
	Offered []message.Resource `json:"offered_resources"`
}

// role is an entry of /roles. Quotas are there from Mesos 1.9 on.
type role struct {
	Name  string
	Quota struct{ Guarantee, Limit, Consumed map[string]float64 }
}

var resources = []string{"cpus", "mem", "disk", "gpus"}

// Queries are those that Read needs.
func Queries(m operator.Masters) []plan.Query {
	return []plan.Query{m.Ask("/slaves"), m.Get("GET_FRAMEWORKS"), m.Ask("/roles")}
}

// Read leaves out the answers that are missing or forbidden.
func Read(f plan.Facts, m operator.Masters) Market {
	var agents message.Agents
	var frameworks struct {
		Get struct{ Frameworks []framework } `json:"get_frameworks"`
	}
	var roles struct{ Roles []role }
	_, _ = operator.Read(f, m.Ask("/slaves"), &agents)
	_, _ = operator.Read(f, m.Get("GET_FRAMEWORKS"), &frameworks)
	_, _ = operator.Read(f, m.Ask("/roles"), &roles)
	return Market{agents.Slaves, frameworks.Get.Frameworks, roles.Roles}
}

// Amount returns an amount of a resource with its unit.
func Amount(resource string, n float64) string {
	unit := map[string]string{"cpus": " CPUs", "gpus": " GPUs", "mem": "MB of memory", "disk": "MB of disk"}[resource]
	return strconv.FormatFloat(rounded(n), 'f', -1, 64) + unit
}

// rounded has three decimals, as amounts in Mesos do.
func rounded(n float64) float64 { return math.Round(n*1000) / 1000 }

// free returns what tasks and the reservations of other roles leave of a resource.
func (d Demand) free(a message.Agent, resource string) float64 {
	return rounded(a.Resources.Of(resource) - a.Taken(resource, []string{d.Role}))
}

// fits reports whether an agent has room for the task, beside some offered resources.
func (d Demand) fits(a message.Agent, offered message.Scalars) bool {
	return d.Agents[a.ID] && !slices.ContainsFunc(resources, func(r string) bool {
		return d.Needs[r] > max(0, rounded(d.free(a, r)-offered.Of(r)))
	})
}

// LacksAgents reports whether an agent that is out of service has room for the task.
func (m Market) LacksAgents(d Demand) bool {
	return slices.ContainsFunc(m.agents, func(a message.Agent) bool { return !a.Active && d.fits(a, message.Scalars{}) })
}

// Withheld says why the task gets no offer although an agent has room, and what to do; "" if nothing explains that.
func (m Market) Withheld(d Demand) (why, advice string) {
	if !slices.ContainsFunc(m.agents, func(a message.Agent) bool { return a.Active && d.fits(a, message.Scalars{}) }) {
		return "", ""
	}
	for _, explain := range []func(Demand) (string, string){m.limited, m.guaranteed, m.held} {
		if why, advice = explain(d); why != "" {
			break
		}
	}
	return why, advice
}

func (d Demand) within(role string) bool {
	return d.Role == role || strings.HasPrefix(d.Role, role+"/")
}

// limited finds a limit of the task's own role.
func (m Market) limited(d Demand) (why, advice string) {
	for _, role := range m.roles {
		for _, r := range resources {
			limit, has := role.Quota.Limit[r]
			used, needs := role.Quota.Consumed[r], d.Needs[r]
			if has && d.within(role.Name) && needs > 0 && rounded(used+needs) > limit {
				why = fmt.Sprintf("the quota of the role %s allows %s; %g are in use, and a task needs %g",
					role.Name, Amount(r, limit), used, needs)
				return why, fmt.Sprintf("Raise limits in the quota of role %q, in the mesos block", role.Name)
			}
		}
	}
	return "", ""
}

// guaranteed finds the guarantees of other roles, for which the masters keep resources unused.
func (m Market) guaranteed(d Demand) (why, advice string) {
	for _, r := range resources {
		free, kept := 0.0, 0.0
		var names []string
		for _, a := range m.agents {
			free += d.free(a, r)
		}
		for _, role := range m.roles {
			if unused := role.Quota.Guarantee[r] - role.Quota.Consumed[r]; unused > 0 && !d.within(role.Name) {
				kept, names = kept+unused, append(names, role.Name)
			}
		}
		if kept > 0 && d.Needs[r] > max(0, rounded(free-kept)) {
			why = fmt.Sprintf("the masters keep %s for the quota of the role %s, and only %g are free",
				Amount(r, kept), strings.Join(names, ", "), rounded(free))
			return why, fmt.Sprintf("Add agents, or lower guarantees in the quota of role %q, in the mesos block",
				names[0])
		}
	}
	return "", ""
}

// held finds the framework with the most offers, if all agents with room are offered.
func (m Market) held(d Demand) (why, advice string) {
	if slices.ContainsFunc(m.agents, func(a message.Agent) bool { return a.Active && d.fits(a, a.Offered) }) {
		return "", ""
	}
	most := 0.0
	for _, f := range m.frameworks {
		if cpus := total(f.Offered, "cpus"); cpus > most && f.Info.ID.Value != d.Framework {
			most = cpus
			why = fmt.Sprintf("the framework %s holds the offers, with %s and %s",
				f.Info.Name, Amount("cpus", cpus), Amount("mem", total(f.Offered, "mem")))
			advice = "Stop or repair its scheduler. " +
				`To make offers expire, set offer_timeout = "30secs" in flags of the masters`
		}
	}
	return why, advice
}

func total(list []message.Resource, name string) (sum float64) {
	for _, r := range list {
		if r.Name == name {
			sum += r.Amount().Scalar
		}
	}
	return sum
}

// Shortage names a resource of which no suitable agent has enough left, "" for none.
func (m Market) Shortage(d Demand) string {
	for _, r := range resources {
		most := -1.0
		for _, a := range m.agents {
			if a.Active && d.Agents[a.ID] {
				most = max(most, d.free(a, r))
			}
		}
		if most >= 0 && most < d.Needs[r] {
			return fmt.Sprintf("at most %s are free on a suitable agent", Amount(r, most))
		}
	}
	return ""
}

// Reserved names the other roles that have reserved a resource which the task needs, "" for none.
func (m Market) Reserved(d Demand) string {
	byRole := map[string][]message.Resource{}
	for _, a := range m.agents {
		for role, list := range a.Reserved {
			if !d.within(role) {
				byRole[role] = append(byRole[role], list...)
			}
		}
	}
	var parts []string
	for _, role := range slices.Sorted(maps.Keys(byRole)) {
		for _, r := range resources {
			if n := total(byRole[role], r); n > 0 && d.Needs[r] > 0 {
				parts = append(parts, Amount(r, n)+" for "+role)
			}
		}
	}
	return diag.Listed(parts, 4)
}
