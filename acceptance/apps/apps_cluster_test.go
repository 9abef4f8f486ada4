//go:build acceptance

package apps

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const groupHCL = `
variable "token" { sensitive = true }

app "shop" {
  platform = marathon.main
  env      = { TOKEN = var.token }
  timeout  = "30s"

  marathon {
    json = jsonencode({ id = "shop", apps = [
      { id = "front", cmd = "sleep 1006", cpus = 0.1, mem = 32, dependencies = ["db"], owner = "a pipeline" },
      { id = "db", cmd = "sleep 1007", cpus = 0.1, mem = 32 },
    ] })
  }
}
`

// wantDriftSeen scales the app web by hand, and wants drift to report that and apply to repair it.
func wantDriftSeen(t *testing.T, s *lab.State, d harness.Dir) {
	t.Helper()
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.On(t, s, "m1", `curl -sf -X PUT -u ops:open-sesame-http -H 'Content-Type: application/json' \
		localhost:8080/v2/apps/web -d '{"instances": 4}'`)
	suite.Want(t, suite.Must(t, d, 2, "drift").Stdout, `app\.web`, "instances")
	suite.Must(t, d, 0, "apply", "-auto-approve")
}

// TestAcceptanceApps takes an app through its life on a cluster that the same run made.
func TestAcceptanceApps(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accapps", suite.JavaBase, "m1")
	d := suite.NewDir(t, map[string]string{"main.cf.hcl": mesostest.WithPackages(t, mesostest.AppsClusterHCL),
		"app.cf.hcl": mesostest.AppHCL, "hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"files.cf.hcl": unmarkedSecrets})
	suite.On(t, s, "m1", "install -m 0640 -o daemon -g daemon /dev/null /etc/store.conf")
	said := func(r harness.Result, patterns ...string) {
		t.Helper()
		if strings.Contains(r.Stdout+r.Stderr, "open-sesame") {
			t.Errorf("a secret shows in\n%s", r)
		}
		suite.Want(t, r.Stdout+r.Stderr, patterns...)
	}
	tasks := func() string { return suite.On(t, s, "m1", "pgrep -af 'sleep 100[0-9]' | grep -v pgrep | sort || :") }
	said(suite.Must(t, d, 0, "apply", "-auto-approve"), `app\.web`)
	first := tasks()
	if strings.Count(first, "sleep 1000") < 2 {
		t.Errorf("these tasks run:\n%s", first)
	}
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	// Another number of instances leaves the tasks alone; another command replaces them.
	suite.Edit(t, d, "app.cf.hcl", "instances = 2", "instances = 3")
	said(suite.Must(t, d, 0, "apply", "-auto-approve"), "scales from 2 to 3; no task is replaced")
	for line := range strings.Lines(first) {
		if !strings.Contains(tasks(), strings.TrimSpace(line)) {
			t.Errorf("a task was replaced: %s", line)
		}
	}
	suite.Edit(t, d, "app.cf.hcl", "sleep 1000", "sleep 1001")
	said(suite.Must(t, d, 0, "apply", "-auto-approve"), "replaces three tasks as soon as others have started")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	// An app whose command can't start fails, and its previous version keeps running. The other
	// app of the same apply stays deployed.
	suite.Write(t, d, "api.cf.hcl", strings.NewReplacer("web", "api", "sleep 1000", "sleep 1005", "instances = 2", "instances = 1").Replace(mesostest.AppHCL))
	back := suite.Edit(t, d, "app.cf.hcl", "sleep 1001", "echo no disk for $TOKEN >&2; exit 3")
	said(suite.Must(t, d, 1, "apply", "-auto-approve"), "Command exited with status 3", "The change was rolled back",
		`app\.web: roll /web back to its version`, `(?s)Last lines of stderr.*\n +no disk for `,
		"1 added, 0 changed, 0 destroyed, 1 failed")
	said(suite.Must(t, d, 0, "app", "logs", "web", "-failed", "-stderr"), `(?m)^  10\.\S+  no disk for `)
	back()
	wantDriftSeen(t, s, d)
	if now := tasks(); strings.Count(now, "sleep 1001") < 3 || !strings.Contains(now, "sleep 1005") {
		t.Errorf("these tasks run:\n%s", now)
	}
	wantSecretsClosed(t, s, "m1", "open-sesame")
	suite.Want(t, suite.On(t, s, "m1", "stat -c '%a %U:%G' /etc/store.conf"), "^640 daemon:daemon")
	// A migration that fails keeps its version from being deployed.
	back = suite.Edit(t, d, "app.cf.hcl", "cpus      = 0.1", "cpus = 0.2\npre_deploy = \"echo no table; exit 4\"")
	said(suite.Must(t, d, 1, "apply", "-auto-approve"), "exited with status 4", "no table", "Nothing was deployed")
	back()
	wantDriftSeen(t, s, d)
	// The plan rejects an app that doesn't fit on any agent.
	back = suite.Edit(t, d, "app.cf.hcl", "cpus      = 0.1", "cpus      = 64")
	said(suite.Must(t, d, 1, "plan"), "a task needs 64 of cpus, and the largest suitable agent has 2")
	back()

	// Operators restart, inspect, roll back and scale apps between plans.
	before := strings.ReplaceAll(tasks(), "sleep 1005", "of another app")
	said(suite.Must(t, d, 0, "app", "restart", "web", "-auto-approve"), "at least 3 of 3 keep serving")
	for line := range strings.Lines(before) {
		if strings.Contains(tasks(), strings.TrimSpace(line)) {
			t.Errorf("a task wasn't replaced: %s", line)
		}
	}
	said(suite.Must(t, d, 0, "app", "logs", "web"), `(?m)^  10\.\S+  one$`)
	said(suite.Must(t, d, 7, "app", "exec", "web", "-instance=3", "--", "sh", "-c", "echo $MARATHON_APP_ID ${#TOKEN}; exit 7"), "^/web 15\n$")
	said(suite.Must(t, d, 7, "app", "exec", "web", "-new", "--", "sh", "-c", "echo $MARATHON_APP_ID ${#TOKEN}; exit 7"),
		"^/web 15\n$")
	said(suite.Must(t, d, 0, "app", "rollback", "web", "-auto-approve"), "sleep 1001 -> echo one; sleep 1000", "the configuration still declares the newer version")
	if now := tasks(); strings.Count(now, "sleep 1000") < 3 || strings.Contains(now, "sleep 1001") {
		t.Errorf("after the rollback, these tasks run:\n%s", now)
	}
	said(suite.Must(t, d, 0, "app", "scale", "/web", "1", "-auto-approve"), "scales from 3 to 1")
	said(suite.Must(t, d, 0, "app", "list"), `web +1/1 [^\n]*healthy, differs`)
	said(suite.Must(t, d, 1, "app", "logs", "wep"), "Did you mean web")
	said(suite.Must(t, d, 0, "status"), "Apps +2/2")

	// A group becomes one resource for each app. Listing them needs no secret of theirs.
	suite.Write(t, d, "group.cf.hcl", groupHCL)
	const token = "-var=token=open-sesame-group"
	said(suite.Must(t, d, 0, "apply", "-auto-approve", token), "/shop/front: owner is unknown")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode", token)
	said(suite.Must(t, d, 0, "app", "list"), `shop\.app\["/shop/front"\] +1/1 [^\n]*healthy\n`)
	suite.Write(t, d, "group.cf.hcl", "")
	suite.On(t, s, "m1", "systemctl stop marathon")
	said(suite.Must(t, d, 2, "status"), "! m1: Marathon: the service marathon isn't running", `Apps +\?/2`)

	// While Marathon doesn't answer, removed apps keep running. The next apply removes them.
	suite.Write(t, d, "app.cf.hcl", "")
	suite.Write(t, d, "api.cf.hcl", "")
	said(suite.Must(t, d, 0, "apply", "-auto-approve"), `app\.web on m1: the platform doesn't answer, so the app keeps running`)
	if now := tasks(); !strings.Contains(now, "sleep 1001") {
		t.Errorf("these tasks run:\n%s", now)
	}
	said(suite.Must(t, d, 0, "apply", "-auto-approve"), `app\.web`)
	if now := tasks(); now != "" {
		t.Errorf("these tasks are left:\n%s", now)
	}
}
