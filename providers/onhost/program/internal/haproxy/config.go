// Package haproxy writes the configuration of HAProxy 2.6 or later, and changes the servers of its
// running processes. config.go has the file, and runtime.go the runtime API.
//
// It is compiled into the follower, so it imports only the standard library and package table.
package haproxy

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// Config is all that HAProxy serves.
type Config struct {
	table.Settings
	Routes []table.Route // each passes Check, and no two share an address
	// Servers has the weight of each IP:PORT, by Backend of a route.
	Servers map[string]map[string]int
	// CertificateList is the path of a file that names the certificates, "" without any.
	// Certificates changes whenever one of them does.
	CertificateList, Certificates string
	// Handover is the path of a socket between HAProxy's workers.
	Handover string
	// Unready makes the health check fail.
	Unready bool
}

// Backend is the name of a route in HAProxy's file and log.
func Backend(r table.Route) string { return BackendOf(r.Name()) }

// BackendOf is Backend for the name of a route.
func BackendOf(name string) string {
	readable := strings.Map(func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '.' || c == '-' {
			return c
		}
		return '_'
	}, name)
	return fmt.Sprintf("%.60s_%.12s", strings.Trim(readable, "_"), table.Digest([]byte(name)))
}

// A request that reached no task goes to another one. So does a request that got no answer, unless
// it may have changed something. Each request has its own connection to a task: on a kept one, the
// proxy can't tell a host that is gone from a slow answer. Keepalive probes notice within 6 s that
// the host of a running request is gone.
const defaults = `global
  description %s
  log /dev/log local0
  hard-stop-after 1h
  fd-hard-limit 100000

defaults
  log global
  option dontlognull
  timeout connect 1s
  timeout http-request 30s
  timeout client %[2]ds
  timeout server %[2]ds
  timeout tunnel 1h
  retries 5
  option redispatch 1
  option srvtcpka
  srvtcpka-idle 2s
  srvtcpka-intvl 1s
  srvtcpka-cnt 4
`

// Apps trust X-Forwarded-Proto, so the value of a client never reaches them.
//
// A reload leaves idle connections open, because a client may be about to send on one. The servers of
// an earlier worker can't be changed, so it hands such a last request to its successor, through the one
// listener that accepts the PROXY protocol.
const httpFrontend = `  mode http
  option httplog
  option idle-close-on-response
  http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)] unless { fc_rcvd_proxy }
  http-request set-header X-Forwarded-Port %[dst_port]
  use_backend ` + successor + ` if { stopping }
`

const (
	successor = "successor"
	// routeHeader tells the successor which route's own port a request came to.
	routeHeader = "X-Clusterform-Route"
	plaintext   = "{ req.hdr(X-Forwarded-Proto) -m str http }"
)

const httpBackend = `  mode http
  option forwardfor
  option http-server-close
  http-request deny deny_status 503 if { srv_conn(wait) gt 200 }
`

// HAProxy has one counter for all retries, so such a request can reach six tasks.
const repeats = `  retry-on conn-failure empty-response
  http-request disable-l7-retry unless { method GET HEAD OPTIONS }
`

// The platform knows which tasks are healthy, so checks are rare. They take a server back that a
// failed connection has marked as down.
const serverOptions = "check inter 30s fastinter 500ms downinter 500ms rise 1 fall 2 " +
	"observe layer4 error-limit 1 on-error mark-down"

// waiter is a server of last resort that refuses all connections: nothing listens on TCP port 4.
// A request then waits a second before each retry instead of failing at once, which bridges the time
// until the follower hears of the successor of the last task.
const waiter = "wait"

// quote makes any text without control characters one word (configuration.txt, 2.2).
func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// literal is quote for the places where HAProxy expands %.
func literal(s string) string { return quote(strings.ReplaceAll(s, "%", "%%")) }

type file struct{ strings.Builder }

func (f *file) line(format string, args ...any) { fmt.Fprintf(f, format+"\n", args...) }

// Text returns the file. shape identifies everything in it but the servers, which can change
// without a reload.
func (c Config) Text() (text, shape string) {
	var front file
	c.frontends(&front)
	shaped, backends := front.String(), make([]string, len(c.Routes))
	for i, r := range c.Routes {
		backends[i] = c.backend(r)
	}
	shape = table.Digest(fmt.Append(nil, []any{defaults, serverOptions, c.Timeout, c.Certificates, shaped, backends}))
	var f file
	f.line("# Made by the follower of clusterform, which overwrites it.\n"+defaults+"%[3]s", shape, c.Timeout, shaped)
	for i, r := range c.Routes {
		f.WriteString(backends[i])
		servers := c.Servers[Backend(r)]
		ids := idsOf(servers)
		for _, address := range slices.Sorted(maps.Keys(servers)) {
			f.line("  server %s %s id %d weight %d", serverName(address), address, ids[address], servers[address])
		}
	}
	return f.String(), shape
}

