//go:build acceptance

package acceptance

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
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
	inTurn(t)
	s := newLabAs(t, lab.Spec{Name: "accetcd", InstallTools: true, Base: smallBase,
		Hosts: []lab.HostSpec{{Name: "k1", Kubelet: true}}})
	d := at(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"locals.cf.hcl": nodeLocals("127.0.0.1:5000"), "main.cf.hcl": fmt.Sprintf(`kubernetes "main" {
  control_planes = [host.k1]
  version = %q
  programs = %q
  %s}`, newerKubernetes, nodePrograms(t, newerKubernetes), nodeSettings)})
	t.Run("etcd", func(t *testing.T) { // it ends the lock on the programs
		on(t, s, "k1", fmt.Sprintf(foreignEtcd, serve(t, s, kubernetesPrograms(t))))
	})
	intact := func() {
		t.Helper()
		want(t, on(t, s, "k1", "systemctl restart etcd && etcdctl get network && cat /etc/kubernetes/pki/login.crt"),
			"10.1.0.0/16\ntheirs\n")
	}
	refused := func(words ...string) {
		t.Helper()
		want(t, must(t, d, 7, "apply", "-auto-approve").Stderr, append(words, "/var/lib/etcd/member")...)
		intact()
	}
	refused(`port\s+2379`)
	refused(`port\s+2379`)

	t.Log("etcd is stopped, and an early release has left its mark")
	on(t, s, "k1", "systemctl stop etcd && : >/etc/kubernetes/clusterform.joining")
	refused()

	t.Log("with another directory, kubeadm runs and lacks its images")
	on(t, s, "k1", "systemctl stop etcd")
	rewrite(t, d, "main.cf.hcl", "imageTag =", `dataDir = "/var/lib/ours", imageTag =`)
	want(t, must(t, d, 1, "apply", "-auto-approve").Stderr, `ImagePull`)
	intact()

	t.Log("a node that has come as far as its kubelet is reset")
	on(t, s, "k1", "kubeadm init phase certs ca --kubernetes-version="+newerKubernetes+
		" && mkdir -p /var/lib/kubelet && : >/var/lib/kubelet/kubeadm-flags.env")
	want(t, must(t, d, 0, "destroy", "-auto-approve").Stdout, `sets aside /etc/kubernetes`)
	intact()
	on(t, s, "k1", "! test -e /etc/kubernetes/pki/ca.key && tar -tf /var/backups/kubernetes/*/files.tar | grep ca.key")
}
