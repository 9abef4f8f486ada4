package apps

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos"
)

// Before the masters list any agents, the files tell whether an app has a place. That is only a warning: further
// agents may be declared elsewhere.

var noDeclaredAgent = plan.Rule{Kind: plan.Breaks,
	When:      "The declared agents can't run a new app, and the masters list no agents yet.",
	Unchecked: "resources that agents measure themselves, `@region` and `@zone`, and agents that aren't declared"}

// misfit says why the declared agents can't run all tasks of the app, as the end of a sentence; "" if they may.
func (a App) misfit() string {
	def := normal(a.def, a.Version)
	instances := int(number(def["instances"], 1))
	if instances == 0 || len(a.declared.Hosts) == 0 {
		return ""
	}
	if needed := runtimeOf(def); a.declared.Runtimes&needed == 0 {
		return "no agents block has " + needed.Setting()
	}
	known := providers.Filter(constraintsOf(def), func(c []string) bool { return c[0] != "@region" && c[0] != "@zone" })
	def["constraints"] = known
	var agents []agent
	for _, g := range a.declared.Groups {
		if g.Runtimes&runtimeOf(def) != 0 {
			agents = append(agents, sample(g, known, instances)...)
		}
	}
	switch r := room(agents, def, cmp.Or(text(def["role"]), a.role()), instances); {
	case r.unsuitable != "":
		return r.unsuitable
	case r.tasks < instances:
		return fmt.Sprintf("%s there is room for %d of its %d instances", r.limit, r.tasks, instances)
	}
	return ""
}

// sample returns the agents of a group whose names fulfil the constraints, but at most one for each instance: further
// ones add nothing. If there is none, it returns one that doesn't fulfil them.
func sample(g mesos.DeclaredGroup, constraints [][]string, instances int) (agents []agent) {
	var tests []func(string, bool) bool
	for _, c := range constraints {
		if isHostname(c[0]) {
			tests = append(tests, testOf(c))
		}
	}
	named := func(hostname string) agent {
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
		return []agent{named(g.Hostnames[0])}
	}
	return agents
}

// misfitEffects warns of a new app that has no place on the declared agents.
func (a App) misfitEffects() []plan.Effect {
	why := a.misfit()
	if why == "" {
		return nil
	}
	return []plan.Effect{noDeclaredAgent.On("the app "+a.id, "the declared agents can't run it: "+why,
		"Change the app or the agents.")}
}
