//go:build acceptance

package acceptance

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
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
  hosts   = host.h1
  heap    = "128MB"
  package = "zookeeperd"
  service = "package"
}

mesos "sysv" {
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
	b := java()
	b.SysV = true
	return b
}()

// Hosts with scripts in /etc/init.d instead of units: the core comes from an
// archive, ZooKeeper from the package that brings a script.
func TestAcceptanceInstallSysV(t *testing.T) {
	inTurn(t)
	tarball, err := coreArchive()
	if err != nil {
		t.Fatal(err)
	}
	s := newLab(t, "instsysv", sysvBase, "h1", "h2")
	bare := snapshot(t, s, "h2", false)
	d := at(t, map[string]string{
		"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": fmt.Sprintf(sysvHCL, tarball),
	})
	must(t, d, 0, "apply", "-auto-approve")
	m := leader(t, s, "h1")
	wantAgents(t, s, m, "h2")
	want(t, on(t, s, "h2", "/etc/init.d/mesos-slave status; ls /etc/rc2.d; ls /run/systemd 2>&1 || :"), "mesos-slave runs", `S\d\dmesos-slave`, "No such file")
	must(t, d, 0, "plan", "-detailed-exitcode")

	// A changed flag restarts the daemon. drift reports a daemon that died, and apply starts
	// it.
	edit(t, d, "main.cf.hcl", `launcher = "posix"`, "launcher   = \"posix\"\n    attributes = { rack = \"r1\" }\n    on_incompatible = \"replace\"")
	must(t, d, 0, "apply", "-auto-approve")
	if a := wantAgents(t, s, m, "h2")[address(t, s, "h2")]; fmt.Sprint(a.Attributes) != "map[rack:r1]" {
		t.Errorf("the agent has the attributes %v", a.Attributes)
	}
	on(t, s, "h2", "kill -9 $(cat /var/run/mesos-slave.pid); sleep 1; /etc/init.d/mesos-slave status || :")
	want(t, must(t, d, 2, "drift").Stdout, `agent\["h2"\]\.service`)
	must(t, d, 0, "apply", "-auto-approve")
	must(t, d, 0, "drift")

	r := must(t, d, 0, "destroy", "-auto-approve")
	diff := difference(bare, snapshot(t, s, "h2", false))
	diff = installTraces.ReplaceAllString(renumbered.ReplaceAllString(diff, ""), "")
	if strings.TrimSpace(diff) != "" || strings.Contains(on(t, s, "h2", "ls /etc/rc?.d"), "mesos") {
		t.Errorf("destroy left traces:\n%s\n%s", diff, r)
	}
}
