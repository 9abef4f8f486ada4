package daemon

import (
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
)

// Provider returns the provider of the service block. It must be listed after that of package
// linux, which orders resources only while they are in no group.
func Provider() providers.Provider {
	block := providers.Define("service", "A service of the host's service manager", true, expandService)
	return providers.Provider{Name: "daemon", Blocks: []providers.Block{block}, Settle: settle}
}

type serviceBlock struct {
	linux.ServiceBlock
	Health  *HealthBlock   `cf:"health,block" doc:"a check that the service must pass after it starts or reloads. With health or rollout, hosts change in batches, and a host that fails is rolled back"`
	Rollout *rolling.Block `cf:"rollout,block" doc:"how many hosts change at a time, and in which order"`
}

func expandService(in *providers.Instance, b *serviceBlock) (providers.Expansion, diag.List) {
	x, ds := b.Expand(in)
	if b.Health == nil && b.Rollout == nil {
		return x, ds
	}
	check, more := b.Health.Check()
	if !b.Running.Or(!b.Masked.V) {
		more = append(more, diag.Errorf(b.Running.Place(b.Masked.At), "Stopped service with a rollout",
			"A service that doesn't run is never healthy. Remove its health and rollout blocks.")...)
	}
	ds = append(ds, more...)
	f, more := fleetOf(in, b.Name.Or(in.Label), b.Rollout, &x)
	for _, r := range x.Resources {
		if plain, ok := r.Spec.(linux.Service); ok {
			s := Service{Service: plain, Check: check, group: f.group.Name, member: true}
			r.Spec = s
			f.add(r.Lane, s)
		}
	}
	return x, append(ds, more...)
}
