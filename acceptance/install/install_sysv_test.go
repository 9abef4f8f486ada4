//go:build acceptance

package install

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const sysvHCL = `
package_source "archive" {
  archive {
    file  = "%s"
    strip = 1
  }
}

zookeeper "main" {
  open = true
  hosts   = host.h1
  heap    = "128MB"
  package = "zookeeperd"
  service = "package"
}

mesos "sysv" {
  open = true
  version   = "1.11.0"
  source    = package_source.archive
  zookeeper = zookeeper.main

  masters {
    hosts = host.h1
  }
  agents "all" {
    hosts    = host.h2
    launcher = "posix"
  }
}
`

// renumbered matches links to the system's own scripts: Debian renumbers them whenever a script
// is added, but not when one is removed.
var renumbered = regexp.MustCompile(`(?m)^. /etc/rc.\.d/[SK]\d\d(halt|reboot|sendsigs|umount\S*) l .*$`)

// sysvBase is for hosts without systemd.
var sysvBase = func() lab.BaseSpec {
	b := suite.JavaWith()
	b.SysV = true
	return b
}()

// Hosts with scripts in /etc/init.d instead of units: the core comes from an
// archive, ZooKeeper from the package that brings a script.
func TestAcceptanceInstallSysV(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	tarball, err := coreArchive()
	if err != nil {
		t.Fatal(err)
	}
	s := suite.NewLab(t, "instsysv", sysvBase, "h1", "h2")
	bare := suite.Snapshot(t, s, "h2", false)
	d := suite.NewDir(t, map[string]string{
		"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": fmt.Sprintf(sysvHCL, tarball),
	})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	m := mesostest.Leader(t, s, "h1")
	mesostest.WantAgents(t, s, m, "h2")
	suite.Want(t, suite.On(t, s, "h2", "/etc/init.d/mesos-slave status; ls /etc/rc2.d; ls /run/systemd 2>&1 || :"), "mesos-slave runs", `S\d\dmesos-slave`, "No such file")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	// A changed flag restarts the daemon. drift reports a daemon that died, and apply starts
	// it.
	suite.Edit(t, d, "main.cf.hcl", `launcher = "posix"`, "launcher   = \"posix\"\n    attributes = { rack = \"r1\" }\n    on_incompatible = \"replace\"")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	if a := mesostest.WantAgents(t, s, m, "h2")[suite.Address(t, s, "h2")]; fmt.Sprint(a.Attributes) != "map[rack:r1]" {
		t.Errorf("the agent has the attributes %v", a.Attributes)
	}
	suite.On(t, s, "h2", "kill -9 $(cat /var/run/mesos-slave.pid); sleep 1; /etc/init.d/mesos-slave status || :")
	suite.Want(t, suite.Must(t, d, 2, "drift").Stdout, `agent\["h2"\]\.service`)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "drift")

	r := suite.Must(t, d, 0, "destroy", "-auto-approve")
	diff := suite.Difference(bare, suite.Snapshot(t, s, "h2", false))
	diff = installTraces.ReplaceAllString(renumbered.ReplaceAllString(diff, ""), "")
	if strings.TrimSpace(diff) != "" || strings.Contains(suite.On(t, s, "h2", "ls /etc/rc?.d"), "mesos") {
		t.Errorf("destroy left traces:\n%s\n%s", diff, r)
	}
}
