//go:build acceptance

package hosts

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// transactions counts the calls of apt-get that changed packages of a host.
func transactions(t *testing.T, s *lab.State, host string) int {
	return strings.Count(suite.On(t, s, host, "cat /var/log/apt/history.log 2>/dev/null || :"), "Start-Date:")
}

// Packages are installed in one transaction. If one can't be set up, the error names it, and
// the others are still installed.
func packagesInOneGo(t *testing.T, s *lab.State) {
	text := `package "tools" {
  on    = host.h1
  names = ["tree", "rsyslog"]
}
`
	files := map[string]string{}
	for _, name := range []string{"cf-first", "cf-second", "cf-third"} {
		files[name] = fixture.SmallDeb(t, name, "[ "+name+" != cf-second ] || [ -e /etc/cf-allowed ] || { echo it may not; exit 3; }")
		text += fmt.Sprintf("\npackage %q {\n  on   = host.h1\n  file = %q\n  hold = true\n}\n", name, files[name])
	}
	d := suite.NewConfiguration(t, s, "packages", text)
	r := d.Run(t.Context(), "apply", "-auto-approve")
	if r.Code != 1 {
		t.Errorf("want exit status 1: %s", r)
	}
	suite.Want(t, r.Stderr, `package\.cf-second`, "it may not")
	for _, other := range []string{"package.tools", "cf-first", "cf-third"} {
		if strings.Contains(r.Stderr, other) {
			t.Errorf("%s is told to have failed: %s", other, r.Stderr)
		}
	}
	suite.Want(t, suite.On(t, s, "h1", "dpkg-query -W -f '${Package} ${Status}\\n' tree rsyslog cf-first cf-second cf-third"),
		"tree install ok installed", "rsyslog install ok installed", "cf-first hold ok installed", "cf-third hold ok installed", "cf-second install ok half-configured")
	suite.On(t, s, "h1", "touch /etc/cf-allowed")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	// A new build with the same version replaces the installed one, once.
	if err := os.Rename(fixture.SmallDeb(t, "cf-first", "touch /etc/cf-built-again"), files["cf-first"]); err != nil {
		t.Fatal(err)
	}
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve").Stdout, `1\.0-1 \(sha256:`)
	suite.On(t, s, "h1", "rm /etc/cf-built-again")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Destroy(t, d)

	before := transactions(t, s, "h1")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	if n := transactions(t, s, "h1") - before; n != 2 { // one for packages from repositories, one for package files
		t.Errorf("%d transactions for five packages", n)
	}
	suite.Destroy(t, d)
	suite.On(t, s, "h1", "rm /etc/cf-allowed")
}
