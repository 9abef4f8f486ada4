//go:build acceptance

package kubernetes

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/kubetest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// foreignEtcd takes the URL of a directory with the programs.
const foreignEtcd = `set -e
for p in etcd etcdctl; do curl -fsS -o /usr/bin/$p %s/$p && chmod +x /usr/bin/$p; done
printf '[Service]\nType=notify\nExecStart=/usr/bin/etcd --data-dir=/var/lib/etcd\n' >/etc/systemd/system/etcd.service
systemctl daemon-reload
systemctl start etcd
etcdctl put network 10.1.0.0/16
mkdir -p /etc/kubernetes/pki
echo theirs >/etc/kubernetes/pki/login.crt`

// TestAcceptanceForeignEtcd declares a control plane on a host where another program has its etcd. It needs no
// images, because kubeadm never gets that far.
func TestAcceptanceForeignEtcd(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLabFrom(t, lab.Spec{Name: "accetcd", InstallTools: true, Base: suite.SmallBase,
		Hosts: []lab.HostSpec{{Name: "k1", Kubelet: true}}})
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"locals.cf.hcl": kubetest.NodeLocals("127.0.0.1:5000"), "main.cf.hcl": fmt.Sprintf(`kubernetes "main" {
  control_planes = [host.k1]
  version = %q
  programs = %q
  %s}`, kubetest.Newer, kubetest.NodePrograms(t, kubetest.Newer), kubetest.NodeSettings)})
	t.Run("etcd", func(t *testing.T) { // it ends the lock on the programs
		suite.On(t, s, "k1", fmt.Sprintf(foreignEtcd, fixture.ServeDir(t, s, kubernetesPrograms(t))))
	})
	intact := func() {
		t.Helper()
		suite.Want(t, suite.On(t, s, "k1", "systemctl restart etcd && etcdctl get network && cat /etc/kubernetes/pki/login.crt"),
			"10.1.0.0/16\ntheirs\n")
	}
	refused := func(words ...string) {
		t.Helper()
		suite.Want(t, suite.Must(t, d, 7, "apply", "-auto-approve").Stderr, append(words, "/var/lib/etcd/member")...)
		intact()
	}
	refused(`port\s+2379`)
	refused(`port\s+2379`)

	t.Log("etcd is stopped, and an early release has left its mark")
	suite.On(t, s, "k1", "systemctl stop etcd && : >/etc/kubernetes/clusterform.joining")
	refused()

	t.Log("with another directory, kubeadm runs and lacks its images")
	suite.On(t, s, "k1", "systemctl stop etcd")
	suite.Rewrite(t, d, "main.cf.hcl", "imageTag =", `dataDir = "/var/lib/ours", imageTag =`)
	suite.Want(t, suite.Must(t, d, 1, "apply", "-auto-approve").Stderr, `ImagePull`)
	intact()

	t.Log("a node that has come as far as its kubelet is reset")
	suite.On(t, s, "k1", "kubeadm init phase certs ca --kubernetes-version="+kubetest.Newer+
		" && mkdir -p /var/lib/kubelet && : >/var/lib/kubelet/kubeadm-flags.env")
	suite.Want(t, suite.Must(t, d, 0, "destroy", "-auto-approve").Stdout, `sets aside /etc/kubernetes`)
	intact()
	suite.On(t, s, "k1", "! test -e /etc/kubernetes/pki/ca.key && tar -tf /var/backups/kubernetes/*/files.tar | grep ca.key")
}
