package app

import (
	"crypto/x509"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// Route is where a proxy offers a port.
type Route struct {
	Range        diag.Range                           `cf:",range"`
	Host         providers.Attr[string]               `cf:"host" doc:"host name, such as web.example.com, or *.example.com for direct subdomains that no other route matches"`
	Path         providers.Attr[string]               `cf:"path" doc:"path that requests must start with; default: all"`
	Listen       providers.Attr[int]                  `cf:"listen" doc:"dedicated port on the proxy; without host, the proxy forwards TCP connections"`
	RedirectFrom providers.Attr[providers.StringList] `cf:"redirect_from" doc:"host names whose requests are redirected to host"`
	HTTPSOnly    providers.Attr[bool]                 `cf:"https_only" doc:"redirect HTTP to HTTPS"`
	Sticky       providers.Attr[bool]                 `cf:"sticky" doc:"keep each client on one task: by a cookie, or for TCP by its address"`
	Weight       providers.Attr[int]                  `cf:"weight" doc:"lets several apps share a route: each app gets traffic in proportion to its weight"`
	Group        providers.Attr[string]               `cf:"group" doc:"only proxies with this group serve the route; default: all"`

	Aliases     providers.Attr[providers.StringList] `cf:"aliases" doc:"additional host names that are served like host"`
	StripPrefix providers.Attr[string]               `cf:"strip_prefix" doc:"prefix to remove from request paths before forwarding"`
	HSTS        providers.Attr[bool]                 `cf:"hsts" doc:"tell browsers to use only HTTPS for six months"`
	Networks    providers.Attr[providers.StringList] `cf:"networks" doc:"IP addresses and networks of the clients that may use the route; default: all"`
	OpenPort    providers.Attr[bool]                 `cf:"listen_without_login" doc:"don't require basic auth on the listen port, as on a service port of marathon-lb"`
	Repeat      providers.Attr[bool]                 `cf:"repeat" doc:"retry a GET, HEAD or OPTIONS request on up to five other tasks if a task closes the connection without a response; default: true"`
	Timeout     providers.Attr[providers.Duration]   `cf:"timeout" doc:"idle timeout for a task during a request or on a connection; default: the proxy's timeout for requests, and 1h for TCP and WebSockets"`
	TaskTLS     *TaskTLS                             `cf:"task_tls,block" doc:"connect to the tasks with TLS, and verify their certificates"`
	Login       *Login                               `cf:"login,block" doc:"basic auth for the route's hosts and path, also where other routes serve longer paths"`
}

// Login is the user who may use a route.
type Login struct {
	User  providers.Attr[string]      `cf:"user,required" doc:"name of the user"`
	Hash  providers.Attr[secret.Text] `cf:"password_hash,required" doc:"hash of the password, as openssl passwd -6 prints it"`
	Realm providers.Attr[string]      `cf:"realm" doc:"realm that browsers show; default: the host"`
}

// TaskTLS says which certificates the tasks of a route have.
type TaskTLS struct {
	CA   providers.Attr[string] `cf:"ca,required" doc:"CA certificates (PEM) that sign the tasks' certificates"`
	Name providers.Attr[string] `cf:"server_name,required" doc:"host name in the tasks' certificates"`
}

func (t *TaskTLS) check() (ds diag.List) {
	if !x509.NewCertPool().AppendCertsFromPEM([]byte(t.CA.V)) || strings.Contains(t.CA.V, "PRIVATE KEY") {
		ds = diag.Errorf(t.CA.At, "Invalid CA", "ca must be PEM text with certificates, and without a private key.")
	}
	if !hostName.MatchString(t.Name.V) || len(t.Name.V) > 253 {
		ds = append(ds, diag.Errorf(t.Name.At, "Invalid host name",
			"%q isn't a host name. Write one such as web.internal.", t.Name.V)...)
	}
	return ds
}

func (l *Login) check() (ds diag.List) {
	for _, a := range []providers.Attr[string]{l.User, l.Realm} {
		invalid := strings.ContainsFunc(a.V, func(c rune) bool { return c == ':' || unicode.IsControl(c) })
		if a.Set && (invalid || a.V == "" || len(a.V) > 255) {
			ds = append(ds, diag.Errorf(a.At, "Invalid name in a login",
				"Use 1 to 255 characters, without colons or control characters.")...)
		}
	}
	if hash := l.Hash.V.Reveal(); !table.Hash.MatchString(hash) || hash[0] != '$' || len(hash) > 255 {
		// The position of the hash would show it, and it may be a password.
		ds = append(ds, diag.Errorf(l.User.At, "Invalid password hash", "password_hash of this user must be a hash "+
			"of crypt(3); HAProxy doesn't support $apr1$. Make one with: openssl passwd -6")...)
	}
	return ds
}

func (r *Route) check(p Port) (ds diag.List) {
	errorf := func(at diag.Range, summary, detail string, args ...any) {
		ds = append(ds, diag.Errorf(at, summary, detail, args...)...)
	}
	host := func(at diag.Range, name string) {
		if !hostName.MatchString(strings.TrimPrefix(name, "*.")) || len(name) > 253 {
			errorf(at, "Invalid host name", "%q isn't a host name. Write one such as web.example.com.", name)
		}
	}
	for _, name := range r.RedirectFrom.V {
		host(r.RedirectFrom.At, name)
	}
	for _, name := range r.Aliases.V {
		host(r.Aliases.At, name)
	}
	for _, network := range r.Networks.V {
		if !table.Network(network).IsValid() {
			errorf(r.Networks.At, "Invalid network", "%q isn't an IP address or a network such as 10.0.0.0/8.", network)
		}
	}
	if r.Networks.Set && len(r.Networks.V) == 0 {
		errorf(r.Networks.At, "No networks", "Name at least one network, or remove networks to admit all clients.")
	}
	if r.OpenPort.V && !r.Listen.Set {
		errorf(r.OpenPort.At, "Route without listen", "Set listen, or remove listen_without_login.")
	}
	if r.Login != nil {
		ds = append(ds, r.Login.check()...)
	}
	if r.TaskTLS != nil {
		ds = append(ds, r.TaskTLS.check()...)
	}
	if t := r.Timeout.V.Duration; r.Timeout.Set && (t < time.Second || t > 24*time.Hour) {
		errorf(r.Timeout.At, "Invalid time", "The time must be from 1s to 24h.")
	}
	if r.RedirectFrom.Set && table.IsWildcard(r.Host.V) {
		errorf(r.RedirectFrom.At, "Redirect to a wildcard", "Set host to one name, and put the wildcard into aliases.")
	}
	switch {
	case r.Host.Set:
		host(r.Host.At, r.Host.V)
		if p.Protocol.V == "udp" {
			ds = append(ds, diag.Warnf(p.Protocol.At, "Route for UDP", "Proxies connect by TCP, so the route of this "+
				"port doesn't answer. Remove protocol or the route.")...)
		}
	case !r.Listen.Set || r.Path.Set || r.RedirectFrom.Set || r.HTTPSOnly.Set,
		r.Aliases.Set || r.StripPrefix.Set || r.HSTS.Set || r.Login != nil:
		errorf(r.Range, "Route without a host", "Set host. A route for TCP has listen instead, "+
			"and no path, aliases, redirect_from, https_only, hsts, strip_prefix or login.")
	case p.Protocol.V == "udp":
		errorf(r.Listen.At, "Route for UDP", "The proxy passes only TCP on. Remove the route, and set a fixed host port.")
	}
	for _, a := range []providers.Attr[string]{r.Path, r.StripPrefix} {
		if a.Set && (!routePath.MatchString(a.V) || !table.Path.MatchString(a.V) || len(a.V) > 1000) {
			errorf(a.At, "Invalid path", "A path must start with a slash and have no spaces, such as \"/shop\"; "+
				"this is %q.", a.V)
		}
	}
	if r.Listen.Set && (r.Listen.V < 1 || r.Listen.V > 65535) {
		errorf(r.Listen.At, "Invalid port", "A port is a number from 1 to 65535, not %d.", r.Listen.V)
	}
	if r.Weight.V < 0 || r.Weight.V > 1e6 {
		errorf(r.Weight.At, "Invalid weight", "weight must be from 0 to 1000000.")
	}
	return ds
}

// checkPatterns warns of paths that are written as globs or regular expressions.
func (r *Route) checkPatterns() (ds diag.List) {
	for _, a := range []providers.Attr[string]{r.Path, r.StripPrefix} {
		if at := strings.IndexAny(a.V, "*?{["); at >= 0 {
			ds = append(ds, diag.Warnf(a.At, "Pattern in a path", "The proxy compares the start of each path with %q "+
				"literally. It doesn't route or protect the paths that this pattern stands for. Write a prefix, "+
				"such as %q.", a.V, strings.TrimRight(a.V[:at], "(."))...)
		}
	}
	return ds
}

// IsAddress reports whether a route block accepts these hosts and this path.
func IsAddress(hosts []string, path string) bool {
	return routePath.MatchString(path) &&
		!slices.ContainsFunc(hosts, func(host string) bool { return !hostName.MatchString(host) })
}

// NeedsFollower reports whether it has a setting that only a proxy block knows.
func (r *Route) NeedsFollower() bool {
	return r.Listen.Set || r.RedirectFrom.Set || r.HTTPSOnly.V || r.Sticky.V || r.Weight.Set ||
		r.Aliases.Set || r.StripPrefix.Set || r.HSTS.V || r.Networks.Set || r.Login != nil || r.Repeat.Set ||
		r.Timeout.Set || r.TaskTLS != nil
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
	// Settings have the ports at which clients reach it.
	Settings() table.Settings
	// ReadLabels reads those of the port with this index as the router does.
	ReadLabels(labels map[string]string, index int) table.Labels
	// Excludes says why the labels of an app keep the port with this index from the router.
	Excludes(labels map[string]string, index int) error
	// Refusals returns the errors of each route if it had just these, and followed all platforms of their apps.
	Refusals(all []Routed) []diag.List
}

// Spell returns one of table.Route.Addresses as the clients of a router know it. Effects name it so.
func Spell(address string, router table.Settings) string {
	if port, isPort := strings.CutPrefix(address, ":"); isPort {
		return "port " + port
	}
	host, path, _ := strings.Cut(address, "/")
	if router.Port != 80 {
		host += ":" + strconv.Itoa(router.Port)
	}
	return "http://" + host + "/" + path
}

// Routes returns the routes of all apps among the resources.
func Routes(rs []*plan.Resource) (out []Routed) {
	index := map[[3]string]int{}
	for _, res := range rs {
		s, _ := res.Spec.(Resource)
		for _, e := range s.ports {
			r, key := e.declared, [3]string{string(e.app), e.name, strconv.Itoa(e.ordinal)}
			if r == nil {
				continue
			}
			if _, seen := index[key]; !seen {
				index[key], out = len(out), append(out, Routed{Route: r.inTable(), Declared: r, App: e.app})
			}
			o := &out[index[key]]
			o.Resources, o.Backends = append(o.Resources, res), append(o.Backends, table.Backend{
				Platform: e.platform, App: s.App.Name(), Port: e.name, Index: e.index, Share: float64(e.share),
				Labels: table.Limiting(e.labels, e.index), Formerly: s.formerName()}.Among(portNames(s.ports)))
		}
	}
	return out
}

// LabelledRoutes returns the host names that labels for marathon-lb give to ports without a route block.
func LabelledRoutes(rs []*plan.Resource) (out []Routed) {
	for _, res := range rs {
		s, _ := res.Spec.(Resource)
		for _, e := range s.ports {
			l := e.read()
			if e.declared != nil || len(l.Hosts) == 0 || l.TCP {
				continue
			}
			l.Backends = []table.Backend{{Platform: e.platform, App: s.App.Name(), Index: e.index, Labels: e.labels}}
			out = append(out, Routed{Route: l.Route, Declared: &Route{}, App: e.app, Resources: []*plan.Resource{res}})
		}
	}
	return out
}

// Platforms returns those of the declared apps, by address.
func Platforms(rs []*plan.Resource) map[string]AppPlatform {
	out := map[string]AppPlatform{}
	for _, res := range rs {
		if s, _ := res.Spec.(Resource); s.Written != nil {
			out[s.Written.Address], _ = s.Written.Platform.(AppPlatform)
		}
	}
	return out
}

// ContainerPorts returns the declared numbers of TCP ports inside their containers, by the ID of the app and the index
// of the port.
func ContainerPorts(rs []*plan.Resource) map[string]map[int]int {
	out := map[string]map[int]int{}
	for _, res := range rs {
		s, _ := res.Spec.(Resource)
		for _, e := range s.ports {
			if out[e.claim] == nil {
				out[e.claim] = map[int]int{}
			}
			out[e.claim][e.index] = e.container
		}
	}
	return out
}

// portNames returns them by index. A port that no route can have is "", or left out at the end.
func portNames(ports []declaredPort) (names []string) {
	for _, p := range ports {
		for len(names) <= p.index {
			names = append(names, "")
		}
		names[p.index] = p.name
	}
	return names
}

func (r *Route) inTable() table.Route {
	t := table.Route{Listen: r.Listen.V, TCP: !r.Host.Set, HTTPSOnly: r.HTTPSOnly.V, Sticky: r.Sticky.V,
		HSTS: r.HSTS.V, Strip: r.StripPrefix.V, Allow: r.Networks.V, OpenPort: r.OpenPort.V, Once: !r.Repeat.Or(true)}
	if r.Host.Set {
		t.Hosts = []string{strings.ToLower(r.Host.V)}
	}
	for _, host := range r.Aliases.V {
		t.Hosts = append(t.Hosts, strings.ToLower(host))
	}
	t.Timeout = table.Seconds(r.Timeout.V.Seconds())
	if s := r.TaskTLS; s != nil {
		t.TaskTLS = table.TaskTLS{CA: s.CA.V, Name: strings.ToLower(s.Name.V)}
	}
	if l := r.Login; l != nil {
		t.Login = []string{l.Realm.Or(r.Host.V), l.User.V, l.Hash.V.Reveal()}
	}
	if r.Path.Or("/") != "/" {
		t.Paths = []string{r.Path.V}
	}
	for _, host := range r.RedirectFrom.V {
		t.Redirects = append(t.Redirects, strings.ToLower(host))
	}
	return t
}

// ClaimID is the ID in the claim of a back end's app.
func ClaimID(b table.Backend) string { return claimID(b.Platform, b.App) }

// followed reports whether a proxy block serves the route of a port.
func (g routing) followed(e declaredPort) bool {
	return e.declared != nil &&
		slices.ContainsFunc(g.routers, func(r Router) bool { return r.Serves(e.platform, e.declared) })
}

// excluded reports a route whose labels keep it from all proxy blocks that would serve it.
func (g routing) excluded(e declaredPort) diag.List {
	var why error
	for _, r := range g.routers {
		if !r.Serves(e.platform, e.declared) {
			continue
		}
		if why = r.Excludes(e.labels, e.index); why == nil {
			return nil
		}
	}
	return diag.Warnf(e.declared.Range, "Route isn't served", "No proxy block serves %s: %v. To serve it, change "+
		"the labels, or groups, strict or ignore_labels of the proxy. Otherwise remove the route.",
		e.declared.inTable().Name(), why)
}

// unfollowed reports a route that no proxy block serves. reached says that another proxy does.
func (g routing) unfollowed(e declaredPort, reached bool) diag.List {
	r, address := e.declared, e.address()
	switch {
	case r == nil:
		return nil
	case g.followed(e):
		return g.excluded(e)
	case e.inContainer && e.port == 0:
		return diag.Errorf(r.Range, "Route without a host port", "Only a proxy block finds the tasks of an app with "+
			"containers on any port. Set host in this port, or declare a proxy that follows %s.", e.platform)
	case reached && (r.NeedsFollower() || table.IsWildcard(r.Host.V)):
		return diag.Warnf(r.Range, "Route is served in part", "The module discovery knows only a host name and a path. "+
			"Declare a proxy block that follows %s.", e.platform)
	case reached || len(g.routers)+len(g.proxies) == 0 && (!r.NeedsFollower() || e.read().AsksForRoute()):
		return nil // another tool may read its labels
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

// pinning are the values of the label BALANCE with which equal requests reach the same task.
var pinning = []string{"source", "uri", "first"}

// Sticky reports whether a route or a label keeps each client, or each URI, on one task.
func (s *Spec) Sticky() bool {
	for _, g := range s.programs() {
		for i, p := range g.Ports {
			labels := table.Settings{}.ReadLabels(s.Labels.V, i, p.Service.V)
			pinned := labels.Sticky || slices.Contains(pinning, labels.Balance)
			if pinned || slices.ContainsFunc(p.Routes, func(r Route) bool { return r.Sticky.V }) {
				return true
			}
		}
	}
	return false
}
