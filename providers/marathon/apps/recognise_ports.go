package apps

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/definition"
)

// readServing makes port, route and health blocks: the inverse of writer.ports and writer.health.
// Ports and checks that these blocks can't express stay in the definition. have is the whole of it.
func readServing(r *definition.Reader, have object) (notes []string) {
	ports := readPorts(r, have)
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
		route, note := readRoute(member(r.Def, "labels"), fmt.Sprint(have["id"]), i, names[i])
		if route.Host.V != "" {
			var to providers.Body
			to.SetText("host", route.Host.V, r.At)
			to.SetText("path", route.Path.V, r.At)
			b.Block("route", to)
		}
		if note != "" {
			notes = append(notes, note)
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

var (
	routeLabel = regexp.MustCompile(`^(HAPROXY_0_VHOST|traefik\..*\.rule)$`)
	// The rules of Traefik 1 and 2 that a route block can express (its manual, routing/routers).
	rule1 = regexp.MustCompile(`^Host: *([a-zA-Z0-9.-]+)(?: *; *PathPrefix: *(/[^\s,;{]*))?$`)
	rule2 = regexp.MustCompile("^Host\\(`([a-zA-Z0-9.-]+)`\\)(?: *&& *PathPrefix\\(`(/[^\\s`{]*)`\\))?$")
)

// readRoute finds the route of a port in the labels of an app; its host is "" for none. The labels for
// marathon-lb and Traefik 1 stay, because the proxy that runs now reads them.
func readRoute(given object, id string, index int, port string) (route app.Route, note string) {
	label := func(format string, args ...any) string {
		text, _ := given[fmt.Sprintf(format, args...)].(string)
		return strings.TrimSpace(text)
	}
	var m []string
	switch vhost, _, _ := strings.Cut(label("HAPROXY_%d_VHOST", index), ","); {
	case label("traefik.enable") == "false":
	case slices.ContainsFunc(slices.Collect(maps.Keys(given)), ofTraefik2):
		return takeRouter(given, id, index, port)
	case vhost != "" && label("HAPROXY_%d_ENABLED", index) != "false":
		if path := label("HAPROXY_%d_PATH", index); path != "" {
			vhost += ";PathPrefix:" + path
		}
		m = rule1.FindStringSubmatch("Host:" + vhost)
	case label("traefik.port") == "" && cmp.Or(label("traefik.portIndex"), "0") == strconv.Itoa(index):
		m = rule1.FindStringSubmatch(label("traefik.frontend.rule"))
	}
	if m == nil {
		return route, ""
	}
	route.Host.V, route.Path.V = m[1], m[2]
	return route, fmt.Sprintf("The route of the port %s comes from labels for marathon-lb or Traefik 1. Keep them "+
		"while that proxy runs. The next deployment adds the labels of the route block.", port)
}

func ofTraefik2(label string) bool { return strings.HasPrefix(label, "traefik.http.") }

// takeRouter reads a router of Traefik 2, and removes the labels that its route block replaces. A router
// or service with further settings stays in labels: the block would make a second one without them.
func takeRouter(given object, id string, index int, port string) (route app.Route, note string) {
	for _, label := range slices.Sorted(maps.Keys(given)) {
		router, is := strings.CutSuffix(label, ".rule")
		m := rule2.FindStringSubmatch(fmt.Sprint(given[label]))
		if !is || m == nil {
			continue
		}
		route.Host.V, route.Path.V = m[1], m[2]
		ours := labels(id, index, app.Port{Name: port, Route: &route})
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
