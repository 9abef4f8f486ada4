package mesos

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/workload"
)

// Misfit says why the declared agents can't run some tasks, as the end of a sentence; "" if they may. accepted are the
// roles whose resources the tasks take, none for all that they get.
func (d DeclaredAgents) Misfit(s workload.Shape, instances int, accepted []string) string {
	if instances == 0 || len(d.Hosts) == 0 {
		return ""
	}
	if d.Runtimes&s.Runtime == 0 {
		return "no agents block has " + s.Runtime.Setting()
	}
	known := func(c []string) bool { return c[0] != "@region" && c[0] != "@zone" }
	s.Constraints = providers.Filter(s.Constraints, known)
	var agents []workload.Agent
	for _, g := range d.Groups {
		if g.Runtimes&s.Runtime != 0 {
			g.Agent = withOnly(accepted, g.Agent)
			agents = append(agents, g.sample(s.Constraints, instances)...)
		}
	}
	switch r := s.Room(agents, instances); {
	case r.Unsuitable != "":
		return r.Unsuitable
	case r.Tasks < instances:
		return fmt.Sprintf("%s there is room for %d of its %d instances", r.Limit, r.Tasks, instances)
	}
	return ""
}

// withOnly returns an agent without the amounts of other roles.
func withOnly(roles []string, g workload.Agent) workload.Agent {
	if len(roles) > 0 && !slices.Contains(roles, "*") {
		g.Unreserved = map[string]any{"ports": g.Resources["ports"]}
	} else if len(roles) == 1 {
		g.Reserved = nil
	}
	return g
}

// sample returns the agents of a group whose names fulfil the constraints, but at most one for each instance: further
// ones add nothing. If there is none, it returns one that doesn't fulfil them.
func (g DeclaredGroup) sample(constraints [][]string, instances int) (agents []workload.Agent) {
	var tests []func(string, bool) bool
	for _, c := range constraints {
		if workload.IsHostname(c[0]) {
			tests = append(tests, workload.TestOf(c))
		}
	}
	named := func(hostname string) workload.Agent {
		g.Agent.Hostname = hostname
		return g.Agent
	}
	for _, hostname := range g.Hostnames {
		if slices.ContainsFunc(tests, func(passes func(string, bool) bool) bool { return !passes(hostname, true) }) {
			continue
		}
		if agents = append(agents, named(hostname)); len(agents) == instances {
			break
		}
	}
	if agents == nil {
		return []workload.Agent{named(g.Hostnames[0])}
	}
	return agents
}

// MisfitWarning is the warning for a result of Misfit. It is no error: other agents may be declared elsewhere.
func MisfitWarning(in *providers.Instance, why string) diag.List {
	if why == "" {
		return nil
	}
	return diag.Advisef(in.Range, "Tasks don't fit on the declared agents", "%s doesn't fit: %s.\n\n"+
		"Change it or the agents, unless other agents are declared elsewhere.", in.Addr, why)
}

var noDeclaredAgent = plan.Rule{Kind: plan.Breaks,
	When: "A new job doesn't fit on the declared agents. Or a new app doesn't fit on them or into its quota, and the " +
		"masters list no agents yet.",
	Unchecked: "resources that agents measure themselves, networks, `@region` and `@zone`, and agents that aren't " +
		"declared"}

// MisfitEffects are those of a plan for a result of Misfit.
func MisfitEffects(object, why string) []plan.Effect {
	if why == "" {
		return nil
	}
	return []plan.Effect{noDeclaredAgent.On(object, "it doesn't fit on the declared agents: "+why,
		"Change it or the agents.")}
}
