package kubeadm

import (
	"os/exec"
	"runtime"
	"strings"
	"testing"
)

// tools stand in for the programs that change a host. kubeadm deletes what the real one does.
const tools = `
systemctl() { :; }; ip() { :; }; iptables_save() { echo COMMIT; }; iptables_restore() { cat >/dev/null; }
kubeadm() {
  rm -rf /etc/kubernetes/manifests/* /etc/kubernetes/pki/* /etc/kubernetes/*.conf /var/lib/kubelet/*
  case $* in *--skip-phases=remove-etcd-member*) ;; *) rm -rf /var/lib/etcd/* ;; esac
}
put() { for f; do mkdir -p "${f%/*}" && echo "    - --data-dir=/var/lib/etcd" >"$f"; done; }
`

func TestResetRemovesOnlyOurs(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the scripts need the tools of Linux")
	}
	const (
		data  = "/var/lib/etcd/member/db"
		begin = "mkdir -p $etc; files >$etc/clusterform.found; put $etc/clusterform.joining; "
	)
	for name, c := range map[string]struct{ before, finding, after string }{
		"an early release has only left its mark": {
			"put " + data + " $etc/manifests/etcd.yaml $etc/clusterform.joining", "foreign /var/lib/etcd/member",
			"ls " + data + " $etc/manifests/etcd.yaml"},
		"a worker beside another etcd": {
			"put " + data + " $etc/clusterform.json $etc/kubelet.conf", "started yes",
			"ls " + data + "; test ! -e $etc/kubelet.conf"},
		"a join that failed its checks": {
			begin + "put " + data + " $etc/pki/ca.key", "foreign /var/lib/etcd/member",
			"ls " + data + "; test ! -e $etc/pki/ca.key"},
		"a control plane with other people's files": {
			"put $etc/pki/ca.key; " + begin + "put " + data + " /var/lib/etcd/default/db $etc/pki/sa.key " +
				"$etc/manifests/etcd.yaml $etc/manifests/vip.yaml $kubelet/config.json", "etcd /var/lib/etcd/member",
			"ls /var/backups/kubernetes/*/member/db /var/lib/etcd/default/db $etc/pki/ca.key $etc/manifests/vip.yaml " +
				"$kubelet/config.json; test ! -e $etc/pki/sa.key; test ! -e " + data},
	} {
		root := t.TempDir()
		inRoot := strings.NewReplacer("/etc/kubernetes", root+"/etc", "/var/", root+"/var/", "-p /run", "-p "+root,
			"iptables-", "iptables_").Replace
		script := library + tools + c.before + "\nsurvey /var/lib/etcd\nreset\n" + c.after
		out, err := exec.CommandContext(t.Context(), "sh", "-c", inRoot(script)).CombinedOutput()
		if err != nil || !strings.Contains(string(out), inRoot(c.finding)+"\n") {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}
