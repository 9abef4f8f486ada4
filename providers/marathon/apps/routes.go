package apps

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// labelRoutes writes the labels for Traefik, unless Traefik would serve a route without its restrictions. One
// restricted route is enough: another route of the port may cover its path.
func (w *writer) labelRoutes(index int, p app.Port) {
	given := textLabels(w.Def)
	internal := isInternal(given, index) && w.s.Labels.V["traefik.enable"] != "true"
	restricted := slices.ContainsFunc(p.Routes, func(r app.Route) bool {
		return len(r.Restrictions(given, index, app.Traefik2Labels()...)) > 0
	})
	for n, r := range p.Routes {
		name := p.RouteName(fmt.Sprint(w.Def["id"]), n)
		route := labels(name, index, r)
		if route == nil {
			continue
		}
		check := checkLabels(name, index, p, w.s.Health)
		if internal || restricted {
			w.omitted = slices.AppendSeq(w.omitted, maps.Keys(route))
			w.omitted = slices.AppendSeq(w.omitted, maps.Keys(check))
			continue
		}
		for label, v := range route {
			w.Put("labels", label, v, r.Range)
		}
		for label, v := range check {
			if member(w.Def, "labels")[label] == nil {
				w.Put("labels", label, v, r.Range)
				w.implied = append(w.implied, label)
			}
		}
	}
}

// isInternal reports whether labels keep a port from the public instances of marathon-lb, whose group is external
// by convention. Traefik knows no groups.
func isInternal(labels map[string]string, index int) bool {
	groups := table.Settings{}.ReadLabels(labels, index, 0).Groups
	return len(groups) > 0 && !slices.Contains(groups, "external")
}

// restrictions names the protections in the labels of all ports of a definition.
func restrictions(def object) (out []string) {
	given := textLabels(def)
	ports := len(objects(def["portDefinitions"])) + len(objects(member(def, "container")["portMappings"]))
	for index := range max(1, ports) {
		l := table.Settings{}.ReadLabels(given, index, 0)
		out = append(out, l.Protections()...)
		for _, name := range l.Unknown {
			out = append(out, "the label "+name)
		}
		if isInternal(given, index) {
			out = append(out, "the limit to the groups "+strings.Join(l.Groups, " "))
		}
	}
	return providers.SortedSet(out)
}

// labels are those by which Traefik 2.4 and later finds the route of a port (its manual,
// providers/marathon and routing/providers/marathon). index is the port's among those of the
// app.
func labels(name string, index int, r app.Route) map[string]string {
	if r.Host.V == "" || table.IsWildcard(r.Host.V) {
		return nil
	}
	rule := fmt.Sprintf("Host(`%s`)", r.Host.V)
	if path := r.Path.V; path != "" && path != "/" {
		rule += fmt.Sprintf(" && PathPrefix(`%s`)", path)
	}
	router, service := "traefik.http.routers."+name, "traefik.http.services."+name
	return map[string]string{
		"traefik.enable":                      "true",
		router + ".rule":                      rule,
		router + ".service":                   name,
		service + ".loadbalancer.server.port": fmt.Sprintf("index:%d", index),
	}
}

// checkLabels are the labels by which Traefik checks the tasks behind a route. Without them it uses
// every task that runs, healthy or not.
func checkLabels(name string, index int, p app.Port, h *app.Health) map[string]string {
	if h == nil || !h.HTTP.Set || h.TLS.V || h.Port.V != p.Name && (h.Port.Set || index > 0) {
		return nil
	}
	check := "traefik.http.services." + name + ".loadbalancer.healthcheck."
	out := map[string]string{check + "path": h.HTTP.V}
	out[check+"interval"] = h.Interval.Or(providers.Duration{Duration: 10 * time.Second}).String()
	if h.Timeout.Set {
		out[check+"timeout"] = h.Timeout.V.Duration.String()
	}
	return out
}
