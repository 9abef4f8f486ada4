package apps

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

const twoMarathons = `
host "m2" { address = "10.0.0.12" }

marathon "next" {
  open = true
  version = "1.10.26"
  mesos   = mesos.prod
  hosts   = host.m2
  flags   = { enable_features = "task_killing", framework_name = "next" }
}
`

func proxyOf(platforms, more string) string {
	return fmt.Sprintf("proxy \"edge\" {\non = host.m1\nplatforms = [%s]\n%s\n}\n", platforms, more)
}

// appRouted declares an app. Semicolons separate the settings of its route.
func appRouted(name, route, more string) string {
	const text = "app %q {\nplatform = marathon.main\ncommand = \"go\"\nport \"http\" {\nroute {\n%s\n}\n}\n%s\n}\n"
	return fmt.Sprintf(text, name, strings.ReplaceAll(route, ";", "\n"), more)
}

func TestRouteMistakes(t *testing.T) {
	edge, web := proxyOf("marathon.main", `groups = ["external"]`), `host = "web.example.com"`
	for _, c := range [][2]string{
		{edge, "Add task_killing"},
		{edge + appRouted("a", web, "") + appRouted("b", `host = "WEB.example.com"; path = "/"`, ""),
			"serve web.example.com/, and one of them would get all"},
		{edge + appRouted("a", "listen = 5432", "") + appRouted("b", web+"; listen = 5432", ""), "serve :5432"},
		{edge + appRouted("a", web, "") + appRouted("b", `host = "b"; redirect_from = ["web.example.com"]`, ""),
			"Two routes with one address"},
		{edge + appRouted("a", web+"; weight = 1", "") + appRouted("b", web+"; weight = 1; sticky = true", ""),
			"differ in more than weight"},
		{edge + appRouted("a", web+`; redirect_from = ["web.example.com"]`, ""), "Host named twice"},
		{edge + appRouted("a", "listen = 80", ""), "proxy.edge uses the port 80 itself"},
		{edge + appRouted("a", web+"; https_only = true", ""), "has no tls block"},
		{edge + appRouted("a", web+`; group = "internal"`, ""), `a proxy block that has "internal" in groups`},
		{edge + appRouted("a", `path = "/a"`, ""), "Route without a host"},
		{edge + appRouted("a", web+`; path = "/a\u0001"`, ""), "Invalid path"},
		{edge + appRouted("a", web+`; path = "/admin/*"`, ""), `Write a prefix, such as "/admin/"`},
		{appRouted("a", "listen = 5432", ""), "No proxy of this configuration serves the port 5432"},
		{edge + twoMarathons + appRouted("a", web, "move { to = marathon.next }"), "Add marathon.next to its platforms"},
		{edge + appRouted("a", web, "") + appRouted("b", `host = "b"`,
			`labels = { HAPROXY_GROUP = "external", HAPROXY_0_VHOST = "web.example.com" }`),
			"app.b doesn't get web.example.com/, which belongs to /a"},
		{edge + appRouted("a", web, `labels = { HAPROXY_GROUP = "office" }`), `are for the groups ["office"]`},
		{edge + appRouted("a", web, `labels = { HAPROXY_0_VHOST = "a" }`), "but no HAPROXY_GROUP"},
		{edge + appRouted("a", web, `labels = { "traefik.tags" = "x" }`), `["traefik.tags"] aren't supported`},
		{edge + appRouted("a", web, `labels = { "traefik.frontend.rule" = "Host:a;PathPrefix:/a" }`), "only the paths"},
		{edge + appRouted("a", web+"; networks = []", ""), "No networks"},
		{edge + appRouted("a", web+`; networks = ["office"]`, ""), "Invalid network"},
		{edge + appRouted("a", web+`; login {; user = "a"; password_hash = "plain"; }`, ""), "Invalid password hash"},
		{appRouted("a", web+`; networks = ["::1"]`, "") + `external_proxy "x" { on = host.m1 }`,
			"would be unprotected"},
		{proxyOf("marathon.main", `ignore_labels = ["*"]`), "Invalid label"},
		{proxyOf("swarm.main", "") + `swarm "main" { managers = host.m1 }` + "\n" + strings.NewReplacer(
			"marathon.main", "swarm.main", "route {", "host = 8080\nroute {").Replace(
			appRouted("a", "listen = 8080", `image = "a"`)), "app.a publishes the port 8080, and proxy.edge listens"},
		{edge + appRouted("a", web+"; }; route {; "+web, ""), "Two routes with one address"},
		{edge + appRouted("a", `host = "a.*.com"`, ""), "Invalid host name"},
		{edge + appRouted("a", `host = "*.a"; redirect_from = ["b"]`, ""), "Redirect to a wildcard"},
		{edge + appRouted("a", web+`; timeout = "1ms"`, ""), "from 1s to 24h"},
		{edge + appRouted("a", web+`; task_tls {; ca = "x"; server_name = "a"; }`, ""), "Invalid CA"},
		{proxyOf("marathon.main", "proxy_protocol = true"), "No trusted balancers"},
		{proxyOf("marathon.main", `trusted_balancers = ["lb"]`), "Invalid network"},
		{proxyOf("marathon.main", "metrics_port = 80"), "already listens on the port 80"},
		{proxyOf("marathon.main", `health_delay = "5s"`), "Set health_port"},
		{proxyOf("marathon.main", `haproxy { backend = "retries 1\nlisten x" }`), `"listen" begins another section`},
		{twoMarathons + proxyOf("marathon.main", readerOf("marathon.next")), "Add marathon.next to platforms"},
		{proxyOf("mesos.prod", ""), "mesos.prod can't run apps"},
		{proxyOf("marathon.main", "https { port = 80 }"), "already listens on the port 80"},
		{proxyOf("marathon.main", `https { certificates = { a = sensitive("x") } }`), `"a" is unusable`},
	} {
		if _, ds := loadApps(t, c[0]); !strings.Contains(fmt.Sprint(ds), c[1]) {
			t.Errorf("%s\nwant %s\ngot  %v", c[0], c[1], ds)
		}
	}
}

