//go:build acceptance

package apps

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const pairHCL = `
proxy "edge" {
  on           = [host.p1, host.p2]
  platforms    = [marathon.main]
  health_port  = 9090
  health_delay = "6s"
  metrics_port = 9090
  access_log   = true
  haproxy { frontend = "http-response set-header X-Edge yes" }
}

module "floating" {
  source      = "clusterform://floating-address"
  hosts       = [host.p1, host.p2]
  address     = %q
  interface   = "eth0"
  health_port = 9090
}
`

// TestAcceptanceTwoProxies has two proxies with one address. It reboots both, and tries changes that must fail.
func TestAcceptanceTwoProxies(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	base := suite.JavaBase
	base.Offers = append([]string{"keepalived", "nftables", "logrotate"}, suite.Offers...)
	s := suite.NewLab(t, "accpair", base, "m1", "p1", "p2")
	first := suite.Address(t, s, "p1")
	floating := first[:strings.LastIndexByte(first, '.')] + ".200"
	cluster := strings.Replace(mesostest.AppsClusterHCL, "basic_auth {",
		"flags = { enable_features = \"task_killing\" }\nbasic_auth {", 1)
	d := suite.NewDir(t, map[string]string{"main.cf.hcl": mesostest.WithPackages(t, cluster),
		"edge.cf.hcl": fmt.Sprintf(pairHCL, floating), "hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"server.pl": serverPerl, "web.cf.hcl": routedApp("web", 2, routeTo(`host = "*.example.com"`))})
	run := func(code int, args string, patterns ...string) {
		t.Helper()
		r := suite.Must(t, d, code, strings.Fields(args)...)
		suite.Want(t, suite.OneLine(r.Stdout+r.Stderr), patterns...)
	}
	const apply = "apply -auto-approve"
	run(0, apply)
	run(0, "plan -detailed-exitcode")
	served := "curl -fsi -m 5 -H 'Host: web.example.com' http://" + floating + "/ | grep -i 'x-edge: yes'"
	suite.Until(t, s, "m1", served)

	v := askRoute(t, floating, "web.example.com")
	run(0, "reboot -auto-approve -limit=p1,p2", "first fails its health check")
	v.Saw(t, "the reboots", "web-1")
	suite.Edit(t, d, "edge.cf.hcl", "http-response set-header", "http-reply set-header")
	run(1, apply, "unknown keyword 'http-reply'")
	suite.Edit(t, d, "edge.cf.hcl", "http-reply", "http-response")
	suite.Edit(t, d, "web.cf.hcl", "web-1", "web-2")
	run(0, apply)
	v.Saw(t, "a refused line, and an update", "web-1", "web-2")
	v.Stop()

	suite.Want(t, suite.On(t, s, "p1", `curl -fs -H 'Host: a.example.com' http://127.0.0.1/ >/dev/null
curl -fs http://127.0.0.1:9090/metrics | grep '^haproxy_server_http_responses_total.*2xx'
logrotate --debug /etc/logrotate.conf >/dev/null 2>&1
tail -n 5 /var/log/clusterform-proxy/access.log`), `app="/web",platform="marathon.main"`, `\{a.example.com\|\}`)

	// Marathon finds these tasks healthy.
	suite.Edit(t, d, "web.cf.hcl", `http     = "/"`, `command = "true"`)
	suite.Edit(t, d, "server.pl", "LocalPort", "LocalAddr => '127.0.0.1', LocalPort")
	run(1, apply, "the proxy can't connect to the port with the index 0 of /web", "The change was rolled back")
	suite.Until(t, s, "m1", served)
	suite.Edit(t, d, "server.pl", "LocalAddr => '127.0.0.1', ", "")

	suite.On(t, s, "p1", "echo 'use IO::Socket::INET; $s = IO::Socket::INET->new(LocalPort => 5432, Listen => 1); "+
		"sleep' >/root/hold.pl; systemd-run -q perl /root/hold.pl")
	suite.Until(t, s, "p1", "ss -Hltn | grep -w 5432")
	suite.Edit(t, d, "web.cf.hcl", "route {", "route { listen = 5432 }\nroute {")
	run(7, apply, "breaks port 5432 of the proxy: another program on p1 listens on it")
}
