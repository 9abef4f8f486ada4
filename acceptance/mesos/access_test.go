//go:build acceptance

package mesos

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// closedHCL is a cluster whose daemons verify each other, and whose masters allow nothing.
const closedHCL = mesostest.PackagesHCL + `
zookeeper "main" {
  open = true
  hosts = host.m1
  heap  = "128MB"
}

mesos "prod" {
  open = true
  version   = %q
  source    = package_source.mesos
  zookeeper = zookeeper.main

  masters { hosts = host.m1 }
  agents "default" {
    hosts      = [host.a1, host.a2]
    credential = "agent"
    isolators  = ["posix/cpu", "posix/mem"]
    launcher   = "posix"
    resources  = { cpus = 2, "cpus(batch)" = 1, mem = "1GB", disk = "1GB", ports = "31000-32000" }
    flags      = { systemd_enable_support = "false", gc_delay = "1days" }
  }
  rollout { task = "true" }

  ssl {
    certificate    = file("tls/cert.pem")
    key            = sensitive(file("tls/key.pem"))
    ca             = file("tls/ca.pem")
    verify_server  = true
    require_client = true
  }
  credential "ops" { secret = sensitive("sesame-ops") }
  credential "agent" { secret = sensitive("sesame-agent") }
  credential "marathon" { secret = sensitive("sesame-marathon") }
  authentication {
    agents          = true
    frameworks      = true
    http_frameworks = true
    http_readonly   = true
    http_readwrite  = true
    operator        = "ops"
  }
  acl_permissive = false
  # rules

  role "apps" {
    weight = 2
    quota { limits = { cpus = 1 } }
  }
` + closedReservationHCL + `
}

marathon "main" {
  open = true
  hosts      = host.m1
  version    = "1.10.26"
  source     = package_source.marathon
  mesos      = mesos.prod
  role       = "apps"
  credential = "marathon"
  heap       = "256MB"
  flags      = { kill_retry_timeout = "20s", mesos_heartbeat_failure_threshold = 7 }

  java_options = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "--add-opens=java.base/java.lang=ALL-UNNAMED"]
}

app "web" {
  platform  = marathon.main
  command   = "exec sleep 4242"
  instances = 3
  cpus      = 0.1
  memory    = "32MiB"
}
`

const closedReservationHCL = `
  reservation "db" {
    hosts     = host.a1
    role      = "db"
    resources = { disk = "100MB" }
    volume "v" {
      path       = "v"
      size       = "20MB"
      on_removal = "destroy"
    }
  }
`

// residentHCL is an app with a persistent volume, in a role of its own.
const residentHCL = `
app "db" {
  platform = marathon.main
  name     = "store/db"
  command  = "exec sleep 4343"
  cpus     = 0.1
  memory   = "32MiB"
  marathon {
    role      = "store"
    container = { type = "MESOS", volumes = [{ containerPath = "data", mode = "RW", persistent = { size = 10 } }] }
  }
}
`

func aclBlock(action string) *regexp.Regexp {
	return regexp.MustCompile(`(?m)^ *acl "` + action + `" \{\n.*\n.*\n *\}\n`)
}

// TestAcceptanceAccessRules runs a cluster with exactly the rules that validate prints.
func TestAcceptanceAccessRules(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	mesos, marathon := mesostest.Packages(t)
	s := suite.NewLab(t, "accrules", suite.JavaBase, "m1", "a1", "a2")
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"main.cf.hcl": fmt.Sprintf(closedHCL, mesos.File, marathon, mesos.Version), "db.cf.hcl": residentHCL})
	fixture.Certificates(t, func(name string, data []byte) { suite.Write(t, d, name, string(data)) },
		suite.Address(t, s, "m1"), suite.Address(t, s, "a1"), suite.Address(t, s, "a2"))
	run := func(code int, args ...string) string {
		t.Helper()
		r := suite.Must(t, d, code, args...)
		return r.Stdout + r.Stderr
	}
	tasks := func(seconds string) (n int) {
		for _, host := range []string{"a1", "a2"} {
			n += len(strings.Fields(suite.On(t, s, host, "pgrep -xf 'sleep "+seconds+"' || :")))
		}
		return n
	}

	rules := strings.Join(aclBlock(`\w+`).FindAllString(run(1, "validate"), -1), "")
	suite.Rewrite(t, d, "main.cf.hcl", "  # rules\n", rules)
	if said := run(0, "validate"); strings.Contains(said, `acl "`) {
		t.Fatalf("the printed rules don't suffice:\n%s", said)
	}
	run(0, "apply", "-auto-approve")
	run(0, "plan", "-detailed-exitcode")
	suite.Want(t, run(2, "status"), "marathon: connected") // the certificates expire within a day

	t.Log("an app above its role's quota, and one whose executor can't read the key")
	undo := suite.Edit(t, d, "main.cf.hcl", "instances = 3", "instances = 11")
	suite.Want(t, suite.OneLine(run(1, "plan")), "quota of the role apps is limited to 1 of cpus: /web needs 1.1")
	undo()
	undo = suite.Edit(t, d, "main.cf.hcl", "instances = 3", "marathon { user = \"nobody\" }")
	suite.Want(t, suite.OneLine(run(1, "validate")), "Set key_group", `users = \["nobody"\]`)
	undo()

	t.Log("a drain is refused without view_frameworks, and fails at once without deactivate_agents")
	suite.Rewrite(t, d, "main.cf.hcl", "1days", "2days")
	undo = suite.Edit(t, d, "main.cf.hcl", aclBlock("view_frameworks").FindString(rules), "")
	suite.Want(t, run(7, "plan"), "Tasks are hidden", `acl "view_frameworks"`)
	undo()
	undo = suite.Edit(t, d, "main.cf.hcl", aclBlock("deactivate_agents").FindString(rules), "")
	suite.Want(t, suite.OneLine(run(1, "apply", "-auto-approve")), `answered 403.*add acl "deactivate_agents"`)
	undo()

	t.Log("with them, the rollout ends, and volumes can be removed")
	run(0, "apply", "-auto-approve")
	if web, db := tasks("4242"), tasks("4343"); web != 3 || db != 1 {
		t.Errorf("%d tasks of web and %d of db run", web, db)
	}
	suite.Write(t, d, "db.cf.hcl", "")
	suite.Rewrite(t, d, "main.cf.hcl", closedReservationHCL, "")
	run(0, "apply", "-auto-approve", "-allow=data-loss")
	run(0, "plan", "-detailed-exitcode")
}
