//go:build acceptance

package install

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const movingHCL = `
package_source "mesos" {
  deb { file = %q }
}
zookeeper "main" {
  open = true
  hosts = host.m1
}
mesos "prod" {
  open = true
  version   = "1.11.0"
  source    = package_source.mesos
  zookeeper = zookeeper.main
  masters { hosts = host.m1 }
  agents "default" {
    hosts     = [host.a1, host.a2]
    launcher  = "posix"
    resources = { cpus = 1, mem = "256MB" }
    flags     = { %s }
  }
  rollout { drain = "needed" }
}
`

// A cluster moves from Mesosphere's packages to ClusterD's, back, and on to a later release. Its agents
// keep their ids and tasks, although their service and directories get other names.
func TestAcceptanceClusterD(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	mesosphere, err := mesostest.CorePackage()
	if err != nil {
		t.Fatal(err)
	}
	older, newer := mesostest.ClusterDPackage(t, "0.7.1"), mesostest.ClusterDPackage(t, "0.9.0")
	hosts := []lab.HostSpec{{Name: "m1"}, {Name: "a1"}, {Name: "a2"}}
	spec := suite.LabSpec(t, "accclusterd", suite.JavaBase, hosts...)
	spec.Cgroup1 = true // ClusterD's agents don't start on hosts with both versions
	s := suite.NewLabFrom(t, spec)
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true)})
	apply := func(code int, deb, flags string) string {
		t.Helper()
		suite.Write(t, d, "main.cf.hcl", fmt.Sprintf(movingHCL, deb, flags))
		r := suite.Must(t, d, code, "apply", "-auto-approve")
		if code == 0 {
			suite.Must(t, d, 0, "plan", "-detailed-exitcode")
		}
		return suite.OneLine(r.Stdout + r.Stderr)
	}
	apply(0, mesosphere, "")
	ids := mesostest.WantAgents(t, s, "m1", "a1", "a2")
	undisturbed := mesostest.KeepRunning(t, s, "m1", 2)
	runs := func(after, service, pkg string) {
		t.Helper()
		for _, h := range []string{"a1", "a2"} {
			suite.Want(t, suite.On(t, s, h, "systemctl is-active "+service+"; systemctl is-enabled "+service+
				"; dpkg-query -S /usr/bin/mesos-init-wrapper"), "^active\nenabled\n"+pkg+":")
			suite.Want(t, suite.On(t, s, h, "systemctl is-enabled mesos-master || true"), "^disabled")
		}
		for at, a := range mesostest.WantAgents(t, s, "m1", "a1", "a2") {
			if a.ID != ids[at].ID {
				t.Errorf("after %s, the agent at %s is a new one", after, at)
			}
		}
		undisturbed(after)
	}

	suite.Want(t, apply(0, older, ""), `ClusterD 0\.7\.1 replaces Mesos 1\.11\.0`, "don't purge mesos")
	runs("the move", "mesos-agent", "aventer-mesos")
	if r := suite.Must(t, d, 0, "apply", "-rollback", "-auto-approve"); strings.Contains(r.Stderr, "incomplete") {
		t.Error(r.Stderr)
	}
	suite.Want(t, suite.On(t, s, "m1", "systemctl is-enabled mesos-slave || true"), "^disabled")
	runs("the rollback", "mesos-slave", "mesos")
	apply(0, mesosphere, "")

	// An agent that doesn't start with the new package gets the old one back.
	suite.On(t, s, "a1", "mkdir -p /etc/systemd/system/mesos-agent.service.d; "+
		`printf '[Service]\nExecStart=\nExecStart=/bin/false\n' >/etc/systemd/system/mesos-agent.service.d/broken.conf`)
	suite.Want(t, apply(1, older, ""), "restored")
	runs("a failed move", "mesos-slave", "mesos")
	suite.On(t, s, "a1", "rm -r /etc/systemd/system/mesos-agent.service.d")
	apply(0, older, "")

	suite.Want(t, apply(0, newer, "cleanup_log_files = 7"), `ClusterD 0\.9\.0 replaces ClusterD 0\.7\.1`)
	runs("the upgrade", "mesos-agent", "aventer-mesos")
	suite.Want(t, suite.AdoptCopy(t, s, "prod"), `version += "1\.11\.0-0\.9\.0"`, `cleanup_log_files = 7`)

	// Agents are drained between the change of the package and that of the service.
	suite.Write(t, d, "main.cf.hcl", strings.Replace(fmt.Sprintf(movingHCL, mesosphere, ""), `"needed"`, `"always"`, 1))
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve").Stdout, `drains \d+ task`)
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	mesostest.WantAgents(t, s, "m1", "a1", "a2")
}
