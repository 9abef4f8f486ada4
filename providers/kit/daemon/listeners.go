package daemon

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Listeners prints the TCP sockets of a host on which other users than one listen, as ADDRESS:PORT in hexadecimal
// (proc_net(5)). With "", it prints all. The state 0A is LISTEN.
func Listeners(except string) steps.Output {
	return steps.Output{Script: `cat /proc/net/tcp /proc/net/tcp6 2>/dev/null |
awk -v own="$(id -u ` + steps.Quote(except) + ` 2>/dev/null)" '$4 == "0A" && $8 "" != own { print $2 }'`}
}

// ListeningOn returns the addresses that have a port in the answer to Listeners.
func ListeningOn(sockets steps.OutputFact, port int) (addresses []string) {
	for socket := range strings.FieldsSeq(sockets.String()) {
		if address, found := strings.CutSuffix(socket, fmt.Sprintf(":%04X", port)); found {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// Port is a port of a host.
type Port struct {
	Number int
	UDP    bool
}

func (p Port) String() string {
	if p.UDP {
		return fmt.Sprintf("port %d/udp", p.Number)
	}
	return fmt.Sprint("port ", p.Number)
}

// Sockets is like Listeners for the protocol of the port. An unconnected UDP socket has the state 07.
func (p Port) Sockets() steps.Output {
	if p.UDP {
		return steps.Output{Script: `cat /proc/net/udp /proc/net/udp6 2>/dev/null | awk '$4 == "07" { print $2 }'`}
	}
	return Listeners("")
}

const takenRemedy = "Use another port or node. On the host, ss -ltunp shows the program."

// RequireFree returns an operation that fails if a program has the port.
func (p Port) RequireFree() steps.Command {
	taken := steps.Quote(fmt.Sprintf("A program listens on %s. %s", p, takenRemedy))
	script := fmt.Sprintf("if %s | grep -q ':%04X$'; then echo %s >&2; exit 1; fi", p.Sockets().Script, p.Number, taken)
	return steps.Command{Label: fmt.Sprintf("check that %s is free", p), Script: script}
}

var portTaken = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When:      "An app gets a port of a host on which a program listens.",
	Unless:    "None for a new app on Swarm, outside the network `host`.",
	Unchecked: "nodes that aren't declared hosts"}

// TakenPorts returns an effect for each of these ports on which a program of a host listens. The consequence
// completes a sentence.
func TakenPorts(q *plan.Inquiry, host string, ports []Port, consequence string) (effects []plan.Effect) {
	for _, port := range ports {
		f, _ := q.AskBeyond(host, port.Sockets())
		if sockets, _ := port.Sockets().In(f); ListeningOn(sockets, port.Number) != nil {
			effects = append(effects, portTaken.On(fmt.Sprintf("%s on %s", port, host),
				"a program listens on it, and "+consequence, takenRemedy))
		}
	}
	return effects
}
