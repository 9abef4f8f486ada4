package workload

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/message"
)

// Need is what a running task needs from its agent.
type Need struct {
	User, Image string
	Docker      bool // its containerizer
	// Mode is that of Docker's network, and Network the name of one that it joins.
	Mode, Network string
	ChecksHTTP    bool
	// Files are App.Files, one in each line, unless the app itself is tested.
	Files string
	// Port is the highest one of the host that such a task has, 0 for none.
	Port uint64
	// Met: such a task runs on the agent in question.
	Met bool
}

// NeedOf returns the needs of a container.
func NeedOf(c message.Container) Need {
	n := Need{Docker: c.InDocker(), Image: cmp.Or(c.Docker.Image, c.Mesos.Image.Docker.Name), Mode: c.Docker.Network}
	if len(c.Networks) > 0 && (!n.Docker || n.Mode == "USER") {
		n.Network = c.Networks[0].Name
	}
	return n
}

// PullFailed reports whether the message of a task says that a running engine couldn't get its image. Mesos has no
// reason code for that, but quotes the command (Docker::___pull in src/docker/docker.cpp).
func PullFailed(message string) bool {
	return strings.Contains(message, " pull ") && !strings.Contains(message, "connect to the Docker daemon")
}

// demand is a need of one app, with the agents that meet it. app is nil if no Platform describes the tasks.
type demand struct {
	Need
	app    *App
	agents []string
}

func (n *census) findDemands() []demand {
	owners := map[string]*App{}
	for i, a := range n.apps {
		for _, t := range a.Tasks {
			if a.Room != nil {
				owners[t.ID] = &n.apps[i]
			}
		}
	}
	type key struct {
		Need
		app *App
	}
	agents, ports := map[key][]string{}, map[key]uint64{}
	for _, t := range n.alive {
		if t.health() == Serving {
			k := key{NeedOf(t.Container), owners[t.ID.Value]}
			k.User, k.ChecksHTTP = cmp.Or(t.User, n.users[t.Framework.Value]), t.Check != nil && t.Check.Type == "HTTP"
			if k.app != nil && !k.app.Tested {
				k.Files = strings.Join(k.app.Files, "\n")
			}
			agents[k] = append(agents[k], t.Agent.Value)
			ports[k] = max(ports[k], message.LastPort(t.Resources))
		}
	}
	all := []demand{}
	for k, list := range agents {
		k.Port = ports[k]
		all = append(all, demand{k.Need, k.app, list})
	}
	slices.SortFunc(all, func(a, b demand) int { return strings.Compare(fmt.Sprint(a.Need), fmt.Sprint(b.Need)) })
	return all
}

// Needs returns those of the serving tasks that the agent with this id has, and then of those that it could get. If no
// Platform tells where a task can run, it counts if its agent is alike.
func (c *Cluster) Needs(lanes map[string]plan.Facts, agent string, alike func(id string) bool) []Need {
	now := c.planned(lanes)
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.demands == nil {
		now.demands = now.findDemands()
	}
	var met, others []Need
	listed, found := now.agent(agent), map[Need]bool{}
	for _, d := range now.demands {
		kind := d.Need
		kind.Port = min(kind.Port, 1) // one is enough
		if kind.Docker {
			kind.Image = "" // so is one image
		}
		switch d.Met = slices.Contains(d.agents, agent); {
		case d.Met:
			met = append(met, d.Need)
		case found[kind]:
		case d.app == nil && slices.ContainsFunc(d.agents, alike), d.app != nil && d.app.Room([]Agent{listed}) > 0:
			others, found[kind] = append(others, d.Need), true
		}
	}
	return append(met, others...)
}
