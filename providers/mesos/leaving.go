package mesos

import (
	"cmp"
	"fmt"
	"maps"
	"net"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// window is how the agent on n leaves service. It is nil where the masters don't accept
// clusterform's requests, and before 0.25, the first version with a maintenance schedule.
func (c *deployment) window(n cluster.Node) *agent.Window {
	if !c.AcceptsOperator() || !release.MaintenanceWindows.In(c.Version) {
		return nil
	}
	return &agent.Window{Keeper: c.Leader(), Marker: agent.MarkerOf(c.in.World.Name),
		Drain: agent.DrainRule(c.Rollout.Drain), Timeout: c.Rollout.DrainTimeout, Host: n.Host.Name, Apps: c.apps,
		Unscheduled: !c.MaySchedule() || !release.SafeWindows.In(c.Version), CutOff: c.agentCutOff(n)}
}

// mastersView is nil where the masters don't accept clusterform's requests.
func (c *deployment) mastersView() *agent.MastersView {
	if len(c.Agents()) == 0 || len(c.Masters.Nodes) == 0 || !c.AcceptsOperator() {
		return nil
	}
	o := &agent.MastersView{Lanes: c.masterHosts(), Masters: c.RunningLeader(), Marker: agent.MarkerOf(c.in.World.Name),
		Agents: map[string]string{}, Latest: map[string]steps.File{},
		Cluster: string(c.in.Addr), Ensemble: c.block.ZooKeeper.V.ID, BlockOf: c.blockOf}
	for _, g := range c.Groups {
		for _, n := range g.Nodes {
			o.Agents[net.JoinHostPort(n.Reached(g.Flags))] = n.Host.Name
			o.Latest[n.Host.Name] = agent.State{WorkDir: g.WorkDir}.Latest()
		}
	}
	return o
}

// connection is that of the agent on n to the leading master.
func (c *deployment) connection(g *cluster.Group, n cluster.Node) agent.Connection {
	return agent.Connection{Latest: agent.State{WorkDir: g.WorkDir}.Latest(), Metrics: c.Metrics(n),
		Service: steps.Service{Name: g.Service}, Masters: c.view}
}

// gone makes the cleanup for the host of an agent that won't come back. It marks the agent as gone,
// so that frameworks learn at once that its tasks are lost. The agent can't register again after
// that (Mesos 1.5).
func (c *deployment) gone() func(string, plan.MemberRef) []*plan.Resource {
	if c.Election.Standalone || !release.GoneAgents.In(c.Version) {
		return nil
	}
	return func(host string, ref plan.MemberRef) []*plan.Resource {
		address := cmp.Or(c.block.Addresses.V[host], ref.Address)
		if ip, _, err := c.in.World.IPv4(address); err == nil {
			address = ip
		}
		r := c.kept(fmt.Sprintf("gone[%q]", host), agent.Gone{Window: agent.Window{Keeper: c.Leader(), Host: host}, IP: address})
		r.Needs = []string{c.mastersReady()}
		return []*plan.Resource{r}
	}
}

// leaveData is what a claim must record about an agent for its removal.
func (c *deployment) leaveData(g *cluster.Group, n cluster.Node) map[string]string {
	ip, _ := n.Reached(g.Flags)
	data := map[string]string{process.OfCluster: string(c.in.Addr), process.OfHost: n.Host.Name, process.OfWorkDir: g.WorkDir, process.OfURL: c.OwnURL(n), process.OfName: n.Hostname, process.OfIP: ip}
	if f, set := g.Flags["runtime_dir"]; set {
		data[process.OfRuntime] = f.Value
	}
	return data
}

// leaving makes the removal of an agent whose host left the cluster, or that is destroyed with
// everything else; in that case its unit is the declared one. It returns nil for other claims.
func (c *deployment) leaving(cl plan.Orphan) plan.Spec {
	if cl.Kind != "service" || cl.Data[process.OfCluster] != string(c.in.Addr) {
		return nil
	}
	unit := cmp.Or(cl.Data[linux.ServiceName], cl.ID)
	off := linux.RemoveMember(cl)
	if _, stays := off.(plan.Survivor); stays {
		return off
	}
	l := agent.Departure{
		Off: off, Unit: unit,
		Drains: release.Draining.In(c.Version), MayKill: c.Rollout.AllowsKills, Masters: c.view,
		Latest:  agent.State{WorkDir: cl.Data[process.OfWorkDir]}.Latest(),
		Metrics: c.MetricsAt(cl.Data[process.OfURL]),
		Machine: agent.Machine{Hostname: cl.Data[process.OfName], IP: cl.Data[process.OfIP]},
		Runtime: cmp.Or(cl.Data[process.OfRuntime], agent.RuntimeDir),
	}
	for _, g := range c.Groups {
		for _, n := range g.Nodes {
			if n.Host.Name != cl.Data[process.OfHost] {
				continue
			}
			if g.Service != unit {
				return nil // another unit takes over its tasks
			}
			return l
		}
	}
	l.Window = c.window(cluster.Node{Host: &providers.Host{Name: cl.Data[process.OfHost]}})
	l.WorkDir = cl.Data[process.OfWorkDir]
	return l
}

// ownEntries are what masters and agents make in work_dir (Mesos src/slave/paths.cpp,
// src/master/main.cpp) and in log_dir. A restore leaves directories beside replicated_log.
var ownEntries = []string{"replicated_log*", "meta", "slaves", "volumes", "provisioner", "containers", "csi",
	"resource_providers", "mesos-*.log.*", "mesos-*.INFO", "mesos-*.WARNING", "mesos-*.ERROR", "mesos-*.FATAL",
	"lt-mesos-*"}

// orphans makes the removals that need no block.
func orphans() map[string]func(plan.Orphan) plan.Spec {
	all := maps.Clone(process.Orphans)
	// A master and an agent on one host may share their directories. Beside volumes/roles/ROLE/ID
	// are the volumes that a restore has set aside.
	data := linux.DataLayout{Own: ownEntries, Volumes: steps.Search{Dir: "volumes", Depth: 3}, Owner: agent.VolumeOwner}
	for _, part := range []string{"master.work_dir", "master.log_dir", "agent.work_dir", "agent.log_dir"} {
		all["mesos."+part] = data.Remove
	}
	all["mesos.master.service"] = linux.RemoveMember
	all["mesos.agent.service"] = agent.Retire
	return all
}
