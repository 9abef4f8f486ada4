package apps

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// readServing makes port, route and health blocks: the inverse of writer.ports and writer.health.
// Ports and checks that these blocks can't express stay in the definition. have is the whole of it.
func readServing(r *definition.Reader, have object) (notes []string) {
	ports := readPorts(r, have)
	shown := shownToProxies(have)
	if ports == nil {
		numberRoutedPorts(r.Def, have)
	}
	notes = labelNotes(shown, len(ports))
	var names []string
	for i, p := range ports {
		name, _ := p["name"].(string)
		names = append(names, cmp.Or(name, unnamedPort(i)))
		var b providers.Body
		for field, argument := range portArguments {
			if p[field] != nil {
				b.Set(argument, definition.ToCty(p[field]), r.At)
			}
		}
		route, note := readRoute(r, shown, i, names[i], table.Settings{})
		if len(route.Attrs) > 0 && p["protocol"] != "udp" {
			b.Block("route", route)
			if note != "" {
				notes = append(notes, note)
			}
		}
		r.Body.Block("port", b, names[i])
	}
	readHealth(r, names)
	return notes
}

// portArguments maps the fields of ports to the arguments of their block.
var portArguments = map[string]string{
	"containerPort": "container", "hostPort": "host", "port": "host", "protocol": "protocol",
}

// readPorts takes the ports out of the definition, if blocks can express all of them.
func readPorts(r *definition.Reader, have object) []object {
	host := hostNetwork(have)
	in, field := r.Def, "portDefinitions"
	if !host {
		in, field = member(r.Def, "container"), "portMappings"
	}
	ports := objects(in[field])
	routed := slices.ContainsFunc(slices.Collect(maps.Keys(member(have, "labels"))), routeLabel.MatchString)
	if host && in[field] == nil && routed {
		ports = []object{{"name": "default"}} // its route needs a block
	}
	_, image := r.Body.Attrs["image"]
	unfit := func(p object) bool {
		for field, v := range p {
			if portArguments[field] == "" && field != "name" || v == 0.0 || strings.Contains(fmt.Sprint(v), ",") {
				return true
			}
		}
		return !host && (p["containerPort"] == nil || !image) ||
			host && (p["port"] != nil) != (in["requirePorts"] == true)
	}
	if len(ports) == 0 || slices.ContainsFunc(ports, unfit) {
		return nil
	}
	delete(in, field)
	delete(in, "requirePorts")
	if reflect.DeepEqual(r.Def["networks"], []any{object{"mode": "container/bridge"}}) {
		delete(r.Def, "networks")
	}
	return ports
}

var routeLabel = lazy.Compile(`^(HAPROXY_(GROUP|0_GROUP|0_VHOST)|traefik\..*\.rule)$`)

func readLabels(a feed.App, index int) table.Labels { return readLabelsBy(table.Settings{}, a, index) }

func readLabelsBy(s table.Settings, a feed.App, index int) table.Labels {
	service := 0
	if index < len(a.Ports) {
		service = a.Ports[index].Service
	}
	return s.ReadLabels(a.Labels, index, service)
}

// labelNotes names the labels and addresses that no route block has. blocks counts the port blocks.
func labelNotes(a feed.App, blocks int) (notes []string) {
	for i := range a.Ports {
		l := readLabels(a, i)
		switch err := l.Refusal(); {
		case l.DisabledBy != "":
		case err != nil:
			notes = append(notes, fmt.Sprintf("A proxy block doesn't serve the port with the index %d: %v.", i, err))
		case l.AsksForRoute() && len(l.Addresses()) > 0 && (i >= blocks || len(l.Paths) > 1):
			notes = append(notes, fmt.Sprintf("A proxy block serves %s from the labels. No route block has all "+
				"of these addresses, so they may close when the app moves.", strings.Join(l.Addresses(), ", ")))
		}
		if slices.Contains(l.Unmovable, table.PairLabel) {
			notes = append(notes, "A route block ignores "+table.PairLabel+". To share its address, set weight.")
		}
		if l.AsksForRoute() && onSharedPort(l) {
			notes = append(notes, fmt.Sprintf("On its own port %d, a proxy block sends this app only the requests "+
				"for its host names.", l.Listen))
		}
		if len(l.Ignored) > 0 {
			notes = append(notes, fmt.Sprintf("A proxy block ignores the labels %q.", l.Ignored))
		}
	}
	return slices.Compact(notes)
}

