package workloads

import (
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/daemon"
)

// A host port is a rule of the node's firewall, and no socket. So the pod starts beside a program that listens on the
// same port, and takes its connections.

var _ app.PortHolder = App{}

// HeldPorts implements app.PortHolder. It knows only the nodes that the configuration installs.
func (a App) HeldPorts(host string) (numbers []int) {
	if a.cluster == nil || !a.cluster.Installs(host) {
		return nil
	}
	for _, port := range parsePorts(templateOf(a.definition().Objects[0]).HostPorts()) {
		if !port.UDP {
			numbers = append(numbers, port.Number)
		}
	}
	return numbers
}

// parsePorts takes ports as kube.Object.Port names them, and leaves out those for SCTP.
func parsePorts(names []string) (ports []daemon.Port) {
	for _, name := range names {
		number, protocol, _ := strings.Cut(name, "/")
		if n, err := strconv.Atoi(number); err == nil && protocol != "SCTP" {
			ports = append(ports, daemon.Port{Number: n, UDP: protocol == "UDP"})
		}
	}
	return ports
}

// hiddenListeners returns the programs on declared nodes that have one of the new host ports of a pod.
func (n newHostPorts) hiddenListeners(q *plan.Inquiry, lane string, added []string) (effects []plan.Effect) {
	for _, host := range n.workload.hostsFor(q, lane, n.next) {
		taken := daemon.TakenPorts(q, host, parsePorts(added), "a pod there may take its connections")
		effects = append(effects, taken...)
	}
	return effects
}
