package kubeadm

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/daemon"
)

// hasEtcd reports whether the control planes run etcd themselves.
func (c *Cluster) hasEtcd() bool { return object(c.cluster).Get("etcd.external") == nil }

// store describes etcd and the keys that control planes share. A restore makes every declared control plane a
// member of a new etcd, whether it was a node before or not. So it does the work of the resources that are named.
func (m member) store(instead ...string) daemon.Store {
	dir := path.Join(cmp.Or(object(m.cluster).Text("etcd.local.dataDir"), "/var/lib/etcd"), "member")
	peers := providers.Map(m.Nodes[:len(m.ControlPlanes)], func(n Node) string {
		return n.name() + "=https://" + n.Address + ":2380"
	})
	configuration := m.initConfiguration(m.version)
	return daemon.Store{
		Name: m.Cluster.Name, Dirs: map[string]string{"member": dir, "pki": etc + "/pki"},
		Ask: etcdHealth, Copy: library + "copy_data", Instead: instead,
		Prepare: fmt.Sprintf("(MINOR=1.%d\n%scheck_copy)", m.version.minor, library),
		Current: func(f plan.Facts) (int, string) {
			if text, why := answer(f, etcdHealth); !(state{facts: f}).hasQuorum() {
				return 0, "its etcd is unhealthy: " + why + text
			}
			return 1, ""
		},
		Stopped: []plan.Operation{m.command("stop the control plane", "stop_plane")},
		Replaced: func(run string) []plan.Operation {
			return []plan.Operation{m.kubeadm("make a control plane from the backup", "revive", configuration,
				"DIR", dir, "PEERS", strings.Join(peers, ","), "RUN", run)}
		},
		Started: []plan.Operation{m.serving(), m.kubeadm("register the control plane", "settle", configuration)},
		Loses: "All objects go back to the backup. Kubelets end the pods that started since then, and start those " +
			"that have ended. Volumes keep their present data.",
	}
}
