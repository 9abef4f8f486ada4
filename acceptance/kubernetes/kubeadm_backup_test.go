//go:build acceptance

package acceptance

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/steps/lab"
)

// TestAcceptanceKubernetesBackup loses the only control plane, and restores onto three new ones. Then it restores over
// the running cluster. The pods stay, and a client asks them all the time.
func TestAcceptanceKubernetesBackup(t *testing.T) {
	inTurn(t)
	l := newNodeLab(t, "acckubebackup", []string{"k1", "n1", "n2", "n3", "w1"}, newerKubernetes)
	l.dir.Env = []string{"CLUSTERFORM_BACKUP_PASSPHRASE=sesame"}
	write(t, l.dir, "main.cf.hcl", fmt.Sprintf(`kubernetes "main" {
  control_planes = [host.k1]
  workers = [host.w1]
  version = %q
  programs = %q
  %s}`, newerKubernetes, nodePrograms(t, newerKubernetes), nodeSettings))
	l.apply()
	l.ask()
	l.kubectl("k1", "create configmap theirs --from-literal=made=before")
	const servers = "pgrep -x perl"
	pods := on(t, l.s, "w1", servers)
	want(t, l.run(0, "backup", "-out=first.backup"), `kubernetes\.main +from k1`)
	restore := []string{"restore", "-auto-approve", "-lock-timeout=10m", "first.backup"}
	restored := func(made string) {
		t.Helper()
		for _, host := range []string{"n1", "n2", "n3"} {
			want(t, l.kubectl(host, "get configmap theirs -o jsonpath={.data.made}"), "^"+made+"$")
			on(t, l.s, host, "grep -q kubelet-client-current.pem /etc/kubernetes/kubelet.conf")
		}
		if members := strings.Fields(on(t, l.s, "n1", etcdMembers)); !slices.Equal(members, []string{"n1", "n2", "n3"}) {
			t.Errorf("etcd has the members %q", members)
		}
		l.wantNodes(newerKubernetes, "n1", "n2", "n3", "w1")
		if now := on(t, l.s, "w1", servers); now != pods {
			t.Errorf("the processes of the pods were %q, and are %q", pods, now)
		}
	}

	t.Log("the control plane is lost, and the first restore is killed")
	if err := lab.Cut(t.Context(), l.s, "k1"); err != nil {
		t.Fatal(err)
	}
	l.forgetHost("k1")
	l.edit("[host.k1]", "[host.n1, host.n2, host.n3]")
	want(t, l.run(7, "plan", "-forget=k1"), `run\s+clusterform\s+restore`)
	text, code := followed(t, l.dir, func(e line, p *os.Process) {
		if e.Type == "apply_complete" && strings.HasSuffix(e.Hook.Resource.Addr, ".restore.data") {
			p.Kill()
		}
	}, append(restore, "-json")...)
	if code >= 0 {
		t.Fatalf("the restore ended with %d before it was killed:\n%s", code, text)
	}
	want(t, l.run(0, restore...), "Former members must stay off")
	l.kubectl("n1", "wait node/k1 --for=condition=Ready=Unknown --timeout=5m")
	l.apply("-forget=k1")
	restored("before")

	t.Log("the running cluster goes back")
	l.kubectl("n1", `patch configmap theirs -p '{"data":{"made":"after"}}'`)
	want(t, l.run(0, "backup", "-out=second.backup"), `kubernetes\.main +from n\d`)
	l.kubectl("n1", "delete configmap theirs")
	restore[len(restore)-1] = "second.backup"
	want(t, l.run(0, restore...), `present\s+data\s+stays\s+in\s+/var/lib/etcd/member\.before-restore-`)
	l.run(0, "plan", "-detailed-exitcode")
	restored("after")

	t.Log("the worker follows the restored cluster")
	rewrite(t, l.dir, "apps.cf.hcl", `VERSION = "1"`, `VERSION = "2"`)
	l.apply()
	l.client.stop()
}
