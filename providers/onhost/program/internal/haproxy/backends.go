package haproxy

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/clusterform/clusterform/providers/onhost/wire/table"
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

// forHost is the condition that a request didn't come to a route's own port.
const forHost = " { var(txn.host) -m found }"

// rule is a protection for the requests that meet a condition, "" for all.
type rule struct {
	table.Guard
	condition string
}

func rulesOf(r table.Route) []rule {
	rules := []rule{{Login: r.Login, HTTPSOnly: r.HTTPSOnly, Moved: r.Moved, Closed: r.Closed}}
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
	client := "src"
	if c.TrustsHeaders() && !r.TCP {
		client = "var(txn.client) -m ip"
	}
	for _, network := range r.Allow {
		f.line("  acl allowed %s %s", client, network)
	}
	if r.Timeout > 0 {
		f.line("  timeout server %ds\n  timeout tunnel %[1]ds", r.Timeout)
	}
	switch {
	case !r.TCP:
		c.requests(&f, r, rules)
	case len(r.Allow) > 0:
		f.line("  tcp-request content reject unless allowed")
	}
	f.line("  server %s 127.0.0.1:4 backup\n  default-server %s", waiter, c.optionsOf(r))
	return f.String()
}

// optionsOf returns the options of a route's servers. HAProxy loads the CA with its file, so servers that are added
// later can use it.
func (c Config) optionsOf(r table.Route) string {
	if r.TaskTLS.CA == "" {
		return serverOptions
	}
	return fmt.Sprintf("%s ssl verify required ca-file %s verifyhost %s sni str(%[3]s) check-sni %[3]s",
		serverOptions, c.path(r.TaskTLS.CA), r.TaskTLS.Name)
}

// origin is the start of the URLs that clients are redirected to.
func origin(scheme, host string, port int) string {
	if scheme == "http" && port == 80 || scheme == "https" && (port == 443 || port == 0) {
		return scheme + "://" + host
	}
	return fmt.Sprintf("%s://%s:%d", scheme, host, port)
}

// ownTargets matches the redirects that Route.Location replaces. As in marathon-lb, the third group is their path,
// and only a single host is recognised.
func ownTargets(r table.Route) string {
	if len(r.Hosts) != 1 {
		return "^()()(/.*)"
	}
	return "(?i)^(https?://" + regexp.QuoteMeta(r.Hosts[0]) + `(:\d+)?)?(/.*)`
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
			to, condition := origin("https", "%["+hostOfRequest+"]", c.HTTPSPort), cmp.Or(rule.condition, forHost)
			if rule.Moved { // after a 301, clients would repeat other methods as GET
				f.line(redirect, to, 301, plaintext, condition+" { method GET HEAD }")
			}
			f.line(redirect, to, 308, plaintext, condition)
		}
	}
	for i, rule := range rules { // after all redirects, so that no client sends its password in plain text
		if rule.Login != nil {
			f.line("  http-request auth realm %s if%s !{ http_auth(%s) }",
				quote(inHeaderQuotes.Replace(rule.Login[0])), rule.condition, userlist(r, i))
		}
	}
	if r.Root != "" {
		const redirect = "  http-request redirect location %s code 301 if { path / }%s"
		f.line(redirect, literal(r.Root), forHost)
		if len(r.Hosts) == 1 { // also on its own port
			f.line(redirect, literal(r.Root), " { req.hdr(host) -m str -i "+r.Hosts[0]+" }")
		}
	}
	if r.Location != "" {
		f.line("  http-response replace-header Location %s %s", quote(ownTargets(r)), literal(r.Location))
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
	f.own(c.Lines.Backend)
}

// inHeaderQuotes escapes a quoted-string of HTTP (RFC 9110, 5.6.4). HAProxy only adds the quotes.
var inHeaderQuotes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)
