package mesos

import (
	"fmt"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// engine adds the Docker engine that an agents block declares, or else makes the agent a client of
// a docker block. It returns what the agent must wait for.
func (c *deployment) engine(r *hostResources, e *docker.Engine, a agent.State) string {
	prefix, group, _ := c.member(release.Agent, r.node)
	if e.Use(r.node.Host.Name, group, dockerTasks{a.Metrics, a.MayKill}); e.Ready != "" {
		return e.Ready
	}
	return e.Describe(r.empty.Fork(prefix+"docker_", group, "")).Key()
}

// dockerTasks is the docker.Client of an agent: a restart of the engine ends the containers of tasks.
type dockerTasks struct {
	metrics steps.HTTP
	mayKill bool // the rollout block agrees to lose tasks
}

func (t dockerTasks) Queries() []plan.Query { return []plan.Query{t.metrics} }

func (t dockerTasks) EngineRestarts(c *plan.Change, in plan.Input, endsContainers bool) {
	if n := operator.HealthOf(in.Facts, t.metrics).Tasks(); n > 0 && endsContainers {
		c.Risk, c.Agreed, c.Agree = plan.Risk{Level: plan.Kills, Tasks: n}, t.mayKill, agent.AgreeToKills
		c.Notes = append(c.Notes, fmt.Sprintf("restarting the engine ends its containers, possibly those of all %s "+
			"here; \"live-restore\" = true in daemon keeps them in future restarts", providers.Count(n, "task")))
	}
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
