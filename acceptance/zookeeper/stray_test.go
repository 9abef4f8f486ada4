//go:build acceptance

package zookeeper

import (
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// TestAcceptanceStrayServer brings back a server that has lost its list of servers, and has taken writes alone.
func TestAcceptanceStrayServer(t *testing.T) {
	suite.InTurn(t)
	s := suite.NewLab(t, "accstray", suite.JavaBase, "z1", "z2", "z3")
	const ensemble = "zookeeper \"main\" {\n  open = true\n hosts = [host.z1, host.z2, host.z3]\n heap = \"64MB\"\n}\n"
	d := suite.NewConfiguration(t, s, "zk", ensemble)
	serves := func(hosts ...string) {
		t.Helper()
		for _, h := range hosts {
			suite.Until(t, s, h, "exec 3<>/dev/tcp/127.0.0.1/2181 && echo srvr >&3 && grep ^Mode <&3")
		}
	}
	write := func(host, text string) {
		t.Helper()
		conn, _, err := zk.Connect([]string{suite.Address(t, s, host) + ":2181"}, 10*time.Second,
			zk.WithLogger(mesostest.QuietLogger{}))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		for _, node := range []string{"/kept", "/" + text} {
			_, _ = conn.Create(node, nil, 0, zk.WorldACL(zk.PermAll)) // it may exist
		}
		if _, err := conn.Set("/kept", []byte(text), -1); err != nil {
			t.Fatal(err)
		}
	}
	allHave := func(want string) {
		t.Helper()
		for _, h := range s.Hosts {
			if got := onServer(t, suite.Address(t, s, h.Name)); got != want {
				t.Errorf("%s has %q, want %q", h.Name, got, want)
			}
		}
	}
	leave := func() {
		t.Helper()
		suite.On(t, s, "z1", "sed -i '/^server[.]/d' /etc/zookeeper/conf/zoo.cfg && systemctl restart zookeeper")
		serves("z1", "z2", "z3")
	}
	suite.Must(t, d, 0, "apply", "-auto-approve")
	write("z2", "at first")

	leave()
	write("z1", "alone")
	write("z2", "of the ensemble")
	write("z2", "of the ensemble")
	suite.Want(t, suite.Must(t, d, 2, "status").Stdout, "z1: .*it runs standalone")

	suite.On(t, s, "z3", "systemctl stop zookeeper")
	suite.Until(t, s, "z2", "exec 3<>/dev/tcp/127.0.0.1/2181 && echo srvr >&3 && grep 'not currently serving' <&3")
	suite.Want(t, suite.Must(t, d, 7, "plan", "-limit=z1").Stderr, "the others have no quorum")
	suite.Want(t, suite.Must(t, d, 0, "plan").Stdout, "z3 +start", "now: repairs", "1 to change")
	suite.Must(t, d, 0, "apply", "-auto-approve", "-limit=z2,z3")

	// The other change must wait until z1 counts again.
	suite.Edit(t, d, "main.cf.hcl", "64MB", "80MB")
	r := suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Want(t, r.Stdout, `leaves behind +/var/lib/zookeeper/version-2.standalone-`, `z1, z2, z3 +one at a time`)
	allHave("of the ensemble")
	suite.On(t, s, "z1", "grep -q alone /var/lib/zookeeper/version-2.standalone-*/log.*")
	suite.Must(t, d, 0, "status")

	suite.Want(t, suite.Must(t, d, 7, "plan", "-rollback").Stderr, "would leave its ensemble again")

	t.Log("somebody has put its file back by hand")
	suite.On(t, s, "z1", "cp /etc/zookeeper/conf/zoo.cfg /root")
	leave()
	suite.On(t, s, "z1", "cp /root/zoo.cfg /etc/zookeeper/conf")
	suite.Want(t, suite.Must(t, d, 7, "reboot", "-auto-approve", "-limit=z1").Stderr, "runs standalone")
	suite.Must(t, d, 0, "apply", "-auto-approve")

	t.Log("and has restarted it")
	const empty = "systemctl stop zookeeper && rm -r /var/lib/zookeeper/version-2"
	suite.On(t, s, "z1", "systemctl restart zookeeper")
	serves("z1", "z2", "z3")
	write("z1", "of the ensemble")
	leave()
	write("z1", "alone again")
	for range 3 {
		write("z2", "of the ensemble")
	}
	suite.On(t, s, "z1", "cp /root/zoo.cfg /etc/zookeeper/conf && systemctl restart zookeeper")
	serves("z1")
	suite.Want(t, suite.Must(t, d, 2, "status").Stdout, "z1: .*other data than the leader")
	suite.On(t, s, "z1", empty)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	write("z1", "of the ensemble")
	suite.Must(t, d, 0, "status")

	t.Log("the others have started again without data")
	leave()
	for _, command := range []string{empty, "systemctl start zookeeper"} {
		suite.On(t, s, "z2", command)
		suite.On(t, s, "z3", command)
	}
	serves("z2", "z3")
	write("z2", "from nothing")
	suite.Want(t, suite.Must(t, d, 7, "plan").Stderr, "the same history", "only good data")
	suite.On(t, s, "z2", empty)
	suite.On(t, s, "z3", empty)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	allHave("of the ensemble")
}
