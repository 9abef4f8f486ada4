//go:build acceptance

package kubernetes

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/kubetest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/steps/lab"
)

// TestAcceptanceKubernetesBackup loses the only control plane, and restores onto three new ones. The long form also
// restores over the running cluster. The pods stay, and a client asks them all the time.
func TestAcceptanceKubernetesBackup(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	l := newNodeLab(t, "acckubebackup", []string{"k1", "n1", "n2", "n3", "w1"}, kubetest.Newer)
	l.Dir.Env = []string{"CLUSTERFORM_BACKUP_PASSPHRASE=sesame"}
	suite.Write(t, l.Dir, "main.cf.hcl", fmt.Sprintf(`kubernetes "main" {
  control_planes = [host.k1]
  workers = [host.w1]
  version = %q
  programs = %q
  %s}`, kubetest.Newer, kubetest.NodePrograms(t, kubetest.Newer), kubetest.NodeSettings))
	l.Apply()
	l.Ask()
	l.Kubectl("k1", "create configmap theirs --from-literal=made=before")
	const servers = "pgrep -x perl"
	pods := suite.On(t, l.S, "w1", servers)
	suite.Want(t, l.Run(0, "backup", "-out=first.backup"), `kubernetes\.main +from k1`)
	restore := []string{"restore", "-auto-approve", "-lock-timeout=10m", "first.backup"}
	restored := func(made string) {
		t.Helper()
		for _, host := range []string{"n1", "n2", "n3"} {
			suite.Want(t, l.Kubectl(host, "get configmap theirs -o jsonpath={.data.made}"), "^"+made+"$")
			suite.On(t, l.S, host, "grep -q kubelet-client-current.pem /etc/kubernetes/kubelet.conf")
		}
		if members := strings.Fields(suite.On(t, l.S, "n1", etcdMembers)); !slices.Equal(members, []string{"n1", "n2", "n3"}) {
			t.Errorf("etcd has the members %q", members)
		}
		l.WantNodes(kubetest.Newer, "n1", "n2", "n3", "w1")
		if now := suite.On(t, l.S, "w1", servers); now != pods {
			t.Errorf("the processes of the pods were %q, and are %q", pods, now)
		}
	}

	t.Log("the control plane is lost, and the first restore is killed")
	if err := lab.Cut(t.Context(), l.S, "k1"); err != nil {
		t.Fatal(err)
	}
	l.ForgetHost("k1")
	l.Edit("[host.k1]", "[host.n1, host.n2, host.n3]")
	suite.Want(t, l.Run(7, "plan", "-forget=k1"), `run\s+clusterform\s+restore`)
	text, code := suite.Follow(t, l.Dir, func(e suite.Event, p *os.Process) {
		if e.Type == "apply_complete" && strings.HasSuffix(e.Hook.Resource.Addr, ".restore.data") {
			p.Kill()
		}
	}, append(restore, "-json")...)
	if code >= 0 {
		t.Fatalf("the restore ended with %d before it was killed:\n%s", code, text)
	}
	suite.Want(t, l.Run(0, restore...), "Former members must stay off")
	l.Kubectl("n1", "wait node/k1 --for=condition=Ready=Unknown --timeout=5m")
	l.Apply("-forget=k1")
	restored("before")

	if sample.Long() {
		t.Log("the running cluster goes back")
		l.Kubectl("n1", `patch configmap theirs -p '{"data":{"made":"after"}}'`)
		suite.Want(t, l.Run(0, "backup", "-out=second.backup"), `kubernetes\.main +from n\d`)
		l.Kubectl("n1", "delete configmap theirs")
		restore[len(restore)-1] = "second.backup"
		suite.Want(t, l.Run(0, restore...), `present\s+data\s+stays\s+in\s+/var/lib/etcd/member\.before-restore-`)
		l.Run(0, "plan", "-detailed-exitcode")
		restored("after")
	}

	t.Log("the worker follows the restored cluster")
	suite.Rewrite(t, l.Dir, "apps.cf.hcl", `VERSION = "1"`, `VERSION = "2"`)
	l.Apply()
	l.Client.Stop()
}
