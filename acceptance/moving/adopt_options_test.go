//go:build acceptance

package moving

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const tunedZooKeeper = `set -e
DEBIAN_FRONTEND=noninteractive apt-get install -qy zookeeperd >/dev/null
systemctl stop zookeeper
echo 1 >/etc/zookeeper/conf/myid
cat >/etc/zookeeper/conf/zoo.cfg <<X
tickTime = 2000
initLimit: 10
syncLimit 5
dataDir=/var/lib/zookeeper
clientPort=2181
admin.enableServer=false
site.rack=r1
server.1=%s:2888:3888
X
cat >/etc/default/zookeeper <<'X'
JAVA_OPTS="-Xmx2g -Djute.maxbuffer=8388608 -Dsite.password=sesame"
export TZ=Asia/Tokyo
umask 027
[ -d /srv ] && JAVA_OPTS="$JAVA_OPTS -Xss2m"
X
systemctl start zookeeper`

// drops returns the settings for which the plan is refused, sorted.
func drops(t *testing.T, d harness.Dir) (names []string) {
	t.Helper()
	r := suite.Must(t, d, 7, "plan", "-json")
	for _, m := range regexp.MustCompile(`"kind":"drops","object":"([^"]*)"`).FindAllStringSubmatch(r.Stdout, -1) {
		names = append(names, m[1])
	}
	if len(names) == 0 || strings.Contains(r.Stdout, "sesame") {
		t.Fatalf("the plan drops nothing, or has a secret:\n%s", r.Stdout)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// A ZooKeeper that somebody tuned keeps its settings with the package's service and with clusterform's
// unit. A configuration that lacks some of them is refused.
func TestAcceptanceAdoptOptions(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accoptions", suite.JavaBase, "z1")
	suite.On(t, s, "z1", fmt.Sprintf(tunedZooKeeper, suite.Address(t, s, "z1")))
	suite.Eventually(t, "the server to serve", func() bool {
		return strings.Contains(suite.On(t, s, "z1", "bash -c 'exec 3<>/dev/tcp/127.0.0.1/2181; echo srvr >&3; cat <&3' || :"),
			"Mode:")
	})
	bare := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": `
zookeeper "main" {
  open = true
  hosts   = host.z1
  ids     = { z1 = 1 }
  package = "zookeeperd"
}`})
	const odd = "line 4 ([ …)"
	all := []string{"-Djute.maxbuffer=8388608", "-Dsite.password", "-Xmx2g", "-Xss2m", "TZ", odd, "site.rack=r1",
		"umask 027"}
	if got := drops(t, bare); !slices.Equal(got, all) {
		t.Errorf("a bare block drops %q", got)
	}

	d := suite.Adopt(t, s, "tuned")
	suite.Want(t, suite.AdoptedHCL(t, d), `heap += "2GB"`, `# On z1, /etc/default/zookeeper has undeclared settings: line 4`)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Edit(t, d, "main.cf.hcl", `zookeeper "main" {`, "zookeeper \"main\" {\n  init_limit = 20")
	if got := drops(t, d); !slices.Equal(got, []string{odd}) {
		t.Errorf("the adopted block drops %q", got)
	}
	keeps := func(args ...string) {
		t.Helper()
		r := suite.Must(t, d, 0, append([]string{"apply", "-auto-approve"}, args...)...)
		if strings.Contains(r.Stdout+suite.AdoptedHCL(t, d)+suite.On(t, s, "z1", "cat /var/lib/clusterform/*/ledger.json"), "sesame") {
			t.Error("a secret is outside the file of secrets")
		}
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
		suite.Want(t, suite.On(t, s, "z1", "cd /proc/$(pidof java) && cat cmdline environ status /etc/zookeeper/conf/zoo.cfg"),
			"-Xmx2048m", "maxbuffer=8388608", "password=sesame", "-Xss2m", "TZ=Asia/Tokyo", "site.rack=r1")
	}
	keeps("-allow=drops")
	suite.Edit(t, d, "main.cf.hcl", "init_limit = 20", `service = "unit"`)
	keeps()
}
