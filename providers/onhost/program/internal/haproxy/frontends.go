package haproxy

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// A reload leaves idle connections open, because a client may be about to send on one. The servers of an earlier
// worker can't be changed, so it hands such a last request to its successor, through a listener of its own.
const (
	successor  = "successor"
	handedOver = "so_name -m str " + successor
	// routeHeader tells the successor which route's own port a request came to.
	routeHeader = "X-Clusterform-Route"
)

// Apps trust X-Forwarded-Proto, so they get only the value of a trusted balancer.
const httpFrontend = `  mode http
  option httplog
  option idle-close-on-response
  capture request header Host len 255
  capture request header X-Forwarded-For len 255
  acl trusted ` + handedOver + `
`

const forwardedHeaders = `  acl has_proto req.hdr(X-Forwarded-Proto) -m found
  acl has_port req.hdr(X-Forwarded-Port) -m found
  http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)] unless trusted has_proto
  http-request set-header X-Forwarded-Port %[dst_port] unless trusted has_port
`

const (
	plaintext = "!{ req.hdr(X-Forwarded-Proto) -m str -i https wss }"
	// A name with a final dot is the same name (RFC 3986, 3.2.2).
	hostOfRequest = "req.hdr(host),field(1,:),lower,rtrim(.)"
)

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
	f.line("  bind unix@%s name %s mode 600 accept-proxy", quote(c.Handover), successor)
	c.accept(f, false)
	f.line("  http-request del-header %s unless { %s }", routeHeader, handedOver)
	c.findHost(f)
	c.spellings(f)
	f.line("  use_backend %s if { stopping }", successor)
	f.line("  use_backend %%[req.hdr(%s)] if { req.hdr(%[1]s) -m found }", routeHeader)
	f.own(c.Lines.Frontend)
	c.choices(f)

	// With the user's lines, HAProxy checks them before there is a route.
	f.line("  default_backend none\n\nbackend none\n  mode http\n  http-request deny deny_status 404")
	f.own(c.Lines.Backend)
	f.line("\nbackend %s\n  mode http\n  option http-server-close\n  server %s unix@%s send-proxy-v2",
		successor, waiter, quote(c.Handover))
	c.monitoring(f)
	for _, r := range c.Routes {
		if r.Listen != 0 {
			c.ownPort(f, r)
		}
	}
}

func (c Config) ownPort(f *file, r table.Route) {
	f.line("\nfrontend port_%d\n  default_backend %s", r.Listen, Backend(r))
	c.bind(f, r)
	c.accept(f, r.TCP, c.tracking(r.Listen)...)
	if !r.TCP {
		f.line("  http-request set-header %s %s if { stopping }", routeHeader, Backend(r))
		f.line("  use_backend %s if { stopping }", successor)
		f.own(c.Lines.Frontend)
	}
	c.clientTable(f, r.Listen)
}

// accept writes what all front ends for clients have: their mode, their log, and who the client is. The rules
// apply to each connection.
func (c Config) accept(f *file, tcp bool, rules ...string) {
	for _, network := range c.Trusted {
		f.line("  acl balancer src %s", network)
	}
	if c.ProxyProtocol {
		f.line("  tcp-request connection expect-proxy layer4 if balancer")
	}
	for _, rule := range rules {
		f.own(rule)
	}
	if tcp {
		f.line("  option tcplog")
		return
	}
	f.WriteString(httpFrontend)
	if c.TrustsHeaders() {
		for _, network := range c.Trusted {
			f.line("  acl trusted src %s", network)
		}
		// The balancer adds the last address. Earlier ones are what its client claims.
		f.line("  http-request set-var(txn.client) src")
		f.line("  http-request set-var(txn.client) req.hdr_ip(X-Forwarded-For,-1) if balancer")
	}
	f.WriteString(forwardedHeaders)
	if c.Unready { // clients connect again for each request, so that they can leave this proxy
		f.line("  option httpclose")
	}
}

// monitoring writes the ports for the health check and the metrics.
func (c Config) monitoring(f *file) {
	for _, port := range slices.Compact([]int{c.HealthPort, c.MetricsPort}) {
		if port == 0 {
			continue
		}
		f.line("\nfrontend monitoring_%d\n  mode http\n  no log", port)
		c.bind(f, table.Route{Listen: port})
		if port == c.HealthPort {
			f.line("  monitor-uri /_haproxy_health_check")
		}
		if port == c.HealthPort && c.Unready {
			f.line("  monitor fail if TRUE")
		}
		if port == c.MetricsPort {
			f.line("  use_backend metrics if { path /metrics }")
		}
	}
	if c.MetricsPort != 0 {
		f.line("\nbackend metrics\n  mode http\n  retries 0\n  server follower unix@%s", quote(c.Metrics))
		f.line("\nfrontend exporter\n  mode http\n  no log\n  bind unix@%s mode 660", quote(c.Exporter))
		f.line("  http-request use-service prometheus-exporter")
	}
}

// byPath stands in the map of hosts for those whose back end depends on the path.
const byPath = "by_path"

// backendsByHost returns the back end of each host, or byPath. With it, the cost of a request doesn't grow with the
// number of hosts.
func (c Config) backendsByHost() map[string]string {
	backends := map[string]string{}
	for _, r := range table.Choices(c.Routes) {
		for _, host := range slices.Concat(r.Hosts, r.Redirects) {
			if _, known := backends[host]; !known && r.Path == "/" {
				backends[host] = Backend(*r.Route)
			} else if !known {
				backends[host] = byPath
			}
		}
	}
	return backends
}

func (c Config) hostMap() string {
	var f file
	backends := c.backendsByHost()
	for _, host := range slices.Sorted(maps.Keys(backends)) {
		f.line("%s %s", host, backends[host])
	}
	return f.String()
}

// findHost sets txn.host to the host as routes have it, and txn.backend to its entry in the map of hosts. A request to
// a route's own port has neither.
func (c Config) findHost(f *file) {
	lookup := "  http-request set-var(txn.backend) var(txn.host),map_str(" + c.path(c.hostMap()) + ")"
	f.line("  http-request set-var(txn.host) %s unless { req.hdr(%s) -m found }", hostOfRequest, routeHeader)
	f.line("%s", lookup)
	if slices.ContainsFunc(slices.Collect(maps.Keys(c.backendsByHost())), table.IsWildcard) {
		const unknown = " unless { var(txn.backend) -m found }"
		f.line("  http-request set-var(txn.host) %s%s", quote("var(txn.host),regsub(^[a-z0-9_-]+,*)"), unknown)
		f.line("%s%s", lookup, unknown)
	}
}

// choices writes the rules that find the route of a request. The first one that matches wins.
func (c Config) choices(f *file) {
	f.line("  use_backend %%[var(txn.backend)] unless { var(txn.backend) -m str %s }", byPath)
	backends := c.backendsByHost()
	for _, r := range table.Choices(c.Routes) {
		path := pathCondition(r.Path, r.IgnoreCase)
		for _, host := range slices.Concat(r.Hosts, r.Redirects) {
			if backends[host] == byPath {
				f.line("  use_backend %s if { var(txn.host) -m str %s }%s", Backend(*r.Route), host, path)
			}
		}
	}
}
