package swarm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
)

// The order is: a recovery, the removal of forgotten nodes, the managers one by one, then the
// workers, settings and objects. Objects that are no longer needed go after the apps.

func (s *Swarm) managersGroup() string { return s.Name + ".managers" }
func (s *Swarm) workersGroup() string  { return s.Name + ".workers" }

// These are barriers.
func (s *Swarm) recovered() string     { return s.Name + ".recovered" }
func (s *Swarm) forgotten() string     { return s.Name + ".forgotten" }
func (s *Swarm) managersReady() string { return s.Name + ".managers.ready" }

// describe adds the resources and groups of the swarm to an expansion.
func (s *Swarm) describe(in *providers.Instance, x *providers.Expansion, e *docker.Engine, policy rolling.Policy) {
	s.engines = e
	if e.Ready == "" {
		e.Within = "docker."
	}
	inAPI := func(name string, spec plan.Spec, needs string, barriers ...string) *plan.Resource {
		r := in.Resource(name, s.Managers[0], spec)
		r.Via, r.Needs, r.In = s.Managers[1:], []string{needs}, barriers
		return r
	}
	for _, n := range s.Nodes {
		x.Resources = append(x.Resources, s.nodeResources(in, e, n)...)
	}
	if s.rules.force {
		x.Resources = append(x.Resources, inAPI("recovery", recovery{s}, daemon.Engine(s.Managers[0]), s.recovered()))
	}
	add := func(r *plan.Resource, explain plan.Explainer) {
		r.Words.Explain, x.Resources = explain, append(x.Resources, r)
	}
	add(inAPI("settings", settings{s}, s.managersReady(), s.Ready), explainSettings)
	for _, o := range s.objects {
		add(inAPI(nestedBlock(o.kind, o.name), o, s.managersReady(), s.Ready), o.explain)
	}
	add(inAPI("unused", unused{s}, s.Ready), s.explainUnused)
	x.Groups = s.groups(in, policy, inAPI("tasks", taskList{s}, s.managersReady()))
	x.Orphan = s.orphan
	x.Gone = func(host string, ref plan.MemberRef) []*plan.Resource {
		if groups := ref.GroupNames(); !slices.Contains(groups, s.managersGroup()) &&
			!slices.Contains(groups, s.workersGroup()) {
			return nil
		}
		n := Node{Name: host, Address: ref.Address}
		if ip, _, err := in.World.IPv4(ref.Address); err == nil {
			n.Address = ip
		}
		return []*plan.Resource{inAPI(fmt.Sprintf("gone[%q]", host), gone{s, n}, s.recovered(), s.forgotten())}
	}
}

// nodeResources are those of one host: its engine, its node, its role as a manager, and the gate
// that returns it to service.
func (s *Swarm) nodeResources(in *providers.Instance, e *docker.Engine, n Node) []*plan.Resource {
	prefix, group, after := fmt.Sprintf("worker[%q].", n.Name), s.workersGroup(), s.managersReady()
	ready := []string{s.Ready}
	if n.Manager {
		prefix, group, after = fmt.Sprintf("manager[%q].", n.Name), s.managersGroup(), s.recovered()
		ready = append(ready, s.managersReady())
	}
	ready = slices.Clip(ready) // several resources append to it
	d, m := daemon.New(in, n.Name, prefix, group, ""), member{s, n}
	d.Part = strings.TrimPrefix(group, s.Name+".")
	if e.Ready != "" {
		e.TakesDown(n.Name, group)
	} else if !e.External {
		e.TakeOver(d.Fork(prefix+"docker_", group, ""))
	}
	if !n.Manager { // a change that fails on a manager must not reach the files of a worker
		for _, part := range d.Resources() {
			part.Follows = append(part.Follows, after)
		}
	}
	e.Use(n.Name, s.Name, engineClient{m})
	var triggers []string
	if service := e.Service(n.Name); service != nil {
		if triggers = []string{service.Key()}; n.Manager {
			engine := service.Spec.(daemon.Service).With(m.store(e), in.World.Name)
			engine.Scheduler = m.scheduler()
			service.Spec = engine
		}
	}
	last := d.Add("node", m, after, plan.Departed("", n.Name))
	for _, part := range d.Resources() {
		if _, isEngine := part.Spec.(linux.Package); isEngine {
			minimum.Swarm.Guard(last, part)
			minimum.SwarmWithSudo.Guard(last, part)
		}
	}
	node := last.Key()
	last.Words.Joins, last.Words.Explain = "join", explainNode
	last.In, last.Triggers, triggers = ready, triggers, append(slices.Clone(triggers), last.Key())
	if n.Manager {
		last.Needs = append(last.Needs, s.forgotten())
		last = d.Add("role", role{m}, last.Key())
		last.Words.Joins = "promote"
		last.In, triggers = ready, append(triggers, last.Key())
	}
	g := d.Add("gate", gate{m, node})
	g.Gate, g.Return, g.Triggers, g.In = true, true, triggers, ready
	return d.Resources()
}

// settle puts the deletion of unused objects behind everything that depends on their swarm. So that
// these resources don't wait for the deletion in turn, it leaves the barriers of its block.
func settle(all []*plan.Resource) diag.List {
	var earlier []*Swarm
	for _, r := range all {
		u, ok := r.Spec.(unused)
		if !ok {
			continue
		}
		u.Swarm.others = slices.Clone(earlier)
		for _, s := range earlier {
			s.others = append(s.others, u.Swarm)
		}
		earlier = append(earlier, u.Swarm)
		names := append(slices.Clone(r.In), u.Swarm.Ready)
		ofBlock := func(name string) bool { return slices.Contains(names, name) }
		r.In = nil
		for _, other := range all {
			if other != r && slices.ContainsFunc(other.Needs, ofBlock) {
				// The key of a resource changes with the lane that reaches its API.
				other.In = append(slices.Clone(other.In), u.Swarm.Name+".users")
			}
		}
		r.Follows = append(r.Follows, u.Swarm.Name+".users")
	}
	return nil
}
