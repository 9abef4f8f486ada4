package apps

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// labelRoute writes the labels for Traefik, unless Traefik would serve the route without its restrictions.
func (w *writer) labelRoute(index int, p app.Port) {
	if p.Route == nil {
		return
	}
	id := fmt.Sprint(w.Def["id"])
	route := labels(id, index, p)
	check := checkLabels(id, index, p, w.s.Health)
	if len(p.Route.Restrictions(textLabels(w.Def), index, app.Traefik2Labels()...)) > 0 {
		w.omitted = slices.AppendSeq(w.omitted, maps.Keys(route))
		w.omitted = slices.AppendSeq(w.omitted, maps.Keys(check))
		return
	}
	for name, v := range route {
		w.Put("labels", name, v, p.Route.Range)
	}
	for name, v := range check {
		if member(w.Def, "labels")[name] == nil {
			w.Put("labels", name, v, p.Route.Range)
			w.implied = append(w.implied, name)
		}
	}
}

// labels are those by which Traefik 2.4 and later finds the route of a port (its manual,
// providers/marathon and routing/providers/marathon). index is the port's among those of the
// app.
func labels(id string, index int, p app.Port) map[string]string {
	if p.Route == nil || p.Route.Host.V == "" {
		return nil
	}
	name := app.RouteName(id, p.Name)
	rule := fmt.Sprintf("Host(`%s`)", p.Route.Host.V)
	if path := p.Route.Path.V; path != "" && path != "/" {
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
func checkLabels(id string, index int, p app.Port, h *app.Health) map[string]string {
	if p.Route == nil || p.Route.Host.V == "" ||
		h == nil || !h.HTTP.Set || h.Port.V != p.Name && (h.Port.Set || index > 0) {
		return nil
	}
	check := "traefik.http.services." + app.RouteName(id, p.Name) + ".loadbalancer.healthcheck."
	out := map[string]string{check + "path": h.HTTP.V}
	out[check+"interval"] = h.Interval.Or(providers.Duration{Duration: 10 * time.Second}).String()
	if h.Timeout.Set {
		out[check+"timeout"] = h.Timeout.V.Duration.String()
	}
	return out
}
