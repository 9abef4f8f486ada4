package services

import (
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/swarm"
)

// labelProxy is a proxy other than Traefik that takes its routes from the labels of services.
type labelProxy struct {
	name string
	// route matches the labels that ask for a route. protection matches those that may restrict it, and its group is
	// the kind of protection.
	route, protection *lazy.Regexp
}

var labelProxies = []labelProxy{
	{"Caddy", lazy.Compile(`^caddy(_\d+)?(\.address)?$`),
		lazy.Compile(`^caddy(?:_\d+)?\..*?(auth|remote_ip|client_ip|import)`)},
	{"Docker Flow Proxy", lazy.Compile(`^com\.df\.(servicePath|serviceDomain|port)`),
		lazy.Compile(`^com\.df\.(users|verifyClientSsl|allowedMethods|deniedMethods)(?:Secret)?(?:\.\d+)?$`)},
}

// read returns whether the proxy serves a spec, and the labels that restrict access, by kind.
func (p labelProxy) read(spec object) (served bool, protections map[string][]string) {
	protections = map[string][]string{}
	for _, path := range []string{container + "Labels", "Labels"} {
		for name, value := range as[map[string]string](get(spec, path)) {
			served = served || p.route.MatchString(name)
			if m := p.protection.FindStringSubmatch(name); m != nil && value != "false" {
				protections[m[1]] = append(protections[m[1]], name)
			}
		}
	}
	return served, protections
}

var labelProtectionLost = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "An app loses its last label of a kind that may restrict access in caddy-docker-proxy (logins, addresses, " +
		"`import`) or Docker Flow Proxy (users, client certificates, methods).",
	Unchecked: "the values of these labels, and the labels and variables of other proxies"}

// lostProtections returns the effects of these proxies serving a spec in place of another.
func (a App) lostProtections(old, want object) (effects []plan.Effect) {
	for _, p := range labelProxies {
		_, before := p.read(old)
		served, after := p.read(want)
		if lost := labelsBeyond(before, after); served && lost != "" {
			effects = append(effects, labelProtectionLost.On("the routes of "+p.name+" to "+a.name,
				"they lose "+lost+", which may restrict access",
				"Keep these labels, or remove all labels for that proxy."))
		}
	}
	return effects
}

// labelsBeyond lists the labels of the kinds of protection that others lacks.
func labelsBeyond(protections, others map[string][]string) string {
	var names []string
	for kind, labels := range protections {
		if others[kind] == nil {
			names = append(names, labels...)
		}
	}
	return strings.Join(providers.SortedSet(names), ", ")
}

// traefikProtection matches the labels of Traefik that ask for a login or limit the clients, or may do so.
var traefikProtection = lazy.Compile(`\.middlewares$|auth|whitelist|allowlist`)

// refuseOpenRoutes reports the route blocks that would bypass the protections of these proxies. Our own proxy reads the
// labels of services for Traefik, but not those of containers.
func (w *writer) refuseOpenRoutes() {
	for _, p := range labelProxies {
		_, protections := p.read(w.out)
		delete(protections, "import") // most snippets restrict nothing
		w.refuseRoutesWithout(p.name, labelsBeyond(protections, nil))
	}
	labels := swarm.TraefikLabels(nil, as[map[string]string](get(w.out, container+"Labels")))
	names := providers.Filter(slices.Sorted(maps.Keys(labels)), traefikProtection.MatchString)
	w.refuseRoutesWithout("Traefik", strings.Join(names, ", "))
}

func (w *writer) refuseRoutesWithout(proxy, labels string) {
	for _, port := range w.s.Ports {
		for _, r := range port.Routes {
			if labels != "" && r.Login == nil && !r.Networks.Set {
				w.errorf(r.Range, "Route would be unprotected", "Only %s enforces %s. Give the route a login "+
					`block or networks. To admit everybody, set networks = ["0.0.0.0/0", "::/0"].`, proxy, labels)
			}
		}
	}
}
