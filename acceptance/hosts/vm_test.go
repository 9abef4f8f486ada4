//go:build acceptance

package hosts

import (
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// TestAcceptanceVirtualMachine tests a configuration that containers can't run, because it loads
// a kernel module and sets a parameter that only exists with this module.
func TestAcceptanceVirtualMachine(t *testing.T) {
	suite.InTurn(t)
	d := suite.NewDir(t, map[string]string{
		"main.cf.hcl": `
host "box" { address = "box.example.com" }

file "modules" {
  on      = host.box
  path    = "/etc/modules-load.d/ip_vs.conf"
  content = "ip_vs\n"
}

command "load" {
  on         = host.box
  command    = "systemctl restart systemd-modules-load"
  unless     = "test -d /sys/module/ip_vs"
  depends_on = [file.modules]
}

sysctl "conntrack" {
  on         = host.box
  name       = "net.ipv4.vs.conntrack"
  value      = "1"
  depends_on = [command.load]
}
`,
		"kernel.cftest.hcl": `
run "loads the module" {
  assert {
    condition     = plan.add == 3 && host.box.sysctl["net.ipv4.vs.conntrack"].value == "1"
    error_message = "The module must be there before its parameter."
  }
}
run "reboots" {
  command = reboot
  on      = host.box
}
run "has nothing to do after a reboot" {
  command = plan
  assert {
    condition     = length(plan.changes) == 0
    error_message = "The module and its parameter must come back."
  }
}
`})
	r := suite.Must(t, d, 0, "test", "-vm", "-verbose")
	suite.Want(t, r.Stdout, "3 passed, 0 failed")
}
