package apps

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// describedPort is a port of the definition, or a port block.
type describedPort struct {
	path, name, protocol string
	// inside is the port that the task listens on, host the one on its host, and service that of proxies. Each is 0 if
	// Marathon chooses it.
	inside, host, service int
	block                 *providers.Body // nil for one of the definition
	vips                  []string
	vipPorts              []int // also those of numeric VIPs
}

var (
	readsPort = regexp.MustCompile(`\$\{?PORT`)
	readsHost = regexp.MustCompile(`\$(HOST\b|\{HOST\b)`)
)

const hostIsAName = "It uses HOST, which may be a name of the node instead of its address. Check that the task and " +
	"its callers can resolve the names of the new nodes. Programs that it calls at HOST must run there too."

// network describes the ports, their routes, and the network of the host. No other platform picks a port of the host
// and tells the task, so an app that needs that gets a network of its own, with constant ports.
func (d *describer) network() {
	path, onHost, implied := d.readPorts()
	if onHost {
		d.refuseOtherNetworks()
	}
	chosen := d.shared.own || slices.ContainsFunc(d.ports, func(p describedPort) bool { return p.host == 0 })
	needed := !implied || d.usesDefaultPort()
	local := onHost && definition.Loopback.MatchString(d.Texts())
	switch {
	case onHost && !chosen:
		d.Add("networks", app.HostNetwork, "", true)
	case local && !needed:
		d.ports = nil
		d.AddAs("networks", app.Setting{Feature: app.HostNetwork, Value: true, Fit: app.Differs,
			Says: "It uses localhost, so it stays in the network of its host. It gets no PORT0 there."})
	case local:
		d.AddAs("networks", app.Setting{Fit: app.Impossible, Guess: true, Says: "It uses localhost, which is the " +
			"agent now, and will be the task itself. If it means the agent, give all its ports a fixed number " +
			"with host, so that it stays in the network of its host."})
	}
	if chosen && len(d.ports) > 0 && readsHost.MatchString(d.Texts()) {
		own := app.Setting{Feature: app.OwnAddress, Guess: true}
		if slices.ContainsFunc(d.ports, func(p describedPort) bool { return p.host != 0 }) {
			own.Key = app.BesideFixedPort
		}
		d.AddAs("cmd", own)
	} else if readsHost.MatchString(d.Texts()) {
		d.differs("cmd", hostIsAName)
	} else if check := d.checkCommands(); readsHost.MatchString(check) && !(chosen && readsPort.MatchString(check)) {
		d.differs("healthChecks", hostIsAName)
	}
	if onHost && !d.keepsHost() {
		d.undeclaredPorts()
	}
	d.portBlocks(path, onHost, needed)
	d.routes()
}

// lowPorts describes that any user may listen on ports below 1024 in a network of Docker, since its version 20.10.
func (d *describer) lowPorts() {
	hasUser := slices.ContainsFunc(d.Settings, func(s app.Setting) bool {
		return s.Feature == app.User && s.Value != "root" && s.Value != "0"
	})
	allowed := slices.ContainsFunc(d.Settings, func(s app.Setting) bool { return s.Key == app.FirstOpenPort })
	isLow := func(p describedPort) bool { return p.inside > 0 && p.inside < 1024 }
	if hasUser && !allowed && !d.keepsHost() && slices.ContainsFunc(d.ports, isLow) {
		d.Add("container.portMappings", app.LowPorts, app.FirstOpenPort, "0")
	}
}

func (d *describer) keepsHost() bool {
	return slices.ContainsFunc(d.Settings, func(s app.Setting) bool { return s.Feature == app.HostNetwork })
}

// refuseOtherNetworks names the parameters of Docker that contradict the network of the host.
func (d *describer) refuseOtherNetworks() {
	for i, s := range d.Settings {
		if s.Feature == app.Network {
			d.Settings[i] = app.Setting{Name: s.Name, At: s.At, Fit: app.Impossible, Says: "Marathon counts on the " +
				"network of the host. Name this one in networks instead, with the mode container."}
		}
	}
}

