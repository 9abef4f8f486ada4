package proxy

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// directory has the addresses from Mesos that one proxy keeps. The name of an app leads straight to the hosts of its
// tasks. Service ports and most VIPs have a port of their own, so they become routes.
type directory struct {
	*proxy
	names  map[string]table.Name
	apps   map[string]app.Callee   // by name
	others map[address]app.Listing // VIPs and service ports
	routes []app.Routed
	// resources are all declared ones, with the callers among them.
	resources []*plan.Resource
	// owners says who has each port of the proxy.
	owners map[int]portOwner
	// bypassed has, by the name of each of these routes, the restrictions that other routes to the same ports have.
	bypassed map[string][]string
	ds       diag.List
}

// address is a VIP, or without a name a service port.
type address struct {
	name string
	port int
}

// portOwner is the user of a port of the proxy. A route has the app and the index of the port that it leads to.
type portOwner struct {
	name  string
	app   plan.Addr
	index int
}

// member is a port of an app behind a VIP.
type member struct {
	app.Callee
	index, vipPort int
}

func (m member) port() app.Port { return m.Ports[m.index] }

// settleNames gives each proxy with a name server its directory. declared are the routes of blocks.
func settleNames(proxies []*proxy, declared []app.Routed, rs []*plan.Resource) (ds diag.List) {
	byPlatform := map[string]app.AddressBook{}
	var first app.AddressBook
	for _, p := range proxies {
		if p.dns == nil {
			continue
		}
		p.directory = p.newDirectory(app.Callees(rs), declared)
		p.directory.resources = rs
		ds = append(ds, p.directory.ds...)
		for _, id := range p.platforms {
			if byPlatform[id] != nil {
				ds = append(ds, diag.Errorf(p.dns.at, "Two name servers", "Another proxy with a dns block follows %s, "+
					"whose tasks can ask only one. Keep one dns block, and give that proxy several hosts.", id)...)
			}
			byPlatform[id] = p.directory
		}
		if first == nil {
			first = p.directory
		}
	}
	return append(ds, app.CheckNames(rs, func(platform string, onMesos bool) app.AddressBook {
		if byPlatform[platform] == nil && onMesos { // its jobs run on the agents of a followed platform
			return first
		}
		return byPlatform[platform]
	})...)
}

