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

// TakenPorts returns an effect for each of these TCP ports on which a program of a host listens. The consequence
// completes a sentence.
func TakenPorts(q *plan.Inquiry, host string, ports []int, consequence string) (effects []plan.Effect) {
	for _, port := range ports {
		f, _ := q.FactsBeyond(host, Listeners(""))
		if sockets, _ := Listeners("").In(f); ListeningOn(sockets, port) != nil {
			effects = append(effects, plan.Effect{Kind: plan.Breaks, Needs: plan.AllowInUse,
				Object: fmt.Sprintf("port %d on %s", port, host), Detail: "a program listens on it, and " + consequence,
				Remedy: "Use another port or node. On the host, ss -ltnp shows the program."})
		}
	}
	return effects
}
