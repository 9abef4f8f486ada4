package apps

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/report"
	"github.com/clusterform/clusterform/steps"
)

func nameServerOf(platforms, more string) string {
	return proxyOf(platforms, "dns {\nnetworks = [\"10.0.0.0/24\"]\nresolvers = []\n"+more+"\n}")
}

// appWithPort declares an app. Semicolons separate the settings of its port.
func appWithPort(name, port, more string) string {
	const text = "app %q {\nplatform = marathon.main\nimage = \"a\"\ninstances = 1\nport \"http\" {\n%s\n}\n%s\n}\n"
	return fmt.Sprintf(text, name, strings.ReplaceAll(port, ";", "\n"), more)
}

func TestNameMistakes(t *testing.T) {
	edge := nameServerOf("marathon.main", "")
	with := func(old, now string) string { return strings.Replace(edge, old, now, 1) }
	swarm := nameServerOf("marathon.main, swarm.main", "") + "swarm \"main\" { managers = host.m1 }\n"
	for _, c := range [][2]string{
		{with("10.0.0.0/24", "0.0.0.0/0"), "Open resolver"},
		{with("10.0.0.0/24", "office"), "Invalid network"},
		{with("[]", `["dns.test"]`), "Invalid name server"},
		{with("[]", "[host.m1.address]"), "asks itself"},
		{nameServerOf("marathon.main", `domain = "a {"`), "Invalid domain"},
		{nameServerOf("marathon.main", `ttl = "1ms"`), "from 1s to 1h"},
		{nameServerOf("marathon.main", `addresses = ["0.0.0.0"]`), "Not an IP address"},
		{nameServerOf("marathon.main", `record "example.test" {}`), "Invalid name of a record"},
		{twoMarathons + edge + with("edge\" {\non = host.m1", "b\" {\non = host.m2"), "Two name servers"},
		{edge + appWithPort("a", `vips = ["a"]`, ""), "Invalid VIP"},
		{edge + appWithPort("a", "route { listen = 53 }", ""), "uses the port 53 itself"},
		{edge + appWithPort("a-b", "", "") + appWithPort("c", "", `name = "b/a"`), "would be a-b.marathon.mesos"},
		{edge + appWithPort("a", `vips = ["a:81"]`, "") + appWithPort("b", `vips = ["b:81"]`, ""),
			"belongs to a.marathon"},
		{edge + twoMarathons + appWithPort("a", "", "move { to = marathon.next }"), "Add marathon.next to its"},
		{swarm + appWithPort("a", "", "move { to = swarm.main }") +
			appWithPort("b", "", `env = { A = "a.marathon.mesos:81" }`), "app.a, with host = 81"},
		{swarm + appWithPort("a", "host = 81", `env = { A = "a.marathon.mesos:81" }
			move { to = swarm.main }
			marathon { container = { docker = { parameters = [{ key = "dns", value = "10.0.0.2" }] } } }`),
			"another name server"},
	} {
		if _, ds := loadApps(t, c[0]); !strings.Contains(fmt.Sprint(ds), c[1]) {
			t.Errorf("%s\nwant %s\ngot  %v", c[0], c[1], ds)
		}
	}
}

func TestVIPSharesThePortOfItsOwnRoute(t *testing.T) {
	const vip, route = `vips = ["a:81"];`, "route {;listen = 81;%s;}"
	plain := fmt.Sprintf(route, "")
	for apps, served := range map[string]bool{
		appWithPort("a", vip+plain, ""):                                    true,
		appWithPort("a", vip, "") + appWithPort("b", plain, ""):            false,
		appWithPort("a", vip+plain, "") + appWithPort("b", vip, ""):        false,
		appWithPort("a", vip+fmt.Sprintf(route, `networks = ["::1"]`), ""): false,
		appWithPort("a", vip+fmt.Sprintf(route, "weight = 1"), ""):         false,
	} {
		_, ds := loadApps(t, nameServerOf("marathon.main", "")+apps)
		if ds.HasErrors() || strings.Contains(fmt.Sprint(ds), "VIP isn't served") == served {
			t.Errorf("%s\n%v", apps, ds)
		}
	}
}

func TestReportKnowsKeptAddresses(t *testing.T) {
	const callees = `app "db" {
  platform  = marathon.main
  image     = "a"
  instances = 1
  marathon {
    networks = [{ mode = "container/bridge" }]
    container = { portMappings = [
      { name = "sql", containerPort = 1, hostPort = 5432, servicePort = 10001, labels = { VIP_0 = "/shop/db:3306" } }
    ] }
  }
}
`
	edge := nameServerOf("marathon.main", `record "marathon-lb.marathon.mesos" {}`)
	forAll := strings.Replace(edge, "dns {", "groups = [\"*\"]\ndns {", 1)
	for _, c := range []struct{ proxy, address, work string }{
		{"", "db.marathon.mesos:5432", "add a dns block"},
		{edge, "postgres://u:p@db.marathon.mesos:5432/x", ""},
		{edge, "db.marathon.mesos", ""},
		{edge, "db.marathon.mesos:5433", "host = 5433"},
		{edge, "_sql._db._tcp.marathon.mesos.", ""},
		{edge, "_db._udp.marathon.mesos", "no SRV records for UDP"},
		{edge, "shopdb.marathon.l4lb.thisdcos.directory:3306", ""},
		{edge, "db.marathon.mesos,other.marathon.mesos", "names of declared apps"},
		{edge, "marathon-lb.marathon.mesos:10001", `groups = ["*"]`},
		{forAll, "marathon-lb.marathon.mesos:10001", ""},
	} {
		res, ds := loadApps(t, c.proxy+callees+appWithPort("web", "", fmt.Sprintf("env = { DB = %q }", c.address)))
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		judged, err := report.CheckMove(res.Desired.Resources, app.Target{To: "swarm"}, nil)
		work, calls := "", 0
		for _, o := range judged.Outlooks {
			calls += len(o.Calls)
			for _, f := range o.Findings {
				if f.Fit == app.Impossible {
					work += f.Text()
				}
			}
		}
		if err != nil || calls != 1 || !strings.Contains(work, c.work) || c.work == "" && work != "" {
			t.Errorf("%s: %d calls, %v\nwant %q\ngot  %q", c.address, calls, err, c.work, work)
		}
	}
}

