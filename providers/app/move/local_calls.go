package move

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

// Some addresses mean something else on each host: those of the task's own host, and the names in its /etc/hosts.

// These are the names of a task's own agent, as hasAddress finds them.
var (
	hostVariables = []string{"host", "host}"}             // $HOST and ${HOST}
	loopbackNames = []string{"localhost", "127.0.0.1"}    // only in the agent's network
	bridgeNames   = []string{"172.17.0.1", "172.17.42.1"} // the latter with early versions of Docker
)

// caller is a workload that moves from some hosts to others.
type caller struct {
	*app.Declaration
	start         app.Start
	before, after []string
	ports         []int // its own
}

// brokenCalls names its calls that don't arrive from the new hosts.
func (c caller) brokenCalls(q *plan.Inquiry) []plan.Effect {
	effects := c.refusedCalls(q)
	for _, t := range withAssignments(c.OwnTexts()) {
		for _, m := range app.AddressInText.FindAllStringSubmatch(t.Value, -1) {
			port, _ := strconv.Atoi(m[2])
			e, breaks := c.localCall(q, strings.ToLower(m[1]), port)
			e.Object += " in " + t.Name
			if breaks && !slices.ContainsFunc(effects, e.Equal) {
				effects = append(effects, e)
			}
		}
	}
	return append(effects, c.lostNames(q)...)
}

var ownHostCalled = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "An app or a job moves, and calls another program on its agent by `$HOST`, `localhost` or Docker's " +
		"bridge. A new node lacks that port, or the address now leads to the task itself: `localhost` outside the " +
		"host's network, and `$HOST` on Kubernetes without a fixed host port or the host's network.",
	Unchecked: "whether two apps that move in one run get the same nodes"}

// localCall returns the effect on an address that leads to another program on the caller's agent.
func (c caller) localCall(q *plan.Inquiry, name string, port int) (_ plan.Effect, breaks bool) {
	byVariable := slices.Contains(hostVariables, name)
	byLoopback := slices.Contains(loopbackNames, name)
	local := byVariable || byLoopback || slices.Contains(bridgeNames, name)
	if !local || port == 0 || slices.Contains(c.ports, port) {
		return plan.Effect{}, false
	}
	listens := func(host string) bool { return listensOn(q, host, port) }
	staying, moved := c.holdersOf(q, port)
	if len(providers.Filter(c.before, listens)) == 0 && !staying && !moved {
		return plan.Effect{}, false
	}
	e := ownHostCalled.On(fmt.Sprintf("its calls to port %d of its own host", port), "",
		"First call that program by a name in DNS, or by a route with listen.")
	switch {
	case c.start.HostNetwork:
	case byLoopback:
		e.Detail = "a program of its agent has that port, and " + name + " leads to the new task itself"
		return e, true
	case byVariable && c.start.Env["HOST"] == app.TaskAddress:
		e.Detail = "HOST becomes the address of the task itself"
		return e, true
	}
	lacking := slices.DeleteFunc(slices.Clone(c.after), listens)
	e.Detail = "no program has that port on " + diag.Listed(lacking, 5)
	e.Remedy += " Or run it on the new nodes too."
	return e, len(lacking) > 0 && !moved
}

// holdersOf reports whether an app on Mesos, and one on the caller's new platform, has a fixed host port. Such a port
// may be a rule of the firewall, without a socket.
func (c caller) holdersOf(q *plan.Inquiry, port int) (staying, moved bool) {
	for _, other := range q.Once("callees", func() []app.Callee { return app.Callees(q.Declared) }) {
		if slices.ContainsFunc(other.Ports, func(p app.Port) bool { return p.Host.V == port }) {
			for _, r := range other.Resources {
				staying = staying || app.WrittenOf(r).OnMesos()
				moved = moved || app.WrittenOf(r).Address == c.Address
			}
		}
	}
	return staying, moved
}

func listensOn(q *plan.Inquiry, host string, port int) bool {
	tcp, udp := daemon.Port{}.Sockets(), daemon.Port{UDP: true}.Sockets()
	f, _ := q.AskBeyond(host, tcp, udp)
	return slices.ContainsFunc([]steps.Output{tcp, udp}, func(ask steps.Output) bool {
		sockets, _ := ask.In(f)
		return daemon.ListeningOn(sockets, port) != nil
	})
}

var askHostsFile = steps.Output{Script: `sed 's/#.*//' /etc/hosts`}

// localNames returns the names in the hosts file of a host, except those for loopback and multicast.
func localNames(q *plan.Inquiry, host string) map[string]bool {
	f, _ := q.AskBeyond(host, askHostsFile)
	file, _ := askHostsFile.In(f)
	names := map[string]bool{}
	for line := range strings.Lines(strings.ToLower(file.String())) {
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		if address, _ := netip.ParseAddr(words[0]); address.IsGlobalUnicast() {
			for _, name := range words[1:] {
				names[name] = true
			}
		}
	}
	return names
}

var hostsFileLost = plan.Rule{Kind: plan.Breaks,
	When: "An app or a job moves, and its command or a variable has a name from `/etc/hosts` of its agents. " +
		"Tasks on the new platform don't get the entries of that file."}

// lostNames needs no consent, because a name server may also know the names.
func (c caller) lostNames(q *plan.Inquiry) (effects []plan.Effect) {
	lost := map[string]bool{}
	for _, host := range c.before {
		maps.Copy(lost, localNames(q, host))
	}
	if c.start.HostNetwork { // the task gets the file of its node
		kept := providers.Map(c.after, func(host string) map[string]bool { return localNames(q, host) })
		maps.DeleteFunc(lost, func(name string, _ bool) bool {
			return !slices.ContainsFunc(kept, func(names map[string]bool) bool { return !names[name] })
		})
	}
	for _, t := range c.OwnTexts() {
		passed := t.Name == "command" || strings.HasPrefix(t.Name, "env.")
		if passed && t.HasAddress(func(name string, _ int) bool { return lost[name] }) {
			effects = append(effects, hostsFileLost.On("a host name in "+t.Name, "possibly: its agents have it in "+
				"/etc/hosts, which doesn't move; make sure that a name server knows it", ""))
		}
	}
	return effects
}