// undeclaredPorts names the ports of the host that only a health check reveals. They close with that network.
func (d *describer) undeclaredPorts() {
	for i, h := range objects(d.Def["healthChecks"]) {
		n := int(number(h["port"], 0))
		if n == 0 || slices.ContainsFunc(d.ports, func(p describedPort) bool { return p.host == n }) {
			continue
		}
		d.AddAs(fmt.Sprintf("healthChecks[%d].port", i), app.Setting{Fit: app.Impossible, Guess: true,
			Says: fmt.Sprintf("It listens on port %d of its host without declaring it, so nobody would reach it "+
				"there after the move. Write a port block with host = %[1]d.", n)})
	}
}

// readPorts takes the ports out of the definition, unless port blocks replace them. implied says that the app has only
// Marathon's default port.
func (d *describer) readPorts() (path string, onHost, implied bool) {
	fixed := take(d.Def, "requirePorts") == true
	defined, mapped := take(d.Def, "portDefinitions"), take(d.Def, "container.portMappings")
	path, given, onHost := "container.portMappings", mapped, hostNetwork(d.Def)
	if onHost {
		path, given = "portDefinitions", defined
	}
	for _, n := range d.Blocks("port") {
		var p app.Port
		_ = providers.Decode(n.Body, &p) // the block of the app has been checked
		onHost = onHost && !p.Container.Set
		d.ports = append(d.ports, describedPort{path: path, name: n.Labels[0], protocol: p.Protocol.Or("tcp"),
			inside: p.Container.Or(p.Host.V), host: p.Host.V, block: &n.Body})
	}
	if d.ports != nil {
		d.replacedPorts(path, objects(given))
		return path, onHost, false
	}
	if implied = given == nil; implied {
		given = []any{object{"name": "default"}}
	}
	for i, o := range objects(given) {
		unmapped := !onHost && o["hostPort"] == nil && modeOf(objects(d.Def["networks"])[0]) == "container"
		whole := func(field string) int { return int(number(take(o, field), 0)) }
		p := describedPort{path: fmt.Sprintf("%s[%d]", path, i), name: cmp.Or(text(take(o, "name")), unnamedPort(i)),
			protocol: cmp.Or(text(take(o, "protocol")), "tcp"),
			inside:   whole("containerPort"), host: whole("hostPort"), service: whole("servicePort") + whole("port")}
		if onHost && fixed {
			p.host = p.service
		}
		p.inside = cmp.Or(p.inside, p.host)
		d.portLabels(&p, member(o, "labels"))
		if unmapped && p.inside == 0 {
			d.listenOnVIP(&p)
		}
		d.ports = append(d.ports, p)
		delete(o, "labels")
		for _, field := range slices.Sorted(maps.Keys(o)) {
			d.Add(p.path+"."+field, "", "", nil)
		}
	}
	return path, onHost, implied
}

// replacedPorts names what the ports of the definition have, and the port blocks in their place lack.
func (d *describer) replacedPorts(path string, ports []object) {
	for i, o := range ports {
		var lacks []string
		if i >= len(d.ports) {
			lacks = append(lacks, "a block for this one")
		} else {
			unset := func(argument string) bool { return !app.Sets(*d.ports[i].block, argument) }
			if slices.ContainsFunc(slices.Collect(maps.Keys(member(o, "labels"))), declaresVIP) && unset("vips") {
				lacks = append(lacks, "vips")
			}
			for _, field := range []string{"containerPort", "hostPort"} {
				if argument := portArguments[field]; number(o[field], 0) > 0 && unset(argument) {
					lacks = append(lacks, argument)
				}
			}
		}
		if lacks != nil {
			d.AddAs(fmt.Sprintf("%s[%d]", path, i), app.Setting{Fit: app.Impossible, Guess: true,
				Says: "The port blocks replace all ports of the definition, and lack " + strings.Join(lacks, ", ") +
					". Complete the blocks, and remove the ports from the definition."})
		}
	}
}

