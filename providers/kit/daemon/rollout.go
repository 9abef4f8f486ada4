package daemon

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Roll expands a block that runs a daemon on each host in its argument on. describe adds the parts
// of one host, and ends with Run. The hosts change in the batches that rollout allows, which may be
// nil. Daemons that form a quorum need a plan.Group with their own order instead.
func Roll(in *providers.Instance, service string, rollout *rolling.Block,
	describe func(*Daemon)) (providers.Expansion, diag.List) {
	var x providers.Expansion
	hosts, ds := linux.HostsOf(in)
	f, more := fleetOf(in, service, rollout, &x)
	for _, host := range hosts {
		d := New(in, host, "", f.group.Name, service)
		d.Service.group = d.Group
		describe(d)
		f.add(host, d.Service)
		x.Resources = append(x.Resources, d.Resources()...)
	}
	return x, append(ds, more...)
}

// fleet is a group of hosts that run the same service independently of each other.
type fleet struct {
	group    *plan.Group
	policy   rolling.Policy
	service  steps.Service
	services map[string]Service // by host
	checks   map[string]Service // by check: hosts may have different ones
}

// fleetOf returns the fleet of a block, and adds its group to x if it is new. The instances of a
// block with for_each share a fleet if they run the same service, or each host would be a group of
// its own and all of them would restart at once.
func fleetOf(in *providers.Instance, service string, b *rolling.Block, x *providers.Expansion) (*fleet, diag.List) {
	name := string(in.Block)
	if in.Addr != in.Block {
		name += " (" + service + ")"
	}
	policy, ds := b.Policy(in.World, in.On, "host")
	f, ok := in.World.Handles["fleet of "+name].(*fleet)
	if ok {
		return f, ds
	}
	f = &fleet{policy: policy, service: steps.Service{Name: service},
		services: map[string]Service{}, checks: map[string]Service{}}
	f.group = &plan.Group{Name: name, Source: in.Range, What: "healthy hosts",
		Health: f.health, Ask: f.ask, Decide: f.decide,
		Budget: policy.Failures, Pause: policy.Pause, Hooks: policy.Hooks(name)}
	in.World.Handles["fleet of "+name], x.Groups = f, append(x.Groups, f.group)
	return f, ds
}

func (f *fleet) add(host string, s Service) {
	f.services[host], f.checks[s.Check.encode()] = s, s
	f.group.Size = len(f.services)
}

func (f *fleet) ask(host string) []plan.Query {
	if s, ok := f.services[host]; ok {
		return s.StatusQueries()
	}
	return nil
}

// health judges a host. One that leaves is judged by the check that was asked there.
func (f *fleet) health(in plan.Input) plan.Health {
	if s, declared := f.services[in.Lane]; declared {
		return s.Health(in)
	}
	for _, s := range f.checks {
		if ok, _ := s.Healthy(in.Facts); ok {
			return plan.Health{State: plan.Serves}
		}
	}
	return plan.Health{}
}

// decide starts stopped services all at once. Services that run but fail their check come next, and
// still in batches: the check may be new, and they may serve under the previous one.
func (f *fleet) decide(members []plan.Member, _ map[string]plan.Facts) plan.Decision {
	var unhealthy, others []rolling.Server
	for _, m := range members {
		s := rolling.Of(m)
		if have, _ := f.service.In(m.Facts); have.Running() && m.Changing && !m.Serving {
			s.Serving = true
			unhealthy = append(unhealthy, s)
		} else {
			others = append(others, s)
		}
	}
	n := f.group.Size
	policy := f.policy.For(n)
	return plan.Decision{Need: n - policy.AtMost(n), Batches: policy.Order(append(unhealthy, others...))}
}

// settle makes the triggers of rolled services members of their groups, although other blocks
// declare them. A file then changes only when its host's turn has come, and is restored with it.
func settle(all []*plan.Resource) diag.List {
	rolled := map[string][]*plan.Resource{} // by host
	for _, r := range all {
		if s, ok := r.Spec.(Service); ok && s.group != "" {
			rolled[r.Lane] = append(rolled[r.Lane], r)
		}
	}
	named := map[string]map[string][]*plan.Resource{} // by host, then by key or barrier
	for _, r := range all {
		if rolled[r.Lane] == nil || len(r.Via) > 0 {
			continue
		}
		if named[r.Lane] == nil {
			named[r.Lane] = map[string][]*plan.Resource{}
		}
		for _, name := range append([]string{r.Key()}, r.In...) {
			named[r.Lane][name] = append(named[r.Lane][name], r)
		}
	}
	for host, services := range rolled {
		for _, r := range services {
			join(r, named[host])
		}
	}
	return nil
}

// join adds a service to its group, with its triggers and all that comes between them and the
// service. These wait for each other on their own host only: the other hosts have their turn later.
// Services that share a trigger become one member, which obeys both groups and is restored whole.
func join(service *plan.Resource, named map[string][]*plan.Resource) {
	group := service.Spec.(Service).group
	home := group
	for _, key := range service.Triggers {
		if r := named[key]; len(r) == 1 && r[0].Key() == key && r[0].Group != "" && r[0].Group != group {
			home = r[0].Group
		}
	}
	joins := map[*plan.Resource]bool{}
	var visit func(r *plan.Resource) bool
	visit = func(r *plan.Resource) bool {
		if known, seen := joins[r]; seen {
			return known
		}
		own := r == service || r.Group == group || slices.Contains(service.Triggers, r.Key())
		joins[r] = own || slices.Contains(r.OtherGroups, group)
		var needs []string
		for i, name := range slices.Concat(r.Needs, r.Triggers, r.Follows) {
			local, member := []string(nil), false
			for _, before := range named[name] {
				local, member = append(local, before.Key()), visit(before) || member
			}
			if joins[r] = joins[r] || member; !member {
				local = []string{name}
			}
			if i < len(r.Needs) {
				needs = append(needs, local...)
			}
		}
		if !joins[r] {
			return false
		}
		if r.Needs = needs; r.Group == "" || r.Group == group {
			r.Group, own = home, true
		}
		if own && !slices.Contains(r.Groups(), group) {
			r.OtherGroups = append(r.OtherGroups, group)
		}
		return true
	}
	visit(service)
}