// readRoute returns the route block with the addresses in the labels of a port, empty for none. The labels
// for marathon-lb and Traefik 1 stay: the proxy that runs now reads them, and they limit the block.
func readRoute(r *definition.Reader, a feed.App, index int, port string,
	by table.Settings) (b providers.Body, note string) {
	l := readLabelsBy(by, a, index)
	given := member(r.Def, "labels")
	label := func(name string) string { return strings.TrimSpace(a.Labels[name]) }
	note = fmt.Sprintf("The route of the port %s comes from labels for marathon-lb or Traefik 1. Keep them: "+
		"their groups, logins, networks and other settings also apply to the route block.", port)
	var route app.Route
	switch {
	case l.DisabledBy != "":
		return b, ""
	case label("traefik.enable") == "false": // a host in the block would switch Traefik on
	case slices.ContainsFunc(slices.Collect(maps.Keys(given)), ofTraefik2):
		route, note = takeRouter(given, a.Name, index, port)
	case l.Refusal() != nil:
	case len(l.Hosts) > 0:
		if len(l.Paths) <= 1 && !l.TCP && app.IsAddress(l.Hosts, l.Prefixes()[0]) {
			route.Host.V = l.Hosts[0]
			route.Path.V = strings.Join(l.Paths, "")
			route.Aliases.V = providers.Filter(providers.SortedSet(l.Hosts), func(h string) bool {
				return h != route.Host.V
			})
		}
	case label("traefik.port") == "" && cmp.Or(label("traefik.portIndex"), "0") == strconv.Itoa(index):
		if m := table.TraefikRule1.FindStringSubmatch(label("traefik.frontend.rule")); m != nil {
			route.Host.V, route.Path.V = m[1], m[2]
		}
	}
	b.SetText("host", route.Host.V, r.At)
	b.SetText("path", route.Path.V, r.At)
	if len(route.Aliases.V) > 0 {
		b.Set("aliases", cty.ListVal(providers.Map(route.Aliases.V, cty.StringVal)), r.At)
	}
	if l.AsksForRoute() && l.Listen > 0 && !onSharedPort(l) {
		b.Set("listen", cty.NumberIntVal(int64(l.Listen)), r.At)
		if l.Login != nil {
			b.Set("listen_without_login", cty.True, r.At)
		}
	}
	return b, note
}

// onSharedPort reports whether virtual hosts ask for a port on which a proxy serves all of them by default. No
// route can have that port for itself.
func onSharedPort(l table.Labels) bool {
	return len(l.Hosts) > 0 && (l.Listen == 80 || l.Listen == 443)
}

func ofTraefik2(label string) bool { return strings.HasPrefix(label, "traefik.http.") }

// takeRouter reads a router of Traefik 2, and removes the labels that its route block replaces. A router
// or service with further settings stays in labels: the block would make a second one without them.
func takeRouter(given object, id string, index int, port string) (route app.Route, note string) {
	for _, label := range slices.Sorted(maps.Keys(given)) {
		router, is := strings.CutSuffix(label, ".rule")
		m := table.TraefikRule2.FindStringSubmatch(fmt.Sprint(given[label]))
		if !is || m == nil || strings.Contains(m[2], "{") {
			continue
		}
		route.Host.V, route.Path.V = m[1], m[2]
		ours := labels(app.Port{Name: port}.RouteName(id, 0), index, route)
		if !slices.ContainsFunc(slices.Collect(maps.Keys(ours)), func(l string) bool { return given[l] != ours[l] }) {
			maps.DeleteFunc(given, func(l string, _ any) bool { return ours[l] != "" && ofTraefik2(l) })
			if !slices.ContainsFunc(slices.Collect(maps.Keys(given)), ofTraefik2) {
				delete(given, "traefik.enable")
			}
			return route, ""
		}
		to, plain := "index:0", true
		for l, v := range given {
			if strings.HasSuffix(l, ".loadbalancer.server.port") {
				to = fmt.Sprint(v)
			} else if ofTraefik2(l) && l != label && l != router+".service" {
				plain = false
			}
		}
		if plain && (to == "name:"+port || to == "index:"+strconv.Itoa(index)) {
			maps.DeleteFunc(given, func(l string, _ any) bool { return ofTraefik2(l) || l == "traefik.enable" })
			return route, fmt.Sprintf("The next deployment renames Traefik's router for the port %s.", port)
		}
	}
	return app.Route{}, ""
}

// healthTimes maps the fields of a check to the arguments of its block that are durations.
var healthTimes = map[string]string{
	"intervalSeconds": "interval", "timeoutSeconds": "timeout", "gracePeriodSeconds": "grace",
}

// readHealth takes the only health check out of the definition, if agents run it. Those that Marathon
// runs itself (HTTP, TCP) have no block.
func readHealth(r *definition.Reader, ports []string) {
	checks := objects(r.Def["healthChecks"])
	if len(checks) != 1 {
		return
	}
	var b providers.Body
	h := copied(checks[0])
	switch take(h, "protocol") {
	case "MESOS_HTTP":
		b.SetText("http", fmt.Sprint(cmp.Or(take(h, "path"), "/")), r.At)
	case "COMMAND":
		b.SetText("command", fmt.Sprint(member(h, "command")["value"]), r.At)
		delete(h, "command")
	case "MESOS_TCP":
	default:
		return
	}
	if index := int(number(h["portIndex"], 0)); index > 0 && index < len(ports) {
		b.SetText("port", ports[index], r.At)
		delete(h, "portIndex")
	}
	for field, argument := range healthTimes {
		if seconds := number(h[field], 0); seconds > 0 {
			b.SetText(argument, fmt.Sprintf("%.0fs", seconds), r.At)
			delete(h, field)
		}
	}
	if n := take(h, "maxConsecutiveFailures"); n != nil {
		b.Set("failures", definition.ToCty(n), r.At)
	}
	if path, set := b.Attrs["http"]; len(h) == 0 && (!set || strings.HasPrefix(path.Value.AsString(), "/")) {
		delete(r.Def, "healthChecks")
		r.Body.Block("health", b)
	}
}
