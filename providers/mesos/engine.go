package mesos

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// A restart of Docker ends the tasks of the containerizer docker, even if live-restore keeps their containers. So the
// step of an engine is a step of its agent.

// engineOf returns the engine that the agent on a host calls, as far as the blocks before this one tell; nil for none.
func (c *deployment) engineOf(g *cluster.Group, host string) *docker.Engine {
	if g.Engine != nil || !g.HasContainerizer("docker") {
		return g.Engine
	}
	socket := cmp.Or(g.Flags["docker_socket"].Value, docker.DefaultSocket)
	for handle := range maps.Values(c.handles) {
		if e, ok := handle.(*docker.Engine); ok && e.Service(host) != nil && e.Listens(socket) {
			return e
		}
	}
	return docker.Undeclared(socket)
}

// engine adds the engine if the agents block declares it, and returns what the agent must wait for.
func (c *deployment) engine(r *hostResources, e *docker.Engine) []string {
	switch prefix, group, _ := c.member(release.Agent, r.node); {
	case e == nil || e.External:
		return nil
	case e.Ready == "":
		d := r.empty.Fork(prefix+"docker_", group, "")
		d.Service.Watched = true
		e.Describe(d)
	}
	return []string{e.Service(r.node.Host.Name).Key()}
}

// withEngine adds to the verdict on an agent whether an engine that its own block declares hangs.
func withEngine(h plan.Health, e *docker.Engine, in plan.Input) plan.Health {
	if e == nil || e.External || e.Ready != "" || e.Service(in.Lane) == nil {
		return h
	}
	if engine := e.Service(in.Lane).Spec.(daemon.Service).Health(in); engine.Hung != "" {
		h.Hung = engine.Hung
		return h.As(plan.Uncounted, "its Docker engine hangs")
	}
	return h
}

// dockerAgent is an agent that calls an engine.
type dockerAgent struct {
	engine *docker.Engine
	// service is that of the agent, and gate the last one behind it.
	service, gate *plan.Resource
	mastersReady  string
	// registries are asked before the engine stops, so that the agent's test knows which must answer. It may be nil.
	registries func(plan.Input) map[string]steps.Output
}

// engineBlocks returns the addresses of the docker blocks whose engines the agents call.
func (c *deployment) engineBlocks() (blocks []string) {
	for host, a := range c.about.dockerAgents {
		if a.engine.Ready != "" {
			instance := a.engine.Service(host).Addr.Instance()
			parts := instance.Parts()
			parts[len(parts)-1] = plan.WithoutKey(parts[len(parts)-1])
			blocks = append(blocks, string(instance), strings.Join(parts, "."))
		}
	}
	return providers.SortedSet(blocks)
}

// settleEngines tells the resources of other blocks what a restart of Docker costs the agents.
func settleEngines(all []*plan.Resource) {
	for _, c := range Clusters(&plan.Desired{Resources: all}) {
		onHost := map[string][]*plan.Resource{}
		for _, r := range all {
			if _, uses := c.dockerAgents[r.Lane]; uses {
				onHost[r.Lane] = append(onHost[r.Lane], r)
			}
		}
		for host, a := range c.dockerAgents {
			a.settle(onHost[host])
		}
	}
}

func (a dockerAgent) settle(onHost []*plan.Resource) {
	// Masters that run from an image may need this engine first.
	pulls := slices.ContainsFunc(onHost, func(r *plan.Resource) bool {
		return slices.Contains(r.Follows, daemon.Engine(r.Lane))
	})
	for _, r := range onHost {
		e := docker.EngineOf(r)
		if e == nil || !e.Listens(a.engine.Socket) {
			continue
		}
		if a.engine = e; e.Ready != "" {
			a.adopt()
		}
		if !pulls {
			r.Follows = append(slices.Clip(r.Follows), a.mastersReady)
		}
	}
	for _, r := range onHost {
		if r.Weigh == nil && a.engine.MayStop(r.Spec) {
			a.weigh(r, agent.State.LoseDocker)
		}
	}
}

