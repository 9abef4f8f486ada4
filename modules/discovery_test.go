package modules_test

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

const discovered = `
host "p" { address = "10.0.0.5" }
host "a" {
  for_each = { a1 = "10.0.0.21", a2 = "10.0.0.22" }
  address  = each.value
}
module "discovery" {
  source = "clusterform://discovery"
  hosts  = [host.p]
  agents = host.a
  routes = [
    { name = "web-http", host = "Web.example.com", path = "/", port = 10080, health = "/health" },
    { name = "shop-http", host = "web.example.com", path = "/shop", port = 10081, health = "" },
  ]
}
`

// The longest path comes first, and every agent is a server.
func TestRoutesOfHAProxy(t *testing.T) {
	hosts, _ := load(t, discovered)
	got := hosts["p"].Files["/etc/haproxy/haproxy.cfg"].Content
	at := 0
	for _, want := range []string{
		"  http-request set-header X-Forwarded-Proto http unless { ssl_fc }\n",
		"  use_backend shop-http if { req.hdr(host),field(1,:),lower " +
			"-m str web.example.com web.example.com. } { path_beg /shop }\n",
		"  use_backend web-http if { req.hdr(host),field(1,:),lower " +
			"-m str web.example.com web.example.com. } { path_beg / }\n",
		"\nbackend web-http\n  option httpchk GET /health\n  option allbackups\n  server a1 10.0.0.21:10080\n  server a2 10.0.0.22:10080\n  server a1-open 10.0.0.21:10080 backup no-check track web-http-open/a1\n",
		"\nbackend web-http-open\n  server a1 10.0.0.21:10080\n",
		"\nbackend shop-http\n  server a1 10.0.0.21:10081\n",
	} {
		i := strings.Index(got[at:], want)
		if i < 0 {
			t.Fatalf("missing, or in another place: %s\nin\n%s", want, got)
		}
		at += i
	}
}

// HAProxy before 2.3 rejects settings for TCP keepalive.
func TestOldHAProxy(t *testing.T) {
	for text, want := range map[string]int{discovered: 3, strings.TrimSuffix(discovered, "}\n") + "  keepalive = false\n}\n": 0} {
		hosts, _ := load(t, text)
		if got := hosts["p"].Files["/etc/haproxy/haproxy.cfg"].Content; strings.Count(got, "\n  srvtcpka-") != want {
			t.Errorf("want %d settings in\n%s", want, got)
		}
	}
}

// Traefik is told where Marathon is, and names of a domain lead to the proxies.
func TestTraefikAndNames(t *testing.T) {
	hosts, shown := load(t, `
host "p" { address = "10.0.0.5" }
module "discovery" {
  source         = "clusterform://discovery"
  engine         = "traefik"
  hosts          = [host.p]
  marathon       = ["http://10.0.0.11:8080", "http://10.0.0.12:8080"]
  marathon_login = { user = "ops", password = "sesame-open" }
  traefik        = { url = "https://mirror.example.com/traefik.tar.gz", sha256 = "0000000000000000000000000000000000000000000000000000000000000000" }
  marathon_ca    = "PEM"
  dns_any_subnet = true
  dns_hosts      = [host.p]
  domain         = "apps.example.com"
}
`)
	if strings.Contains(shown, "sesame") {
		t.Error("the plan shows the password")
	}
	files := hosts["p"].Files
	want(t, files["/etc/traefik/traefik.yml"].Content, `"endpoint": "http://10.0.0.11:8080,http://10.0.0.12:8080"`,
		`"httpBasicPassword": "sesame-open"`, `"ca": "PEM"`, `"respectReadinessChecks": true`)
	want(t, files["/etc/dnsmasq.d/discovery.conf"].Content,
		"local=/apps.example.com/\ninterface=*\naddress=/apps.example.com/10.0.0.5\n")
}

func want(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, p := range parts {
		if !strings.Contains(text, p) {
			t.Errorf("%q is missing in\n%s", p, text)
		}
	}
}

// An authority signs a certificate for the hosts of all routes, and HAProxy finds the key beside it.
func TestSignedProxy(t *testing.T) {
	p, _ := planned(t, discovered[:strings.LastIndex(discovered, "}")]+`  authority = certificate.ca
}
certificate "ca" {
  on       = host.p
  path     = "/etc/ssl/ca.pem"
  key_path = "/etc/ssl/private/ca.key"
  is_ca    = true
  parents  = true
}
`)
	got := conformance.Render(p)
	for _, want := range []string{"bind :443 ssl crt /etc/haproxy/certificate.pem\\n", `chain_path: "" -> "/etc/haproxy/certificate.pem"`, `key_path: "" -> "/etc/haproxy/certificate.pem.key"`, `dns_names: "" -> "web.example.com"`} {
		if !strings.Contains(got, want) {
			t.Errorf("%s is missing in\n%s", want, got)
		}
	}
}
