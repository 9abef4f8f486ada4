package framework

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// serversOf returns the hosts in an address in ZooKeeper. An ensemble stays the same with another port.
func serversOf(zk string) (hosts []string) {
	servers, _, _ := strings.Cut(withoutLogin(zk), "/")
	for server := range strings.SplitSeq(servers, ",") {
		if host, _, err := net.SplitHostPort(server); err == nil {
			server = host
		}
		hosts = append(hosts, server)
	}
	return hosts
}

// formerEnsemble finds the apps or jobs that a framework forgets when it keeps none of its ZooKeeper servers.
type formerEnsemble struct {
	f       *Framework
	i       Instance
	servers []string
}

func (e formerEnsemble) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	declared := serversOf(e.f.zk.Reveal())
	if overlap(e.servers, declared) || !e.rewritesAddress(q, lane) || e.replacesServers(q) ||
		overlap(e.addresses(q, lane, e.servers), e.addresses(q, lane, declared)) {
		return nil
	}
	return e.f.forgotten(q, lane, "in the ZooKeeper on "+strings.Join(e.servers, ", "),
		"To keep them, keep that ensemble, or first copy "+e.f.Path()+" to the new one.")
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(x string) bool { return slices.Contains(b, x) })
}

// rewritesAddress is false for a restore, which brings the data to the new servers and keeps the files.
func (e formerEnsemble) rewritesAddress(q *plan.Inquiry, lane string) bool {
	files := e.f.peers()
	return slices.ContainsFunc(q.Planned, func(p plan.Planned) bool {
		file, _ := p.Spec.(linux.File)
		return p.Lane == lane && files[file.Path] != nil
	})
}

// replacesServers reports whether members leave the declared ensemble. They hand their data over.
func (e formerEnsemble) replacesServers(q *plan.Inquiry) bool {
	return e.f.clients != nil && slices.ContainsFunc(q.Planned, func(p plan.Planned) bool {
		return p.Group == e.f.clients.Group && q.Destroys(p.Resource)
	})
}

// addresses resolves servers on the instance's host, because other tools name the same ones differently.
func (e formerEnsemble) addresses(q *plan.Inquiry, lane string, servers []string) []string {
	all := slices.Clone(servers)
	for _, server := range servers {
		if _, err := netip.ParseAddr(server); err == nil {
			continue
		}
		ask := steps.Output{Script: "getent ahosts " + steps.Quote(server)}
		f, _ := q.Ask(lane, ask)
		said, _ := ask.In(f)
		for line := range strings.Lines(string(said.Stdout)) {
			address, _, _ := strings.Cut(line, " ")
			all = append(all, address)
		}
	}
	for _, server := range servers { // a host may have moved to its private address
		for _, h := range e.f.declaredHosts {
			if h.Is(server) {
				all = append(all, h.Names()...)
			}
		}
	}
	local := func(a string) bool { return a == "localhost" || net.ParseIP(a).IsLoopback() }
	if slices.ContainsFunc(all, local) {
		all = append(all, e.i.Host.Address, e.i.address)
	}
	return all
}