// listenOnVIP numbers a port that has neither a container port nor a host port. Marathon announces it as port 0
// (PortDiscovery.scala), and for such a backend IPVS keeps the port that the client has called (ip_vs_schedule).
func (d *describer) listenOnVIP(p *describedPort) {
	switch ports := slices.Compact(slices.Sorted(slices.Values(p.vipPorts))); {
	case len(ports) == 1:
		p.inside = ports[0]
		d.AddAs(p.path, app.Setting{Fit: app.Impossible, Guess: true, Says: fmt.Sprintf("While it runs on Marathon, "+
			"only DC/OS reaches this port; a proxy doesn't. Set containerPort to %d, the port of its VIP.", p.inside)})
	case len(ports) > 1:
		d.AddAs(p.path, app.Setting{Fit: app.Impossible, Says: "Without containerPort, each of its VIPs leads to " +
			"a different port of the task. Write one mapping with containerPort for each."})
	}
}

// usesDefaultPort reports whether an app without ports is known to need the one that Marathon gives it.
func (d *describer) usesDefaultPort() bool {
	byIndex := func(h object) bool {
		return h["port"] == nil && (h["command"] == nil || readsPort.MatchString(text(member(h, "command")["value"])))
	}
	return readsPort.MatchString(d.Texts()) || slices.ContainsFunc(objects(d.Def["healthChecks"]), byIndex) ||
		d.Def["readinessChecks"] != nil || app.Sets(d.Own, "health") && !app.Sets(d.Own, "health.command") ||
		slices.ContainsFunc(slices.Collect(maps.Keys(d.Strings("labels"))), routeLabel.MatchString)
}

// portBlocks describes the ports of the definition as blocks.
func (d *describer) portBlocks(path string, onHost, needed bool) {
	if len(d.ports) == 0 || d.ports[0].block != nil {
		return
	}
	keepsHost := d.keepsHost()
	all, twins := app.Setting{Needed: needed}, providers.Body{}
	for i := range d.ports {
		p := &d.ports[i]
		if p.inside == 0 {
			d.Add(fmt.Sprintf("port %q", p.name), app.ChosenPort, "", nil)
			p.inside = d.freePort(p.service)
			d.shared.taken = append(d.shared.taken, p.inside)
		}
		if onHost && p.service > 0 && p.service != p.inside {
			d.Common(p.path, func(b *providers.Body, at string) {
				b.SetMap("env", map[string]string{fmt.Sprint("PORT_", p.service): strconv.Itoa(p.inside)}, at)
			})
		}
		if p.protocol == "udp,tcp" {
			p.protocol = "udp"
			twins.Block("port", p.body(keepsHost), p.name+"-udp")
			p.protocol = "tcp"
			d.differs(p.path, "A port has one protocol, so UDP gets a second one, which PORTS lists last.")
		}
		all.Common.Block("port", p.body(keepsHost), p.name)
	}
	all.Common.Blocks = append(all.Common.Blocks, twins.Blocks...)
	d.AddAs(path, all)
}

func (p describedPort) body(onHost bool) (b providers.Body) {
	if !onHost {
		b.Set("container", cty.NumberIntVal(int64(p.inside)), "")
	}
	if p.host > 0 {
		b.Set("host", cty.NumberIntVal(int64(p.host)), "")
	}
	if p.vips != nil {
		b.Set("vips", cty.ListVal(providers.Map(p.vips, cty.StringVal)), "")
	}
	if p.protocol != "tcp" {
		b.SetText("protocol", p.protocol, "")
	}
	return b
}

// firstUnprivileged is the lowest port that any user can listen on.
const firstUnprivileged = 1024

