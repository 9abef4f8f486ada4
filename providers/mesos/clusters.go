package mesos

import (
	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/workload"
)

// Cluster is the part of a declared cluster that upgrades need.
type Cluster struct {
	Name     string // of the block
	Version  *version.Version
	At       diag.Range // of the version
	Settings []release.Setting[diag.Range]
	Canary   *Canary // nil for agents alone

	apps *workload.Cluster // nil if the masters can't be asked
	// dockerAgents are by host.
	dockerAgents map[string]dockerAgent
}

// Clusters are the clusters of a configuration, in its order.
func Clusters(d *plan.Desired) []*Cluster {
	var out []*Cluster
	seen := map[*Cluster]bool{}
	for _, r := range d.Resources {
		s, _ := daemon.RoleOf[process.Daemon](r.Spec)
		if about, ok := s.Cluster.(*Cluster); ok && !seen[about] {
			seen[about] = true
			out = append(out, about)
		}
	}
	return out
}
