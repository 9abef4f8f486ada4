package cluster

import (
	"cmp"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/source"
)

// origin takes the source that at names; def where there is none.
func (c *Cluster) origin(in *providers.Instance, b *Block, at providers.Attr[providers.Ref], def process.Origin) (process.Origin, diag.List) {
	s, ds := daemon.Source(in, at)
	if s == nil {
		return def, ds
	}
	id := at.V.ID
	if s.FilePackage != "" && !slices.Contains(source.MesosPackages, s.FilePackage) {
		return def, diag.Errorf(at.At, "Not a package of Mesos", "The package of %s is %s.", id, s.FilePackage)
	}
	if got, err := version.NewVersion(linux.UpstreamVersion(s.FileVersion)); s.FileVersion != "" && err == nil && !got.Core().Equal(c.Version.Core()) {
		return def, diag.Errorf(b.Version.At, "Version and package don't match", "The package of %s contains Mesos %s, but the cluster is declared with version %s, which determines its flags. Make them equal.", id, s.FileVersion, c.Version)
	}
	declared := release.ClusterDRelease(def.Declared)
	if declared != "" && s.FilePackage != "" && release.ClusterDRelease(s.FileVersion) != declared {
		return def, diag.Errorf(b.Version.At, "Version and package don't match",
			"The package of %s has the version %s, but the cluster is declared with ClusterD %s. "+
				"Make them equal, or set version = \"1.11.0\" for any release.",
			id, s.FileVersion, declared)
	}
	return process.Origin{Source: s, Declared: def.Declared}, nil
}

// forCgroups2 gives the agents from a clusterd block the flags without which they fail to start with cgroups v2, or
// crash at their first task (src/linux/systemd.cpp, src/slave/main.cpp).
func (s *settling) forCgroups2(a *agentsBlock) {
	if from := s.d.From; from.Source == nil || !from.Vendor {
		return
	}
	s.usual("systemd_enable_support", false)
	if cmp.Or(s.byHand["launcher"].Value, a.Launcher.V) != "posix" {
		s.usual("agent_subsystems", "cpu,memory")
	}
}

// origins are those of the masters and of every group of agents.
func (c *Cluster) origins() []process.Origin {
	return append(providers.Map(c.Groups, func(g *Group) process.Origin { return g.From }), c.Masters.From)
}

// checkOrigins refuses a host whose two daemons have different package sources.
func (c *Cluster) checkOrigins(b *Block) diag.List {
	var ds diag.List
	for _, g := range c.Groups {
		for _, n := range g.Nodes {
			for _, m := range c.Masters.Nodes {
				if m.Host == n.Host && g.From != c.Masters.From {
					ds = append(ds, diag.Errorf(g.At, "Two package sources for one host",
						"%s is a master and an agent of group %q, but the two have different sources. A host has one installation of Mesos: use the same source for both.", n.Host.Name, g.name)...)
				}
			}
		}
	}
	return ds
}

// runBy sets the service of daemons, and the version that their flags are checked against.
func (c *Cluster) runBy(d *Daemons, service providers.Attr[string]) diag.List {
	d.Version, d.Service, d.Foreign = d.From.Release(c.Version), d.Packaged(), service.Set
	switch {
	case !service.Set:
	case !serviceName.MatchString(service.V):
		return diag.Errorf(service.At, "Invalid service name", "%q isn't the name of a service.", service.V)
	default:
		d.Service = strings.TrimSuffix(service.V, ".service")
	}
	for _, n := range d.Nodes {
		c.services[n] = d.Service
	}
	return nil
}

var serviceName = lazy.Compile(`^[A-Za-z0-9][A-Za-z0-9_.@:-]*$`)

// Packaged is the name that the packages have for the service of these daemons.
func (d *Daemons) Packaged() string {
	if d.Of == release.Master {
		return process.MasterService
	}
	return d.From.Layout().AgentService
}