// adopt makes the parts of a declared engine change in the step of the agent, whose gate returns it to service.
func (a dockerAgent) adopt() {
	for _, r := range a.engine.Parts(a.service.Lane) {
		if r.Group != a.service.Group {
			r.OtherGroups = append(r.OtherGroups, a.service.Group)
		}
		if !a.engine.MayStop(r.Spec) {
			continue
		}
		a.weigh(r, agent.State.EvacuateDocker)
		if !slices.Contains(a.service.Needs, r.Key()) {
			a.service.Needs = append(slices.Clip(a.service.Needs), r.Key())
		}
		if a.gate.Return {
			a.gate.Triggers = append(a.gate.Triggers, r.Key())
		}
	}
}

// weigh adds a cost to each change of a resource that stops the engine. live-restore may leave containers behind.
func (a dockerAgent) weigh(r *plan.Resource, cost func(agent.State, process.Daemon, plan.Input) plan.Change) {
	d, _ := daemon.RoleOf[process.Daemon](a.service.Spec)
	r.Asks = slices.Concat(r.Asks, d.Queries(), []plan.Query{a.engine.Unit(), steps.System{}})
	r.Weigh = func(c *plan.Change, in plan.Input) {
		stops := a.engine.Stops(c.Ops, in.Facts)
		if stops || daemon.Starts(c.Ops) && c.Action != plan.Create {
			c.Ops = append(c.Ops, a.engine.StopStrays())
		}
		if !stops {
			return
		}
		if a.registries != nil && in.Hung == "" {
			for _, check := range a.registries(in) {
				in.Ask(in.Lane, check)
			}
		}
		x := cost(d.Role.(agent.State), d, in)
		docker.KeepRisk(&x, *c)
		c.Risk, c.Agreed, c.Agree, c.Refusal = x.Risk, x.Agreed, x.Agree, x.Refusal
		c.Ops, c.Guards = slices.Concat(x.Ops, c.Ops), append(c.Guards, x.Guards...)
		c.Why, c.Notes = append(c.Why, x.Why...), append(c.Notes, x.Notes...)
	}
}

// strays reports the containers that run on an agent without a task. e may be nil.
func strays(e *docker.Engine, f plan.Facts) []plan.Finding {
	if e == nil {
		return nil
	}
	answer, _ := e.Strays().In(f)
	names := providers.SortedSet(strings.Fields(string(answer.Stdout)))
	if len(names) == 0 {
		return nil
	}
	return []plan.Finding{{Problem: "Docker runs containers of Mesos that have no task: " + diag.Listed(names, 3),
		Remedy: "Their tasks have ended, as at a restart of Docker, and may now run twice. " +
			"Stop them on the host: docker stop " + strings.Join(names, " ")}}
}

// dockerThere refuses agents with the docker containerizer on hosts without a Docker engine: the
// agent would fail to start.
type dockerThere struct{}

func (dockerThere) Queries() []plan.Query {
	return []plan.Query{steps.File{Path: docker.DefaultSocket}, steps.Service{Name: "docker"}}
}

// Claim implements plan.Spec: nothing is owned.
func (dockerThere) Claim() plan.Claim { return plan.Claim{} }

func (s dockerThere) Diff(in plan.Input) plan.Change {
	socket, ok := steps.File{Path: docker.DefaultSocket}.In(in.Facts)
	if !ok {
		return plan.Change{Action: plan.Unknown}
	}
	c := plan.NoChange()
	service, _ := steps.Service{Name: "docker"}.In(in.Facts)
	if socket.Kind == steps.Absent && !service.Loaded {
		c.Refusal = plan.Impossible("The agent uses the containerizer docker, but this host has no Docker engine: " +
			"no service docker and no " + docker.DefaultSocket + ". The agent would fail to start. " +
			"Add docker {} to the agents block to install the engine, " +
			"or docker { external = true } if something else installs it.")
	}
	return c
}