// idsOf derives the ids of servers from their addresses. A consistent hash chooses by id, so a client keeps its
// server across reloads, and on all proxies.
func idsOf(servers map[string]int) map[string]uint32 {
	ids, taken := map[string]uint32{}, map[uint32]bool{}
	for _, address := range slices.Sorted(maps.Keys(servers)) {
		id := crc32.ChecksumIEEE([]byte(address))>>2 + 2 // the waiter has 1
		for taken[id] {
			id++
		}
		ids[address], taken[id] = id, true
	}
	return ids
}

// serverName drops the brackets of an IPv6 address, which names can't have.
func serverName(address string) string {
	return strings.Replace(strings.TrimPrefix(address, "["), "]", "", 1)
}

// Listener returns the address of a route's own port.
func Listener(s table.Settings, r table.Route) string {
	return net.JoinHostPort(cmp.Or(r.Bind, s.Address), strconv.Itoa(r.Listen))
}

// Ports returns the ports that a file from Text listens on.
func Ports(text string) (out []int) {
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, "  bind "); ok {
			if at, err := netip.ParseAddrPort(strings.Fields(rest)[0]); err == nil {
				out = append(out, int(at.Port()))
			}
		}
	}
	return out
}

func (c Config) bind(f *file, r table.Route) {
	options := ""
	if r.TLS {
		options = " ssl crt-list " + quote(c.CertificateList)
		if !r.TCP {
			options += " alpn h2,http/1.1"
		}
	}
	f.line("  bind %s%s", Listener(c.Settings, r), options)
}

func (c Config) frontends(f *file) {
	f.line("\nfrontend routes")
	c.bind(f, table.Route{Listen: c.Port})
	if c.HTTPSPort != 0 && c.CertificateList != "" {
		c.bind(f, table.Route{Listen: c.HTTPSPort, TLS: true})
	}
	f.line("  bind unix@%s mode 600 accept-proxy\n%s  http-request del-header %s unless { fc_rcvd_proxy }",
		quote(c.Handover), httpFrontend, routeHeader)
	c.closing(f)
	f.line("  use_backend %%[req.hdr(%s)] if { req.hdr(%[1]s) -m found }", routeHeader)
	// A name with a final dot is the same name (RFC 3986, 3.2.2).
	f.line("  http-request set-var(txn.host) req.hdr(host),field(1,:),lower,rtrim(.)"+
		" unless { req.hdr(%s) -m found }", routeHeader)
	c.spellings(f)
	c.choices(f)
	f.line("  default_backend none\n\nbackend none\n  mode http\n  http-request deny deny_status 404")
	f.line("\nbackend %s\n  mode http\n  option http-server-close\n  server %s unix@%s send-proxy-v2",
		successor, waiter, quote(c.Handover))
	if c.HealthPort != 0 {
		f.line("\nfrontend health\n  mode http\n  no log\n  monitor-uri /_haproxy_health_check")
		c.bind(f, table.Route{Listen: c.HealthPort})
		if c.Unready {
			f.line("  monitor fail if TRUE")
		}
	}
	for _, r := range c.Routes {
		if r.Listen == 0 {
			continue
		}
		f.line("\nfrontend port_%d\n  default_backend %s", r.Listen, Backend(r))
		if c.bind(f, r); r.TCP {
			f.line("  option tcplog")
		} else {
			f.line("%s  http-request set-header %s %s if { stopping }", httpFrontend, routeHeader, Backend(r))
			c.closing(f)
		}
	}
}

// closing makes the clients of an unready proxy connect again for each request, so that they can leave it.
func (c Config) closing(f *file) {
	if c.Unready {
		f.line("  option httpclose")
	}
}

// choices writes the rules that find the route of a request. The first one that matches wins.
func (c Config) choices(f *file) {
	for _, r := range table.Choices(c.Routes) {
		path := pathCondition(r.Path, r.IgnoreCase)
		for _, host := range slices.Concat(r.Hosts, r.Redirects) {
			f.line("  use_backend %s if { var(txn.host) -m str %s }%s", Backend(*r.Route), host, path)
		}
	}
}

func pathCondition(path string, ignoreCase bool) string {
	switch {
	case path == "/":
		return ""
	case ignoreCase:
		return " { path_beg -i " + quote(path) + " }"
	}
	return " { path_beg " + quote(path) + " }"
}

// forHost is the condition that a request didn't come to a route's own port.
const forHost = " { var(txn.host) -m found }"

// rule is a protection for the requests that meet a condition, "" for all.
type rule struct {
	table.Guard
	condition string
}

