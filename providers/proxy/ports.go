package proxy

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

var listening = daemon.Listeners(haproxyUser)

// declaredPorts returns the ports of the proxy and of its route blocks. Apply fails if it can't have one of them.
func declaredPorts(s table.Settings, t table.Table) []int {
	ports := s.OwnPorts()
	if s.DNS != nil {
		ports = append(ports, dnsPort)
	}
	for _, r := range t {
		if r.Listen != 0 {
			ports = append(ports, r.Listen)
		}
	}
	return ports
}

var portOccupied = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "Another program listens on a new port of a proxy. The apply fails unless the same run ends that " +
		"program first."}

// occupied returns the new ports of the proxy on which another program listens.
func (f *forecast) occupied() (out []plan.Effect) {
	present := declaredPorts(f.before.settings, f.before.table)
	for _, port := range declaredPorts(f.after.settings, f.after.table) {
		if slices.Contains(present, port) || f.freed(port) {
			continue
		}
		facts, _ := f.q.Ask(f.lane, listening)
		sockets, _ := listening.In(facts)
		bind := f.after.owners[":"+strconv.Itoa(port)].Bind
		oneAddress := isOneAddress(bind) || bind == "" && isOneAddress(f.after.settings.Address)
		oneAddress = oneAddress || port == dnsPort && f.after.settings.DNS != nil
		held := slices.ContainsFunc(daemon.ListeningOn(sockets, port), func(address string) bool {
			return !oneAddress || strings.Trim(address, "0") == ""
		})
		if held {
			out = append(out, portOccupied.On(fmt.Sprintf("port %d of the proxy", port),
				"another program on "+f.lane+" listens on it, so apply fails unless that ends first",
				"Give the route or the proxy another port. On the host, ss -ltnp shows the program."))
		}
	}
	return out
}

// freed reports whether the change of an app gives up a port.
func (f *forecast) freed(port int) bool {
	return slices.ContainsFunc(f.q.Transitions[app.Transition](), func(t app.Transition) bool {
		return t.Frees(port)
	})
}

// checkPorts warns of declared apps whose platform publishes a port of the proxy on one of its hosts.
func (p *proxy) checkPorts(declared table.Table, rs []*plan.Resource) (ds diag.List) {
	ports := declaredPorts(p.settings, declared)
	for _, res := range rs {
		s, _ := res.Spec.(app.Resource)
		holder, holds := s.App.(app.PortHolder)
		if !holds {
			continue
		}
		for _, t := range p.tables {
			held := holder.HeldPorts(t.Lane)
			if port, both := providers.First(held, func(n int) bool { return slices.Contains(ports, n) }); both {
				ds = append(ds, diag.Warnf(res.Source, "Port of the proxy", "%s publishes the port %d, and %s listens "+
					"on it. On %s, only one of them can have it. Change one of the two ports.",
					res.Addr, port, p.addr, t.Lane)...)
				break
			}
		}
	}
	return ds
}
