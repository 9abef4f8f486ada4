package app

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// onlyAddress matches the labels that only say where a port is served.
var onlyAddress = lazy.Compile(`^HAPROXY_(\d+_)?(GROUP|ENABLED|VHOST|PATH|PORT|MODE)$|` +
	`^traefik\.(enable|portIndex|.*\.rule)$`)

var declareProxy = Advise("Declare a proxy block that follows both platforms, and has the groups of the routes.")

// LabelFindings says what becomes of each route, each label for a proxy, and each service port of a translated block
// when the app leaves its platform. routers are the declared proxies.
func (d *Declaration) LabelFindings(whole providers.Body, routers []Router) (out []Finding) {
	s := new(Spec)
	if providers.Decode(whole, s).HasErrors() {
		return nil // translate reports it
	}
	ports := s.declaredPorts("", "", "", 0, s.Labels.V)
	for _, e := range ports {
		if e.ordinal > 0 {
			continue
		}
		// say adds a finding at the first of some labels.
		say := func(what string, labels []string, row Equal) {
			at := whole.Range
			if len(labels) > 0 {
				at = cmp.Or(s.Labels.Item(labels[0]), at)
			}
			setting := Setting{Name: fmt.Sprintf("%s of port %q", what, e.name), At: at, General: row.General}
			out = append(out, Finding{Setting: setting.Judged(row)})
		}
		differs := func(labels []string, format string, a Advice) {
			if len(labels) > 0 {
				says := fmt.Sprintf(format, strings.Join(labels, ", "))
				say("labels", labels, Equal{Fit: Differs, Says: says, Advice: a})
			}
		}
		l, served := e.readBy(d.Address, routers)
		if err := l.Refusal(); err != nil {
			says := fmt.Sprintf("The port gets no route: %v.", err)
			say("labels", slices.Concat(l.Unknown, l.Used), Work(says, refusalAdvice(l)))
			continue
		}
		differs(l.Ignored, "A proxy block ignores %s.", Advice{})
		differs(l.Unmovable, "After a move, a proxy block ignores %s.", Advice{})
		switch {
		case served || l.DisabledBy != "" || e.declared == nil:
		case len(routers) > 0:
			say("route", l.Used, Equal{Fit: Differs, Says: "No declared proxy serves it.", Advice: declareProxy})
		default:
			say("route", nil, Equal{Fit: Differs, General: true, Advice: declareProxy,
				Says: "Only a proxy block shifts the traffic of routes."})
			differs(providers.Filter(l.Used, func(name string) bool { return !onlyAddress.MatchString(name) }),
				"Only a proxy block applies %s on every platform.", declareProxy)
		}
		if !l.AsksForRoute() || l.DisabledBy != "" {
			continue
		}
		declared := addressesOf(providers.Filter(ports, func(o declaredPort) bool { return o.index == e.index }))
		lacking := slices.DeleteFunc(l.Addresses(), func(a string) bool { return slices.Contains(declared, a) })
		if len(lacking) > 0 {
			says := fmt.Sprintf("Only labels have %s, and labels can't share traffic between platforms.",
				strings.Join(lacking, ", "))
			say("addresses", l.Used, Work(says, WriteRoute))
		}
		listens := slices.ContainsFunc(declared, func(address string) bool { return address[0] == ':' })
		if !listens && l.Listen == 0 {
			say("service port", nil, Equal{Fit: Differs, General: true,
				Says:   "A service port that Marathon has chosen closes with the move. The plan shows its number.",
				Advice: Advise("If clients use such a port, set listen in the route block.")})
		}
	}
	return out
}

// WriteRoute is the advice for labels with addresses that no route block has.
var WriteRoute = Advise("Write a port block with a route for each address in the labels. For a service port, set " +
	"listen to its number.")

func refusalAdvice(l table.Labels) Advice {
	if len(l.Unknown) == 0 {
		return Advise("Correct the label for the proxy.")
	}
	return Advise("Write what %s restricts in a route block. Then remove the label, or name it in ignore_labels of "+
		"the proxy.", strings.Join(l.Unknown, ", "))
}

// readBy reads the labels of a port as the proxies do that serve it on a platform. One that refuses them decides.
func (e declaredPort) readBy(platform string, routers []Router) (l table.Labels, served bool) {
	l = e.read()
	for _, r := range routers {
		if !r.Serves(platform, cmp.Or(e.declared, &Route{})) || r.Excludes(e.labels, e.index) != nil {
			continue
		}
		if l, served = r.ReadLabels(e.labels, e.index), true; l.Refusal() != nil {
			break
		}
	}
	return l, served
}