func readerOf(platform string) string {
	return "login {\nplatform = " + platform + "\nuser = \"reader\"\npassword = sensitive(\"only-reads\")\n}"
}

func TestFollowerHasItsOwnLogin(t *testing.T) {
	res, ds := loadApps(t, proxyOf("marathon.main", readerOf("marathon.main")))
	r, found := providers.First(res.Desired.Resources, func(r *plan.Resource) bool {
		return r.Addr == "proxy.edge.platforms"
	})
	if !found {
		t.Fatal(ds)
	}
	want := steps.Basic("reader", secret.New("only-reads")).Reveal()
	if text := r.Spec.(linux.File).Secret.Reveal(); !strings.Contains(text, want) {
		t.Errorf("the follower has %s", text)
	}
}

// Traefik gets a router for each route of a port, or none if one of them is restricted.
func TestSeveralRoutesOnAPort(t *testing.T) {
	const two = `host = "a"; }; route {; host = "a"; path = "/admin"`
	for routes, routers := range map[string]int{two: 2, two + `; networks = ["10.0.0.0/8"]`: 0} {
		p := proxiedBy(t, proxyOf("marathon.main", "")+appRouted("a", routes, ""))
		var list table.Table
		if err := json.Unmarshal([]byte(p.files[table.ConfigDir+"/"+table.TableFile]), &list); len(list) != 2 {
			t.Errorf("%s: the table is %v, %v", routes, list, err)
		}
		if labels := fmt.Sprint(p.apps["app.a"].Labels); strings.Count(labels, ".rule:") != routers {
			t.Errorf("%s: the labels are %s", routes, labels)
		}
	}
}

// routesOn returns the table of the proxy, and the facts of a host with this table and status.
func routesOn(t *testing.T, text, present string, status *table.Status) (plan.Spec, plan.Input) {
	t.Helper()
	res, ds := loadApps(t, text)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	for _, r := range res.Desired.Resources {
		if r.Addr != "proxy.edge.routes" {
			continue
		}
		facts := plan.Facts{}
		for _, q := range r.Spec.Queries() {
			f := steps.FileFact{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root",
				Content: []byte(present), Digest: plan.Hash([]byte(present))}
			if file, ok := q.(steps.File); ok && file.Path == table.StatusPath {
				f.Content, _ = json.Marshal(status)
			}
			facts[q.Key()] = f
		}
		return r.Spec, plan.Input{Facts: facts}
	}
	t.Fatal("the proxy has no table")
	return nil, plan.Input{}
}

func TestTableOfRoutes(t *testing.T) {
	web := `host = "web"; weight = `
	text := twoMarathons + proxyOf("marathon.main, marathon.next", "") + appRouted("b", web+"1", "") +
		appRouted("a", web+"3", "move {\nto = marathon.next\ntraffic = \"10%\"\n}")
	spec, in := routesOn(t, text, "[]", &table.Status{})
	c := spec.Diff(in)
	const shares = "/a:http on marathon.main 67.5%, /a:http on marathon.next 7.5%, /b:http on marathon.main 25%"
	if len(c.Deltas) != 1 || c.Deltas[0].After != shares {
		t.Fatalf("%+v", c.Deltas)
	}
	var written string
	for _, op := range c.Ops {
		if w, ok := op.(steps.WriteFile); ok {
			written = string(w.Content)
		}
	}
	digest := table.Digest([]byte(written))

	// A run that was killed after it wrote the table is finished by the next one.
	old := plan.Claim{Kind: "app", ID: "marathon.main:/old"}
	for _, c := range []struct {
		status               table.Status
		interrupted, changes bool
		retains              bool
	}{
		{status: table.Status{Table: digest}, interrupted: true},
		{status: table.Status{Table: digest, Draining: 1}, interrupted: true, changes: true, retains: true},
		{status: table.Status{Table: digest, Waiting: map[string]string{"web/": "refused"},
			Backends: []table.Backend{{Platform: "marathon.main", App: "/old"}}}, changes: true, retains: true},
	} {
		spec, in := routesOn(t, text, written, &c.status)
		in.Interrupted = c.interrupted
		if spec.Diff(in).IsChange() != c.changes || spec.(plan.Retainer).Retains(old, in.Facts) != c.retains {
			t.Errorf("%+v: %+v", c, spec.Diff(in))
		}
	}

	spec, in = routesOn(t, twoMarathons+proxyOf("marathon.next", "")+appRouted("a", web+"1", ""), written, nil)
	if c := spec.Diff(in); !strings.Contains(c.Problem(), "would stop serving web/") {
		t.Errorf("%+v", c)
	}
}
