// Package table has the files through which apply and the follower of a proxy talk to each other:
// Settings and the Table of routes go to the follower, and its Status comes back. It also has the
// one model of a route: labels.go reads labels, and compile.go joins them with the routes of blocks.
//
// It is compiled into the follower, so it imports only the standard library and package feed.
package table

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

// The directories on a proxy's host, and the files in them.
const (
	ConfigDir       = "/etc/clusterform-proxy"
	SettingsFile    = "settings.json"
	PlatformsFile   = "platforms.json"   // a list of feed.Access
	TableFile       = "routes.json"      // a Table
	ProtectionsFile = "protections.json" // a result of Table.Protections, which apply writes before the apps
	CertificatesDir = "certificates"     // *.pem, each with its key inside or in *.pem.key

	StateDir    = "/var/lib/clusterform-proxy" // HAProxy reads *.cfg from it
	StateFile   = "state.json"
	DrainedFile = "drained" // while it exists, the health check fails
	StatusPath  = "/run/clusterform-follower/status.json"
	MasterPath  = "/run/clusterform-haproxy/master.sock"
)

// Settings are what the follower reads when it starts.
type Settings struct {
	Address    string `json:"address"`
	Port       int    `json:"port"`
	HTTPSPort  int    `json:"https_port,omitempty"`
	HealthPort int    `json:"health_port,omitempty"`
	// Groups select the apps whose labels become routes.
	Groups       []string `json:"groups,omitempty"`
	Timeout      Seconds  `json:"timeout"`
	DrainTimeout Seconds  `json:"drain_timeout"`
	// Strict is marathon-lb's --strict-mode: a label must switch each port on.
	Strict bool `json:"strict,omitempty"`
	// HTTPSByHost is marathon-lb's --group-https-by-vhost: the BIND_OPTIONS of a port cover its whole hosts.
	HTTPSByHost bool `json:"https_by_host,omitempty"`
	// IgnoreLabels are patterns for unsupported labels that don't keep a port from being served.
	IgnoreLabels []string `json:"ignore_labels,omitempty"`
	// MetricsPort may be the same as HealthPort.
	MetricsPort int `json:"metrics_port,omitempty"`
	// AccessLog sends the lines for requests to HAProxy's standard output, and not to the journal.
	AccessLog bool `json:"access_log,omitempty"`
	// Trusted are the networks of load balancers. They name the client by the PROXY protocol if ProxyProtocol is set,
	// and otherwise in X-Forwarded headers.
	Trusted       []string `json:"trusted,omitempty"`
	ProxyProtocol bool     `json:"proxy_protocol,omitempty"`
	Lines         Lines    `json:"lines,omitzero"`
	DNS           *DNS     `json:"dns,omitempty"`
}

// Lines are the user's own lines for the sections of HAProxy's file.
type Lines struct {
	Global   string `json:"global,omitempty"`
	Defaults string `json:"defaults,omitempty"`
	Frontend string `json:"frontend,omitempty"`
	Backend  string `json:"backend,omitempty"`
}

// Seconds is a duration in a file.
type Seconds int

// InGroup reports whether the proxy serves one of the groups.
func (s Settings) InGroup(groups []string) bool {
	return slices.ContainsFunc(s.Groups, func(g string) bool { return g == "*" || slices.Contains(groups, g) })
}

// TrustsHeaders reports whether load balancers name clients, and their protocol, in X-Forwarded headers.
func (s Settings) TrustsHeaders() bool { return len(s.Trusted) > 0 && !s.ProxyProtocol }

// OwnPorts are the ports that no route can listen on.
func (s Settings) OwnPorts() []int {
	all := slices.Compact([]int{s.Port, s.HTTPSPort, s.HealthPort, s.MetricsPort})
	return slices.DeleteFunc(all, func(p int) bool { return p == 0 })
}

