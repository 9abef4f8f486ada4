package apps

import (
	"cmp"
	"fmt"
	"maps"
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
	block                 *providers.Body // nil if it has none
	vips                  []string
	vipPorts              []int // also those of numeric VIPs
}

// declared returns the numbers that it has after the move.
func (p describedPort) declared() app.Port {
	return app.Port{Name: p.name, Container: providers.Attr[int]{V: p.inside, Set: p.inside != 0},
		Host: providers.Attr[int]{V: p.host, Set: p.host != 0}}
}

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
		d.Suspect(d.FieldWith(definition.Loopback),
			"It uses localhost, which is the agent now, and will be the task itself.",
			app.Advise("If localhost means the agent, give all ports a fixed number with host, so that the app stays "+
				"in the network of its host. If it means the task, set container in its port blocks."))
	}
	if chosen && len(d.ports) > 0 && app.ReadsHost.MatchString(d.Texts()) {
		own := app.Setting{Feature: app.OwnAddress, Guess: true}
		if slices.ContainsFunc(d.ports, func(p describedPort) bool { return p.host != 0 }) {
			own.Key = app.BesideFixedPort
		}
		d.AddAs(d.FieldWith(app.ReadsHost), own)
	} else if app.ReadsHost.MatchString(d.Texts()) {
		d.advise(d.FieldWith(app.ReadsHost), hostIsAName, resolveNodes)
	}
	if onHost && !d.keepsHost() {
		d.undeclaredPorts()
	}
	d.portBlocks(path, onHost, needed)
	d.hostInChecks()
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
			d.Settings[i] = app.Setting{Name: s.Name, At: s.At, Given: s.Given}.Judged(
				app.Work("Marathon counts on the network of the host.",
					app.Advise("Name the network in networks instead of a parameter, with the mode container.")))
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
		d.Suspect(fmt.Sprintf("healthChecks[%d].port", i),
			"It listens on this port of its host without declaring it, so nobody would reach it there after the move.",
			app.Advise("Write a port block with host = %d.", n))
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
	blocks := d.Blocks("port")
	own := providers.Map(blocks, func(n providers.NestedBlock) app.Port {
		var p app.Port
		_ = providers.Decode(n.Body, &p) // the block of the app has been checked
		p.Name = n.Labels[0]
		return p
	})
	if d.replaced = len(own) > 0 && (onHost || !complete(own, objects(mapped))); d.replaced {
		for i, p := range own {
			onHost = onHost && !p.Container.Set
			d.ports = append(d.ports, describedPort{path: path, name: p.Name, protocol: p.Protocol.Or("tcp"),
				inside: p.Container.Or(p.Host.V), host: p.Host.V, block: &blocks[i].Body})
		}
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
		if i < len(own) {
			p.name, p.host, p.block = own[i].Name, own[i].Host.Or(p.host), &blocks[i].Body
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
			d.Suspect(fmt.Sprintf("%s[%d]", path, i),
				"The port blocks replace all ports of the definition, and lack "+strings.Join(lacks, ", ")+".",
				app.Advise("Complete the port blocks, and remove the ports from the definition."))
		}
	}
}

// listenOnVIP numbers a port that has neither a container port nor a host port. Marathon announces it as port 0
// (PortDiscovery.scala), and for such a backend IPVS keeps the port that the client has called (ip_vs_schedule).
func (d *describer) listenOnVIP(p *describedPort) {
	switch ports := slices.Compact(slices.Sorted(slices.Values(p.vipPorts))); {
	case len(ports) == 1:
		p.inside = ports[0]
		d.Suspect(p.path, "While it runs on Marathon, only DC/OS reaches this port; a proxy doesn't.",
			app.Advise("Set containerPort to %d, the port of its VIP.", p.inside))
	case len(ports) > 1:
		d.Work(p.path, "Without containerPort, each of its VIPs leads to a different port of the task.",
			app.Advise("Write one mapping with containerPort for each VIP."))
	}
}

