package swarm

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// attachments finds the containers of docker run or Compose that have joined a network of the swarm. They lose it when
// their node leaves. They also can't start on a drained node, and Docker doesn't try again when the node returns.
type attachments struct {
	swarm *Swarm
	away  absence // brief for a restart of the engine
}

// attached is a running container, other than a task, on networks of the swarm.
type attached struct {
	id, name  string
	addresses map[string]string // by network; "" unless it is an overlay, whose addresses the managers assign
}

// listedContainer is an item of an engine's list of containers.
type listedContainer struct {
	ID, State       string
	Names           []string
	Labels          map[string]string
	NetworkSettings struct {
		Networks map[string]struct{ IPAddress string }
	}
}

func (c listedContainer) name() string { return strings.TrimPrefix(cmp.Or(c.Names...), "/") }

// attachedOn lists the attached containers of a host. An engine that doesn't answer runs no containers.
func (s *Swarm) attachedOn(q *plan.Inquiry, lane string) (list []attached) {
	askContainers, askNetworks := s.local("/containers/json"), s.local("/networks")
	f, _ := q.Ask(lane, askContainers, askNetworks)
	containers, _ := Read[[]listedContainer](f, askContainers)
	networks, _ := Read[[]struct{ Name, Scope, Driver string }](f, askNetworks)
	for _, c := range containers {
		addresses := map[string]string{}
		for _, n := range networks {
			if endpoint, has := c.NetworkSettings.Networks[n.Name]; has && n.Scope == "swarm" {
				addresses[n.Name] = ""
				if n.Driver == "overlay" {
					addresses[n.Name] = endpoint.IPAddress
				}
			}
		}
		if len(addresses) > 0 && c.Labels[serviceLabel] == "" {
			list = append(list, attached{c.ID, c.name(), addresses})
		}
	}
	slices.SortFunc(list, func(a, b attached) int { return cmp.Compare(a.name, b.name) })
	return list
}

// Guest is a running container of docker run or Compose on networks of the swarm.
type Guest struct {
	Name, Host string
	// Names has those by which others find it, by network.
	Names map[string][]string
	// Env and Command may contain secrets.
	Env, Command []string
}

// Guests lists them on the declared nodes that answer. f has the swarm's networks.
func (s *Swarm) Guests(q *plan.Inquiry, f plan.Facts) (guests []Guest) {
	networks, _ := s.stored(f, Network) // a swarm that doesn't exist yet has none
	if !slices.ContainsFunc(networks, func(n stored) bool { return n.Attachable }) {
		return nil
	}
	for _, n := range s.Nodes {
		known, _ := q.AskBeyond(n.Name)
		for _, c := range s.attachedOn(q, n.Name) {
			// A container block ends with a destroy.
			if unit, _ := (steps.Service{Name: c.name}).In(known); !unit.Loaded || !q.Destroy {
				guests = append(guests, s.guest(q, n.Name, c))
			}
		}
	}
	return guests
}

func (s *Swarm) guest(q *plan.Inquiry, host string, c attached) Guest {
	type inspected struct {
		Config          struct{ Env, Entrypoint, Cmd []string }
		NetworkSettings struct {
			Networks map[string]struct{ Aliases []string }
		}
	}
	ask := s.local("/containers/" + c.id + "/json")
	f, _ := q.Ask(host, ask)
	details, _ := Read[inspected](f, ask) // it may just have ended
	g := Guest{Name: c.name, Host: host, Names: map[string][]string{}, Env: details.Config.Env,
		Command: slices.Concat(details.Config.Entrypoint, details.Config.Cmd)}
	for _, network := range c.networks() {
		g.Names[network] = append(details.NetworkSettings.Networks[network].Aliases, c.name)
	}
	return g
}

func (c attached) networks() []string { return slices.Sorted(maps.Keys(c.addresses)) }

// Effects implements plan.Guard.
func (a attachments) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	f, _ := q.Ask(lane)
	for _, c := range a.swarm.attachedOn(q, lane) {
		// The service of a container block starts it again, and ends with a destroy.
		unit, _ := steps.Service{Name: c.name}.In(f)
		spared := unit.Loaded && (a.away == brief || q.Destroy)
		if !spared {
			effects = append(effects, a.effect(c.name, c.networks()[0]))
		}
	}
	return effects
}

var guestLosesNetwork = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "A node leaves the swarm while one of its containers of `docker run` or Compose is on a network of the " +
		"swarm.",
	Unchecked: "stopped containers, which can't start again either"}

var guestStaysDown = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "An engine or its host restarts while a container of `docker run` or Compose is on a network of the swarm. " +
		"It can't join on a drained node, so it stays down until `docker start`, whatever its restart policy."}