// Route sends the requests for some addresses to back ends.
type Route struct {
	// Hosts are served on the proxy's own ports, under each of Paths; none means all paths. See Wildcard.
	Hosts      []string `json:"hosts,omitempty"`
	Paths      []string `json:"paths,omitempty"`
	IgnoreCase bool     `json:"ignore_case,omitempty"` // of paths
	// Priority decides between routes that match a request, before the length of their paths does.
	Priority int `json:"priority,omitempty"`
	// Redirects are hosts whose requests are redirected to the first of Hosts.
	Redirects []string `json:"redirects,omitempty"`

	// Listen is a port of its own, on Bind if that is set, and with the proxy's certificates if TLS is.
	Listen int    `json:"listen,omitempty"`
	Bind   string `json:"bind,omitempty"`
	TLS    bool   `json:"tls,omitempty"`
	TCP    bool   `json:"tcp,omitempty"` // the proxy passes bytes on, not requests
	// OpenPort says that Login is for Hosts only, as with the service ports of marathon-lb.
	OpenPort bool `json:"open_port,omitempty"`
	// Implied says that no route block asks for it. Marathon also gives service ports to apps that never listen.
	Implied bool `json:"implied,omitempty"`
	// VIP says that it stands for a virtual address of DC/OS, to which the labels for proxies don't apply.
	VIP bool `json:"vip,omitempty"`

	HTTPSOnly bool     `json:"https_only,omitempty"`
	HSTS      bool     `json:"hsts,omitempty"`
	Sticky    bool     `json:"sticky,omitempty"`
	Balance   string   `json:"balance,omitempty"`
	Allow     []string `json:"allow,omitempty"` // networks of clients; none means all
	Login     []string `json:"login,omitempty"` // realm, user, and the password as crypt(3) hashes it
	Strip     string   `json:"strip,omitempty"` // is removed from the start of paths
	Root      string   `json:"root,omitempty"`  // the path / is redirected to it
	// Once says that no request is repeated that a task may have received.
	Once bool `json:"once,omitempty"`
	// Timeout replaces that of the proxy for tasks.
	Timeout Seconds `json:"timeout,omitempty"`
	TaskTLS TaskTLS `json:"task_tls,omitzero"`

	Backends []Backend `json:"backends"`
	// Guards come from other routes of the same hosts.
	Guards []Guard `json:"-"`
	// Moved says that HTTPSOnly answers GET and HEAD with 301, as marathon-lb does. FixedHost is the header Host that
	// tasks get, if it isn't that of the client.
	Moved     bool   `json:"-"`
	FixedHost string `json:"-"`
	// Location replaces the target of a task's redirect to its own host. \3 stands for the path of that target.
	Location string `json:"-"`
	// Closed says that its back ends can't be served. It keeps its addresses from other routes, and answers 404.
	Closed bool `json:"-"`
}

// TaskTLS says how the proxy verifies tasks that serve TLS. It is zero for those that don't.
type TaskTLS struct {
	CA   string `json:"ca"`   // PEM text
	Name string `json:"name"` // in their certificates
}

// Wildcard returns the pattern that stands for a host which no route names: *.example.com for shop.example.com.
func Wildcard(host string) string {
	if _, domain, found := strings.Cut(host, "."); found {
		return "*." + domain
	}
	return host
}

// IsWildcard reports whether a host of a route is such a pattern.
func IsWildcard(host string) bool { return strings.HasPrefix(host, "*.") }

// Backend is a port of an app.
type Backend struct {
	Platform string `json:"platform"`
	App      string `json:"app"`
	// Port is its name. Index counts if the app has no such port, as it hasn't while one is renamed.
	Port  string `json:"port,omitempty"`
	Index int    `json:"index,omitempty"`
	// Ports names all declared ports of the app, if it has several.
	Ports []string `json:"ports,omitempty"`
	// Share is its part of the traffic in percent, whatever the number of its tasks. With 0, it
	// only gets traffic while the others have no ready task.
	Share float64 `json:"share"`
	// Labels are the declared ones that limit its route; see Limiting. Not every platform shows labels.
	Labels map[string]string `json:"labels,omitempty"`
	// Formerly is its name on Marathon, where a copy of its data leaves the old app without instances. The labels of
	// that stopped app don't count.
	Formerly string `json:"formerly,omitempty"`
}

// SamePort reports whether both are the same port of the same app.
func (b Backend) SamePort(o Backend) bool {
	return b.Platform == o.Platform && b.App == o.App && b.Port == o.Port && b.Index == o.Index
}

// Among returns the back end with the names of all declared ports of its app.
func (b Backend) Among(ports []string) Backend {
	if len(ports) > 1 {
		b.Ports = ports
	}
	return b
}

// PortIn returns the index that its port has in the running app. It returns -1 if that port is gone, and another one
// may be in its position: the route lacks the protections of that port.
func (b Backend) PortIn(a feed.App) int {
	if b.Port == "" {
		return b.Index
	}
	for _, name := range []string{b.Port, DNSLabel(b.Port)} { // Kubernetes has only the latter
		if at := slices.IndexFunc(a.Ports, func(p feed.Port) bool { return p.Name == name }); at >= 0 {
			return at
		}
	}
	if b.Index < len(a.Ports) && b.displacedIn(a) {
		return -1
	}
	return b.Index
}

func (b Backend) displacedIn(a feed.App) bool {
	found := a.Ports[b.Index].Name
	if found == "" {
		positional := b.Port == "port"+strconv.Itoa(b.Index) // the name that a port without one gets
		return !positional && len(a.Ports) < len(b.Ports)
	}
	return slices.ContainsFunc(b.Ports, func(other string) bool { return found == other || found == DNSLabel(other) })
}

// ByAge sorts apps so that a new one can't take an address away. seniors names those that have had
// labelled routes, the oldest first.
func ByAge(apps []Backend, seniors []string) []Backend {
	age := map[string]int{}
	for i, name := range seniors {
		age[name] = len(seniors) - i
	}
	slices.SortStableFunc(apps, func(a, b Backend) int { return age[b.String()] - age[a.String()] })
	return apps
}

func (b Backend) String() string { return b.App + " on " + b.Platform }

// Prefixes returns the paths, with "/" for all.
func (r Route) Prefixes() []string {
	if len(r.Paths) == 0 {
		return []string{"/"}
	}
	return r.Paths
}

