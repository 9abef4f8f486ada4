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

// MastersView is what only the masters know about agents: how they are registered, and which of
// them somebody else took out of service. Each plan reads it once, through one of the masters'
// hosts. The diffs of agents use it, and it notes which agents others have taken out of service.
type MastersView struct {
	Lanes   []string // the masters' hosts
	Masters operator.Masters
	Marker  steps.File
	Agents  map[string]string // hosts by ip:port
	// Latest are the files that name the agents of the hosts.
	Latest map[string]steps.File `json:"-"`
	// Cluster and Ensemble are the addresses of the blocks.
	Cluster, Ensemble string `json:"-"`
	// BlockOf returns the block of the framework with a name, "" for none. It may be nil.
	BlockOf func(name string, lanes map[string]plan.Facts) string `json:"-"`
}

func (o *MastersView) Queries() []plan.Query {
	return []plan.Query{AskAgents(o.Masters, ""), askMachines(o.Masters), AskFrameworks(o.Masters)}
}

// Claim implements plan.Spec: nothing is owned.
func (o *MastersView) Claim() plan.Claim { return plan.Claim{} }

// Diff implements plan.Spec: nothing changes. A note names the agents that others took out of
// service.
func (o *MastersView) Diff(in plan.Input) plan.Change {
	c := plan.NoChange()
	mode := readMachines(in.Facts, askMachines(o.Masters))
	var list []string
	for _, a := range agentsOf(in.Facts, AskAgents(o.Masters, "")) {
		host, declared := o.Agents[a.Address]
		if f := in.Lanes[host]; !declared || f == nil || o.ours(f) {
			continue // where the host wasn't read, an earlier run may have taken the agent out
		}
		switch m := mode(a.Machine); {
		case a.Deactivated:
			list = append(list, host+" ("+a.Service()+")")
		case m != "":
			list = append(list, host+" (its machine is scheduled for maintenance)")
		}
	}
	if len(list) > 0 {
		slices.Sort(list)
		c.Notes = []string{"taken out of service by somebody else: " + strings.Join(list, ", ")}
	}
	return c
}

// Facts returns the facts of the host through which the masters were asked a question.
func (o *MastersView) Facts(lanes map[string]plan.Facts, q plan.Query) plan.Facts {
	key := q.Key()
	for _, lane := range o.Lanes {
		if f := lanes[lane]; f[key] != nil {
			return f
		}
	}
	return nil
}

func (o *MastersView) ours(f plan.Facts) bool {
	way, _ := (Window{Marker: o.Marker}).Mark(f)
	return way != ""
}

// LeftOut says how the masters have an agent out of service that a run took out; "" if they don't.
func (o *MastersView) LeftOut(a View, own plan.Facts, lanes map[string]plan.Facts) string {
	switch {
	case !o.ours(own):
	case a.Deactivated:
		return "it is " + a.Service()
	case o.mode(lanes, a.Machine) != "":
		return "its machine is in the maintenance schedule"
	}
	return ""
}

// All are the agents that the masters list, by id; nil when that is not known.
func (o *MastersView) All(lanes map[string]plan.Facts) map[string]View {
	q := AskAgents(o.Masters, "")
	return agentsOf(o.Facts(lanes, q), q)
}

// Leaderless reports whether the masters were asked, and no leader answered; o may be nil.
func (o *MastersView) Leaderless(lanes map[string]plan.Facts) bool {
	if o == nil {
		return false
	}
	q := AskAgents(o.Masters, "")
	answer, _ := q.In(o.Facts(lanes, q))
	return answer.Error != ""
}

// Electing reports whether most agents have yet to register with the leading master.
func (o *MastersView) Electing(lanes map[string]plan.Facts) bool {
	all, returning := o.All(lanes), 0
	for _, a := range all {
		if a.Returning {
			returning++
		}
	}
	return returning > len(all)/2
}

// Agent is what the masters say of an agent; the zero value where they say nothing.
func (o *MastersView) Agent(lanes map[string]plan.Facts, id string) View {
	if o == nil {
		return View{}
	}
	return o.All(lanes)[id]
}

// Listed is the same as the masters have it, with its resources.
func (o *MastersView) Listed(lanes map[string]plan.Facts, id string) message.Agent {
	return o.Agent(lanes, id).listed
}

// listing is what the leading master says of the agent on a host; known is false if the masters weren't
// asked, or didn't answer.
func (o *MastersView) listing(lanes map[string]plan.Facts, id string) (_ View, known bool) {
	if o == nil {
		return View{}, false
	}
	all := o.All(lanes)
	return viewOf(all, id), all != nil
}

// At returns the id of the agent that listens at a URL, "" for none. Masters list an agent at its
// advertised address, if it has one.
func (o *MastersView) At(lanes map[string]plan.Facts, of, ip, port string) string {
	u, err := url.Parse(of)
	if o == nil || err != nil || u.Host == "" {
		return ""
	}
	address := net.JoinHostPort(cmp.Or(ip, u.Hostname()), cmp.Or(port, u.Port()))
	for id, a := range o.All(lanes) {
		if a.Address == address {
			return id
		}
	}
	return ""
}

// awaits reports whether the masters still wait for an agent that is down, and for its tasks. known
// is false where they weren't asked or didn't answer. For an agent without an id it is also false
// while they don't know the address of every agent.
func (o *MastersView) awaits(lanes map[string]plan.Facts, id string) (awaited, known bool) {
	if o == nil {
		return false, false
	}
	all := o.All(lanes)
	_, awaited = all[id]
	known = all != nil
	for _, a := range all {
		known = known && (id != "" || !a.Returning)
	}
	return awaited, known
}

// mode of a machine, "" when it is up or that is not known.
func (o *MastersView) mode(lanes map[string]plan.Facts, m Machine) string {
	if o == nil {
		return ""
	}
	q := askMachines(o.Masters)
	return readMachines(o.Facts(lanes, q), q)(m)
}
