package app

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// The labels for marathon-lb and Traefik limit the route blocks of their app, on every platform.
// Package onhost/wire/table reads them.

// Deployed is an app on a platform, as a proxy sees it.
type Deployed struct {
	Platform string
	feed.App
	// OwnAddresses are those that its platform serves itself, in the form of table.Route.Addresses.
	OwnAddresses []string
}

// ID is that of its claim.
func (d Deployed) ID() string { return claimID(d.Platform, d.Name) }

// DeployedBy returns the app that a declared spec deploys. ok is false for specs of other things.
func DeployedBy(s plan.Spec) (d Deployed, ok bool) {
	if r, isApp := s.(Resource); isApp {
		return r.deployed(), true
	}
	return d, false
}

func (r Resource) deployed() Deployed {
	d := Deployed{Platform: PlatformOf(r.ID), Name: r.App.Name(), OwnAddresses: r.ownAddresses}
	if l, shows := r.App.(Labeller); shows {
		d.App = l.Shown()
	}
	return d
}

// addressesOf returns the addresses in the route blocks of ports.
func addressesOf(ports []declaredPort) (out []string) {
	for _, p := range ports {
		if p.declared != nil {
			out = append(out, p.declared.inTable().Addresses()...)
		}
	}
	return out
}

// hideLogins keeps labels with logins out of plans, also where a delta has several labels as its value.
func hideLogins(deltas []plan.Delta) []plan.Delta {
	deltas = slices.Clone(deltas)
	for i, d := range deltas {
		text := d.Field + " " + d.Before + " " + d.After
		deltas[i].Secrecy = max(d.Secrecy, plan.Hidden.If(providers.HoldsLogin(text, text)))
	}
	return deltas
}

// labelsOf includes the labels from the platform's own block.
func (s *Spec) labelsOf(a App) map[string]string {
	if l, shows := a.(Labeller); shows {
		return l.Shown().Labels
	}
	return s.Labels.V
}

// Restrictions names what limits access to a route, in its block or in the labels of the port with this
// index. Only a proxy block enforces that. Labels that match a pattern of except don't count.
func (r *Route) Restrictions(labels map[string]string, index int, except ...string) []string {
	l := table.Settings{IgnoreLabels: except}.ReadLabels(labels, index, 0)
	own := r.inTable()
	own.HTTPSOnly = false // NeedsFollower reports it
	out := slices.Concat(own.Protections(), l.Protections())
	for _, name := range append(l.Unknown, l.DisabledBy) {
		if name != "" {
			out = append(out, "the label "+name)
		}
	}
	return providers.SortedSet(out)
}

// Traefik2Labels are patterns for the labels that Traefik 2 enforces itself.
func Traefik2Labels() []string { return []string{"traefik.http.*", "traefik.tcp.*", "traefik.udp.*"} }

// RefuseRestricted reports the routes that a server other than a proxy block would leave unprotected.
func (s *Spec) RefuseRestricted(server string) (ds diag.List) {
	for _, e := range s.declaredPorts("", "", "", 0, s.Labels.V) {
		ds = append(ds, e.unprotectedBy(server)...)
	}
	return ds
}

func (e declaredPort) unprotectedBy(server string, except ...string) diag.List {
	if e.declared == nil {
		return nil
	}
	if lost := e.declared.Restrictions(e.labels, e.index, except...); len(lost) > 0 {
		return diag.Errorf(e.declared.Range, "Route would be unprotected", "%s would serve %s to everybody, although "+
			"it is restricted by %s. Serve the route with a proxy block instead, or remove the restriction.",
			server, e.address(), strings.Join(lost, ", "))
	}
	var ds diag.List
	if groups := e.read().Groups; groups != nil {
		ds = diag.Warnf(e.declared.Range, "Group of a route is ignored", "%s serves %s, although its labels are "+
			"for the groups %q. If that is wrong, serve the route with a proxy block. Otherwise remove the label.",
			server, e.address(), groups)
	}
	return append(ds, e.ignoredBy(server)...)
}

func (e declaredPort) read() table.Labels { return table.Settings{}.ReadLabels(e.labels, e.index, 0) }

// Unexported returns why a server that knows only host and path must not serve the route of a port; "" if it may.
func (s *Spec) Unexported(port string) string {
	for _, e := range s.declaredPorts("", "", "", 0, s.Labels.V) {
		if e.name != port || e.declared == nil {
			continue
		}
		lost := e.declared.Restrictions(e.labels, e.index)
		if groups := e.read().Groups; groups != nil && !slices.Contains(groups, "external") {
			lost = append(lost, "the groups "+strings.Join(groups, " "))
		}
		if len(lost) > 0 {
			return "it is restricted by " + strings.Join(lost, ", ")
		}
	}
	return ""
}

// addressLabel matches the labels that only say where a port is served.
var addressLabel = lazy.Compile(`^HAPROXY_(\d+_)?(GROUP|ENABLED|VHOST|PATH|PORT|MODE)$|^traefik\.`)

// WarnOfLabels names the labels of a port that have no effect on a server that knows only host and path.
func (s *Spec) WarnOfLabels(port, server string) diag.List {
	for _, e := range s.declaredPorts("", "", "", 0, s.Labels.V) {
		if e.name == port && e.declared != nil {
			return e.ignoredBy(server)
		}
	}
	return nil
}

func (e declaredPort) ignoredBy(server string) diag.List {
	l := e.read()
	lost := slices.DeleteFunc(slices.Concat(l.Used, l.Unmovable), func(name string) bool {
		return addressLabel.MatchString(name) || e.labels[name] == "false"
	})
	if len(lost) == 0 {
		return nil
	}
	return diag.Warnf(e.declared.Range, "Labels of a route are ignored", "%s serves %s without the effect of %s. "+
		"Configure it to do the same, or serve the route with a proxy block.",
		server, e.address(), strings.Join(lost, ", "))
}
