// Package table has the files through which apply and the follower of a proxy talk to each other:
// Settings and the Table of routes go to the follower, and its Status comes back. labels.go makes
// routes of the labels of marathon-lb.
//
// It is compiled into the follower, so it imports only the standard library and package feed.
package table

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The directories on a proxy's host, and the files in them.
const (
	ConfigDir       = "/etc/clusterform-proxy"
	SettingsFile    = "settings.json"
	PlatformsFile   = "platforms.json" // a list of feed.Access
	TableFile       = "routes.json"    // a list of Route
	CertificatesDir = "certificates"   // *.pem, each with its key inside or in *.pem.key

	StateDir   = "/var/lib/clusterform-proxy" // HAProxy reads *.cfg from it
	StatusPath = "/run/clusterform-follower/status.json"
	MasterPath = "/run/clusterform-haproxy/master.sock"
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
}

// Seconds is a duration in a file.
type Seconds int

// InGroup reports whether the proxy serves one of the groups.
func (s Settings) InGroup(groups []string) bool {
	return slices.ContainsFunc(s.Groups, func(g string) bool { return g == "*" || slices.Contains(groups, g) })
}

// OwnPorts are the ports that no route can listen on.
func (s Settings) OwnPorts() []int {
	return slices.DeleteFunc([]int{s.Port, s.HTTPSPort, s.HealthPort}, func(p int) bool { return p == 0 })
}

// Route sends the requests for some addresses to back ends.
type Route struct {
	// Hosts are served on the proxy's own ports, under each of Paths; none means all paths.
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

	HTTPSOnly bool     `json:"https_only,omitempty"`
	HSTS      bool     `json:"hsts,omitempty"`
	Sticky    bool     `json:"sticky,omitempty"`
	Balance   string   `json:"balance,omitempty"`
	Allow     []string `json:"allow,omitempty"` // networks of clients; none means all
	Login     []string `json:"login,omitempty"` // realm, user, and the password as crypt(3) hashes it
	Strip     string   `json:"strip,omitempty"` // is removed from the start of paths
	Root      string   `json:"root,omitempty"`  // the path / is redirected to it

	Backends []Backend `json:"backends"`
}

// Backend is a port of an app.
type Backend struct {
	Platform string `json:"platform"`
	App      string `json:"app"`
	// Port is its name. Index counts if the app has no such port, as it hasn't while one is renamed.
	Port  string `json:"port,omitempty"`
	Index int    `json:"index,omitempty"`
	// Share is its part of the traffic in percent, whatever the number of its tasks. With 0, it
	// only gets traffic while the others have no ready task.
	Share float64 `json:"share"`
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
// Each problem is a sentence without a subject.
func (o Owners) Take(r Route) (rest Route, problems []string) {
	taken := func(part Route) bool {
		return slices.ContainsFunc(part.Addresses(), func(address string) bool {
			owner, taken := o[address]
			// An app may have a route block and, from its time with marathon-lb, labels that say the same.
			same := len(r.Login)+len(r.Allow) == 0 &&
				slices.ContainsFunc(owner.Backends, func(b Backend) bool { return b.App == r.Backends[0].App })
			if taken && !same {
				problems = append(problems, fmt.Sprintf("doesn't get %s, which belongs to %s", address, owner.Backends[0]))
			}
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
	return r, problems
}

var (
	// HostName and Path match what a route may contain. Mesos-DNS and marathon-lb allow underscores.
	HostName = regexp.MustCompile(`^[a-z0-9_]([a-z0-9_.-]{0,251}[a-z0-9_])?$`)
	Path     = regexp.MustCompile(`^/[^\x00-\x20\x7f]*$`)
	word     = regexp.MustCompile(`^[^\x00-\x1f\x7f]+$`)
	balances = []string{"", "roundrobin", "leastconn", "source", "uri", "random", "first"}
)

// Check finds what HAProxy would refuse. One such route would keep all others from changing.
func (r Route) Check() error {
	var err error
	need := func(ok bool, what, value string) {
		if (!ok || len(value) > 1000) && err == nil {
			err = fmt.Errorf("%.80q isn't %s", value, what)
		}
	}
	for _, host := range slices.Concat(r.Hosts, r.Redirects) {
		need(HostName.MatchString(host), "a host name", host)
	}
	for _, path := range append([]string{"/" + strings.TrimPrefix(r.Strip, "/")}, r.Paths...) {
		need(Path.MatchString(path), "a path", path)
	}
	for _, network := range r.Allow {
		_, notPrefix := netip.ParsePrefix(network)
		need(notPrefix == nil || isAddress(network), "an IP address or a network", network)
	}
	for _, part := range r.Login {
		need(len(r.Login) == 3 && word.MatchString(part) && len(part) < 1000, "REALM:USER:HASH", "the login")
	}
	need(len(r.Backends) > 0, "a back end", "")
	need(r.Root == "" || word.MatchString(r.Root), "a path or URL", r.Root)
	need(r.Bind == "" || isAddress(r.Bind), "an IP address", r.Bind)
	need(r.Listen >= 0 && r.Listen <= 65535, "a port", strconv.Itoa(r.Listen))
	need(slices.Contains(balances, r.Balance), "one of "+strings.Join(balances[1:], ", "), r.Balance)
	need(len(r.Hosts) > 0 || r.Listen != 0 && len(r.Redirects) == 0, "a host name", "")
	need(!r.TCP || len(r.Hosts)+len(r.Login) == 0 && r.Balance != "uri", "a mode for hosts, logins and URIs", "tcp")
	return err
}

func isAddress(s string) bool {
	a, err := netip.ParseAddr(s)
	return err == nil && a.Zone() == ""
}

// Digest identifies the content of a file.
func Digest(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// Status is what the follower knows. It writes it at least every Heartbeat.
type Status struct {
	At time.Time `json:"at"`
	// Error says why HAProxy doesn't run the present routes.
	Error string `json:"error,omitempty"`
	Table string `json:"table"` // digest of the table that it has read
	// Waiting says, by name of a route, why its declared back ends aren't in force yet.
	Waiting map[string]string `json:"waiting,omitempty"`
	// Draining counts the connections to servers that have left, for DrainTimeout after the table changed.
	Draining  int              `json:"draining,omitempty"`
	Platforms []PlatformStatus `json:"platforms"`
	Routes    []RouteStatus    `json:"routes"`
	// Backends are those of the table and those that are still in force.
	Backends []Backend `json:"backends,omitempty"`
	// Problems are about single apps: labels that have no effect, and addresses that are taken.
	Problems []string `json:"problems,omitempty"`
}

// Heartbeat is the longest time between two writes of the status.
const Heartbeat = 5 * time.Second

// PlatformStatus says how old the servers of a platform are.
type PlatformStatus struct {
	Name  string    `json:"name"`
	Read  time.Time `json:"read,omitzero"`   // the last answer
	Error string    `json:"error,omitempty"` // of the last attempt
}

// RouteStatus counts the servers of a route. Down are those that the proxy can't connect to.
type RouteStatus struct {
	Name    string `json:"name"`
	Wanted  int    `json:"wanted"`
	Servers int    `json:"servers"`
	Down    int    `json:"down,omitempty"`
}
