package swarm

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/placement"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
)

// A fixed host port answers only on the nodes that have a task. This file names the ports that move with their tasks.
// That needs no consent: proxies follow the tasks, and clusterform can't tell whether clients use a node's address.

// PortName names a published port in effects. Backups store these names.
func PortName(p relay.Port) string {
	name := fmt.Sprint("port ", p.PublishedPort)
	if p.PublishedPort == 0 {
		name = fmt.Sprint("the host port for container port ", p.TargetPort)
	}
	if cmp.Or(p.Protocol, "tcp") != "tcp" {
		name += "/" + p.Protocol
	}
	return name
}

// The modes in which a service publishes a port.
const (
	hostMode    = "host"
	ingressMode = "ingress"
)

// fixedPorts names the ports of a mode whose numbers the spec sets.
func (s ServiceSpec) fixedPorts(mode string) (names []string) {
	for _, p := range s.EndpointSpec.Ports {
		if p.PublishedPort != 0 && cmp.Or(p.PublishMode, ingressMode) == mode {
			names = append(names, PortName(p))
		}
	}
	return names
}

// forwards returns census.Workload.Forwards.
func (s ServiceSpec) forwards() map[string]int {
	targets := map[string]int{}
	for _, p := range s.EndpointSpec.Ports {
		if p.PublishedPort != 0 {
			targets[PortName(p)] = p.TargetPort
		}
	}
	return targets
}

var portMayClose = plan.Rule{Kind: plan.Closes,
	When: "A fixed port stops answering on a node: the task with that host port moves or ends, an ingress port " +
		"becomes a host port, or the node leaves.",
	Unchecked: "ports that are closed only while their node is out of service, and undeclared ports in the network " +
		"`host`"}

var portMayOpen = plan.Rule{Kind: plan.Opens,
	When: "A fixed port begins to answer on a node: new constraints or labels bring its task there, or a host port " +
		"becomes an ingress port.",
	Unchecked: "nodes that join or return, and more `instances`"}

// portsOn returns an effect for each of the ports at a place.
func portsOn(rule plan.Rule, ports []string, place, why string) []plan.Effect {
	return providers.Map(ports, func(port string) plan.Effect { return rule.On(port+" on "+place, why, "") })
}

// vacatedPorts returns the ports that stay closed on a node after its tasks have stopped.
func (s *Swarm) vacatedPorts(w workload, all nodes, id string, away absence) (effects []plan.Effect) {
	me, _ := all.find(func(n node) bool { return n.ID == id })
	possible := s.declaredChanges(nil).around(all)
	for _, x := range w.services {
		closes := func(mode, why string) {
			effects = append(effects, portsOn(portMayClose, x.Spec.fixedPorts(mode), me.name(), why)...)
		}
		switch {
		case x.Spec.fixedPorts(hostMode) == nil || !w.placed(x, id):
		case away != brief:
			closes(hostMode, x.Spec.Name+" no longer runs there")
		case w.parting(x, id, possible, away) == placement.MayMove:
			closes(hostMode, x.Spec.Name+" may move to another node with its port, and doesn't move back")
		}
		if away == permanent {
			closes(ingressMode, "the node no longer forwards it to "+x.Spec.Name)
		}
	}
	return effects
}

// MovedPorts returns the fixed ports that a service keeps in an update, but on other nodes. The facts must have the
// list of nodes.
func (s *Swarm) MovedPorts(f plan.Facts, u Update) []plan.Effect {
	kept := func(from, to string) []string {
		return providers.Filter(u.From.fixedPorts(from), func(port string) bool {
			return slices.Contains(u.To.fixedPorts(to), port)
		})
	}
	ports, global := kept(hostMode, hostMode), u.To.Mode.Global != nil
	if !global && u.Tasks == 0 && len(u.Nodes) > 0 {
		ports = append(ports, kept(ingressMode, ingressMode)...)
		return portsOn(portMayClose, ports, "all nodes", "the app has no tasks")
	}
	const idle = "the nodes without a task"
	effects := append(portsOn(portMayOpen, kept(hostMode, ingressMode), idle, "it becomes an ingress port"),
		portsOn(portMayClose, kept(ingressMode, hostMode), idle, "it becomes a host port")...)
	if len(ports) == 0 {
		return effects
	}
	after := s.declaredChanges(nil).madeTo(s.nodesIn(f)).where(node.active)
	index := after.index()
	next := u.among(index)
	next.OnePerNode = true // any task can take over the port
	for _, n := range after {
		add := func(rule plan.Rule, why string) {
			effects = append(effects, portsOn(rule, ports, n.name(), why)...)
		}
		switch holds := slices.Contains(u.Nodes, n.ID); {
		case holds && !u.To.admits(n):
			add(portMayClose, notAdmitted)
		case holds && next.Parting(n.ID, index.keys()) == placement.MayMove:
			add(portMayClose, "possibly, because Swarm may choose other nodes for the tasks")
		case !holds && u.To.admits(n) && !u.From.admits(n):
			add(portMayOpen, "the new constraints let a task run there")
		}
	}
	return effects
}

var portReturns = plan.Rule{Kind: plan.Opens, Needs: plan.AllowAccess,
	When: "A restore brings a fixed host port back to a node that the service's constraints now exclude."}

// reopenedPorts returns the fixed ports that a restore brings back to a node that the service no longer admits.
// published are the ports in the backup. Unlike in an update, the user hasn't asked for that.
func (u Update) reopenedPorts(published []string, before, after node) []plan.Effect {
	runs := u.Tasks > 0 || u.To.Mode.Global != nil
	if !runs || after.Spec.Availability != active || !u.To.admits(after) || u.From.admits(before) {
		return nil
	}
	kept := providers.Filter(u.From.fixedPorts(hostMode), func(port string) bool {
		return slices.Contains(published, port)
	})
	return providers.Map(kept, func(port string) plan.Effect {
		return portReturns.On(port+" on "+before.name(), "the backup lets a task of "+u.From.Name+" run there",
			"Close it in a firewall until you have applied the present constraints and labels again.")
	})
}
