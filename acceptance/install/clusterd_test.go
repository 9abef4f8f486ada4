//go:build acceptance

package acceptance

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/workload"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

func clusterDPackage(t *testing.T, release string) string {
	t.Helper()
	deb, err := standin.BuildClusterDDeb(t.Context(),
		standin.Options{Release: release + ".debian12", OutDir: filepath.Join(filepath.Dir(binary), "packages")})
	if err != nil {
		t.Fatal(err)
	}
	return deb
}

// keepRunning runs tasks on a cluster. The result fails the test unless they are still the first ones.
func keepRunning(t *testing.T, s *lab.State, master string, tasks int) (undisturbed func(after string)) {
	t.Helper()
	w := workload.Start(workload.Config{Masters: []string{"http://" + address(t, s, master) + ":5050"}, Tasks: tasks})
	t.Cleanup(func() { _ = w.Stop() }) // the cluster may be gone
	processes := func() (all string) {
		for _, h := range s.Hosts {
			all += on(t, s, h.Name, "grep -las '8639[9]' /proc/[0-9]*/cmdline || :")
		}
		return all
	}
	eventually(t, "the tasks to run", func() bool { return w.Running() == tasks })
	first := processes()
	if strings.Count(first, "\n") < tasks {
		t.Fatalf("%d tasks run, with these processes: %q", tasks, first)
	}
	return func(after string) {
		t.Helper()
		if now := processes(); now != first {
			t.Fatalf("after %s, the processes of tasks are\n%sand were\n%s", after, now, first)
		}
	}
}

const movingHCL = `
package_source "mesos" {
  deb { file = %q }
}
zookeeper "main" { hosts = host.m1 }
mesos "prod" {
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
	inTurn(t)
	mesosphere, err := corePackage()
	if err != nil {
		t.Fatal(err)
	}
	older, newer := clusterDPackage(t, "0.7.1"), clusterDPackage(t, "0.9.0")
	s := newLab(t, "accclusterd", javaBase, "m1", "a1", "a2")
	d := at(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true)})
	apply := func(code int, deb, flags string) string {
		t.Helper()
		write(t, d, "main.cf.hcl", fmt.Sprintf(movingHCL, deb, flags))
		r := must(t, d, code, "apply", "-auto-approve")
		if code == 0 {
			must(t, d, 0, "plan", "-detailed-exitcode")
		}
		return oneLine(r.Stdout + r.Stderr)
	}
	apply(0, mesosphere, "")
	ids := wantAgents(t, s, "m1", "a1", "a2")
	undisturbed := keepRunning(t, s, "m1", 2)
	runs := func(after, service, pkg string) {
		t.Helper()
		for _, h := range []string{"a1", "a2"} {
			want(t, on(t, s, h, "systemctl is-active "+service+"; systemctl is-enabled "+service+
				"; dpkg-query -S /usr/bin/mesos-init-wrapper"), "^active\nenabled\n"+pkg+":")
		}
		for at, a := range wantAgents(t, s, "m1", "a1", "a2") {
			if a.ID != ids[at].ID {
				t.Errorf("after %s, the agent at %s is a new one", after, at)
			}
		}
		undisturbed(after)
	}

	want(t, apply(0, older, ""), `ClusterD 0\.7\.1 replaces Mesos 1\.11\.0`, "don't purge mesos")
	runs("the move", "mesos-agent", "aventer-mesos")
	must(t, d, 0, "apply", "-rollback", "-auto-approve")
	runs("the rollback", "mesos-slave", "mesos")
	apply(0, mesosphere, "")

	// An agent that doesn't start with the new package gets the old one back.
	on(t, s, "a1", "mkdir -p /etc/systemd/system/mesos-agent.service.d; "+
		`printf '[Service]\nExecStart=\nExecStart=/bin/false\n' >/etc/systemd/system/mesos-agent.service.d/broken.conf`)
	want(t, apply(1, older, ""), "restored")
	runs("a failed move", "mesos-slave", "mesos")
	on(t, s, "a1", "rm -r /etc/systemd/system/mesos-agent.service.d")
	apply(0, older, "")

	want(t, apply(0, newer, "cleanup_log_files = 7"), `ClusterD 0\.9\.0 replaces ClusterD 0\.7\.1`)
	runs("the upgrade", "mesos-agent", "aventer-mesos")
	want(t, adoptable(t, s, "prod"), `version += "1\.11\.0-0\.9\.0"`, `cleanup_log_files = 7`)

	// Agents are drained between the change of the package and that of the service.
	write(t, d, "main.cf.hcl", strings.Replace(fmt.Sprintf(movingHCL, mesosphere, ""), `"needed"`, `"always"`, 1))
	want(t, must(t, d, 0, "apply", "-auto-approve").Stdout, `drains \d+ task`)
	must(t, d, 0, "plan", "-detailed-exitcode")
	wantAgents(t, s, "m1", "a1", "a2")
}