func (a attachments) effect(container, network string) plan.Effect {
	if a.away == brief {
		return guestStaysDown.On("the container "+container,
			"it can't join the network "+network+" while the node is drained, so it stays down",
			"Stop the container first, and start it after the run.")
	}
	return guestLosesNetwork.On("the container "+container,
		"it loses the network "+network+", and the ports that it publishes there",
		"Move the container to another node or network first.")
}

var networkInUse = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "A network is deleted that a container of `docker run` or Compose has joined. A stopped container can't " +
		"start again, and a running one makes the deletion fail.",
	Unless:    "None for a `container` block.",
	Unchecked: "nodes that aren't declared or don't answer"}

// networkUsers finds the containers, other than tasks, that need a network which the plan deletes. The managers don't
// know those that are stopped.
type networkUsers struct {
	swarm   *Swarm
	network string
}

// Effects implements plan.Guard.
func (u networkUsers) Effects(q *plan.Inquiry, _ string) (effects []plan.Effect) {
	ask := u.swarm.local("/containers/json?all=1")
	for _, n := range u.swarm.Nodes {
		f, _ := q.AskBeyond(n.Name, ask)
		containers, _ := Read[[]listedContainer](f, ask) // a node that is down must not block the plan
		for _, c := range containers {
			if _, joined := c.NetworkSettings.Networks[u.network]; !joined || c.Labels[serviceLabel] != "" {
				continue
			}
			e := networkInUse.On("the container "+c.name()+" on "+n.Name,
				"it can't start again without the network "+u.network,
				"Keep the network, or first disconnect the container with docker network disconnect.")
			if c.State == "running" {
				e.Detail += ", and the deletion fails while it runs"
			}
			// The same plan may change or remove a container block. Otherwise, Docker refuses the deletion.
			if unit, _ := (steps.Service{Name: c.name()}).In(f); unit.Loaded {
				e = e.Waived()
			}
			effects = append(effects, e)
		}
	}
	return effects
}

// askAttachments lists the hidden tasks with which managers reserve the addresses of attached containers.
func (s *Swarm) askAttachments() steps.Ask {
	return s.local("/tasks" + filter("runtime", "attachment"))
}

// reservedAddresses returns census.Node.Attachments.
func (s *Swarm) reservedAddresses(f plan.Facts, nodeID string) map[string][]string {
	type attachmentTask struct {
		NodeID              string
		Spec                struct{ NetworkAttachmentSpec struct{ ContainerID string } }
		NetworksAttachments []struct{ Addresses []string }
	}
	list, err := Shared[[]attachmentTask](f, s.askAttachments())
	if err != nil {
		return nil
	}
	reserved := map[string][]string{}
	for _, r := range list {
		for _, network := range r.NetworksAttachments {
			if id := r.Spec.NetworkAttachmentSpec.ContainerID; r.NodeID == nodeID {
				reserved[id] = append(reserved[id], network.Addresses...)
			}
		}
	}
	return reserved
}

var addressReused = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "A container on a worker has joined an overlay after the backup, so the restored manager may give its " +
		"address to a task."}

// newerAttachments finds the containers on workers whose addresses a backup doesn't reserve. They keep running, and the
// restored manager hands out their addresses again. It asks the workers, so it needs no quorum.
func (c comparison) newerAttachments() (effects []plan.Effect) {
	for _, n := range c.Swarm.Nodes {
		f, _ := c.q.AskBeyond(n.Name, c.Swarm.local("/info"))
		own, _ := c.Swarm.engine(n.Name, f)
		reserved := c.then.NodeStates[own.Swarm.NodeID].Attachments
		if n.Name == c.lane || reserved == nil {
			continue
		}
		for _, guest := range c.Swarm.attachedOn(c.q, n.Name) {
			if network := guest.unreserved(reserved[guest.id]); network != "" {
				effects = append(effects, addressReused.On("the container "+guest.name+" on "+n.Name,
					"it joined the network "+network+" after the backup, so the swarm may give its address "+
						guest.addresses[network]+" to a task",
					"Stop the container first, and start it after the restore."))
			}
		}
	}
	return effects
}

// unreserved returns a network on which the container has none of these addresses (in CIDR notation); "" for none.
func (c attached) unreserved(reserved []string) string {
	for _, network := range c.networks() {
		same := func(cidr string) bool { return strings.HasPrefix(cidr, c.addresses[network]+"/") }
		if c.addresses[network] != "" && !slices.ContainsFunc(reserved, same) {
			return network
		}
	}
	return ""
}
