package agent

import (
	"cmp"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
)

var _ plan.StatusReporter = (*MastersView)(nil)

func (o *MastersView) StatusQueries() []plan.Query { return o.Queries() }

// ServiceOf returns the plan.Report.Service of the agents of a mesos block.
func ServiceOf(cluster string) string { return cluster + " agents" }

// Status reports the agents and the frameworks as the leading master has them.
func (o *MastersView) Status(in plan.Input) []plan.Report {
	q := AskAgents(o.Masters, "")
	var answer message.Agents
	if why, _ := operator.Read(in.Facts, q, &answer); why != "" {
		return []plan.Report{{Kind: "cluster", Service: o.Cluster, Findings: []plan.Finding{{
			Problem: "agents and frameworks are unknown: " + why, Lacks: []string{o.Ensemble, o.Cluster},
			Remedy: "Check the connections between the masters and ZooKeeper: clusterform doctor"}}}}
	}
	known, mode := agentsOf(in.Facts, q), readMachines(in.Facts, askMachines(o.Masters))
	hosts := o.hostsByID(known, in.Lanes)
	var out []plan.Report
	for _, a := range answer.Slaves {
		v := known[a.ID]
		host, declared := hosts[a.ID]
		if _, replaced := o.Latest[o.Agents[v.Address]]; replaced && !declared && v.Away {
			continue
		}
		disconnected := v.Away
		if disconnected {
			a.Used = a.Resources // it offers nothing
		}
		r := plan.Report{Kind: "agent", Name: cmp.Or(host, v.Machine.Hostname), Host: cmp.Or(host, v.Machine.Hostname),
			Service: ServiceOf(o.Cluster), Facts: resources(a)}
		state := "in service"
		switch m := mode(v.Machine); {
		case v.Deactivated:
			state = v.Service()
		case m != "":
			state = "in maintenance"
		case disconnected:
			state = "disconnected"
		}
		switch {
		case !declared:
			state += ", not declared"
		case state != "in service" && state != "disconnected" && o.ours(in.Lanes[host]):
			r.Findings = []plan.Finding{{Problem: "a run took it out of service, and didn't bring it back",
				OutOfService: true,
				Remedy:       "If no run is at work (clusterform lock status), return it to service: clusterform apply"}}
		case state != "in service" && state != "disconnected":
			state += " by somebody else"
			found := plan.Finding{Problem: "it is " + state, OutOfService: true, Symptom: plan.Advisory,
				Remedy: "When their work is done, return it to service: clusterform undrain " + host}
			if v.Deactivated {
				found.Problem += ", so it gets no tasks"
				r.Findings = []plan.Finding{found}
			} else { // the window may lie in the future
				r.Notes = []plan.Finding{found}
			}
		}
		if disconnected && !declared { // the gate of a declared one reports that
			r.Findings = []plan.Finding{{Problem: v.Absent(), Symptom: plan.Advisory,
				Remedy: "If it is gone permanently, the masters give it up within minutes"}}
		}
		r.Facts = append(r.Facts, plan.ReportField{Name: "state", Value: state, Text: state},
			plan.ReportField{Name: "version", Value: a.Version, Text: a.Version})
		out = append(out, r)
	}
	slices.SortFunc(out, func(a, b plan.Report) int { return strings.Compare(a.Name, b.Name) })
	return append(out, o.ofFrameworks(in)...)
}

// Advertised implements reach.Advertiser: frameworks send clients to an agent's registered name. The last port that it
// offers stands for all.
func (o *MastersView) Advertised(in plan.Input) (servers []reach.Server) {
	q := AskAgents(o.Masters, "")
	var answer message.OfferedPorts
	_, _ = operator.Read(in.Facts, q, &answer) // Status reports that
	hosts := o.hostsByID(agentsOf(in.Facts, q), in.Lanes)
	for _, a := range answer.Slaves {
		ranges := strings.TrimSuffix(a.Resources.Ports, "]")
		last := ranges[strings.LastIndexByte(ranges, '-')+1:]
		if host := hosts[a.ID]; host != "" && last != "" {
			servers = append(servers,
				reach.Server{Address: net.JoinHostPort(a.Hostname, last), Host: host, What: "the ports for tasks"})
		}
	}
	return servers
}

// hostsByID finds the declared hosts of the listed agents. A host's own id comes before its declared address,
// which the agent may not advertise yet, and which an agent that it has replaced may still have.
func (o *MastersView) hostsByID(listed map[string]View, lanes map[string]plan.Facts) map[string]string {
	hosts, found := map[string]string{}, map[string]bool{}
	for host, latest := range o.Latest {
		if id := idOf(latest, lanes[host]); listed[id].Address != "" {
			hosts[id], found[host] = host, true
		}
	}
	for id, v := range listed {
		if host, declared := o.Agents[v.Address]; declared && !found[host] && hosts[id] == "" {
			hosts[id] = host
		}
	}
	return hosts
}

// resources says what the tasks of an agent leave free, and how many of these CPUs frameworks hold as offers.
func resources(a message.Agent) []plan.ReportField {
	// size is that of the format's unit in those of the masters.
	free := func(name, format string, size float64) plan.ReportField {
		total := a.Resources.Of(name)
		left := math.Round((total-a.Used.Of(name))*1000) / 1000 // Mesos keeps three decimals
		field := plan.ReportField{Name: name + "_free", Value: left}
		if total > 0 {
			field.Text = fmt.Sprintf(format, left/size, total/size)
		}
		return field
	}
	cpus := free("cpus", "%g/%g", 1)
	if a.Offered.CPUs > 0 {
		cpus.Text += fmt.Sprintf(", %g offered", a.Offered.CPUs)
	}
	return []plan.ReportField{cpus, free("mem", "%.1f/%.1f GB", 1024), free("disk", "%.0f/%.0f GB", 1024),
		free("gpus", "%g/%g", 1), {Name: "cpus_offered", Value: a.Offered.CPUs}}
}

func (o *MastersView) ofFrameworks(in plan.Input) []plan.Report {
	var out []plan.Report
	for _, f := range ReadRegistered(in.Facts, AskFrameworks(o.Masters)) {
		state := "connected"
		r := plan.Report{Kind: "framework", Name: f.Name}
		if !f.Connected {
			state = "disconnected"
			r.Findings = []plan.Finding{{
				Symptom: plan.Advisory, // a declared framework has reports of its own
				Problem: "isn't connected to the masters, which end its tasks after its failover_timeout",
				Remedy: "Start its scheduler again. Only if it will never return, end all its tasks:\n  " +
					o.teardown(f)}}
			if o.BlockOf != nil {
				r.Findings[0].Lacks = []string{o.BlockOf(f.Name, in.Lanes)}
			}
		}
		r.Facts = []plan.ReportField{{Name: "state", Value: state, Text: state}, {Name: "principal", Value: f.Principal,
			Text: "principal " + cmp.Or(f.Principal, "none")}, {Name: "id", Value: f.ID.Value}}
		out = append(out, r)
	}
	return out
}

// teardown returns the command that removes a framework.
func (o *MastersView) teardown(f message.Registered) string {
	words := []string{"curl", "--location-trusted", "-d", "frameworkId=" + f.ID.Value}
	if o.Masters.API.Authorization.IsSet() {
		words = append(words, "-u", "OPERATOR")
	}
	if servers := o.Masters.API.Servers; len(servers) > 0 {
		words = append(words, servers[0].URL+"/master/teardown")
	}
	return shellescape.QuoteCommand(words)
}