// usesDefaultPort reports whether an app without ports is known to need the one that Marathon gives it.
func (d *describer) usesDefaultPort() bool {
	byIndex := func(h object) bool {
		command := text(member(h, "command")["value"])
		return h["port"] == nil && (h["command"] == nil || app.ReadsPort.MatchString(command))
	}
	return app.ReadsPort.MatchString(d.Texts()) || slices.ContainsFunc(objects(d.Def["healthChecks"]), byIndex) ||
		d.Def["readinessChecks"] != nil || app.Sets(d.Own, "health") && !app.Sets(d.Own, "health.command") ||
		slices.ContainsFunc(slices.Collect(maps.Keys(d.Strings("labels"))), routeLabel.MatchString)
}

// portBlocks describes the ports of the definition as blocks.
func (d *describer) portBlocks(path string, onHost, needed bool) {
	if len(d.ports) == 0 || d.replaced {
		return
	}
	keepsHost := d.keepsHost()
	all, twins := app.Setting{Needed: needed}, providers.Body{}
	for i := range d.ports {
		p := &d.ports[i]
		if p.inside == 0 {
			if !d.isChecked(i) && !app.ReadsPort.MatchString(d.Texts()+d.checkCommands()) {
				d.AddAs(fmt.Sprintf("port %q", p.name), app.Setting{Feature: app.ChosenPort, At: d.PlaceOf(p.path)})
			}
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
		body := p.body(keepsHost)
		body.Range = d.PlaceOf(p.path)
		all.Common.Block("port", body, p.name)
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

func (p describedPort) hasRoute() bool { return p.block != nil && app.Sets(*p.block, "route") }

// listens reports whether one of its own routes has listen, or else the route from its labels.
func (p describedPort) listens(fromLabels providers.Body) bool {
	if !p.hasRoute() {
		return app.Sets(fromLabels, "listen")
	}
	return slices.ContainsFunc(p.block.Blocks, func(n providers.NestedBlock) bool { return app.Sets(n.Body, "listen") })
}

// anyLabels reads the addresses of a port even beside unknown labels. These still limit its route, so each proxy
// decides by its own ignore_labels.
var anyLabels = table.Settings{IgnoreLabels: []string{"*"}}

// routes describes the labels for proxies as the route blocks that adopt makes of them.
func (d *describer) routes() {
	shown := feed.App{Name: d.Label(), Labels: d.Strings("labels")}
	for _, p := range d.ports {
		shown.Ports = append(shown.Ports, feed.Port{Name: p.name, Service: p.service})
	}
	routed := slices.ContainsFunc(d.ports, describedPort.hasRoute)
	all := app.Setting{Needed: true}
	for i, p := range d.ports {
		labels := copied(object{"labels": shown.Labels}) // readRoute may take some out
		route, _ := readRoute(&definition.Reader{Def: labels}, shown, i, p.name, anyLabels)
		if !p.hasRoute() && !(routed && d.replaced) && len(route.Attrs) > 0 && p.protocol != "udp" {
			var port providers.Body
			port.Block("route", route)
			all.Common.Block("port", port, p.name)
		}
		d.impliedMode(shown, i)
		if p.service > 0 && !p.listens(route) {
			d.AddAs(p.path, app.Setting{Feature: app.ServicePort, Value: float64(p.service), Given: p.service})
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
		all = all.Judged(app.Work("Its labels ask for a route, but have no address that a route block can take.",
			app.WriteRoute))
	}
	all.At, all.Given = d.Own.Attrs["labels"].At, addressLabels(shown.Labels)
	d.AddAs("labels", all)
}

// addressLabels returns those that ask for routes.
func addressLabels(all map[string]string) object {
	out := object{}
	for name, value := range all {
		if routeLabel.MatchString(name) {
			out[name] = value
		}
	}
	return out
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
		d.Suspect("labels."+label,
			"Without a rule, Traefik derives a host name from the app's id, and that address ends with the move.",
			app.Advise("Write a port block with a route for the host that Traefik serves."))
	}
}