// Addresses returns what the route answers to: HOST/PATH and :PORT. No two routes may share one.
func (r Route) Addresses() (out []string) {
	for _, host := range slices.Concat(r.Hosts, r.Redirects) {
		for _, path := range r.Prefixes() {
			out = append(out, host+path)
		}
	}
	if r.Listen != 0 {
		out = append(out, ":"+strconv.Itoa(r.Listen))
	}
	return out
}

// Name is the first address. A route keeps it when its back ends change.
func (r Route) Name() string { return r.Addresses()[0] }

// Owners has the route that has each address.
type Owners map[string]Route

// Take returns a route without the hosts and the port that earlier routes have, and records the rest.
func (o Owners) Take(r Route) Route {
	taken := func(part Route) bool {
		return slices.ContainsFunc(part.Addresses(), func(address string) bool {
			_, taken := o[address]
			return taken
		})
	}
	hostTaken := func(host string) bool { return taken(Route{Hosts: []string{host}, Paths: r.Paths}) }
	r.Redirects = slices.DeleteFunc(slices.Clone(r.Redirects), hostTaken)
	if r.Hosts = slices.DeleteFunc(slices.Clone(r.Hosts), hostTaken); len(r.Hosts) == 0 {
		r.Redirects = nil
	}
	if taken(Route{Listen: r.Listen}) {
		r.Listen = 0
	}
	for _, address := range r.Addresses() {
		o[address] = r
	}
	return r
}

var (
	// hostName and Path match what a route may contain. Mesos-DNS and marathon-lb allow underscores.
	hostName = regexp.MustCompile(`^[a-z0-9_]([a-z0-9_.-]*[a-z0-9_])?$`)
	Path     = regexp.MustCompile(`^/[^\x00-\x20\x7f]*$`)
	word     = regexp.MustCompile(`^[^\x00-\x1f\x7f]+$`)
	// Hash matches the formats of crypt(3). HAProxy refuses its whole file for another one, such as $apr1$.
	Hash     = regexp.MustCompile(`^(\$(1|2[aby]|5|6|y)\$[./\w$=+-]+|[./a-zA-Z0-9]{2,})$`)
	balances = []string{"", "roundrobin", "leastconn", "source", "uri", "random", "first"}
)

// Check finds what HAProxy would refuse. One such route would keep all others from changing.
func (r Route) Check() error {
	switch {
	case len(r.Backends) == 0:
		return errors.New("a route needs a back end")
	case len(r.Hosts) == 0 && (r.Listen == 0 || len(r.Redirects) > 0):
		return errors.New("a route needs a host name")
	}
	return cmp.Or(r.checkValues(), r.checkMode())
}

func (r Route) checkMode() error {
	if r.TCP && (len(r.Hosts) > 0 || r.Login != nil && !r.OpenPort || r.Balance == "uri") {
		return errors.New("a port for TCP has no hosts, logins or URIs; set the label HAPROXY_n_MODE to http")
	}
	return nil
}

func (r Route) checkValues() error {
	var err error
	need := func(ok bool, what, value string) {
		if (!ok || len(value) > 1000) && err == nil {
			err = fmt.Errorf("%.80q isn't %s", value, what)
		}
	}
	for _, host := range slices.Concat(r.Hosts, r.Redirects) {
		need(isHost(host), "a host name", host)
	}
	need(r.TaskTLS == TaskTLS{} || IsHostName(r.TaskTLS.Name), "a host name", r.TaskTLS.Name)
	need(r.Timeout >= 0, "a timeout", strconv.Itoa(int(r.Timeout)))
	for _, path := range append([]string{"/" + strings.TrimPrefix(r.Strip, "/")}, r.Paths...) {
		need(Path.MatchString(path), "a path", path)
	}
	for _, network := range r.Allow {
		need(Network(network).IsValid(), "an IP address or a network", network)
	}
	for _, part := range r.Login {
		need(len(r.Login) == 3 && word.MatchString(part) && len(part) < 1000, "REALM:USER:HASH", "the login")
	}
	need(len(r.Login) != 3 || Hash.MatchString(r.Login[2]), "a hash of crypt(3)", "the password")
	need(r.Root == "" || word.MatchString(r.Root), "a path or URL", r.Root)
	need(r.Bind == "" || isAddress(r.Bind), "an IP address", r.Bind)
	need(r.Listen >= 0 && r.Listen <= 65535, "a port", strconv.Itoa(r.Listen))
	need(slices.Contains(balances, r.Balance), "one of "+strings.Join(balances[1:], ", "), r.Balance)
	return err
}

func isHost(s string) bool { return IsHostName(strings.TrimPrefix(s, "*.")) }

// IsHostName reports whether a route may have this name. In the pattern, the limit would slow down every start.
func IsHostName(s string) bool { return len(s) <= 253 && hostName.MatchString(s) }

func isAddress(s string) bool {
	a, err := netip.ParseAddr(s)
	return err == nil && a.Zone() == ""
}

// Digest identifies the content of a file.
func Digest(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }
