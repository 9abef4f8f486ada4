//go:build acceptance

package apps

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/review"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/steps/lab"
)

const closableHCL = mesostest.PackagesHCL + `
locals { masters = [host.m1, host.m2, host.m3] }

zookeeper "main" {
  open         = true
  hosts        = local.masters
  heap         = "128MB"
  ` + mesostest.QuickJavaHCL + `
}

mesos "prod" {
  open      = true
  version   = "1.11.0"
  source    = package_source.mesos
  zookeeper = zookeeper.main
  masters { hosts = local.masters }

  agents "default" {
    hosts     = [host.a1, host.a2]
    launcher  = "posix"
    resources = { cpus = 2, mem = "512MB", disk = "1GB" }
    flags     = { systemd_enable_support = "false" }
  }
}

marathon "main" {
  open    = true
  hosts   = [host.m1, host.m2]
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  heap    = "256MB"
  ` + mesostest.QuickJavaHCL + "\n  " + taskKillingHCL + `}

proxy "edge" {
  on        = host.m3
  platforms = [marathon.main]
}

app "store" {
  platform = marathon.main
  command  = "exec sleep 100000"
  cpus     = 0.1
  memory   = "16MiB"
  env      = { PASSWORD = sensitive("open-sesame-store") }
  marathon { user = "daemon" }
}
`

const secretHCL = `
clusterform { secret = var.secret }
variable "secret" { sensitive = true }

module "registry" {
  source = "clusterform://registry"
  host   = host.m1
}
`

// TestAcceptanceClosed closes a running cluster, and in its long form gives it another secret. Runs are killed, a
// client uses an app meanwhile, and a review follows each step.
func TestAcceptanceClosed(t *testing.T) {
	suite.InTurn(t)
	s := suite.NewLab(t, "accclosed", suite.JavaBase, "m1", "m2", "m3", "a1", "a2", "outsider")
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "server.pl": serverPerl,
		"main.cf.hcl": harness.WithoutOpen(mesostest.WithPackages(t, closableHCL)),
		"web.cf.hcl":  routedApp("web", 2, routeTo(`host = "web.example.com"`))})
	suite.Want(t, suite.Must(t, d, 7, "apply", "-auto-approve").Stderr, `opens zookeeper.main to strangers`,
		`opens mesos.prod to strangers`, `opens marathon.main to strangers`, `secret = var.secret`)

	cluster := review.Cluster{Lab: s, Outsider: "outsider", Agent: "a1", Secrets: []string{"open-sesame-store"}}
	findings := func(task string) string {
		suite.Write(t, d, "review.cf.hcl", fmt.Sprintf(review.TaskHCL, task, suite.Address(t, s, "a1")))
		suite.Must(t, d, 0, "apply", "-auto-approve")
		cluster.Task = task
		found := cluster.Findings(t)
		suite.Write(t, d, "review.cf.hcl", "") // its task couldn't move
		suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=in-use")
		return strings.Join(found, "\n")
	}
	suite.Write(t, d, "main.cf.hcl", mesostest.WithPackages(t, closableHCL))
	suite.Want(t, findings("first"), `anybody can write below /marathon `, `anybody reads a secret in /marathon/`,
		`anybody can be a peer`, `nobody on outsider can PUT \S+:8080/v2/apps`, `a task can GET \S+:5050/state`,
		`a task is root`)
	suite.Want(t, suite.Must(t, d, 0, "status").Stdout, `(?m)^Open: .*zookeeper.main \(nodes, peers\)`)
	suite.Want(t, suite.OneLine(suite.Must(t, d, 0, "doctor").Stdout), `zookeeper.main is open`, `mesos.prod is open`,
		`marathon.main is open`)

	client := askRoute(t, suite.Address(t, s, "m3"), "web.example.com")
	change := func(during string) {
		t.Helper()
		suite.Must(t, d, 7, "apply", "-auto-approve")
		applyWithKills(t, d)
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
		client.Saw(t, during, "web-1")
		for line := range strings.Lines(suite.Must(t, d, 0, "logins", "-json").Stdout) {
			login, _ := harness.ParseLogin([]byte(line))
			cluster.Secrets = append(cluster.Secrets, login.Password)
		}
		if found := findings(strings.ReplaceAll(during, " ", "-")); found != "" {
			t.Errorf("after %s:\n%s", during, found)
		}
	}
	suite.Write(t, d, "main.cf.hcl", harness.WithoutOpen(mesostest.WithPackages(t, closableHCL)))
	suite.Write(t, d, "secret.cf.hcl", secretHCL)
	suite.Want(t, suite.Must(t, d, 0, "init").Stdout, `with a new secret`)
	change("closing")
	if said := suite.Must(t, d, 0, "doctor").Stdout; strings.Contains(said, "is open") {
		t.Errorf("doctor finds an open port:\n%s", said)
	}
	ca := suite.Must(t, d, 0, "logins", "-ca", "marathon.main").Stdout
	login := strings.TrimSpace(suite.Must(t, d, 0, "logins", "marathon.main").Stdout)
	ask := fmt.Sprintf("echo '%s' | curl -sS --cacert /dev/stdin -u %s https://%s:8080/v2/apps 2>&1 || :", ca, login,
		suite.Address(t, s, "m2"))
	suite.Want(t, suite.On(t, s, "outsider", ask), `"/store"`)

	if !sample.Long() {
		return
	}
	suite.Write(t, d, "secret.auto.cfvars.hcl", `secret = "`+strings.Repeat("another-", 4)+`"`)
	tasks := func() string {
		return suite.On(t, s, "a1", "pgrep -x perl || :") + suite.On(t, s, "a2", "pgrep -x perl || :")
	}
	before := tasks()
	if change("another secret"); tasks() != before {
		t.Errorf("the tasks were %q, and are %q", before, tasks())
	}
	suite.Want(t, suite.On(t, s, "outsider", ask), `certificate`)
}

// applyWithKills applies a change with four runs. The first three are killed when their fifth service begins to change.
func applyWithKills(t *testing.T, d harness.Dir) {
	t.Helper()
	for range 3 {
		starts := func(e suite.Event) bool {
			return e.Type == "apply_start" && strings.HasSuffix(e.Hook.Resource.Addr, ".service")
		}
		killed := suite.RunAndKill(t, d, suite.KillPoint{Event: 5, Of: starts}, "apply", "-allow=access")
		t.Logf("killed at %s", killed.Last.Message)
		if killed.Over && killed.Code != 0 {
			t.Fatalf("exit code %d:\n%s", killed.Code, killed.Text)
		}
	}
	suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=access", "-lock-timeout=2m")
}
