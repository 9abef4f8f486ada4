package modules_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

const platform = `
package_source "marathon" {
  apt {
    uri     = "https://packages.example.com"
    suite   = "bookworm"
    trusted = true
  }
}
marathon "main" {
  hosts   = host.m1
  version = "1.10.26"
  source  = package_source.marathon
  master  = "zk://10.0.0.9:2181/mesos"
}
`

func routed(label, name string, port int, route string) string {
	return fmt.Sprintf(`app %q {
  platform = marathon.main
  name     = %q
  command  = "serve"
  port "http" {
    host = %d
    %s
  }
}
`, label, name, port, route)
}

func haproxy(label, routes string) string {
	return fmt.Sprintf(`module %q {
  source = "clusterform://discovery"
  hosts  = [host.%[1]s]
  agents = [host.m1]
  routes = %s
}
`, label, routes)
}

const traefik = `module "p" {
  source   = "clusterform://discovery"
  engine   = "traefik"
  hosts    = [host.p]
  marathon = marathon.main.urls
  traefik  = { url = "https://mirror.example.com/traefik.tar.gz", sha256 = sha256("") }
}
`

// Routes whose requests would reach another app are refused, with the places of both.
func TestRoutesThatClash(t *testing.T) {
	const shop, admin = `route { host = "shop.example.com" }`, `route { host = "admin.example.com" }`
	a, both := routed("a", "/x/y-z", 31080, shop), haproxy("p", "concat(app.a.routes, app.b.routes)")
	onlyA := haproxy("p", "app.a.routes")
	for name, x := range map[string]struct {
		blocks, want string
		refused      bool
	}{
		"apart":             {routed("b", "b", 31081, admin) + both, "", false},
		"one port":          {routed("b", "b", 31080, admin) + both, "Two apps with one host port", true},
		"one port, Traefik": {routed("b", "b", 31080, admin) + traefik, "", false},
		"one port, two proxies": {routed("b", "b", 31080, admin) + onlyA + haproxy("q", "app.b.routes"),
			"", false},
		"one port, no route": {routed("b", "b", 31080, "") + onlyA, "Host port of another app's route", false},
		"one address": {routed("b", "b", 31081, strings.Replace(shop, "shop", "SHOP", 1)) + both,
			"one address", true},
		"one address, Traefik": {routed("b", "b", 31081, shop) + traefik, "Two routes with one address", true},
		"one name":             {routed("b", "/x-y/z", 31081, admin) + both, "Two routes with one name", true},
		"one name, Traefik":    {routed("b", "/x-y/z", 31081, admin) + traefik, "Two routes with one name", true},
		"not served":           {routed("b", "b", 31081, admin) + onlyA, "Add app.b.routes", false},
		"no proxy":             {routed("b", "b", 31080, shop), "", false},
		"a second name for it": {haproxy("p",
			`concat(app.a.routes, [{ name = "www", host = "www.example.com", path = "/", port = 31080, health = "" }])`),
			"", false},
	} {
		t.Run(name, func(t *testing.T) {
			_, ds := conformance.Evaluate(t, t.TempDir(), all.Providers(),
				map[string]string{"m1": "10.0.0.11", "p": "10.0.0.5", "q": "10.0.0.6"}, platform+a+x.blocks)
			if x.want == "" && len(ds) == 0 {
				return
			}
			if len(ds) != 1 || x.want == "" || ds.HasErrors() != x.refused || !strings.Contains(ds[0].Error(), x.want) {
				t.Fatalf("want %q, got %v", x.want, ds)
			}
			if d := ds[0]; x.refused && !(strings.Contains(d.Detail, "app.b and app.a ("+d.Subject.File+":")) {
				t.Errorf("the two apps aren't named with their places: %v", d)
			}
		})
	}
}

// Paths stay text in HAProxy's file.
func TestPathsAreEscaped(t *testing.T) {
	odd := strings.NewReplacer(`"/shop"`, `"/editor's#\"1\"\\"`, `"/health"`, `"/up?by=load balancer"`)
	hosts, _ := load(t, odd.Replace(discovered))
	want(t, hosts["p"].Files["/etc/haproxy/haproxy.cfg"].Content,
		`{ path_beg /editor\'s\#\"1\"\\ }`, "option httpchk GET /up?by=load%20balancer\n")
}
