//go:build acceptance

package modules

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/harness/workload"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/steps/lab"
)

const sysdigHCL = `
variable "secret" { sensitive = true }

package_source "mesos" {
  deb { file = %q }
}

mesos "dev" {
  open = true
  version         = %q
  source          = package_source.mesos
  standalone      = true
  allow_colocated = true

  masters {
    hosts    = host.a
    work_dir = "/var/lib/mesos/master"
  }

  agents "all" {
    hosts     = host.a
    work_dir  = "/var/lib/mesos/agent"
    launcher  = "posix"
    resources = { cpus = 1, mem = "512MB", disk = "1GB" }
    flags     = { systemd_enable_support = "false" } # the machine has only control groups of version 2
  }

  credential "ops" { secret = var.secret }

  authentication {
    http_readonly = true
    operator      = "ops"
  }
}

module "sysdig" {
  source     = "clusterform://sysdig"
  agents     = [host.a]
  headers    = ["linux-headers-cloud-amd64"]
  masters    = mesos.dev.masters
  credential = { principal = "ops", secret = var.secret }
}
`

// TestAcceptanceSysdig captures the system calls of a task with Debian's Sysdig, on a virtual
// machine that builds the driver. Without KVM, that build takes most of the time.
func TestAcceptanceSysdig(t *testing.T) {
	suite.AskForResources(t)
	if !sample.Long() {
		t.Skip("it can take half an hour without KVM, so it runs only with CLUSTERFORM_ACCEPTANCE_LONG=1")
	}
	suite.InTurn(t)
	deb, version := anyMesos(t)
	// The base has DKMS with its compiler, which would take minutes to install.
	base := lab.BaseSpec{
		Packages: []string{"curl", "dkms"},
		Offers:   []string{"sysdig", "falcosecurity-scap-dkms", "linux-headers-cloud-amd64"},
	}
	spec := suite.LabSpec(t, "accsysdig", base, lab.HostSpec{Name: "a", Memory: 1 << 30})
	spec.VM = true
	s := suite.NewLabFrom(t, spec)
	before := suite.Snapshot(t, s, "a", false)
	d := suite.NewDir(t, map[string]string{
		"hosts.cf.hcl": harness.HostsHCL(s, "root", false),
		"main.cf.hcl":  fmt.Sprintf(sysdigHCL, deb, version),
	})
	d.Env = []string{"CLUSTERFORM_VAR_secret=sesame$HOME&'(;=*"}
	// Without KVM, this apply can take longer than suite.Must allows.
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	applied := d.Run(ctx, "apply", "-auto-approve")
	if applied.Code != 0 {
		t.Fatalf("want exit status 0: %s", applied)
	}
	t.Logf("the first apply took %v", applied.Elapsed.Round(time.Second))
	if strings.Contains(applied.Stdout+applied.Stderr, "sesame") {
		t.Error("apply shows the secret")
	}
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Want(t, suite.On(t, s, "a", "mesos-sysdig -n 1 -p 'event %evt.num'"), "no master lists a framework", `event \d+`)

	tasks := workload.Start(workload.Config{
		Masters: []string{"http://" + suite.Address(t, s, "a") + ":5050"},
		Tasks:   1,
		Command: "while :; do cat /etc/debian_version; sleep 2; done",
	})
	t.Cleanup(func() { _ = tasks.Stop() })
	if err := tasks.Wait(5 * time.Minute); err != nil {
		t.Fatal(err)
	}
	// With -v, Sysdig prints what it has read from the master.
	suite.Want(t, suite.On(t, s, "a", `timeout 300 mesos-sysdig -v -n 1 -p '%proc.name %evt.type %fd.name' `+
		`'fd.name=/etc/debian_version and proc.env contains MESOS_EXECUTOR_ID=task-'`),
		`"name":"workload"`, `cat openat /etc/debian_version`)

	t.Run("no command line has the secret", func(t *testing.T) {
		out := suite.On(t, s, "a", `set -e
sysdig --unbuffered -p %proc.cmdline evt.type=execve >/tmp/started &
trap "kill $!" EXIT
seen() { for i in $(seq 120); do /bin/echo "$1"; grep -q "$1" /tmp/started && return; sleep 1; done >/dev/null; false; }
seen begin; mesos-sysdig -n 1 >/dev/null; seen finish
cat /tmp/started`)
		if suite.Want(t, out, `\ncurl `, `\nsysdig -n 1`); strings.Contains(out, "sesame") {
			t.Errorf("these programs started:\n%s", out)
		}
	})
	if err := tasks.Stop(); err != nil {
		t.Fatal(err)
	}

	t.Run("a driver that somebody unloaded", func(t *testing.T) {
		suite.On(t, s, "a", "rmmod scap")
		suite.Want(t, suite.Must(t, d, 0, "plan").Stdout, `service\.driver on a: it is unhealthy`)
		suite.On(t, s, "a", "systemctl restart sysdig-driver && test -d /sys/module/scap")
	})

	suite.Must(t, d, 0, "destroy", "-auto-approve")
	suite.On(t, s, "a", "test ! -d /sys/module/scap")
	// apt keeps the headers of the running kernel, and DKMS its key.
	suite.On(t, s, "a", "rm -r /usr/src/linux-* /usr/lib/linux-kbuild-* /usr/lib/modules/*/build /usr/lib/modules/*/source "+
		"/var/lib/dkms/mok.*")
	leavesNothing(t, s, "a", before)
}
