package app

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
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
	d := Deployed{Platform: PlatformOf(r.ID), App: feed.App{Name: r.App.Name()}, OwnAddresses: r.ownAddresses}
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
		deltas[i].Hidden = d.Hidden || providers.HoldsLogin(text, text)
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

// LabelFindings says what becomes of each label for a proxy, and of each service port, when an app moves.
func LabelFindings(whole providers.Body) (out []Finding) {
	s := new(Spec)
	if providers.Decode(whole, s).HasErrors() {
		return nil // translate reports it
	}
	ports := s.declaredPorts("", "", "", 0, s.Labels.V)
	for _, e := range ports {
		if e.ordinal > 0 {
			continue
		}
		say := func(fit Fit, what, format string, args ...any) {
			setting := Setting{Name: fmt.Sprintf("%s of port %q", what, e.name), At: cmp.Or(s.Labels.At, whole.Range)}
			setting.Fit, setting.Says = fit, fmt.Sprintf(format, args...)
			out = append(out, Finding{Setting: setting})
		}
		l := e.read()
		if err := l.Refusal(); err != nil {
			say(Impossible, "labels", "The port gets no route: %v. Write the restriction in the route block, and "+
				"remove the labels or name them in ignore_labels of the proxy.", err)
		}
		if len(l.Ignored) > 0 {
			say(Differs, "labels", "A proxy block ignores %s.", strings.Join(l.Ignored, ", "))
		}
		if len(l.Unmovable) > 0 {
			say(Differs, "labels", "After a move, a proxy block ignores %s.", strings.Join(l.Unmovable, ", "))
		}
		if len(l.Used) > 0 {
			say(Differs, "labels", "A proxy block applies %s to the route block on every platform; other proxies "+
				"don't. Keep these labels.", strings.Join(l.Used, ", "))
		}
		if !l.AsksForRoute() || l.DisabledBy != "" {
			continue
		}
		own := providers.Filter(ports, func(o declaredPort) bool { return o.index == e.index })
		declared := addressesOf(own)
		lacking := slices.DeleteFunc(l.Addresses(), func(a string) bool { return slices.Contains(declared, a) })
		if len(lacking) > 0 {
			say(Impossible, "addresses", "Only labels have %s, and labels can't share traffic between platforms. "+
				"Set host, aliases, path and listen in the route block.", strings.Join(lacking, ", "))
		}
		listens := slices.ContainsFunc(declared, func(address string) bool { return address[0] == ':' })
		if !listens && l.Listen == 0 {
			say(Differs, "service port", "It closes when the app leaves Marathon. To keep it, set listen in the "+
				"route block. The plan of the move shows its number.")
		}
	}
	return out
}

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
var addressLabel = regexp.MustCompile(`^HAPROXY_(\d+_)?(GROUP|ENABLED|VHOST|PATH|PORT|MODE)$|^traefik\.`)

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
