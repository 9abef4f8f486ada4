package move

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/transfer"
)

var undeclaredPortCloses = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
	When: "An app leaves the network of its agents for one of its own, and listens there on a port that it " +
		"doesn't declare.",
	Unchecked: "agents that aren't declared hosts, and ports on loopback or in the agent's `ip_local_port_range`"}

// undeclaredPorts finds the ports that an app on Mesos has opened in the network of its agents, although no definition
// has them. Nobody reaches them once the app has a network of its own.
type undeclaredPorts struct {
	next    app.Resource
	origins []app.Origin
}

// Effects implements plan.Guard.
func (u undeclaredPorts) Effects(q *plan.Inquiry, _ string) (effects []plan.Effect) {
	if u.next.Start().HostNetwork {
		return nil
	}
	sh := &shipment{Resource: u.next, in: plan.Input{Lanes: q.Known, Missing: q.Missing}}
	hosts := map[transfer.Listener][]string{}
	var ports []transfer.Listener
	for _, old := range oldSides(q, u.next, u.origins) {
		for _, host := range slices.Sorted(maps.Keys(sh.tasksOf(old))) {
			for _, port := range sh.undeclaredOn(host, old) {
				if hosts[port] == nil {
					ports = append(ports, port)
				}
				hosts[port] = append(hosts[port], host)
			}
		}
	}
	for _, port := range ports {
		name, arguments := fmt.Sprint("port ", port.Port), fmt.Sprint("host = ", port.Port)
		if port.Protocol == "udp" {
			name, arguments = name+"/udp", arguments+` and protocol = "udp"`
		}
		effects = append(effects, undeclaredPortCloses.On(name+" on "+diag.Listed(hosts[port], 5),
			"the app listens there without declaring it, and its new tasks have a network of their own",
			"To open it on the new nodes, write a port block with "+arguments+"."))
	}
	return effects
}

// undeclaredOn leaves errors to the plan, which names the hosts that it couldn't check.
func (sh *shipment) undeclaredOn(host string, old app.Origin) []transfer.Listener {
	listening, _ := transfer.Place{Host: host, Dir: "/"}.Listeners(sh.ask(host), old.App.Name())
	endpoints, _ := old.App.Endpoints(sh.ask(old.Lane))
	declared := sh.Written.Callee().Ports
	return slices.DeleteFunc(listening, func(l transfer.Listener) bool {
		assigned := slices.ContainsFunc(endpoints, func(e app.Endpoint) bool {
			return strings.HasSuffix(e.Address, fmt.Sprint(":", l.Port))
		})
		// In the network of an agent, a port answers with both protocols, whichever it declares.
		return assigned && l.Protocol == "tcp" || slices.ContainsFunc(declared, func(p app.Port) bool {
			return p.Protocol.Or("tcp") == l.Protocol && (assigned || p.Host.V == l.Port)
		})
	})
}
