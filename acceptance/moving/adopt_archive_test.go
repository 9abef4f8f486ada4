//go:build acceptance

package moving

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// unpackedZooKeeper runs the jars in /opt/zk-1/lib by an init script, as user zk.
const unpackedZooKeeper = `set -e
useradd -r -g nogroup zk
ln -s zk-1 /opt/zk
install -d /opt/zk/bin /opt/zk/conf
install -d -o zk /srv/zk
echo %d >/srv/zk/myid
cat >/opt/zk/conf/zoo.cfg <<X
tickTime=2000
initLimit=10
syncLimit=5
dataDir=/srv/zk
clientPort=2181
admin.enableServer=false
%s
X
cat >/etc/init.d/zk-prod <<'X'
#!/bin/sh
### BEGIN INIT INFO
# Provides:      zk-prod
# Default-Start: 2 3 4 5
### END INIT INFO
case $1 in
start) start-stop-daemon -Sbm -p /run/zk.pid -c zk -x /usr/bin/java -- -Xmx96m -XX:TieredStopAtLevel=1 -Dsite=old \
  -cp '/opt/zk/lib/*' org.apache.zookeeper.server.quorum.QuorumPeerMain /opt/zk/bin/../conf/zoo.cfg ;;
stop) start-stop-daemon -Ko -R 20 -p /run/zk.pid ;;
esac
X
chmod +x /etc/init.d/zk-prod
update-rc.d zk-prod defaults
systemctl daemon-reload
systemctl start zk-prod`

// debianJars takes the programs of Debian's package, without installing it.
const debianJars = `set -e
DEBIAN_FRONTEND=noninteractive apt-get install -qy libzookeeper-java >/dev/null
cd /usr/share/java
cp zookeeper.jar zookeeper-jute.jar slf4j-api.jar metrics-core.jar snappy-java.jar /opt/zk-1/lib`

// An ensemble from an archive, under a service name of its own, is adopted, changed, backed up, restored and retired.
// CLUSTERFORM_ACCEPTANCE_ZOOKEEPER names a directory with jars to run instead of Debian's, such as ZooKeeper 3.4.14
// with slf4j and log4j.
func TestAcceptanceAdoptArchive(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	hosts := []string{"z1", "z2", "z3"}
	s := suite.NewLab(t, "accarchive", suite.JavaBase, hosts...)
	var jars []string
	if dir := os.Getenv("CLUSTERFORM_ACCEPTANCE_ZOOKEEPER"); dir != "" {
		if jars, _ = filepath.Glob(filepath.Join(dir, "*.jar")); len(jars) == 0 {
			t.Fatalf("%s has no jars", dir)
		}
	}
	servers := ""
	for i, h := range hosts {
		servers += fmt.Sprintf("server.%d=%s:2888:3888\n", i+1, suite.Address(t, s, h))
	}
	for i, h := range hosts {
		suite.On(t, s, h, "mkdir -p /opt/zk-1/lib")
		for _, jar := range jars {
			suite.Send(t, s, h, jar, "/opt/zk-1/lib/"+filepath.Base(jar))
		}
		if jars == nil {
			suite.On(t, s, h, debianJars)
		}
		suite.On(t, s, h, fmt.Sprintf(unpackedZooKeeper, i+1, servers))
	}
	for _, h := range hosts {
		suite.Eventually(t, h+" to serve", func() bool {
			const srvr = "bash -c 'exec 3<>/dev/tcp/127.0.0.1/2181; echo srvr >&3; cat <&3' || :"
			return strings.Contains(suite.On(t, s, h, srvr), "Mode:")
		})
	}
	client := connect(t, suite.Address(t, s, "z1"))
	create(t, client, "/before")
	process := func(h string) string { return suite.On(t, s, h, "pgrep -a java || :") }
	first := process("z1")

	d := suite.Adopt(t, s, "old")
	suite.Want(t, suite.AdoptedHCL(t, d), `service += "zk-prod"`, `config_file = "/opt/zk/conf/zoo.cfg"`, `user += "zk"`)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	if said := suite.Must(t, d, 0, "status").Stdout; strings.Contains(said, "heap") {
		t.Errorf("status shows a heap that it doesn't know:\n%s", said)
	}
	d.Env = append(d.Env, "CLUSTERFORM_BACKUP_PASSPHRASE=a long passphrase for a test")
	backup := filepath.Join(t.TempDir(), "backup")
	suite.Must(t, d, 0, "backup", "-out="+backup)
	if process("z1") != first {
		t.Error("adoption has restarted the server")
	}
	create(t, client, "/after")
	client.Close()

	t.Log("a change restarts the servers with their own options, and a dead one is started")
	suite.Edit(t, d, "main.cf.hcl", `zookeeper "main" {`, "zookeeper \"main\" {\n  autopurge_retain = 9")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.On(t, s, "z2", "kill -9 $(cat /run/zk.pid); while pgrep java; do sleep 0.1; done")
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve").Stdout, "its server has died")
	for _, h := range hosts {
		suite.Want(t, process(h), "-Xmx96m.*-Dsite=old")
		suite.Want(t, suite.On(t, s, h, "cat /opt/zk/conf/zoo.cfg"), "snapRetainCount=9")
	}

	suite.Must(t, d, 0, "restore", "-auto-approve", backup)
	client = connect(t, suite.Address(t, s, "z3"))
	if names, _, err := client.Children("/"); err != nil || !strings.Contains(fmt.Sprint(names), "before") ||
		strings.Contains(fmt.Sprint(names), "after") {
		t.Errorf("after the restore: %v %v", names, err)
	}
	client.Close()
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	suite.Edit(t, d, "main.cf.hcl", zooKeeperBlock.FindString(suite.AdoptedHCL(t, d)), "")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	for _, h := range hosts {
		if process(h) != "" {
			t.Errorf("the server on %s still runs", h)
		}
		suite.On(t, s, h, "test -s /opt/zk/conf/zoo.cfg && test -d /srv/zk/version-2")
	}
}

var zooKeeperBlock = regexp.MustCompile(`(?ms)^zookeeper "main" \{.*?^\}`)

func connect(t *testing.T, address string) *zk.Conn {
	t.Helper()
	client, _, err := zk.Connect([]string{address}, 30*time.Second, zk.WithLogger(mesostest.QuietLogger{}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func create(t *testing.T, client *zk.Conn, path string) {
	t.Helper()
	if _, err := client.Create(path, nil, 0, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
}
