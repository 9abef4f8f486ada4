// Package docker installs and configures Docker engines, and runs single containers as services.
// Both are descriptions for package daemon. Blocks that depend on an engine add themselves to it as
// a Client, and say what its restart costs them.
//
// It must not import the providers of those blocks. Start reading at Engine.
package docker

import (
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
)

// Provider returns the provider of the docker and container blocks.
func Provider() providers.Provider {
	return providers.Provider{Name: "docker", Settle: settle, Orphans: orphans(), Effects: exposures,
		Blocks: []providers.Block{
			providers.Define("docker", "A Docker engine", true, expandEngine).
				Exporting(map[string]string{"socket": "path of the engine's socket"}),
			providers.Define("container", "A single container, run as a service", true, expandContainer).
				Exporting(map[string]string{"name": "name of the service and of the container"}),
		}}
}

type engineBlock struct {
	Settings
	Source  providers.Attr[providers.Ref] `cf:"source" doc:"package_source of the package; default: the hosts' own repositories"`
	Rollout *rolling.Block                `cf:"rollout,block" doc:"how many engines restart at a time, and in which order"`
}

// EngineFrom is Engine for a block that also has the argument source.
func (s *Settings) EngineFrom(in *providers.Instance, from providers.Attr[providers.Ref]) (*Engine, diag.List) {
	e, ds := s.Engine(in)
	src, more := daemon.Source(in, from)
	switch e.source, ds = src, append(ds, more...); {
	case e.External && from.Set:
		ds = append(ds, ineffective(from.At, "source")...)
	case src != nil && src.Bare():
		ds = append(ds, diag.Errorf(from.At, "Unsuitable package source",
			"Docker is installed from packages. Use a source with apt, yum, deb or rpm.")...)
	}
	return e, ds
}

func expandEngine(in *providers.Instance, b *engineBlock) (providers.Expansion, diag.List) {
	e, ds := b.EngineFrom(in, b.Source)
	if e.External && b.Rollout != nil {
		ds = append(ds, ineffective(b.Rollout.Range, "rollout")...)
	}
	var more diag.List
	var x providers.Expansion
	if e.hosts, more = linux.HostsOf(in); !e.External {
		e.Ready = string(in.Addr) + ".ready"
		x, more = daemon.Roll(in, e.service, b.Rollout, func(d *daemon.Daemon) {
			d.Service.Check = e.check()
			r := e.Describe(d)
			r.In = append(r.In, e.Ready)
		})
	}
	x.Handle, x.Exports = e, map[string]cty.Value{"socket": cty.StringVal(e.Socket)}
	return x, append(ds, more...)
}

// Find returns the engine that an attribute refers to. It must run on all of the hosts.
func Find(in *providers.Instance, ref providers.Attr[providers.Ref], hosts []string) (*Engine, diag.List) {
	e, ok := in.World.Handles[ref.V.ID].(*Engine)
	if !ok {
		return nil, diag.Errorf(ref.At, "Not a Docker engine",
			"engine must refer to a docker block; %s isn't one.", ref.V.ID)
	}
	for _, host := range hosts {
		if !slices.Contains(e.hosts, host) {
			return nil, diag.Errorf(ref.At, "No engine on this host",
				"%s doesn't run on %s. Add the host to its argument on.", ref.V.ID, host)
		}
	}
	return e, nil
}

// settle orders the images of daemons after engines that plain package and service blocks bring.
// Any package may be the engine.
func settle(all []*plan.Resource) diag.List {
	pulls := map[string][]*plan.Resource{} // by host
	for _, r := range all {
		if slices.Contains(r.Follows, daemon.Engine(r.Lane)) {
			pulls[r.Lane] = append(pulls[r.Lane], r)
		}
	}
	for _, r := range all {
		for _, pull := range pulls[r.Lane] {
			c := r.Spec.Claim()
			if r.Group == "" && (c.Kind == "package" || c.Kind == "service" && c.ID == defaultService) {
				pull.Follows = append(pull.Follows, r.Key())
			}
		}
	}
	return secondEngine(all)
}

// secondEngine reports the first host whose engine two blocks install, such as agents and a swarm.
func secondEngine(all []*plan.Resource) diag.List {
	owners := map[[2]string]*plan.Resource{} // by host and service
	for _, r := range all {
		if _, isEngine := daemon.RoleOf[restart](r.Spec); !isEngine {
			continue
		}
		key := [2]string{r.Lane, r.Spec.Claim().ID}
		if first := owners[key]; first != nil {
			return diag.Errorf(r.Source, "Two blocks manage one engine", "Both %s and %s manage Docker on %s. Move "+
				"its settings to a top-level docker block, and write docker { engine = docker.NAME } in both.",
				first.Addr.Block(), r.Addr.Block(), r.Lane)
		}
		owners[key] = r
	}
	return nil
}
