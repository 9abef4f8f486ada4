//go:build acceptance

package hosts

import (
	"fmt"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const distributionHCL = `
package_source "mesos" {
  deb { file = %q }
}

zookeeper "main" {
  hosts = host.h
  heap  = "128MB"
}

mesos "dist" {
  version         = "1.11.0"
  source          = package_source.mesos
  zookeeper       = zookeeper.main
  allow_colocated = true

  masters { hosts = host.h }

  agents "all" {
    hosts    = host.h
    launcher = "posix"
  }
}
`

// release is a distribution to test. Ubuntu's archive is expected beside the archive of the
// machine's own packages. No package of Debian has Ubuntu's archive key, so lab hosts, which
// nobody relies on, trust the archive without it. Each release needs a base of its own.
type release struct{ suite, version, sources string }

func releases(t *testing.T) []release {
	t.Helper()
	out := []release{{"bullseye", "11", ""}, {"trixie", "13", ""}}
	text, err := exec.CommandContext(t.Context(), "apt-get", "indextargets", "--format", "$(REPO_URI)").Output()
	if err != nil {
		t.Fatal(err)
	}
	archive := ""
	for _, uri := range strings.Fields(string(text)) {
		if at, ok := strings.CutSuffix(strings.TrimSuffix(uri, "/"), "/debian"); ok {
			archive = at + "/ubuntu"
		}
	}
	for _, u := range []release{{suite: "focal", version: "20.04"}, {suite: "jammy", version: "22.04"}, {suite: "noble", version: "24.04"}} {
		r, err := http.Head(archive + "/dists/" + u.suite + "/InRelease")
		if err != nil || r.StatusCode != http.StatusOK {
			t.Logf("there is no Ubuntu %s beside the machine's archive", u.version)
			continue
		}
		u.sources = fmt.Sprintf("Types: deb\nURIs: %s\nSuites: %s %s-updates\nComponents: main universe\nTrusted: yes\n", archive, u.suite, u.suite)
		out = append(out, u)
	}
	return out
}

// loginTraces are what Ubuntu writes when somebody logs in for the first time.
var loginTraces = regexp.MustCompile(`(?m)^. /home/ops/\.cache(/motd\.legal-displayed)? .*$`)

// TestAcceptanceDistributions applies, changes and destroys a configuration on hosts with other
// distributions than this machine's, with their ZooKeeper, systemd and apt.
func TestAcceptanceDistributions(t *testing.T) {
	t.Parallel() // otherwise, no other suite could begin before this one ends
	for _, c := range releases(t) {
		t.Run(c.suite, func(t *testing.T) {
			suite.InTurn(t)
			deb, err := mesostest.CorePackage()
			if err != nil {
				t.Fatal(err)
			}
			base := suite.JavaWith()
			base.Suite, base.Sources, base.Offers = c.suite, c.sources, []string{"zookeeper"}
			s := suite.NewLab(t, "dist-"+c.suite, base, "h")
			suite.Want(t, suite.On(t, s, "h", ". /etc/os-release; echo $VERSION_ID"), "^"+c.version+"\n$")
			bare := suite.Snapshot(t, s, "h", false)
			d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": fmt.Sprintf(distributionHCL, deb)})
			suite.Must(t, d, 0, "apply", "-auto-approve")
			m := mesostest.Leader(t, s, "h")
			mesostest.WantAgents(t, s, m, "h")
			suite.Must(t, d, 0, "plan", "-detailed-exitcode")
			suite.Edit(t, d, "main.cf.hcl", `launcher = "posix"`, "launcher = \"posix\"\n    flags    = { gc_delay = \"3days\" }")
			suite.Must(t, d, 0, "apply", "-auto-approve")
			mesostest.WantAgents(t, s, m, "h")
			suite.Must(t, d, 0, "drift")
			r := suite.Must(t, d, 0, "destroy", "-auto-approve")
			diff := loginTraces.ReplaceAllString(suite.Difference(bare, suite.Snapshot(t, s, "h", false)), "")
			if strings.TrimSpace(diff) != "" {
				t.Errorf("destroy left traces:\n%s\n%s", diff, r)
			}
		})
	}
}
