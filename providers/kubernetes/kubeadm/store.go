package kubeadm

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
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
		Queries: []plan.Query{etcdHealth, etcdStatus, recordFile, kubeletFile}, Rejects: m.pendingSettings,
		Membership: m.listsNodes, Repair: "Check the disks of the control planes.",
		Copy: library + "copy_data", Instead: instead,
		Prepare: fmt.Sprintf("(MINOR=1.%d\n%scheck_copy)", m.version.minor, library),
		Read: func(f plan.Facts) daemon.Replica {
			if text, why := answer(f, etcdHealth); !(state{facts: f}).hasQuorum() {
				return daemon.Replica{Why: "its etcd is unhealthy: " + why + text}
			}
			own := stateOf(f)
			return daemon.Replica{Rank: 1, Version: own.Version, Last: own.revision()}
		},
		Interrupts: []plan.Guard{handEdits{}},
		Stopped:    []plan.Operation{m.command("stop the control plane", "stop_plane")},
		Replaced: func(run string, begun time.Time, last uint64) []plan.Operation {
			return []plan.Operation{m.kubeadm("make a control plane from the backup", "revive", configuration,
				"DIR", dir, "PEERS", strings.Join(peers, ","), "RUN", run,
				"BUMP", fmt.Sprint(revisionBump(begun, last)))}
		},
		Started: []plan.Operation{m.serving(), m.kubeadm("register the control plane", "settle", configuration)},
		Loses: "All objects go back to the backup. Kubelets end the pods that started since then, and start those " +
			"that have ended. Volumes keep their present data.",
	}
}

// revisionBump returns what a restore adds to the last revision of its copy. A client that knows a higher revision
// than etcd keeps its cache and misses changes, and it may know one from an earlier restore. So the result is the time
// of the restore, at more revisions a second than a cluster writes.
func revisionBump(begun time.Time, last uint64) int64 {
	const perMillisecond, withWrongClock = 10, 1_000_000_000
	if bump := begun.UnixMilli()*perMillisecond - int64(last); bump > 0 {
		return bump
	}
	return withWrongClock
}

// listsNodes selects the routes and the load balancer of each node.
func (m member) listsNodes(r *plan.Resource) bool {
	balancer := fmt.Sprintf("%s.node[%q].balancer", m.Cluster.Name, r.Lane)
	return slices.Contains(r.In, m.routed()) || strings.HasPrefix(string(r.Addr), balancer)
}

// pendingSettings refuses to revive a control plane whose settings aren't the declared ones: kubeadm writes all
// its files again.
func (m member) pendingSettings(f plan.Facts, _ string) string {
	have, want := stateOf(f), m.record()
	same := have.Version == want.Version && maps.Equal(have.Fixed, want.Fixed) &&
		indented(have.Cluster) == indented(want.Cluster) && indented(have.Kubelet) == indented(want.Kubelet)
	if same || !have.isPlane() {
		return ""
	}
	return "The configuration changes the version or the settings of this control plane, and a restore must change " +
		"only data. Undo that change until the restore is done. " + recordPath + " has the present settings."
}
