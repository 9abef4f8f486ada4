//go:build acceptance

package apps

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/harness/traffic"
	"github.com/clusterform/clusterform/steps/lab"
)

const edgeHCL = `
certificate "ca" {
  on       = host.m1
  path     = "/etc/ssl/ca.pem"
  key_path = "/etc/ssl/ca.key"
  is_ca    = true
}

proxy "edge" {
  on        = host.p
  platforms = [marathon.main]
  groups    = ["external"]
  https { authority = certificate.ca }
}
`

// taskKillingHCL makes Marathon report a task before it stops.
const taskKillingHCL = "flags = { enable_features = \"task_killing\" }\n"

// serverPerl answers with its argument, and keeps serving for a moment after SIGTERM.
const serverPerl = `use IO::Socket::INET;
$SIG{PIPE} = 'IGNORE';
$SIG{TERM} = sub { alarm 2 };
my $server = IO::Socket::INET->new(LocalPort => $ENV{PORT0}, Listen => 128, ReuseAddr => 1) or die $@;
while (1) {
    my $client = $server->accept or next;
    while (<$client>) { last if /^\r?$/ }
    print $client "HTTP/1.0 200 OK\r\nContent-Length: " . length($ARGV[0]) . "\r\n\r\n$ARGV[0]";
    close $client;
}
`

// routedApp declares an app whose tasks answer with its name and "-1".
func routedApp(name string, instances int, more string) string {
	return fmt.Sprintf(`
app %q {
  platform  = marathon.main
  command   = "exec perl -e \"$PROGRAM\" %[1]s-1"
  instances = %d
  cpus      = 0.1
  memory    = "16MiB"
  env       = { PROGRAM = file("server.pl") }
  health {
    http     = "/"
    interval = "1s"
  }
  %s
}
`, name, instances, more)
}

func routeTo(settings ...string) string {
	return "port \"http\" {\nroute {\n" + strings.Join(settings, "\n") + "\n}\n}"
}

func askRoute(t *testing.T, proxy, host string) *traffic.Client {
	return traffic.Ask(t, traffic.Often, traffic.Route{URL: "http://" + proxy + "/", Host: host, Reuse: true})
}

