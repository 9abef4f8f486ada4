//go:build acceptance

package operations

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/go-zookeeper/zk"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// newBackupLab returns a lab without a cluster, and the arguments of backup and restore up to the name of the file.
func newBackupLab(t *testing.T, name, config string, hosts ...string) (l *backupLab, backUp, restore []string) {
	//lint:ignore SA1019 Most users have this kind of key.
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	l = &backupLab{t: t, s: suite.NewLab(t, name, suite.JavaBase, hosts...)}
	l.d = suite.NewDir(t, map[string]string{"key": key.String(), "main.cf.hcl": config})
	return l, []string{"backup", "-recipient=" + key.Recipient().String(), "-out"},
		[]string{"restore", "-identity=key", "-auto-approve"}
}

// run returns all that a command prints, in one line.
func (l *backupLab) run(code int, command []string, more ...string) string {
	l.t.Helper()
	r := suite.Must(l.t, l.d, code, slices.Concat(command, more)...)
	return strings.Join(strings.Fields(r.Stdout+r.Stderr), " ")
}

// TestAcceptanceBackupAsData copies and restores an ensemble that differs from its declaration. Its leader has a
// damaged log, and no server has a snapshot, as with ZooKeeper 3.4.
func TestAcceptanceBackupAsData(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	l, backUp, restore := newBackupLab(t, "accdata", `clusterform { name = "quickstart" }
zookeeper "main" {
  open = true
  hosts  = local.masters
  heap   = "96MB"
  config = { preAllocSize = "1024" }
}`, "m1", "m2", "m3", "n1")
	l.declare("m1", "m2", "m3")
	suite.Must(t, l.d, 0, "apply", "-auto-approve")
	client := l.connect()
	create := func(n int) {
		for range n {
			if _, err := client.Create("/n", nil, zk.FlagSequence, zk.WorldACL(zk.PermAll)); err != nil {
				t.Fatal(err)
			}
		}
	}
	restored := func() {
		t.Helper()
		if nodes, _, err := l.connect().Children("/"); err != nil || len(nodes) != 51 {
			t.Errorf("want 50 nodes and /zookeeper, got %d: %v", len(nodes), err)
		}
	}
	create(50)
	for _, h := range l.masters {
		suite.On(t, l.s, h, "rm /var/lib/zookeeper/version-2/snapshot.*; echo snapCount=7777 >>/etc/zookeeper/conf/zoo.cfg")
	}
	suite.Rewrite(t, l.d, "main.cf.hcl", `"96MB"`, `"100MB"`+"\n  data_log_dir = \"/srv/not-applied\"")
	source := regexp.MustCompile(`zookeeper\.main from (m\d) \S+ \S+ checked: transactions up to 0x`)
	leads := source.FindStringSubmatch(l.run(0, backUp, "first.backup"))[1]
	const damage = "cd /var/lib/zookeeper/version-2; printf XXXX | dd of=$(ls log.*) bs=1 seek=300 conv=notrunc"
	suite.On(t, l.s, leads, damage)
	out := l.run(0, backUp, "second.backup")
	if suite.Want(t, out, "from "+leads+" is damaged"); source.FindStringSubmatch(out)[1] == leads {
		t.Error("the backup has the damaged copy")
	}
	create(5)
	for _, h := range l.masters {
		suite.On(t, l.s, h, damage)
	}
	suite.Want(t, l.run(1, backUp, "third.backup"), "has a good copy")

	const settings = "grep -hv ^server /etc/zookeeper/conf/zoo.cfg /etc/systemd/system/zookeeper.service; ls /srv"
	before := suite.On(t, l.s, "m1", settings)
	suite.Want(t, l.run(0, restore, "second.backup"), "sets aside /var/lib/zookeeper/version-2: the present data stays in")
	restored()

	// The other servers learn of a new one, and nothing else.
	suite.On(t, l.s, "m3", "systemctl stop zookeeper")
	l.declare("m1", "m2", "n1")
	l.run(0, restore, "first.backup")
	restored()
	if now := suite.On(t, l.s, "m1", settings); now != before {
		t.Errorf("the settings were\n%s\nand are\n%s", before, now)
	}

	released := suite.InProject("steps/backupfile/testdata")
	l.run(0, nil, "restore", "-auto-approve", "-passphrase-file="+released+"/passphrase", "-target=zookeeper.main",
		released+"/quickstart.backup")
	if there, _, err := l.connect().Exists("/marathon/state"); !there {
		t.Errorf("the backup of an earlier release wasn't restored: %v", err)
	}
}

const ordersHCL = `
app %q {
  platform = marathon.main
  command  = "echo order >>data/orders; exec sleep 2000"
  cpus     = 0.1
  memory   = "32MiB"
  volume "data" { size = "20MiB" }
}
`

