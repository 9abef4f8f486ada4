package mesos

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/scheduler"
	"github.com/clusterform/clusterform/steps"
)

// Canary is what it takes to run tasks on the agents of a cluster: see package
// scheduler.
type Canary struct {
	Masters steps.API
	// Principal and Secret are the operator's credential, with which the framework registers; ""
	// where there is none.
	Principal string
	Secret    secret.Text
	Agents    []CanaryAgent // as declared
	// hosts are those on which addresses of the cluster (ip:port) are served.
	hosts map[string]string
	first string // host of the first master
}

// CanaryAgent is one declared agent.
type CanaryAgent struct {
	Host    string
	URL     string
	address string // ip:port, as in the process id by which masters know it
	role    string // whose frameworks are offered what it has
}

// newCanary describes a cluster for tasks that are run on it.
func newCanary(c *cluster.Cluster) *Canary {
	out := &Canary{Masters: c.API(), hosts: map[string]string{}, first: c.Masters.Nodes[0].Host.Name}
	out.Principal, out.Secret = c.Operator()
	address := func(n cluster.Node) string { return net.JoinHostPort(n.IP, strconv.Itoa(n.Port)) }
	for _, g := range c.Groups {
		for _, n := range g.Nodes {
			out.Agents = append(out.Agents, CanaryAgent{Host: n.Host.Name, URL: c.URL(n), address: net.JoinHostPort(n.Reached(g.Flags)), role: g.OfferedTo()})
			out.hosts[address(n)] = n.Host.Name
		}
	}
	for _, n := range c.Masters.Nodes {
		out.hosts[address(n)] = n.Host.Name
	}
	return out
}

// Host is the host on which an address of the cluster (ip:port) is served; other
// addresses are asked for through the first master's.
func (k *Canary) Host(address string) string {
	return cmp.Or(k.hosts[address], k.first)
}

// On reports whether the cluster has agents on one of the hosts, or at all when
// none is named.
func (k *Canary) On(hosts []string) bool {
	return slices.ContainsFunc(k.Agents, func(a CanaryAgent) bool { return len(hosts) == 0 || slices.Contains(hosts, a.Host) })
}

// Through are the hosts of the masters' servers, in their order.
func (k *Canary) Through() []string {
	var out []string
	for _, s := range k.Masters.Servers {
		_, at, _ := strings.Cut(s.URL, "://")
		out = append(out, k.Host(at))
	}
	return out
}

// Marker is the file on the first master's host that keeps the id of a framework
// while it is registered, so that a run that was killed is cleaned up after.
func (k *Canary) Marker(configuration string) (host string, f steps.File) {
	return k.first, steps.File{Path: "/var/lib/clusterform/" + configuration + "/canary", Content: 512}
}

// Registered asks the leader for the agents that it knows.
func (k *Canary) Registered() steps.Ask {
	return steps.Ask{API: k.Masters, Path: "/slaves", Timeout: 5 * time.Second}
}

// Find returns the declared agents with their current ids. missing tells, by host, what is wrong
// with the others.
func (k *Canary) Find(f plan.Facts) (found []scheduler.Agent, missing map[string]string, err error) {
	var answer message.Agents
	if why, _ := operator.Read(f, k.Registered(), &answer); why != "" {
		return nil, nil, errors.New(why)
	}
	missing = map[string]string{}
	for _, a := range k.Agents {
		missing[a.Host] = "it isn't registered with the leading master"
		for _, s := range answer.Slaves {
			if s.Address() != a.address {
				continue
			}
			if !s.Active {
				missing[a.Host] = "it is registered but inactive: its connection is lost, or it is deactivated or drained"
				continue
			}
			found = append(found, scheduler.Agent{ID: s.ID, Name: a.Host, URL: a.URL})
			delete(missing, a.Host)
			break
		}
	}
	return found, missing, nil
}

// ByRole groups agents by the role to which they offer their resources.
func (k *Canary) ByRole(agents []scheduler.Agent) map[string][]scheduler.Agent {
	out := map[string][]scheduler.Agent{}
	for _, a := range agents {
		at := slices.IndexFunc(k.Agents, func(c CanaryAgent) bool { return c.Host == a.Name })
		out[k.Agents[at].role] = append(out[k.Agents[at].role], a)
	}
	return out
}

// run runs tasks on one agent, through connections from a host. If the run is killed meanwhile, the masters remove
// its framework after a minute.
func (k *Canary) run(ctx context.Context, dial steps.Dial, say func(string), a CanaryAgent, limits scheduler.Limits,
	tasks ...scheduler.Task) ([]scheduler.Result, error) {
	transport, err := scheduler.Transport(dial, k.Masters.TLS)
	if err != nil {
		return nil, err
	}
	defer transport.CloseIdleConnections()
	spec := k.spec(transport, say, a.role)
	spec.Task, spec.More, spec.Limits = tasks[0], tasks[1:], limits
	spec.Agents = []scheduler.Agent{{Address: a.address, Name: a.Host, URL: a.URL}}
	return scheduler.Run(ctx, spec)
}

// spec returns a framework of the operator, without tasks.
func (k *Canary) spec(via http.RoundTripper, say func(string), role string) scheduler.Spec {
	return scheduler.Spec{API: k.Masters, Principal: k.Principal, Secret: k.Secret, HTTP: via, Roles: []string{role},
		Checkpoint: true, User: "root", AgentAuthorization: k.Masters.Authorization,
		Progress: func(w scheduler.Waiting) { say(strings.TrimSuffix(w.What+": "+w.Last, ": ")) }}
}