// TestAcceptanceRoutes changes apps, agents and the proxy itself while a client sends requests.
func TestAcceptanceRoutes(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accroutes", suite.JavaBase, "m1", "a1", "p")
	cluster := strings.NewReplacer("hosts          = host.m1", "hosts = [host.m1, host.a1]",
		"basic_auth {", taskKillingHCL+"basic_auth {").Replace(mesostest.AppsClusterHCL)
	web := `host = "web.example.com"`
	d := suite.NewDir(t, map[string]string{"main.cf.hcl": mesostest.WithPackages(t, cluster), "edge.cf.hcl": edgeHCL,
		"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "server.pl": serverPerl,
		"web.cf.hcl": routedApp("web", 4, routeTo(web, "weight = 1")),
		"others.cf.hcl": routedApp("tcp", 1, routeTo("listen = 5432")) + routedApp("old", 1, `port "http" {}
  labels = { HAPROXY_GROUP = "external", HAPROXY_0_VHOST = "old.example.com", HAPROXY_0_BALANCE = "hdr(x)" }`)})
	run := func(code int, args string, patterns ...string) {
		t.Helper()
		r := suite.Must(t, d, code, strings.Fields(args)...)
		if suite.Want(t, suite.OneLine(r.Stdout+r.Stderr), patterns...); strings.Contains(r.Stdout+r.Stderr, "open-sesame") {
			t.Errorf("a secret shows in\n%s", r)
		}
	}
	const apply = "apply -auto-approve"
	run(0, apply, `app.old has labels that the proxy ignores: \["HAPROXY_0_BALANCE"\]`)
	run(0, "plan -detailed-exitcode")
	suite.On(t, s, "p", "cat >/root/ca.pem <<X\n"+suite.On(t, s, "m1", "cat /etc/ssl/ca.pem")+"X")
	suite.Want(t, suite.On(t, s, "p", `curl -fsS --cacert /root/ca.pem --resolve web.example.com:443:127.0.0.1 https://web.example.com/
curl -fsS http://127.0.0.1:5432/
curl -fsS -H 'Host: old.example.com' http://127.0.0.1/
! su -s /bin/sh -c 'cat /etc/clusterform-proxy/platforms.json' haproxy 2>/dev/null`), "^web-1tcp-1old-1$")

	v := askRoute(t, suite.Address(t, s, "p"), "web.example.com")
	worker := func() string { return suite.On(t, s, "p", "pgrep -x haproxy") }
	first := worker()
	suite.Edit(t, d, "web.cf.hcl", "web-1", "web-2")
	run(0, apply)
	v.Saw(t, "a rolling update", "web-1", "web-2")
	suite.Edit(t, d, "main.cf.hcl", `mem = "512MB"`, `mem = "500MB"`)
	run(0, apply, `drains \d+ tasks`)
	v.Saw(t, "a drain", "web-2")
	if worker() != first {
		t.Error("HAProxy was reloaded for a change of tasks")
	}

	suite.Write(t, d, "next.cf.hcl", routedApp("next", 1, routeTo(web, "weight = 1")))
	suite.Edit(t, d, "others.cf.hcl", "listen = 5432", "listen = 5433")
	suite.Edit(t, d, "edge.cf.hcl", "groups ", "timeout = \"2m\"\ngroups ")
	run(0, apply, `/next:http on marathon.main 50%, /web:http on marathon.main 50%`)
	v.Saw(t, "changes of the proxy", "web-2", "next-1")

	// The app that leaves a route is removed after its successor serves.
	suite.Write(t, d, "web.cf.hcl", "")
	suite.Write(t, d, "next.cf.hcl", routedApp("last", 1, routeTo(web)))
	run(0, apply)
	v.Saw(t, "a handover", "web-2", "next-1", "last-1")
	run(0, apply+" -rollback")
	v.Saw(t, "its rollback", "web-2", "next-1", "last-1")

	// An app with a new name is replaced, like one that moves. Its route can't go back alone.
	suite.Write(t, d, "web.cf.hcl",
		strings.Replace(routedApp("web", 4, routeTo(web, "weight = 1")), "web-1", "web-2", 1))
	suite.Write(t, d, "next.cf.hcl", routedApp("next", 1, "name = \"renamed\"\n"+routeTo(web, "weight = 1")))
	run(0, apply)
	run(7, apply+" -rollback", "would point at the app marathon.main:/next")

	suite.On(t, s, "m1", "systemctl stop marathon")
	suite.On(t, s, "p", "systemctl restart clusterform-follower")
	v.Saw(t, "an outage of Marathon", "web-2", "next-1")
	v.Stop()
	suite.On(t, s, "p", "touch /run/before && systemd-run -q --on-active=1 --timer-property=AccuracySec=10ms systemctl reboot")
	suite.Eventually(t, "the reboot", func() bool {
		_, err := harness.On(t.Context(), s, "p", "! test -e /run/before")
		return err == nil
	})
	suite.Until(t, s, "p", "curl -fs -H 'Host: web.example.com' http://127.0.0.1/ && /usr/local/lib/clusterform/follower check")
	run(2, "status -all", "marathon.main doesn't answer, so the proxy keeps its servers of", "HAPROXY_0_BALANCE")
	run(0, apply)

	suite.Write(t, d, "edge.cf.hcl", "")
	run(0, apply, "No proxy of this configuration serves the port 5433")
	suite.On(t, s, "p", "! pgrep -x 'haproxy|follower' && ! ls -d /etc/clusterform-proxy && ! ls -d /var/lib/clusterform-proxy")
}
