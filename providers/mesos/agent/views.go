package agent

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// View is what the leading master says of an agent.
type View struct {
	// Machine is the host as the agent registered it, Address where it listens.
	Machine Machine
	Address string
	// Gone: the masters list no such agent. It was removed, or is unreachable.
	Gone bool
	// Returning: the masters know the agent from their registry, but it hasn't registered with this
	// leader yet.
	Returning bool
	// Away: the agent has lost its connection with the leader. It may have been stopped.
	Away bool
	// Since is when it last registered with this leader, on the leader's clock.
	Since       float64
	Deactivated bool
	State       string // DRAINING, DRAINED
	Drains      bool   // it can be drained
	// Disks are those of its persistent volumes outside work_dir.
	Disks []message.Source

	listed message.Agent
}

// Service names how an agent is out of service.
func (a View) Service() string { return cmp.Or(strings.ToLower(a.State), "deactivated") }

// Absent says why the leading master doesn't count the agent; "" if it does. The masters don't show
// whether a deactivated agent is connected.
func (a View) Absent() string {
	switch {
	case a.Gone:
		return "the leading master doesn't list it"
	case a.Returning:
		return "it hasn't registered with the leading master"
	case a.Away:
		return "the leading master has lost its connection to it"
	}
	return ""
}

// AskAgents asks for all agents, or for one (Mesos 1.4). The list of a thousand has
// megabytes: too many for each agent that is drained to ask for twice a second.
func AskAgents(m operator.Masters, id string) steps.Ask {
	if id == "" {
		return m.Ask("/slaves")
	}
	return m.Ask("/slaves?slave_id=" + url.QueryEscape(id))
}

// ReadAgents reads the answer, by id. The diffs of all agents share the result.
func ReadAgents(f plan.Facts, q steps.Ask) (map[string]View, string) {
	var answer message.Agents
	if why, _ := operator.Read(f, q, &answer); why != "" {
		return nil, why
	}
	return steps.Derive(f, nil, func() map[string]View { return viewsOf(answer) }, q), ""
}

// agentsOf is ReadAgents without the reason.
func agentsOf(f plan.Facts, q steps.Ask) map[string]View {
	all, _ := ReadAgents(f, q)
	return all
}

func viewsOf(answer message.Agents) map[string]View {
	out := map[string]View{}
	for _, a := range answer.Recovered {
		out[a.ID] = View{Returning: true}
	}
	for _, a := range answer.Slaves {
		ip, _, _ := net.SplitHostPort(a.Address())
		out[a.ID] = View{Machine: Machine{a.Hostname, ip}, Address: a.Address(), Away: !a.Active && !a.Deactivated,
			Since: max(a.Registered, a.Reregistered), Deactivated: a.Deactivated, Disks: a.VolumeDisks(),
			listed: a, State: a.Drain.State, Drains: slices.Contains(a.Capabilities, "AGENT_DRAINING")}
	}
	return out
}

func viewOf(all map[string]View, id string) View {
	a, listed := all[id]
	a.Gone = !listed
	return a
}

// readAgent reads what the answer says of one agent.
func readAgent(f plan.Facts, q steps.Ask, id string) (View, string) {
	all, why := ReadAgents(f, q)
	switch a := viewOf(all, id); {
	case why != "":
		return View{}, why
	case a.Returning:
		return View{}, "the masters know it from their registry, but it hasn't registered again yet"
	default:
		return a, ""
	}
}

// Modes of a machine in the maintenance schedule.
const (
	machineDown     = "down"     // masters reject its agent
	machineDraining = "draining" // its tasks are asked to leave
)

func askMachines(m operator.Masters) steps.Ask { return m.Ask("/maintenance/status") }

// readMachines reads the answer: a mode for each machine that is not up. Where it
// cannot be read there are none.
func readMachines(f plan.Facts, q steps.Ask) func(Machine) (mode string) {
	var answer struct {
		Draining []struct{ ID Machine } `json:"draining_machines"`
		Down     []Machine              `json:"down_machines"`
	}
	_, _ = operator.Read(f, q, &answer) // free asks again where it matters
	return func(m Machine) string {
		if slices.ContainsFunc(answer.Down, m.is) {
			return machineDown
		}
		for _, x := range answer.Draining {
			if m.is(x.ID) {
				return machineDraining
			}
		}
		return ""
	}
}
