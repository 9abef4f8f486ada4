//go:build acceptance

package install

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

// containerHCL runs a master and an agent in containers on one host. The image only has these
// two programs; Docker's client and its libraries are mounted from the host.
const containerHCL = `
package_source "mesos" {
  container {
    image      = "%[1]s/mesos:1.12.0"
    privileged = false # hosts of the lab have not all rights themselves
    options    = ["--volume=/usr:/usr:ro", "--volume=/lib:/lib:ro", "--volume=/lib64:/lib64:ro"]
  }
}

mesos "dev" {
  open = true
  version         = "1.12.0"
  source          = package_source.mesos
  standalone      = true
  allow_colocated = true

  masters { hosts = host.h }

  agents "all" {
    hosts          = host.h
    containerizers = ["docker"]
    attributes     = { rack = "r1" }
    resources      = { cpus = 1, mem = "512MB", disk = "1GB", ports = "31000-32000" }
    flags          = { gc_delay = "6days" }

    docker {
      daemon = { insecure-registries = [%[1]q] }
    }
  }
}
`

// TestAcceptanceContainer runs the core in containers of Debian's Docker engine,
// from the first apply over changes that replace a container to destroy.
func TestAcceptanceContainer(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLabFrom(t, lab.Spec{Name: "acccontainer", InstallTools: true, Base: suite.SmallBase, Hosts: []lab.HostSpec{{Name: "h", Containers: true}}})
	registry := fixture.StartRegistry(t, s)
	core, err := mesostest.StandIn(standin.BuildArchive, standin.Options{Version: "1.12.0"})
	if err != nil {
		t.Fatal(err)
	}
	layer, err := tarball.LayerFromFile(core)
	if err != nil {
		t.Fatal(err)
	}
	fixture.PushLayer(t, registry+"/mesos:1.12.0", layer, v1.Config{Env: []string{"PATH=/mesos-1.12.0/sbin:/usr/bin"}}, authn.Anonymous)
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": fmt.Sprintf(containerHCL, registry)})
	bare := suite.Snapshot(t, s, "h", false)

	suite.Must(t, d, 0, "apply", "-auto-approve")
	m := mesostest.Leader(t, s, "h")
	first := mesostest.WantAgents(t, s, m, "h")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Must(t, d, 0, "drift")
	suite.Want(t, suite.AdoptCopy(t, s, "dev"), `image += "`+registry+`/mesos:1\.12\.0"\s+privileged = false\s+options += \["--volume=/usr:/usr:ro"`)
	container := func(name string) string {
		t.Helper()
		return suite.On(t, s, "h", "docker inspect --format '{{.Id}} {{.State.Running}} {{.HostConfig.PidMode}} {{.HostConfig.NetworkMode}}' "+name)
	}
	master, agent := container("clusterform-mesos-master"), container("clusterform-mesos-slave")
	suite.Want(t, master, "true host host")
	suite.Want(t, agent, "true host host")

	t.Run("another flag", func(t *testing.T) {
		suite.Edit(t, d, "main.cf.hcl", "6days", "5days")
		suite.Must(t, d, 0, "apply", "-auto-approve")
		if now := container("clusterform-mesos-slave"); now == agent {
			t.Error("the agent's container was not replaced")
		}
		if now := container("clusterform-mesos-master"); now != master {
			t.Error("the master's container was replaced, and its flags are the same")
		}
		h := suite.Address(t, s, "h")
		if now := mesostest.WantAgents(t, s, m, "h"); now[h].ID != first[h].ID {
			t.Errorf("the agent was %s and is %s", first[h].ID, now[h].ID)
		}
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	})
	t.Run("an agent that would not recover", func(t *testing.T) {
		defer suite.Edit(t, d, "main.cf.hcl", `"r1"`, `"r2"`)()
		r := suite.Must(t, d, 2, "plan", "-detailed-exitcode")
		suite.Want(t, r.Stdout, "attribute rack changes from r1 to r2")
	})
	suite.Must(t, d, 0, "destroy", "-auto-approve")
	if diff := strings.TrimSpace(suite.EngineTraces.ReplaceAllString(suite.Difference(bare, suite.Snapshot(t, s, "h", false)), "")); diff != "" {
		t.Errorf("destroy left traces:\n%s", diff)
	}
}
