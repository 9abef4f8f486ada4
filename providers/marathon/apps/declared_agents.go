package apps

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/workload"
)

// findMisfit says why the app has no place, alone or with the apps that are declared before it; "" if it may.
func (a App) findMisfit() string {
	def := normal(a.def, a.Version)
	role, instances := cmp.Or(text(def["role"]), a.role()), number(def["instances"], 1)
	listed, _ := def["acceptedResourceRoles"].([]any)
	why := a.declared.Misfit(shapeOf(def, role), int(instances), providers.Map(listed, text))
	if why != "" || len(a.declared.Hosts) == 0 {
		return why
	}
	var shortages []string
	// claim notes a shortage only for the app with which it begins.
	claim := func(what string, amount, most float64, limit string) {
		if total := a.seen.claim(a, what, amount*instances); total > most && total-amount*instances <= most {
			shortage := fmt.Sprintf("with it, the apps need %v %s, and %s %v", total, what, limit, most)
			shortages = append(shortages, shortage)
		}
	}
	quota := a.Tenant.Limits(nil, a.topRole(def))
	for _, resource := range resources {
		most, reserved, limit := 0.0, 0.0, "the agents have"
		for _, g := range a.declared.Groups {
			most += workload.Amount(g.Agent, resource, role) * float64(len(g.Hosts))
			reserved += reservedFor([]agent{g.Agent}, a.topRole(def), resource) * float64(len(g.Hosts))
		}
		if allowed, limited := quota[resource]; limited && max(allowed, reserved) < most {
			most, limit = max(allowed, reserved), "its quota allows"
		}
		claim(workload.UnitOf(resource)+" in the role "+role, takes(def, resource), most, limit)
	}
	for _, port := range hostPorts(def) {
		claim(fmt.Sprint("agents with the port ", port), 1, float64(len(a.declared.Hosts)), "there are")
	}
	return cmp.Or(shortages...)
}

var checkLacksCurl = plan.Rule{Kind: plan.Breaks,
	When:      "An app gets an HTTP health check that Mesos runs, and agents have no `curl`.",
	Unchecked: "more than one agent of each group"}

// curlOfAgents finds the agents that can't run an app's HTTP health check.
type curlOfAgents struct {
	id       string
	declared mesos.DeclaredAgents
}

func (c curlOfAgents) Effects(q *plan.Inquiry, _ string) []plan.Effect {
	var hosts []string
	for _, g := range c.declared.Groups {
		if slices.Contains(q.Hosts, g.Hosts[0]) && process.LacksCurl(q, g.Hosts[0]) {
			hosts = append(hosts, g.Hosts[0])
		}
	}
	if hosts == nil {
		return nil
	}
	return []plan.Effect{checkLacksCurl.On("the app "+c.id,
		"its health check can't pass on agents without curl, such as "+diag.Listed(hosts, 3),
		"Add a package block for curl.")}
}

// needsCurl reports whether agents run an HTTP health check of a definition.
func needsCurl(def object) bool {
	return slices.ContainsFunc(objects(def["healthChecks"]), func(c object) bool {
		return strings.HasPrefix(text(c["protocol"]), "MESOS_HTTP")
	})
}
