//go:build acceptance

package apps

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const accessEdgeHCL = `
proxy "edge" {
  on        = host.p
  platforms = [marathon.main]
  groups    = ["external"]
}
`

const accessSwarmHCL = `
swarm "main" {
  managers     = host.p
  address_pool = ["172.28.0.0/16"]
  docker {
    daemon = { insecure-registries = [%q] }
  }
}
`

// labelledCluster returns a Marathon with apps for marathon-lb that clusterform didn't make. Their service ports
// begin at 10001.
func labelledCluster(t *testing.T) *lab.State {
	hosts := []lab.HostSpec{{Name: "m1"}, {Name: "p", Containers: true}}
	s := suite.NewLabFrom(t, suite.LabSpec(t, "accaccess", suite.JavaBase, hosts...))
	cluster := mesostest.WithPackages(t, mesostest.AppsClusterHCL)
	d := suite.NewDir(t, map[string]string{"main.cf.hcl": cluster, "hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true)})
	suite.Must(t, d, 0, "apply", "-auto-approve")

	type labels = map[string]string
	var apps []map[string]any
	add := func(name string, own labels) {
		all := labels{"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": name + ".test"}
		maps.Copy(all, own)
		apps = append(apps, map[string]any{"id": "/" + name, "cmd": "exec perl /srv/server.pl " + name, "cpus": 0.1,
			"mem": 32, "labels": all,
			"portDefinitions": []any{map[string]any{"name": name, "port": 10001 + len(apps)}}})
	}
	add("site", labels{"HAPROXY_0_AUTH": "staff:ann:" + annsHash})
	add("api", labels{"HAPROXY_0_VHOST": "site.test", "HAPROXY_0_PATH": "/api"})
	add("office", labels{"HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL": "192.0.2.0/24"})
	add("payroll", labels{"HAPROXY_GROUP": "internal"})
	add("bank", labels{"HAPROXY_0_REDIRECT_TO_HTTPS": "true"})
	add("custom", labels{"HAPROXY_0_BACKEND_HTTP_OPTIONS": "  http-request deny\n"})
	text, _ := json.Marshal(apps)
	const curl = "curl -fsS -u ops:open-sesame-http -H 'Content-Type: application/json' "
	api := "http://" + suite.Address(t, s, "m1") + ":8080/v2"
	suite.On(t, s, "m1", "cat >/srv/server.pl <<'X'\n"+serverPerl+"X\n"+curl+"-X PUT -d '"+string(text)+"' "+api+"/apps")
	suite.Until(t, s, "m1", `[ "$(`+curl+api+`/deployments)" = '[]' ]`)
	return s
}

// proxyAnswers returns the status of each address of labelledCluster, without and with the login.
func proxyAnswers(t *testing.T, s *lab.State) string {
	return strings.TrimSpace(suite.On(t, s, "p", `
ask() { curl -s -o /dev/null -w '%{http_code}' --connect-to ::127.0.0.1: "$@" || :; }
for a in site.test site.test/api site.test:10001 office.test payroll.test bank.test custom.test; do
  printf '%s/%s ' "$(ask http://$a)" "$(ask -u ann:secret http://$a)"
done`))
}

const labelledAnswers = "401/200 401/200 200/200 403/403 404/404 301/301 404/404"

// TestAcceptanceRouteAccess adopts apps behind marathon-lb, adds a proxy, and moves one of them to a swarm.
func TestAcceptanceRouteAccess(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := labelledCluster(t)
	d := suite.Adopt(t, s, "shop")
	if strings.Contains(suite.AdoptedHCL(t, d), annsHash) {
		t.Error("main.cf.hcl has the hash of a password")
	}
	suite.Write(t, d, "p.cf.hcl", fmt.Sprintf(`host "p" { address = %q }`, suite.Address(t, s, "p")))
	run := func(code int, args string, patterns ...string) {
		t.Helper()
		r := suite.Must(t, d, code, strings.Fields(args)...)
		suite.Want(t, suite.OneLine(r.Stdout+r.Stderr), patterns...)
	}
	answers := func(want string) {
		t.Helper()
		if got := proxyAnswers(t, s); got != want {
			t.Fatalf("got  %s\nwant %s", got, want)
		}
	}
	const apply = "apply -auto-approve"
	suite.Write(t, d, "edge.cf.hcl", accessEdgeHCL)
	run(0, apply, "opens http://site.test/api: to /api on marathon.main, with the login", "opens port 10001")
	answers(labelledAnswers)
	run(0, "plan -detailed-exitcode")
	run(2, "status", "HAPROXY_0_BACKEND_HTTP_OPTIONS")
	run(0, "app check-move -to=swarm", "No declared proxy serves it", "HAPROXY_0_BACKEND_HTTP_OPTIONS")

	suite.Edit(t, d, "edge.cf.hcl", `"external"`, `"*"`)
	run(7, apply, "opens http://payroll.test/", "opens port 10004")
	run(0, apply+" -allow=access")
	answers(strings.Replace(labelledAnswers, "404/404", "200/200", 1))
	run(0, apply+" -rollback", "closes http://payroll.test/")
	answers(labelledAnswers)

	image := fixture.ShellImage(t, s)
	registry, _, _ := strings.Cut(image, "/")
	suite.Write(t, d, "edge.cf.hcl", strings.Replace(accessEdgeHCL, "marathon.main", "marathon.main, swarm.main", 1)+
		fmt.Sprintf(accessSwarmHCL, registry))
	moved := regexp.MustCompile(`(?s)(app "site" .*?platform +=) marathon.main`).ReplaceAllString(suite.AdoptedHCL(t, d),
		fmt.Sprintf("$1 swarm.main\nimage = %q\nswarm {\n%s\n}\n", image, fixture.PullLoginHCL))
	moved = strings.NewReplacer("exec perl /srv/server.pl site", "WORD=site exec /app",
		`port "site" {`, "port \"site\" {\ncontainer = 8080").Replace(moved)
	listen := regexp.MustCompile(`.*(listen += 10001|listen_without_login).*\n`)
	suite.Write(t, d, "main.cf.hcl", listen.ReplaceAllString(suite.AdoptedHCL(t, d), ""))
	run(0, apply, "leaves behind port 10001")
	answers(labelledAnswers)
	suite.Write(t, d, "main.cf.hcl", listen.ReplaceAllString(moved, ""))
	run(7, apply, "closes port 10001", "set listen = 10001")
	suite.Write(t, d, "main.cf.hcl", moved)
	run(0, apply)
	answers(labelledAnswers)

	suite.Write(t, d, "main.cf.hcl", strings.Replace(moved, "HAPROXY_0_AUTH", "FORMER_AUTH", 1))
	run(7, apply, "exposes http://site.test/: it loses the login", "exposes http://site.test/api")
	run(0, apply+" -allow=access")
	answers(strings.ReplaceAll(labelledAnswers, "401", "200"))
	suite.Write(t, d, "edge.cf.hcl", fmt.Sprintf(accessSwarmHCL, registry))
	run(0, "plan", "closes http://site.test/", "closes port 10001")
}
