package app

import (
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/proxy/feed"
	"github.com/clusterform/clusterform/providers/proxy/table"
)

// Route is where a proxy offers a port.
type Route struct {
	Range        diag.Range                           `cf:",range"`
	Host         providers.Attr[string]               `cf:"host" doc:"host name, such as web.example.com"`
	Path         providers.Attr[string]               `cf:"path" doc:"path that requests must start with; default: all"`
	Listen       providers.Attr[int]                  `cf:"listen" doc:"a port of its own on the proxy; without host, the proxy passes TCP connections on"`
	RedirectFrom providers.Attr[providers.StringList] `cf:"redirect_from" doc:"host names whose requests are redirected to host"`
	HTTPSOnly    providers.Attr[bool]                 `cf:"https_only" doc:"redirect HTTP to HTTPS"`
	Sticky       providers.Attr[bool]                 `cf:"sticky" doc:"keep each client on one task: by a cookie, or for TCP by its address"`
	Weight       providers.Attr[int]                  `cf:"weight" doc:"lets several apps have the same route: each gets traffic in proportion to its weight"`
	Group        providers.Attr[string]               `cf:"group" doc:"only proxies with this group serve it; default: all"`
}

func (r *Route) check(p Port) (ds diag.List) {
	errorf := func(at diag.Range, summary, detail string, args ...any) {
		ds = append(ds, diag.Errorf(at, summary, detail, args...)...)
	}
	host := func(at diag.Range, name string) {
		if !hostName.MatchString(name) || len(name) > 253 {
			errorf(at, "Invalid host name", "%q isn't a host name. Write one such as web.example.com.", name)
		}
	}
	for _, name := range r.RedirectFrom.V {
		host(r.RedirectFrom.At, name)
	}
	switch {
	case r.Host.Set:
		host(r.Host.At, r.Host.V)
	case !r.Listen.Set || r.Path.Set || r.RedirectFrom.Set || r.HTTPSOnly.Set:
		errorf(r.Range, "Route without a host", "Set host. A route for TCP has listen instead, "+
			"and no path, redirect_from or https_only.")
	case p.Protocol.V == "udp":
		errorf(r.Listen.At, "Route for UDP", "The proxy passes only TCP on. Remove the route, and set a fixed host port.")
	}
	if v := r.Path.V; r.Path.Set && (!routePath.MatchString(v) || !table.Path.MatchString(v) || len(v) > 1000) {
		errorf(r.Path.At, "Invalid path", "path must start with a slash and have no spaces, such as \"/shop\"; "+
			"this is %q.", v)
	}
	if r.Listen.Set && (r.Listen.V < 1 || r.Listen.V > 65535) {
		errorf(r.Listen.At, "Invalid port", "A port is a number from 1 to 65535, not %d.", r.Listen.V)
	}
	if r.Weight.V < 0 || r.Weight.V > 1e6 {
		errorf(r.Weight.At, "Invalid weight", "weight must be from 0 to 1000000.")
	}
	return ds
}

// NeedsFollower reports whether it has a setting that only a proxy block knows.
func (r *Route) NeedsFollower() bool {
	return r.Listen.Set || r.RedirectFrom.Set || r.HTTPSOnly.V || r.Sticky.V || r.Weight.Set
}

// Routed is the route of one port, with a back end for each platform that the app runs on.
type Routed struct {
	table.Route
	Declared  *Route
	App       plan.Addr
	Resources []*plan.Resource // of the back ends
}

// Router is the spec of a resource that serves routes by following their tasks.
type Router interface {
	Serves(platform string, r *Route) bool
}

// Routes returns the routes of all apps among the resources.
func Routes(rs []*plan.Resource) (out []Routed) {
	index := map[[2]string]int{}
	for _, res := range rs {
		s, _ := res.Spec.(Resource)
		for _, e := range s.ports {
			r, key := e.declared, [2]string{string(e.app), e.name}
			if r == nil {
				continue
			}
			if _, seen := index[key]; !seen {
				index[key], out = len(out), append(out, Routed{Route: r.inTable(), Declared: r, App: e.app})
			}
			o := &out[index[key]]
			o.Resources, o.Backends = append(o.Resources, res), append(o.Backends, table.Backend{
				Platform: e.platform, App: s.App.Name(), Port: e.name, Index: e.index, Share: float64(e.share)})
		}
	}
	return out
}

func (r *Route) inTable() table.Route {
	t := table.Route{Listen: r.Listen.V, TCP: !r.Host.Set, HTTPSOnly: r.HTTPSOnly.V, Sticky: r.Sticky.V}
	if r.Host.Set {
		t.Hosts = []string{strings.ToLower(r.Host.V)}
	}
	if r.Path.Or("/") != "/" {
		t.Paths = []string{r.Path.V}
	}
	for _, host := range r.RedirectFrom.V {
		t.Redirects = append(t.Redirects, strings.ToLower(host))
	}
	return t
}

// Labelled returns an app as its platform will show it to a proxy, as far as its labels and port
// blocks tell. The platform is "" for other resources, and for apps without ports.
func Labelled(r *plan.Resource) (platform string, a feed.App) {
	s, _ := r.Spec.(Resource)
	if len(s.ports) == 0 {
		return "", a
	}
	last := s.ports[len(s.ports)-1]
	return last.platform, feed.App{Name: s.App.Name(), Labels: last.labels, Ports: make([]feed.Port, last.index+1)}
}

// ClaimID is the ID in the claim of a back end's app.
func ClaimID(b table.Backend) string { return claimID(b.Platform, b.App) }

// followed reports whether a proxy block serves the route of a port.
func (g routing) followed(e declaredPort) bool {
	return e.declared != nil &&
		slices.ContainsFunc(g.routers, func(r Router) bool { return r.Serves(e.platform, e.declared) })
}

// unfollowed reports a route that no proxy block serves. reached says that another proxy does.
func (g routing) unfollowed(e declaredPort, reached bool) diag.List {
	r, address := e.declared, e.address()
	switch {
	case r == nil || g.followed(e):
		return nil
	case e.inContainer && e.port == 0:
		return diag.Errorf(r.Range, "Route without a host port", "Only a proxy block finds the tasks of an app with "+
			"containers on any port. Set host in this port, or declare a proxy that follows %s.", e.platform)
	case reached && r.NeedsFollower():
		return diag.Warnf(r.Range, "Route is served in part", "The module discovery ignores listen, redirect_from, "+
			"https_only, sticky and weight. Declare a proxy block that follows %s.", e.platform)
	case reached || len(g.routers)+len(g.proxies) == 0 && !r.NeedsFollower(): // another tool may read its labels
		return nil
	case !r.Host.Set:
		address = "the port " + strconv.Itoa(r.Listen.V)
	}
	remedy := "Add " + e.platform + " to platforms of a proxy block"
	if r.Group.Set {
		remedy += " that has " + strconv.Quote(r.Group.V) + " in groups"
	} else if len(g.routers) == 0 && !r.NeedsFollower() {
		remedy = "Add " + string(e.app) + ".routes to routes of the module discovery"
	}
	return diag.Warnf(r.Range, "Route isn't served", "No proxy of this configuration serves %s. %s.", address, remedy)
}
