package mesos

import (
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Site returns where the tasks of a framework run; t may be nil. byMesos says that the Mesos containerizer pulls
// their image. Apache's only reads Docker's manifests (src/uri/fetchers/docker.cpp); ClusterD's isn't judged.
func (t *Tenant) Site(byMesos bool) (site app.Site) {
	if t == nil {
		return site
	}
	for _, g := range t.cluster.Groups {
		_, isFork := release.OfClusterD(g.Version)
		byMesos = byMesos && !isFork
		for _, n := range g.Nodes {
			site.Hosts = append(site.Hosts, n.Host.Name)
		}
	}
	if byMesos && site.Hosts != nil {
		site.LacksOCI = "the Mesos containerizer of " + release.Name(t.cluster.Version)
	}
	return site
}