// TestAcceptanceRestoreApps loses the master after one app was changed, one removed, and one added with a volume.
func TestAcceptanceRestoreApps(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	mesos, marathon := mesostest.Packages(t)
	config := strings.NewReplacer(", host.a2", "", "slice(local.masters, 0, 2)", "local.masters", "0.4", "0.1",
		"flags   = { reconciliation_interval = 10000 }", `role = "apps"`).Replace(backupHCL)
	config = fmt.Sprintf(config+ordersHCL, mesos.File, marathon, mesos.Version, "older")
	l, backUp, restore := newBackupLab(t, "accapps", config, "m1", "n1", "a1")
	l.declare("m1")
	suite.Write(t, l.d, "more.cf.hcl", strings.Replace(mesostest.LaterAppHCL, "later", "removed", 1))
	suite.Must(t, l.d, 0, "apply", "-auto-approve")
	l.run(0, backUp, "first.backup")
	suite.Write(t, l.d, "more.cf.hcl", fmt.Sprintf(ordersHCL, "newer"))
	suite.Rewrite(t, l.d, "main.cf.hcl", "sleep 1000", "sleep 1001")
	suite.Must(t, l.d, 0, "apply", "-auto-approve")

	suite.On(t, l.s, "m1", `systemctl stop marathon mesos-master zookeeper
rm -r /var/lib/zookeeper/* /srv/zookeeper-log /var/lib/mesos /var/lib/clusterform`)
	suite.Want(t, l.run(7, nil, "plan"), "masters would start without data, but tasks still run on a1", "clusterform restore")
	suite.Rewrite(t, l.d, "main.cf.hcl", "cpus = 1,", "cpus = 2,") // not applied
	out := l.run(0, restore, "first.backup")
	suite.Want(t, out, "stops /newer", "starts /removed", "restarts /web: ends 3 tasks, starts 3 tasks, is down",
		"sets aside /var/lib/mesos/volumes/roles/apps/newer#data#")
	if strings.Contains(out, "/older") {
		t.Error("the restore names an app that it leaves alone")
	}
	const tasks = "pgrep -ax sleep | cut -d ' ' -f 3 | sort | xargs; cat /etc/mesos-slave/resources/cpus"
	suite.Want(t, suite.On(t, l.s, "a1", tasks), "^1000 1000 1000 2000 2000\n1\n")

	// The agent learns of another master, and keeps its tasks and its settings.
	l.run(0, backUp, "second.backup")
	const state = "pgrep -ax sleep; cat /etc/mesos-slave/resources/cpus"
	before := suite.On(t, l.s, "a1", state)
	suite.On(t, l.s, "m1", "systemctl stop marathon mesos-master zookeeper")
	l.declare("n1")
	l.run(0, restore, "second.backup")
	if now := suite.On(t, l.s, "a1", state); now != before {
		t.Errorf("the agent had\n%sand has\n%s", before, now)
	}

	suite.Rewrite(t, l.d, "main.cf.hcl", "cpus = 2,", "cpus = 1,")
	suite.Must(t, l.d, 0, "apply", "-auto-approve", "-forget=m1")
	l.await("the end of the unknown volume", func() bool {
		return suite.On(t, l.s, "a1", "find /var/lib/mesos/volumes -type l") == ""
	})
	suite.Want(t, suite.On(t, l.s, "a1", "cd /var/lib/mesos/volumes; cat before-restore-*/newer*/orders roles/apps/older*/orders"),
		"^order\norder\n$")

	// A new leader waits for a lost agent, while Marathon still lists its tasks.
	suite.On(t, l.s, "a1", "systemctl stop mesos-slave")
	suite.On(t, l.s, "n1", "systemctl restart mesos-master")
	l.await("a status that doesn't trust Marathon", func() bool {
		return strings.Contains(l.run(2, nil, "status", "-all"), "web: 3 tasks on unregistered agents")
	})
	suite.On(t, l.s, "a1", "systemctl start mesos-slave")

	// The daemons have started by themselves, without their data.
	suite.On(t, l.s, "n1", `systemctl stop marathon mesos-master zookeeper
rm -r /var/lib/zookeeper/version-2 /srv/zookeeper-log/* /var/lib/mesos/*
systemctl start zookeeper mesos-master marathon`)
	l.await("an empty Marathon", func() bool {
		var info struct{ FrameworkID string }
		return mesostest.GetJSON("http://"+suite.Address(t, l.s, "n1")+":8080/v2/info", &info) == nil && info.FrameworkID != ""
	})
	suite.Want(t, l.run(7, nil, "plan"), "leaves behind the running tasks of /web", "clusterform restore")
	suite.Want(t, l.run(2, nil, "status"), "web: not deployed Run clusterform plan.* restore a backup")
}
