//go:build acceptance

package acceptance

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/steps/lab"
)

// TestAcceptanceTeams deploys an app on the Marathon of another configuration.
func TestAcceptanceTeams(t *testing.T) {
	inTurn(t)
	s := newLab(t, "accteams", javaBase, "m1")
	core, pkg := standIns(t)
	d := at(t, map[string]string{
		"platform/main.cf.hcl":    fmt.Sprintf(appsHCL, core, pkg),
		"platform/hosts.cf.hcl":   harness.HostsHCL(s, lab.UserOps, true),
		"platform/outputs.cf.hcl": `output "marathon" { value = marathon.main }`,
		"shop/main.cf.hcl":        `configuration "platform" { source = "../platform" }`,
		"shop/app.cf.hcl":         strings.Replace(appHCL, "marathon.main", "configuration.platform.marathon", 1),
	})
	tasks := func() string { return on(t, s, "m1", "pgrep -af 'sleep 100[0-9]' | grep -v pgrep || :") }
	want(t, must(t, d, 0, "apply", "-auto-approve", "platform").Stdout, `marathon = "marathon.main"`)
	write(t, d, "shop/taken.cf.hcl", `zookeeper "own" { hosts = configuration.platform.marathon.hosts }`)
	want(t, must(t, d, 7, "plan", "shop").Stderr, "Owned by another configuration")
	write(t, d, "shop/taken.cf.hcl", "")
	want(t, must(t, d, 0, "apply", "-auto-approve", "shop").Stdout, "1 added, 0 changed")
	want(t, tasks(), "sleep 1000")
	must(t, d, 0, "plan", "-detailed-exitcode", "platform")
	must(t, d, 0, "plan", "-detailed-exitcode", "shop")
	want(t, must(t, d, 0, "-chdir=shop", "app", "logs", "web").Stdout, "one")

	back := edit(t, d, "shop/app.cf.hcl", "cpus      = 0.1", "cpus      = 64")
	want(t, must(t, d, 1, "plan", "shop").Stderr, `largest\s+suitable\s+agent\s+has\s+2`)
	back()
	want(t, must(t, d, 7, "plan", "-destroy", "platform").Stderr, "/web")

	// The last app goes with its block, and destroy leaves the platform alone.
	write(t, d, "shop/app.cf.hcl", "")
	want(t, must(t, d, 0, "apply", "-auto-approve", "shop").Stdout, "1 destroyed")
	if left := tasks(); left != "" {
		t.Errorf("tasks are left:\n%s", left)
	}
	must(t, d, 0, "destroy", "-auto-approve", "shop")
	must(t, d, 0, "plan", "-detailed-exitcode", "platform")
}