// freePort returns a number for a task to listen on: the service port if possible, which callers know already.
func (d *describer) freePort(service int) int {
	taken := func(n int) bool {
		return slices.Contains(d.shared.taken, n) ||
			slices.ContainsFunc(d.ports, func(p describedPort) bool { return p.inside == n })
	}
	if service >= firstUnprivileged && !taken(service) {
		return service
	}
	n := app.FirstPort
	for taken(n) || slices.ContainsFunc(d.ports, func(p describedPort) bool { return p.service == n }) {
		n++
	}
	return n
}

// servicePort records the number for proxies.
func (d *describer) servicePort(p describedPort) {
	if p.protocol == "udp" {
		return
	}
	d.Common(p.path, func(b *providers.Body, at string) {
		var port providers.Body
		port.Set("service_port", cty.NumberIntVal(int64(p.service)), at)
		b.Block("port", port, p.name)
	})
}

// routes describes the labels for proxies as the route blocks that adopt makes of them.
func (d *describer) routes() {
	shown := feed.App{Name: d.Label(), Labels: d.Strings("labels")}
	for _, p := range d.ports {
		shown.Ports = append(shown.Ports, feed.Port{Name: p.name, Service: p.service})
	}
	routed := slices.ContainsFunc(d.ports, func(p describedPort) bool {
		return p.block != nil && app.Sets(*p.block, "route")
	})
	all := app.Setting{Needed: true}
	for i, p := range d.ports {
		labels := copied(object{"labels": shown.Labels}) // readRoute may take some out
		route, _ := readRoute(&definition.Reader{Def: labels}, shown, i, p.name)
		if !routed && len(route.Attrs) > 0 && p.protocol != "udp" {
			var port providers.Body
			port.Block("route", route)
			all.Common.Block("port", port, p.name)
		}
		d.impliedMode(shown, i)
		if p.service > 0 && !app.Sets(route, "listen") {
			d.Add(p.path, app.ServicePort, "", float64(p.service))
			d.servicePort(p)
		}
		if n := cmp.Or(readLabels(shown, i).Listen, p.service); n > 0 {
			d.address(p.path, app.PortKey(n), fmt.Sprint("the service port ", n), app.Equal{})
		}
	}
	disabled := readLabels(shown, 0).DisabledBy != ""
	switch labelled := slices.ContainsFunc(slices.Collect(maps.Keys(shown.Labels)), routeLabel.MatchString); {
	case len(all.Common.Blocks) > 0:
	case routed || disabled:
		return
	case !labelled:
		d.defaultRule(shown.Labels)
		return
	default:
		all.Fit, all.Says = app.Impossible, "Its labels ask for a route, but have no address that a route block can "+
			"take. Write a port block with a route; for a service port that Marathon has chosen, set "+
			"listen to its number."
	}
	all.At = d.Own.Attrs["labels"].At
	d.AddAs("labels", all)
}

// impliedMode writes the label for a port that proxies serve as HTTP only because of its health check. They don't see
// the checks of other platforms.
func (d *describer) impliedMode(shown feed.App, index int) {
	label, l := fmt.Sprintf("%s%d_MODE", table.LabelPrefix, index), readLabels(shown, index)
	checked := !app.Sets(d.Own, "health") && checkedOverHTTP(d.Def, shown.Labels, index)
	if checked && l.TCP && l.AsksForRoute() && shown.Labels[label] == "" {
		d.Common("healthChecks", func(b *providers.Body, at string) {
			b.SetMap("labels", map[string]string{label: "http"}, at)
		})
	}
}

// defaultRule names the host that Traefik gives an app without a rule. Only Traefik's own settings have its domain.
func (d *describer) defaultRule(labels map[string]string) {
	label, found := providers.First(slices.Sorted(maps.Keys(labels)), func(name string) bool {
		return strings.HasPrefix(name, "traefik.")
	})
	if found {
		d.AddAs("labels."+label, app.Setting{Fit: app.Impossible, Guess: true, Says: "Without a rule, Traefik " +
			"derives a host name from the app's id, and that address ends with the move. Write a port block with " +
			"a route for that host."})
	}
}