func TestNameEffects(t *testing.T) {
	const (
		both  = "marathon.main, marathon.next"
		login = "route {;host = \"a\";login {;user = \"ann\";password_hash = \"" + annsHash + "\";};}"
		vip   = `vips = ["a:81"];`
		name  = "a.marathon.l4lb.thisdcos.directory"
	)
	edge := nameServerOf(both, "")
	one := func(port, more string) string { return edge + appWithPort("a", port, more) }
	moved := strings.NewReplacer("= marathon.main", "= marathon.next").Replace
	for _, c := range [][3]string{
		{proxyOf(both, "") + appWithPort("a", "", ""), one("", ""), "opens a.marathon.mesos, opens port 53"},
		{edge, proxyOf(both, ""), "closes port 53!"},
		{edge, strings.Replace(edge, "/24", "/8", 1), "opens port 53"},
		{one("", ""), edge, "closes a.marathon.mesos"},
		{one("", ""), one("", `name = "b"`), "closes a.marathon.mesos!, opens b.marathon.mesos"},
		{one("", ""), one("", "name = \"b\"\ndns_name = \"a\""), ""},
		{one("", `dns_name = ""`), one("", `dns_name = ""`) + appWithPort("b", "", `dns_name = "a"`),
			"opens a.marathon.mesos!"},
		{one("", `dns_name = "b"`), nameServerOf(both, `domain = "dc"`) + appWithPort("a", "", `dns_name = "b"`),
			"closes a.marathon.mesos!, closes b.marathon.mesos!, opens b.marathon.dc"},
		{one("", ""), one(vip, ""), "opens " + name + ", opens port 81"},
		{one(vip, ""), one(vip+`protocol = "udp"`, ""), "closes " + name + "!, closes port 81"},
		{one("host = 81", ""), one(vip+"host = 81", ""), "opens " + name},
		{one(vip+"host = 81", ""), one(vip, ""), "closes " + name + ", opens port 81"},
		{one(vip, ""), nameServerOf(both, `addresses = ["10.0.0.99"]`) + appWithPort("a", vip, ""), "closes " + name},
		{one(login, ""), one(vip+login, ""), "exposes port 81!, opens " + name + ", opens port 81"},
		{one(vip+login, ""), moved(one(vip+login, "")), ""},
		{one(vip, ""), moved(one("", "")), "closes " + name + ", closes port 81!"},
		{one("", ""), one(`vips = ["a:80"]`, ""),
			fmt.Sprintf("exposes http://%s/!, opens %[1]s, opens http://%[1]s/", name)},
	} {
		if got := effectsBetween(proxiedBy(t, c[0]), proxiedBy(t, c[1])); got != c[2] {
			t.Errorf("%s\nbecomes\n%s\nwant %s\ngot  %s", c[0], c[1], c[2], got)
		}
	}
}

func TestMoveNamesTheCallersToRestart(t *testing.T) {
	callee := appWithPort("a", "", "")
	others := nameServerOf("marathon.main, marathon.next", "") +
		appWithPort("front", "", `env = { API = "http://a.marathon.mesos:81/" }`) +
		appWithPort("probe", "", `env = { API = "front.marathon.mesos" }`)
	diff := func(text string, present steps.FileFact) plan.Change {
		r, _ := providers.First(proxiedBy(t, text).Resources, func(r *plan.Resource) bool {
			return r.Addr == "proxy.edge.names"
		})
		facts := plan.Facts{}
		for _, q := range r.Spec.Queries() {
			if file, is := q.(steps.File); is && file.Path == r.Spec.Claim().ID {
				facts[q.Key()] = present
			} else if is {
				facts[q.Key()] = steps.FileFact{Kind: steps.Dir}
			}
		}
		return r.Spec.Diff(plan.Input{Facts: facts})
	}
	written := steps.FileFact{Kind: steps.Regular}
	for _, op := range diff(others+callee, steps.FileFact{Kind: steps.Absent}).Ops {
		if w, is := op.(steps.WriteFile); is {
			written.Content = w.Content
		}
	}
	notes := diff(others+strings.Replace(callee, "marathon.main", "marathon.next", 1), written).Notes
	if !slices.ContainsFunc(notes, func(note string) bool { return strings.HasSuffix(note, "; check app.front") }) {
		t.Errorf("the notes are %q", notes)
	}
}
