//go:build acceptance

package operations

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// TestAcceptanceTeams deploys an app on the Marathon of another configuration.
func TestAcceptanceTeams(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accteams", suite.JavaBase, "m1")
	core, pkg := mesostest.StandIns(t)
	d := suite.NewDir(t, map[string]string{
		"platform/main.cf.hcl":    fmt.Sprintf(mesostest.AppsClusterHCL, core, pkg),
		"platform/hosts.cf.hcl":   harness.HostsHCL(s, lab.UserOps, true),
		"platform/outputs.cf.hcl": `output "marathon" { value = marathon.main }`,
		"shop/main.cf.hcl":        `configuration "platform" { source = "../platform" }`,
		"shop/app.cf.hcl":         strings.Replace(mesostest.AppHCL, "marathon.main", "configuration.platform.marathon", 1),
	})
	tasks := func() string { return suite.On(t, s, "m1", "pgrep -af 'sleep 100[0-9]' | grep -v pgrep || :") }
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve", "platform").Stdout, `marathon = "marathon.main"`)
	suite.Write(t, d, "shop/taken.cf.hcl", `zookeeper "own" { hosts = configuration.platform.marathon.hosts }`)
	suite.Want(t, suite.Must(t, d, 7, "plan", "shop").Stderr, "Owned by another configuration")
	suite.Write(t, d, "shop/taken.cf.hcl", "")
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve", "shop").Stdout, "1 added, 0 changed")
	suite.Want(t, tasks(), "sleep 1000")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode", "platform")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode", "shop")
	suite.Want(t, suite.Must(t, d, 0, "-chdir=shop", "app", "logs", "web").Stdout, "one")

	back := suite.Edit(t, d, "shop/app.cf.hcl", "cpus      = 0.1", "cpus      = 64")
	suite.Want(t, suite.Must(t, d, 1, "plan", "shop").Stderr, `largest\s+suitable\s+agent\s+has\s+2`)
	back()
	suite.Want(t, suite.Must(t, d, 7, "plan", "-destroy", "platform").Stderr, "/web")

	// The last app goes with its block, and destroy leaves the platform alone.
	suite.Write(t, d, "shop/app.cf.hcl", "")
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve", "shop").Stdout, "1 destroyed")
	if left := tasks(); left != "" {
		t.Errorf("tasks are left:\n%s", left)
	}
	suite.Must(t, d, 0, "destroy", "-auto-approve", "shop")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode", "platform")
}