func rulesOf(r table.Route) []rule {
	rules := []rule{{Guard: table.Guard{Login: r.Login, HTTPSOnly: r.HTTPSOnly, Moved: r.Moved, Closed: r.Closed}}}
	if r.OpenPort {
		rules[0].condition = forHost
	}
	for _, g := range r.Guards {
		for _, host := range g.Hosts {
			for _, path := range (table.Route{Paths: g.Paths}).Prefixes() {
				condition := " { var(txn.host) -m str " + host + " }" + pathCondition(path, g.IgnoreCase)
				rules = append(rules, rule{g, condition})
			}
		}
	}
	return rules
}

func userlist(r table.Route, rule int) string { return fmt.Sprintf("%s_%d", Backend(r), rule) }

func (c Config) backend(r table.Route) string {
	var f file
	name, balance := Backend(r), cmp.Or(r.Balance, "roundrobin")
	rules := rulesOf(r)
	for i, rule := range rules {
		if rule.Login != nil {
			f.line("\nuserlist %s\n  user %s password %s", userlist(r, i), quote(rule.Login[1]), quote(rule.Login[2]))
		}
	}
	if r.Sticky && r.TCP {
		balance = "source"
	}
	f.line("\nbackend %s\n  balance %s", name, balance)
	if balance == "source" || balance == "uri" {
		f.line("  hash-type consistent") // the other type can't change its servers while it runs
	}
	for _, network := range r.Allow {
		f.line("  acl allowed src %s", network)
	}
	switch {
	case !r.TCP:
		c.requests(&f, r, rules)
	case len(r.Allow) > 0:
		f.line("  tcp-request content reject unless allowed")
	}
	f.line("  server %s 127.0.0.1:4 backup\n  default-server %s", waiter, serverOptions)
	return f.String()
}

// origin is the start of the URLs that clients are redirected to.
func origin(scheme, host string, port int) string {
	if scheme == "http" && port == 80 || scheme == "https" && (port == 443 || port == 0) {
		return scheme + "://" + host
	}
	return fmt.Sprintf("%s://%s:%d", scheme, host, port)
}

// requests writes the rules for the requests of a route.
func (c Config) requests(f *file, r table.Route, rules []rule) {
	if len(r.Allow) > 0 {
		f.line("  http-request deny unless allowed")
	}
	for _, host := range r.Redirects {
		const rule = "  http-request redirect prefix %s code 308 if { var(txn.host) -m str %s }%s"
		if !r.HTTPSOnly {
			f.line(rule, origin("http", r.Hosts[0], c.Port), host, " "+plaintext)
		}
		f.line(rule, origin("https", r.Hosts[0], c.HTTPSPort), host, "")
	}
	for _, rule := range rules {
		if rule.Closed {
			f.line("  http-request deny deny_status 404 if%s", cmp.Or(rule.condition, " TRUE"))
		} else if rule.HTTPSOnly {
			const redirect = "  http-request redirect prefix %s code %d if %s%s"
			to, condition := origin("https", "%[var(txn.host)]", c.HTTPSPort), cmp.Or(rule.condition, forHost)
			if rule.Moved { // after a 301, clients would repeat other methods as GET
				f.line(redirect, to, 301, plaintext, condition+" { method GET HEAD }")
			}
			f.line(redirect, to, 308, plaintext, condition)
		}
	}
	for i, rule := range rules { // after all redirects, so that no client sends its password in plain text
		if rule.Login != nil {
			f.line("  http-request auth realm %s if%s !{ http_auth(%s) }",
				quote(rule.Login[0]), rule.condition, userlist(r, i))
		}
	}
	if r.Root != "" {
		f.line("  http-request redirect location %s code 301 if { path / }%s", literal(r.Root), forHost)
	}
	if r.FixedHost != "" {
		f.line("  http-request set-header Host %s", r.FixedHost)
	}
	if prefix := strings.TrimSuffix(r.Strip, "/"); prefix != "" {
		pattern := "^" + regexp.QuoteMeta(prefix) + "/?(.*)"
		if r.IgnoreCase {
			pattern = "(?i)" + pattern
		}
		f.line(`  http-request replace-path %s '/\1'`, quote(pattern))
	}
	if r.HSTS {
		f.line("  http-response set-header Strict-Transport-Security max-age=15768000")
	}
	if r.Sticky { // the cookie is a digest of the server's address, so it is the same on all proxies
		f.line("  cookie route_%.8s insert indirect nocache httponly dynamic\n  dynamic-cookie-key %s",
			table.Digest([]byte(r.Name())), Backend(r))
	}
	f.WriteString(httpBackend)
	if !r.Once {
		f.WriteString(repeats)
	}
}
