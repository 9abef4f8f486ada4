//go:build acceptance

package install

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// forRealHosts has an address and a user that no lab has.
const forRealHosts = `
ssh "default" { user = "YOUR-USER" }
host "h1" { address = "203.0.113.5" }
package "needrestart" { on = host.h1 }
output "address" { value = host.h1.address }
`

const download = `
download "key" {
  on     = host.h1
  url    = "%s/key"
  sha256 = %q
  path   = "/etc/key"
}
`

// twoServices differ only in that one has a rollout.
const twoServices = `
file "unit" {
  for_each = toset(["member", "loner"])
  on       = host.h1
  path     = "/etc/systemd/system/${each.key}.service"
  content  = "[Service]\nExecStart=/bin/bash -c 'while :; do sleep 1; done'\n[Install]\nWantedBy=multi-user.target\n"
}
service "loner" {
  on         = host.h1
  restart_on = [file.unit]
}
`

const member = `
service "member" {
  on         = host.h1
  restart_on = [file.unit]
  health { command = "true" }
  rollout { max_unavailable = 1 }
}
`

// A lab stands in for the hosts of a directory. They lack curl, and get needrestart, as Ubuntu has it.
func TestAcceptanceBareHosts(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	const name = "accbare"
	s, files := suite.NewLab(t, name, lab.BaseSpec{}, "h1"), t.TempDir()
	d := suite.NewDir(t, map[string]string{"main.cf.hcl": forRealHosts})
	suite.Must(t, d, 0, "lab", "up", "-name="+name, ".")
	if err := os.WriteFile(filepath.Join(files, "key"), []byte("a key"), 0o644); err != nil {
		t.Fatal(err)
	}
	suite.Write(t, d, "key.cf.hcl", fmt.Sprintf(download, fixture.ServeDir(t, s, files),
		fixture.Digest(t, filepath.Join(files, "key"))))
	r := suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, r.Stderr+r.Stdout, `A lab stands in for the hosts`, suite.Address(t, s, "h1"))
	suite.Want(t, suite.On(t, s, "h1", "command -v curl wget; cat /etc/key"), `^a key$`)

	suite.Write(t, d, "services.cf.hcl", twoServices)
	suite.Write(t, d, "member.cf.hcl", member)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	const pids = "systemctl show --value -p MainPID member loner"
	before := strings.Fields(suite.On(t, s, "h1", pids))
	suite.On(t, s, "h1", `f=$(realpath /lib/*/libtinfo.so.6); cp "$f" /lib/new; mv /lib/new "$f"; needrestart -l -r a`)
	if after := strings.Fields(suite.On(t, s, "h1", pids)); after[0] != before[0] || after[1] == before[1] {
		t.Errorf("needrestart must restart only the second of %v: %v", before, after)
	}
	suite.Want(t, suite.Must(t, d, 2, "status").Stdout, `a restart of member is due`)
	suite.Must(t, d, 0, "reboot", "-daemon=member", "-auto-approve")
	suite.Must(t, d, 0, "status")

	suite.Write(t, d, "member.cf.hcl", "")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	if left := suite.On(t, s, "h1", "ls /etc/needrestart/conf.d"); strings.Contains(left, "member") {
		t.Errorf("the exemption stays: %s", left)
	}
}
