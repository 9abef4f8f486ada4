//go:build acceptance

package apps

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/harness/traffic"
	"github.com/clusterform/clusterform/steps/lab"
)

// releaseWithProxy is the first release that has proxies and swarms.
const releaseWithProxy = "a40d71ae"

const releasedServiceHCL = `
app "service" {
  platform  = swarm.main
  image     = %q
  command   = "trap 'sleep 2' TERM; WORD=service-1 /app & wait"
  instances = 2

  port "http" {
    container = 8080
    route { host = "service.example.com" }
  }
  health {
    http     = "/"
    interval = "2s"
  }
  swarm {
    %s
  }
}
`

// lastingProcesses lists the daemons of a host, and Marathon's tasks. Those of the swarm get another network.
const lastingProcesses = `systemctl show -p Id -p MainPID zookeeper mesos-master mesos-slave marathon docker
pgrep -lx perl || true`

// TestAcceptanceAfterRelease continues a platform that a released clusterform has made, while clients use it.
func TestAcceptanceAfterRelease(t *testing.T) {
	suite.InTurn(t)
	released, err := harness.BuildRelease(t.Context(), suite.InProject("."), releaseWithProxy)
	if errors.Is(err, harness.ErrNoCommit) {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	hosts := []lab.HostSpec{{Name: "m1"}, {Name: "p", Containers: true}}
	s := suite.NewLabFrom(t, suite.LabSpec(t, "accrelease", suite.JavaBase, hosts...))
	mesos, marathon := mesostest.StandIns(t)
	image := fixture.ShellImage(t, s)
	registry, _, _ := strings.Cut(image, "/")
	cluster := strings.Replace(mesostest.AppsClusterHCL, "basic_auth {", taskKillingHCL+"basic_auth {", 1)
	d := suite.NewDir(t, map[string]string{
		"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"main.cf.hcl":  fmt.Sprintf(cluster, mesos, marathon),
		"edge.cf.hcl":  strings.Replace(edgeHCL, "marathon.main", "marathon.main, swarm.main", 1),
		"swarm.cf.hcl": fmt.Sprintf(accessSwarmHCL+releasedServiceHCL, registry, image, fixture.PullLoginHCL),
		"server.pl":    serverPerl,
		"web.cf.hcl":   routedApp("web", 2, routeTo(`host = "web.example.com"`)),
		"labelled.cf.hcl": routedApp("labelled", 1, `port "http" {}
  labels = { HAPROXY_GROUP = "external", HAPROXY_0_VHOST = "labelled.example.com" }`),
	})
	suite.Must(t, harness.Dir{Binary: released, Path: d.Path}, 0, "apply", "-auto-approve")

	clients := map[string]*traffic.Client{}
	for _, name := range []string{"web", "labelled", "service"} {
		clients[name] = askRoute(t, suite.Address(t, s, "p"), name+".example.com")
	}
	processes := func() string { return suite.On(t, s, "m1", lastingProcesses) + suite.On(t, s, "p", lastingProcesses) }
	before := processes()
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve").Stdout, `its\s+tasks\s+leave\s+clusterform-tasks`)
	if after := processes(); after != before {
		t.Errorf("the new program restarted daemons or tasks. Before:\n%s\nAfter:\n%s", before, after)
	}
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	for name, client := range clients {
		client.Saw(t, "the upgrade", name+"-1")
	}

	suite.Edit(t, d, "web.cf.hcl", "web-1", "web-2")
	suite.Edit(t, d, "swarm.cf.hcl", "service-1", "service-2")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	clients["web"].Saw(t, "the first update", "web-1", "web-2")
	clients["service"].Saw(t, "the first update", "service-1", "service-2")
}
