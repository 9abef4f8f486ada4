//go:build acceptance

package hosts

import (
	"fmt"
	"os"
	"regexp"
	"slices"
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
  open = true
  hosts = host.h
  heap  = "128MB"
}

mesos "dist" {
  open = true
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

// release is a distribution to test. Each one needs a base of its own.
type release struct {
	suite, version string
	ubuntu         bool
}

var releases = []release{
	{"bullseye", "11", false}, {"trixie", "13", false},
	{"focal", "20.04", true}, {"jammy", "22.04", true}, {"noble", "24.04", true},
}

// sources returns the package sources of a release, "" for the machine's own. It skips the test if there are none.
func (r release) sources(t *testing.T) string {
	t.Helper()
	system, err := os.ReadFile("/etc/os-release")
	if err != nil {
		t.Fatal(err)
	}
	onUbuntu := slices.Contains(strings.Fields(string(system)), "ID=ubuntu")
	if r.ubuntu == onUbuntu {
		return ""
	}
	const variable = "CLUSTERFORM_ACCEPTANCE_ARCHIVE"
	components := "main"
	if r.ubuntu {
		components = "main universe"
	}
	archive, keyring, given := strings.Cut(os.Getenv(variable), " ")
	if archive == "" {
		t.Skipf("this machine's sources are for another distribution: set %s to \"ARCHIVE KEYRING\"", variable)
	} else if !given {
		t.Fatalf("%s needs the URL of an archive, a space, and the path of its keyring", variable)
	}
	return fmt.Sprintf("Types: deb\nURIs: %s\nSuites: %s %[2]s-updates\nComponents: %s\nSigned-By: %s\n",
		archive, r.suite, components, keyring)
}

// loginTraces are what Ubuntu writes when somebody logs in for the first time.
var loginTraces = regexp.MustCompile(`(?m)^. /home/ops/\.cache(/motd\.legal-displayed)? .*$`)

// TestAcceptanceDistributions applies, changes and destroys a configuration on hosts with other
// distributions than this machine's, with their ZooKeeper, systemd and apt. On Debian, Ubuntu's releases need
// CLUSTERFORM_ACCEPTANCE_ARCHIVE: the URL of an archive, a space, and the path of its keyring.
// So do Debian's on Ubuntu.
func TestAcceptanceDistributions(t *testing.T) {
	t.Parallel() // otherwise, no other suite could begin before this one ends
	for _, c := range releases {
		t.Run(c.suite, func(t *testing.T) {
			sources := c.sources(t)
			suite.InTurn(t)
			deb, err := mesostest.CorePackage()
			if err != nil {
				t.Fatal(err)
			}
			base := suite.JavaWith()
			base.Suite, base.Sources, base.Offers = c.suite, sources, []string{"zookeeper"}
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
