package marathon

import (
	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

// Handle is what blocks that refer to a Marathon get.
type Handle struct {
	Name    string           // address of the block
	API     steps.API        // all instances; each of them passes requests on to the leader
	Hosts   []string         // hosts through which it is reached, in order
	Version *version.Version // github.com/hashicorp/go-version
	Role    string           // of apps that name none
	Ready   string           // barrier that is done when an instance leads
	Mesos   *mesos.Handle    // nil if the cluster isn't declared here
	Tenant  *mesos.Tenant    // likewise
	// These are the flags enable_features, default_network_name and mesos_bridge_name, "" if not set.
	Features, DefaultNetwork, Bridge string
	// VariablePrefix is the flag env_vars_prefix.
	VariablePrefix string
	// Describe tells the cluster who describes the apps.
	Describe func(workload.Platform)
	// Scheduler is completed by the package that reads apps.
	Scheduler *daemon.Scheduler
}
