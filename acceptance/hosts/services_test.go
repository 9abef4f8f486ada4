//go:build acceptance

package hosts

import (
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// unitsHCL has a unit that is linked to a target of its own choice, one that starts at boot
// through its socket alone, and Debian's rsyslog under its alias.
const unitsHCL = `
variable "target" { default = "rescue.target" }
variable "nice" { default = 1 }
variable "syslog" { default = true }

file "units" {
  for_each = {
    "app.service"           = "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=${var.target}\n"
    "app.service.d/10.conf" = "[Service]\nNice=${var.nice}\n"
    "talk.service"          = "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nAlso=talk.socket\n"
    "talk.socket"           = "[Socket]\nListenStream=127.0.0.1:5517\n[Install]\nWantedBy=sockets.target\n"
  }
  on      = host.h1
  path    = "/etc/systemd/system/${each.key}"
  content = each.value
  parents = true
}

file "conf" {
  on      = host.h1
  path    = "/etc/app.conf"
  content = "a\n"
}

service "app" {
  on         = host.h1
  restart_on = [file.conf]
  depends_on = [file.units]
}

service "talk" {
  on         = host.h1
  depends_on = [file.units]
}

service "syslog" {
  on      = host.h1
  enabled = var.syslog
  running = var.syslog
}
`

// TestAcceptanceServices looks at processes, and at what starts with the host.
func TestAcceptanceServices(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accunits", suite.SmallBase, "h1")
	h1 := func(script string) string { return strings.TrimSpace(suite.On(t, s, "h1", script)) }
	h1("apt-get update -qq && apt-get install -y -qq rsyslog >/dev/null")
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": unitsHCL})
	settled := func(args ...string) {
		t.Helper()
		suite.Must(t, d, 0, append([]string{"apply", "-auto-approve"}, args...)...)
		suite.Must(t, d, 0, append([]string{"plan", "-detailed-exitcode"}, args...)...)
	}
	settled()

	// An earlier run wrote a drop-in and ended before it restarted the service. systemd has
	// read all unit files since.
	const nice = "-var=nice=7"
	suite.Must(t, d, 0, "apply", "-auto-approve", "-target=file.units", nice)
	h1("systemctl daemon-reload")
	r := suite.Must(t, d, 2, "plan", "-detailed-exitcode", nice)
	suite.Want(t, r.Stdout, `service\.app .*\(restart\)`, `app\.service\.d/10\.conf changed after the service was started`)
	settled(nice)
	if got := h1("ps -o ni= -p $(systemctl show -p MainPID --value app)"); strings.TrimSpace(got) != "7" {
		t.Errorf("the process has the niceness %s", got)
	}

	// The unit moves to another target, and all units must start when the host boots.
	settled(nice, "-var=target=multi-user.target")
	if got := h1("cd /etc/systemd/system; ls -d *.wants/app.service"); got != "multi-user.target.wants/app.service" {
		t.Errorf("the unit is linked as %s", got)
	}
	booted := h1(firstStarted)
	_, _ = harness.On(t.Context(), s, "h1", "systemctl reboot") // the reboot may cut the connection
	awaitBoot(t, s, booted)
	for _, unit := range []string{"app", "talk.socket", "rsyslog"} {
		if got := h1("systemctl is-active " + unit + " || :"); got != "active" {
			t.Errorf("%s is %s after a boot", unit, got)
		}
	}

	// Disabling a unit also removes the link of its alias.
	off := []string{nice, "-var=target=multi-user.target", "-var=syslog=false"}
	settled(off...)
	if got := h1("pgrep rsyslogd || :"); got != "" {
		t.Errorf("rsyslogd runs as %s", got)
	}
	settled(off[:2]...)
	h1("pgrep rsyslogd")
	suite.Must(t, d, 0, "destroy", "-auto-approve")
	if got := h1("find /etc/systemd/system -name 'app*' -o -name 'talk*'"); got != "" {
		t.Errorf("destroy left %s", got)
	}
}

// firstStarted tells when the first process of a host began. The boot id would be that of the machine
// while a container shuts down.
const firstStarted = "cut -d ' ' -f 22 /proc/1/stat"

// isUp fails while a host shuts down. It may still answer then, and with other output than before.
const isUp = "systemctl is-system-running --wait | grep -qxE 'running|degraded'"

// awaitBoot waits until a host has rebooted and answers.
func awaitBoot(t *testing.T, s *lab.State, before string) {
	t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(200 * time.Millisecond) {
		now, err := harness.On(t.Context(), s, "h1", isUp+" && "+firstStarted)
		if err == nil && strings.TrimSpace(now) != before {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("the host does not come back: %v %s", err, now)
		}
	}
}
