//go:build acceptance

package operations

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

// TestAcceptanceTests runs tests of a configuration as its users do: one file passes, and one
// shows what the host logged.
func TestAcceptanceTests(t *testing.T) {
	suite.InTurn(t)
	d := suite.NewDir(t, map[string]string{
		"main.cf.hcl": `
variable "says" { default = "listening" }
host "web" { address = "web.example.com" }
file "unit" {
  on      = host.web
  path    = "/etc/systemd/system/hello.service"
  content = "[Service]\nExecStart=/bin/sh -c 'echo ${var.says}; exec sleep infinity'\nRestart=always\n[Install]\nWantedBy=multi-user.target\n"
}
service "hello" {
  on         = host.web
  restart_on = [file.unit]
}
`,
		"life.cftest.hcl": `
run "starts the service" {
  assert {
    condition     = host.web.service["hello"].running && host.web.service["hello"].enabled
    error_message = "hello must run."
  }
}
run "is started again after a crash" {
  command = kill
  on      = host.web
  service = "hello"
  assert {
    condition     = host.web.service["hello"].running && host.web.service["hello"].restarts == 1
    error_message = "systemd must start it again."
  }
}
run "comes back after a reboot" {
  command = reboot
  on      = host.web
  assert {
    condition     = host.web.service["hello"].running && host.web.service["hello"].restarts == 0
    error_message = "hello must start with its host."
  }
}
run "somebody stops it" {
  command = exec
  on      = host.web
  script  = "systemctl stop hello"
}
run "is started by the next apply" {
  assert {
    condition     = plan.changes[*].address == ["service.hello"]
    error_message = "Only the service was stopped."
  }
}
`,
		"sad.cftest.hcl": `
variables { says = "no disk left" }
run "listens" {
  timeout = "0s"
  assert {
    condition     = http("http://${host.web.address}:8080").status == 200
    error_message = "hello must answer on ${host.web.name}."
  }
}
run "never runs" {}
`})
	r := suite.Must(t, d, 1, "test")
	suite.Want(t, r.Stdout, "5 passed, 1 failed, 1 skipped", "fail +listens", "hello must answer on web", "connection refused", "Journal of web:.*no disk left", `because "listens" failed`)
	names, err := lab.List()
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range names {
		if s, err := lab.Find(n); err == nil && strings.HasPrefix(n, "test-") && len(s.Hosts) == 1 && s.Hosts[0].Name == "web" {
			t.Errorf("the hosts of %s were left", n)
		}
	}
}

// TestAcceptanceTestOfSmall runs the test that the quickstart comes with.
func TestAcceptanceTestOfSmall(t *testing.T) {
	suite.InTurn(t)
	// With this machine's version of cgroups, the agents are containers. Virtual machines may take four times as long.
	version := "1.12.0"
	if lab.HasCgroup1() {
		version = "1.11.0"
	}
	core, err := standin.PackageOf(t.Context(), "", standin.Options{Version: version, OutDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	d := suite.NewDir(t, nil)
	if err := os.CopyFS(filepath.Join(d.Path, "small"), os.DirFS(suite.InProject("examples/small"))); err != nil {
		t.Fatal(err)
	}
	suite.Must(t, d, 0, "test", "-var", "mesos_deb="+core.File, "-var", "mesos_version="+core.Version, "small")
}
