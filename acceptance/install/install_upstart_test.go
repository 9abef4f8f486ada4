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

// initctlDouble stands in for upstart, which no current distribution has a package of. It runs
// the exec lines of jobs in /etc/init, and starts them again when they end.
const initctlDouble = `#!/bin/sh
state=/run/initctl-double
job=$2
mkdir -p "$state" /var/log/upstart
running() {
	pid=
	[ -s "$state/$job.pid" ] && read -r pid <"$state/$job.pid"
	[ -n "$pid" ] && kill -0 "$pid" 2>/dev/null
}
known() { [ -e "/etc/init/$job.conf" ] || { echo "initctl: Unknown job: $job" >&2; exit 1; }; }
case $1 in
version) echo "init (upstart 1.12.1)" ;;
reload-configuration) ;;
status)
	known
	if running; then echo "$job start/running, process $pid"; else echo "$job stop/waiting"; fi
	;;
start)
	known
	running && { echo "initctl: Job is already running: $job" >&2; exit 1; }
	touch "$state/$job.wanted"
	setsid "$0" supervise "$job" </dev/null >/dev/null 2>&1 &
	n=0
	until running || [ $n -ge 50 ]; do n=$((n + 1)); sleep 0.1; done
	running || { echo "initctl: Job failed to start" >&2; exit 1; }
	echo "$job start/running, process $pid"
	;;
supervise)
	run=$(sed -n 's/^exec //p' "/etc/init/$job.conf")
	while [ -e "$state/$job.wanted" ]; do
		sh -c 'echo $$ >"$0"; exec '"$run" "$state/$job.pid" >>"/var/log/upstart/$job.log" 2>&1
		grep -q '^respawn$' "/etc/init/$job.conf" || break
		sleep 1
	done
	rm -f "$state/$job.pid"
	;;
stop)
	known
	running || { echo "initctl: Unknown instance:" >&2; exit 1; }
	rm -f "$state/$job.wanted"
	kill "$pid"
	n=0
	while [ -e "$state/$job.pid" ] && [ $n -lt 100 ]; do n=$((n + 1)); sleep 0.1; done
	echo "$job stop/waiting"
	;;
*) echo "initctl: invalid command: $1" >&2; exit 1 ;;
esac
`

// Hosts with jobs in /etc/init, as Ubuntu 14.04 and CentOS 6 have them: the same
// cluster as on hosts with scripts, on Debian hosts with a double of initctl.
func TestAcceptanceInstallUpstart(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	tarball, err := coreArchive()
	if err != nil {
		t.Fatal(err)
	}
	s := suite.NewLab(t, "instups", sysvBase, "h1", "h2")
	for _, h := range s.Hosts {
		suite.On(t, s, h.Name, "mkdir -p /etc/init; cat >/sbin/initctl <<'END'\n"+initctlDouble+"END\nchmod 755 /sbin/initctl")
	}
	bare := suite.Snapshot(t, s, "h2", false)
	d := suite.NewDir(t, map[string]string{
		"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": fmt.Sprintf(sysvHCL, tarball),
	})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	m := mesostest.Leader(t, s, "h1")
	before := mesostest.WantAgents(t, s, m, "h2")[suite.Address(t, s, "h2")].ID
	suite.Want(t, suite.On(t, s, "h2", "initctl status mesos-slave; cat /etc/init/mesos-slave.conf; ls /etc/init /etc/init.d/mesos* 2>&1 || :"),
		`mesos-slave start/running, process \d+`, `start on stopped rc RUNLEVEL=\[2345\]`, `exec /usr/local/libexec/clusterform-mesos slave`, `init.d/mesos\*': No such file`)
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	// The job restarts a daemon that died. If somebody stops and disables a daemon by hand,
	// drift reports it, and apply starts and enables it.
	suite.On(t, s, "h2", "kill -9 $(sed -n 1p /run/initctl-double/mesos-slave.pid); sleep 3; initctl status mesos-slave | grep -q running")
	suite.On(t, s, "h2", "initctl stop mesos-slave; echo manual >/etc/init/mesos-slave.override")
	r := suite.Must(t, d, 2, "drift")
	suite.Want(t, r.Stdout, `agent\["h2"\]\.service`, `enabled +false -> true`, `running +false -> true`)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	if got := suite.On(t, s, "h2", "cat /etc/init/mesos-slave.override 2>/dev/null || :"); strings.Contains(got, "manual") {
		t.Errorf("the job is still kept off: %s", got)
	}
	if now := mesostest.WantAgents(t, s, m, "h2")[suite.Address(t, s, "h2")].ID; now != before {
		t.Errorf("the agent came back as another one: %s became %s", before, now)
	}

	// A changed flag restarts the daemon.
	suite.Edit(t, d, "main.cf.hcl", `launcher = "posix"`, "launcher = \"posix\"\n    flags    = { executor_registration_timeout = \"5mins\" }")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, suite.On(t, s, "h2", "tr '\\0' '\\n' </proc/$(cat /run/initctl-double/mesos-slave.pid)/cmdline"), "--executor_registration_timeout=5mins")
	suite.Must(t, d, 0, "drift")

	suite.Must(t, d, 0, "destroy", "-auto-approve")
	suite.WantGone(t, bare, suite.Snapshot(t, s, "h2", false), "h2")
	suite.Want(t, suite.On(t, s, "h2", "ls /etc/init; pidof mesos-slave mesos-agent || echo none"), "^none\n$")
}
