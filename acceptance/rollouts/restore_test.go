//go:build acceptance

package rollouts

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// TestAcceptanceWayBack goes back on agents that have seen several rollouts: by a rollback, after a
// failed gate, after an agent was stopped by hand, and after a killed run.
func TestAcceptanceWayBack(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	agents := []string{"a1", "a2"}
	s := suite.NewLab(t, "accway", suite.JavaBase, "m1", "a1", "a2")
	f := newFleet(t, s, mesostest.Version, []string{"m1"}, agents)
	f.rollout = "    max_unavailable = 1"
	const flag = "executor_registration_timeout"
	const broken = `, systemd_runtime_directory = "/nowhere"`
	apply := func(code, minutes int, more string) string {
		t.Helper()
		f.flags = fmt.Sprintf(`%s = "%dmins"%s`, flag, minutes, more)
		f.write()
		return suite.Must(t, f.dir, code, "apply", "-auto-approve", "-lock-timeout=60s").Stderr
	}
	// all wants a value in the file and in the process of every agent.
	all := func(when string, minutes int, rack string) {
		t.Helper()
		for _, h := range agents {
			got := suite.On(t, s, h, `cat /etc/mesos-slave/`+flag+` /etc/mesos-slave/attributes/rack
ls /etc/mesos-slave | grep systemd_runtime
tr '\0' '\n' </proc/$(systemctl show -p MainPID --value mesos-slave)/cmdline | grep -e `+flag+` -e attributes | sort`)
			if got != fmt.Sprintf("%dmins\n%s\n--attributes=rack:%[2]s\n--%s=%[1]dmins\n", minutes, rack, flag) {
				t.Fatalf("%s, %s has\n%swant %d minutes and the rack %s", when, h, got, minutes, rack)
			}
		}
	}
	for _, minutes := range []int{5, 7, 12, 13} {
		if minutes > 7 {
			declareTool(f, minutes)
		}
		if minutes == 13 {
			f.use(1, true)
		}
		apply(0, minutes, "")
	}
	suite.Must(t, f.dir, 0, "apply", "-rollback", "-auto-approve")
	all("after the rollback of the fourth change", 12, "r1")
	for _, h := range agents {
		suite.Want(t, suite.On(t, s, h, "cat /opt/tool/version"), "^12\n")
	}
	declareTool(f, 12)

	// The second failure finds the agent out of service.
	for _, minutes := range []int{14, 15} {
		suite.Want(t, apply(1, minutes, broken), "was restored to its last working configuration")
		all("after a failed gate", 12, "r1")
	}
	apply(0, 12, "")
	f.wantInService()

	// A copy that isn't the recorded one is refused.
	apply(0, 16, "")
	suite.On(t, s, "a2", "for f in /var/lib/clusterform/fleet/backup/*/*"+flag+"; do echo 99mins >$f; done")
	suite.Want(t, suite.Must(t, f.dir, 7, "apply", "-rollback", "-auto-approve").Stderr, `isn't\s+the\s+one\s+that\s+the\s+last\s+rollout\s+recorded`, "a2")
	all("after a refused rollback", 16, "r1")

	f.stop()
	suite.On(t, s, "a2", "systemctl stop mesos-slave")
	suite.Want(t, apply(1, 17, broken), "a2 was restored to its last working configuration")
	all("after the failed gate of an agent that was stopped", 16, "r1")
	apply(0, 16, "")
	suite.On(t, s, "a2", "systemctl stop mesos-slave")
	apply(0, 17, "")
	suite.Must(t, f.dir, 0, "apply", "-rollback", "-auto-approve")
	all("after the rollback of an agent that was stopped", 16, "r1")
	f.wantInService()

	// A run is killed when its first agent serves as a new one, and the next run fails there. The
	// ledger doesn't say that the first run succeeded.
	f.rack, f.flags = "r2", flag+` = "16mins"`
	f.write()
	first := ""
	r, rest := f.follow(func(host, what string) bool {
		first = host
		return strings.HasPrefix(what, "note that the agent is in service")
	})
	r.Cmd.Process.Kill()
	finished(r, rest)
	suite.On(t, s, first, "rm -f /var/lib/clusterform/fleet/window") // as that operation does
	const latest = "readlink /var/lib/mesos/meta/slaves/latest"
	id := suite.On(t, s, first, latest)
	f.flags += broken
	f.write()
	out := suite.Must(t, f.dir, 1, "apply", "-auto-approve", "-lock-timeout=60s", "-limit="+first).Stderr
	suite.Want(t, out, first+" was restored to its last working configuration")
	suite.Want(t, suite.On(t, s, first, "cat /etc/mesos-slave/attributes/rack"), "^r2\n")
	if now := suite.On(t, s, first, latest); now != id {
		t.Errorf("the restored agent was %sand is %s", id, now)
	}
	apply(0, 16, "")
	all("in the end", 16, "r2")
	f.wantInService()
}

// declareTool declares an archive with a directory of its own on all agents.
func declareTool(f *fleet, version int) {
	f.t.Helper()
	name := fmt.Sprintf("tool-%d.tar.gz", version)
	cmd := exec.CommandContext(f.t.Context(), "sh", "-c", fmt.Sprintf("[ -e %s ] || { echo %d >version && tar czf %[1]s version; }", name, version))
	cmd.Dir = f.dir.Path
	if out, err := cmd.CombinedOutput(); err != nil {
		f.t.Fatalf("%v: %s", err, out)
	}
	suite.Write(f.t, f.dir, "tool.cf.hcl", fmt.Sprintf(`
archive "tool" {
  on        = [%s]
  file      = %q
  path      = "/opt/tool"
  exclusive = true
}
`, hostList(f.agents), name))
}
