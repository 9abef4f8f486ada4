//go:build acceptance

package install

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

const limitedHCL = `
package_source "vendor" {
  apt {
    url   = %q
    suite = "./"
    key   = %q
  }
}
package_source "apache" {
  archive {
    file   = %q
    prefix = "/opt/zookeeper"
    strip  = 1
  }
}
zookeeper "vendor" {
  open = true
  hosts   = host.h1
  source  = package_source.vendor
  package = "vendor-zookeeper"
  service = "unit"
  heap    = "64MB"
}
zookeeper "apache" {
  open = true
  hosts  = host.h2
  source = package_source.apache
  heap   = "64MB"
}
`

// apacheLayout packs the jars of Debian's ZooKeeper as Apache's archive has them.
const apacheLayout = `set -e; mkdir -p /tmp/apache-zookeeper-bin/lib /tmp/apache-zookeeper-bin/conf; cd /tmp
for jar in $(dpkg -L libzookeeper-java | grep '/zookeeper.*jar$') /usr/share/java/slf4j-api.jar \
  /usr/share/java/slf4j-simple.jar /usr/share/java/metrics-core.jar /usr/share/java/snappy-java.jar; do
  cp -L "$jar" apache-zookeeper-bin/lib/
done
tar cz apache-zookeeper-bin | base64`

// A source gives the package that a block takes, with a dependency in the version that this needs. It replaces no other
// package of the distribution. ZooKeeper also runs from an archive.
func TestAcceptanceLimitedSource(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s, files := suite.NewLab(t, "acclimited", suite.JavaBase, "h1", "h2"), t.TempDir()
	const newer = "Version: 99:1.0-1\n"
	key := fixture.AptRepository(t, files,
		fixture.SmallDeb(t, "vendor-zookeeper", "", "Depends: zookeeper, curl (>= 99:1)\n"),
		fixture.SmallDeb(t, "curl", "", newer), fixture.SmallDeb(t, "sudo", "", newer))
	archive := filepath.Join(files, "zookeeper.tar.gz")
	suite.Write(t, harness.Dir{Path: files}, "encoded", suite.On(t, s, "h2", apacheLayout))
	fixture.ShellIn(t, files, `base64 -d encoded >"$1"`, archive)

	d := suite.NewConfiguration(t, s, "limited", fmt.Sprintf(limitedHCL, fixture.ServeDir(t, s, files), key, archive))
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Must(t, d, 0, "status")
	suite.Want(t, suite.On(t, s, "h1", "dpkg-query -W curl"), `99:1\.0-1`)
	suite.Want(t, suite.On(t, s, "h1", "apt-cache policy sudo"), `Candidate: 1\.`, `99:1\.0-1 100`)
	suite.Want(t, suite.On(t, s, "h2", "systemctl status zookeeper --full"), `/opt/zookeeper/lib/`)

	// With a priority for all its packages, the same source would replace sudo.
	suite.Rewrite(t, d, "main.cf.hcl", `suite = "./"`, "suite = \"./\"\npin = 500")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, suite.On(t, s, "h1", "apt-cache policy sudo"), `Candidate: 99:`)
}
