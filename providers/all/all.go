// Package all is the explicit list of all providers. Nothing registers
// itself; a new system is a line in Providers.
package all

import (
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/move"
	"github.com/clusterform/clusterform/providers/chronos"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/image"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/providers/kubernetes/workloads"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/marathon"
	"github.com/clusterform/clusterform/providers/marathon/apps"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/providers/metronome"
	"github.com/clusterform/clusterform/providers/proxy"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/providers/swarm"
	"github.com/clusterform/clusterform/providers/swarm/services"
	"github.com/clusterform/clusterform/providers/tls"
	"github.com/clusterform/clusterform/providers/zookeeper"
)

// Providers returns every provider that this program knows.
func Providers() []providers.Provider {
	marathons, swarms := &apps.Marathons{}, &services.Swarms{}
	clusters := &kubernetes.Clusters{}
	platforms := append([]app.Kind{marathons.Kind(), swarms.Kind(), metronome.Kind(), chronos.Kind()},
		workloads.Kinds(clusters)...)
	return []providers.Provider{
		linux.Provider(),
		daemon.Provider(),
		docker.Provider(),
		swarms.Of(swarm.Provider()),
		clusters.Provider(),
		tls.Provider(),
		mesos.Provider(),
		marathons.Of(marathon.Provider()),
		metronome.Provider(),
		chronos.Provider(),
		source.Provider(),
		zookeeper.Provider(),
		image.Provider(),
		app.Provider(move.Hosts{}, platforms...),
		proxy.Provider(platforms...),
	}
}