func (p *proxy) newDirectory(all []app.Callee, declared []app.Routed) *directory {
	d := &directory{proxy: p, names: map[string]table.Name{}, apps: map[string]app.Callee{},
		others: map[address]app.Listing{}, owners: map[int]portOwner{}, bypassed: map[string][]string{}}
	for _, port := range append(p.settings.OwnPorts(), dnsPort) {
		d.owners[port] = portOwner{name: "the proxy itself"}
	}
	for _, r := range providers.Filter(declared, p.servesAny) {
		d.owners[r.Listen] = portOwner{"a route of " + string(r.App), r.App, r.Backends[0].Index}
	}
	vips := map[string][]member{}
	for _, c := range providers.Filter(all, d.follows) {
		d.addApp(c)
		for i, port := range c.Ports {
			d.addServicePort(c, i)
			for _, vip := range providers.SortedSet(port.VIPs.V) {
				name, number := app.SplitVIP(vip)
				vips[name] = append(vips[name], member{c, i, number})
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(vips)) {
		d.addVIP(p.dns.OfVIP(name), vips[name])
	}
	d.addHosts()
	maps.Copy(d.names, p.dns.records)
	list := providers.Map(slices.Sorted(maps.Keys(d.names)), func(name string) table.Name { return d.names[name] })
	for i := range p.dns.tables {
		p.dns.coming[i].Spec = comingNames{namesFile(comingPath, list)}
		p.dns.tables[i].Spec = names{proxy: p, list: list, file: namesFile(namesPath, list)}
	}
	return d
}

// addHosts names the declared masters and agents, unless a fallback knows all of them.
func (d *directory) addHosts() {
	if len(d.dns.Fallback) > 0 {
		return
	}
	for label, addresses := range d.proxy.hostNames {
		name := label + "." + d.dns.Domain
		d.names[name] = table.Name{Name: name, Addresses: providers.Filter(addresses, isOneAddress)}
	}
}

// follows reports whether the proxy follows the platforms of an app. It must follow both sides of a move, or none.
func (d *directory) follows(c app.Callee) bool {
	unfollowed := func(b table.Backend) bool { return !slices.Contains(d.platforms, b.Platform) }
	others := providers.Filter(c.Backends, unfollowed)
	if len(others) > 0 && len(others) < len(c.Backends) {
		d.ds = append(d.ds, diag.Errorf(c.At, "Proxy doesn't follow the platform", "%s answers the name of %s, but "+
			"can't find %s. Add %s to its platforms.", d.addr, c.App, others[0], others[0].Platform)...)
	}
	return len(others) == 0
}

// addApp gives an app its name, and lets it resolve the others.
func (d *directory) addApp(c app.Callee) {
	for i, r := range c.Resources {
		s := r.Spec.(app.Resource)
		if user, is := s.App.(app.NameUser); is {
			s.App = user.UsingNames(d.dns.addresses, c.Guarded())
			r.Spec = s
		}
		r.In = append(slices.Clip(r.In), d.namedApps())
		putAfter(r, slices.Concat(d.dns.coming, d.dns.forwards[c.Backends[i].Platform]))
	}
	if table.DNSLabel(c.ID) == "" {
		return
	}
	name := d.dns.OfApp(c.ID)
	if other, taken := d.apps[name]; taken {
		d.ds = append(d.ds, diag.Errorf(c.At, "Two apps with one name in DNS", "Both %s and %s would be %s. "+
			"Set dns_name in one of them; \"\" gives it none.", c.App, other.App, name)...)
	}
	d.apps[name] = c
	d.names[name] = table.Name{Name: name, Backends: c.Backends,
		Ports: providers.Map(c.Ports, func(p app.Port) string { return p.Name })}
}

func given[T any](v T, at diag.Range) providers.Attr[T] {
	return providers.Attr[T]{V: v, Set: true, At: at}
}

// addServicePort keeps one that the proxy serves while its app is on Marathon.
func (d *directory) addServicePort(c app.Callee, index int) {
	port := c.Ports[index]
	labels := d.settings.ReadLabels(c.Labels, index, port.Service.V)
	selected := d.settings.Selects(labels)
	if selected && port.Service.Set && port.Protocol.V != "udp" && d.isFree(port.Service.V) {
		r := c.Routed(index, &app.Route{Range: port.Range, Listen: port.Service, OpenPort: given(true, port.Range)})
		for i := range r.Backends {
			r.Backends[i].Labels = table.Limiting(c.Labels, index)
		}
		d.routes = append(d.routes, r)
		d.others[address{port: r.Listen}] = app.Listing{Apps: []plan.Addr{c.App}}
		d.owners[r.Listen] = portOwner{"a service port of " + string(c.App), c.App, index}
		d.bypassed[r.Name()] = app.Callee{Ports: c.Ports}.Restrictions(index) // the labels still apply
	}
	for _, r := range port.Routes { // until the app moves, they may only be labels
		if selected && d.isFree(r.Listen.V) {
			d.owners[r.Listen.V] = portOwner{"a route of " + string(c.App), c.App, index}
		}
	}
}

func (d *directory) isFree(port int) bool { return d.owners[port] == portOwner{} }

// sharesRoute reports whether a route already passes all requests for the port of a VIP to its member, unchanged.
func (d *directory) sharesRoute(m member) bool {
	owner := d.owners[m.vipPort]
	labels := d.settings.ReadLabels(m.Labels, m.index, m.port().Service.V)
	diverts := func(r app.Route) bool { return r.Weight.Set || r.StripPrefix.Set }
	return owner.app == m.App && owner.index == m.index && len(m.Restrictions(m.index)) == 0 &&
		!slices.ContainsFunc(m.port().Routes, diverts) && !labels.TLS && labels.Bind+labels.Strip+labels.Root == ""
}

// addVIP lets the name lead to the tasks if they have all its ports on their hosts, and otherwise to the proxy.
func (d *directory) addVIP(name string, members []member) {
	direct := !slices.ContainsFunc(members, func(m member) bool {
		otherAppAndPort := func(o member) bool { return o.App != m.App && o.vipPort != m.vipPort }
		return m.port().Host.V != m.vipPort || slices.ContainsFunc(members, otherAppAndPort)
	})
	var verdict app.Equal
	if direct {
		entry := table.Name{Name: name}
		for _, m := range slices.CompactFunc(slices.Clone(members), func(a, b member) bool { return a.App == b.App }) {
			entry.Backends = append(entry.Backends, m.Backends...)
		}
		d.names[name] = entry
	} else if verdict = d.obstacle(name, members); verdict.Fit == app.Same {
		d.names[name] = table.Name{Name: name, Addresses: d.dns.addresses}
		if isOneAddress(d.settings.Address) {
			d.names[name] = table.Name{Name: name, Addresses: []string{d.settings.Address}}
		}
		for _, m := range members {
			if !d.sharesRoute(m) {
				d.routeVIP(name, m)
			}
		}
	} else {
		d.ds = append(d.ds, diag.Warnf(members[0].port().VIPs.At, "VIP isn't served", "%s", verdict.Text())...)
	}
	for _, m := range members {
		for _, at := range []address{{name, m.vipPort}, {name, 0}} {
			d.others[at] = app.Listing{Apps: append(d.others[at].Apps, m.App), Equal: verdict}
		}
	}
}

// obstacle says why the proxy can't serve all ports of a VIP. With only some, callers could reach another app.
func (d *directory) obstacle(name string, members []member) app.Equal {
	for _, m := range members {
		why := ""
		if m.port().Protocol.V == "udp" {
			why = "it passes only TCP on"
		} else if !d.isFree(m.vipPort) && m.vipPort != d.settings.Port && !d.sharesRoute(m) {
			why = "that port belongs to " + d.owners[m.vipPort].name
		}
		if why != "" {
			return app.Work(fmt.Sprintf("The proxy can't serve %s:%d, because %s.", name, m.vipPort, why),
				app.Advise("Set host = %d in the block port %q of %s, so that its VIP can lead straight to the tasks.",
					m.vipPort, m.port().Name, m.App))
		}
	}
	return app.Equal{}
}

func (d *directory) routeVIP(name string, m member) {
	at := m.port().VIPs.At
	block := &app.Route{Range: at, Networks: given(providers.StringList(d.dns.Networks), at), Weight: given(1, at)}
	if m.vipPort == d.settings.Port {
		block.Host, block.Repeat = given(name, at), given(false, at)
	} else {
		block.Listen = given(m.vipPort, at)
		d.owners[m.vipPort] = portOwner{name: name}
	}
	r := m.Routed(m.index, block)
	r.VIP = true
	d.routes = append(d.routes, r)
	d.bypassed[r.Name()] = providers.SortedSet(slices.Concat(d.bypassed[r.Name()], m.Restrictions(m.index)))
}

// Servers implements app.AddressBook.
func (d *directory) Servers() []string { return d.dns.addresses }

// Find implements app.AddressBook.
func (d *directory) Find(name string, port int) (app.Listing, bool) {
	asked := d.dns.Parse(name)
	if _, fixed := d.dns.records[asked.Name]; fixed {
		return app.Listing{}, true
	}
	if c, known := d.apps[asked.Name]; known {
		verdict := byAddress(c, port)
		if asked.Protocol != "" {
			verdict = byService(c, asked)
		}
		return app.Listing{Apps: []plan.Addr{c.App}, Equal: verdict}, true
	}
	l, known := d.others[address{name, port}]
	return l, known
}

// byAddress judges a caller that resolves the name of an app, and connects to a port; 0 if that is unknown.
func byAddress(c app.Callee, port int) app.Equal {
	isFixed := func(p app.Port) bool { return p.Host.Set && (port == 0 || p.Host.V == port) }
	if slices.ContainsFunc(c.Ports, isFixed) || len(c.Ports) == 0 && c.KeepsHostNetwork() {
		return app.Equal{}
	}
	number := "PORT"
	if port != 0 {
		number = strconv.Itoa(port)
	}
	return app.Work("The name leads to the hosts of the tasks, where only fixed ports answer after a move.",
		app.Advise("Declare the port that callers use in a port block of %s, with host = %s.", c.App, number))
}

// byService judges a caller that asks for SRV records.
func byService(c app.Callee, asked table.Question) app.Equal {
	listed := func(p app.Port) bool {
		return p.Protocol.V != "udp" && (asked.Port == "" || asked.Port == table.DNSLabel(p.Name))
	}
	switch {
	case asked.Protocol == "udp":
		return app.Work("The proxy has no SRV records for UDP.",
			app.Advise("Give %s a fixed host port, and use its plain name.", c.App))
	case !slices.ContainsFunc(c.Ports, listed):
		return app.Work(fmt.Sprintf("The record is empty, because %s has no such port.", c.App),
			app.Advise("Declare the port of the SRV record in a port block of %s.", c.App))
	case c.Guarded():
		return app.Equal{Fit: app.Differs, Says: "A route restricts access to the app, so on Kubernetes it gets " +
			"node ports only if the cluster has node_ports. Otherwise the record has the addresses of its pods. " +
			"Callers outside the cluster need service_type = \"NodePort\"."}
	}
	return app.Equal{}
}
