package zookeeper

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
)

// orphans makes the removals of a server's parts.
func orphans() map[string]func(plan.Orphan) plan.Spec {
	// A restore leaves directories whose names begin with version-2.
	data := linux.DataLayout{Own: []string{"myid", "version-2*", "initialize", "zookeeper_server.pid"}}
	return map[string]func(plan.Orphan) plan.Spec{
		"zookeeper.server.service":      linux.RemoveMember,
		"zookeeper.server.data_dir":     data.Remove,
		"zookeeper.server.data_log_dir": data.Remove,
	}
}
