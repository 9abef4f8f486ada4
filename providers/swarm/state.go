package swarm

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// The states of an engine: LocalNodeState in moby's api/swagger.yaml, and stopped for one that has
// the state of a swarm on its disk and doesn't answer.
const (
	inactive = "inactive"
	active   = "active"
	locked   = "locked"
	stopped  = "stopped"
)

// The roles and availabilities of a node, other than active.
const (
	roleManager = "manager"
	roleWorker  = "worker"
	paused      = "pause"
	drained     = "drain"
)

const (
	managerPort = "2377"
	gossipPort  = "7946"
	// hostLabel has the name of a node's host, to find the node when the host can't tell its id.
	hostLabel = "clusterform.host"
)

// info is what an engine says of itself. It contains no token.
type info struct {
	ServerVersion      string
	LiveRestoreEnabled bool
	ContainersRunning  int
	Swarm              struct {
		NodeID, NodeAddr, LocalNodeState, Error string
		ControlAvailable                        bool // it is a manager
		RemoteManagers                          []struct{ Addr string }
		Cluster                                 cluster // on managers with a quorum
	}
}

type cluster struct {
	ID              string
	DefaultAddrPool []string
	SubnetSize      int
	Spec            struct {
		Labels           map[string]string
		EncryptionConfig struct{ AutoLockManagers bool }
	}
}

type version struct{ Index uint64 }

// node is what the managers know of a node.
type node struct {
	ID            string
	Version       version
	Spec          nodeSpec
	Description   Description
	Status        struct{ State, Addr string }
	ManagerStatus *struct { // nil unless it has a vote
		Leader             bool
		Reachability, Addr string
	}

	// Only changes.madeTo sets these. arrives: it joins, or its engine comes back. leaves: it is no longer declared.
	arrives, leaves bool
}

type nodeSpec struct {
	Name               string `json:",omitempty"`
	Labels             map[string]string
	Role, Availability string
}

func (n node) ready() bool     { return n.Status.State == "ready" }
func (n node) active() bool    { return n.Spec.Availability == active }
func (n node) unpaused() bool  { return n.Spec.Availability != paused }
func (n node) votes() bool     { return n.ManagerStatus != nil }
func (n node) reachable() bool { return n.votes() && n.ManagerStatus.Reachability == "reachable" }
func (n node) leads() bool     { return n.votes() && n.ManagerStatus.Leader }
func (n node) name() string    { return cmp.Or(n.Spec.Labels[hostLabel], n.Description.Hostname, n.ID) }

func (n node) address() string {
	if n.votes() {
		host, _, _ := net.SplitHostPort(n.ManagerStatus.Addr)
		return host
	}
	return n.Status.Addr
}

// nodes are all nodes of a swarm.
type nodes []node

func (ns nodes) find(match func(node) bool) (node, bool) {
	if i := slices.IndexFunc(ns, match); i >= 0 {
		return ns[i], true
	}
	return node{}, false
}

func (ns nodes) where(match func(node) bool) nodes {
	return slices.DeleteFunc(slices.Clone(ns), func(n node) bool { return !match(n) })
}

// inService returns the nodes that keep their tasks.
func (ns nodes) inService() nodes {
	return ns.where(func(n node) bool {
		return (n.ready() || n.arrives) && !n.leaves && n.Spec.Availability != drained
	})
}

func (ns nodes) without(id string) nodes { return ns.where(func(n node) bool { return n.ID != id }) }

// applied returns a node with the declared settings. The zero node is one that has yet to join.
func (n Node) applied(x node) node {
	if x.ID == "" {
		x.Description.Hostname = n.Name
		x.Status.Addr = n.Address
	}
	labels := map[string]string{hostLabel: n.Name}
	maps.Copy(labels, x.Spec.Labels)
	maps.Copy(labels, n.Labels)
	x.Spec = nodeSpec{Labels: labels, Role: roleWorker, Availability: n.availability()}
	if n.Manager {
		x.Spec.Role = roleManager
	}
	return x
}

// withRole returns the node after a promotion or a demotion.
func (n node) withRole(role string) node {
	n.Spec.Role = role
	return n
}

// of returns the node of a host: the one with the id that its engine tells, or else one that the
// host was before.
func (ns nodes) of(n Node, own info) (node, bool) {
	if id := own.Swarm.NodeID; id != "" {
		return ns.find(func(x node) bool { return x.ID == id })
	}
	return ns.find(n.was)
}

// was reports whether a node is, or once was, that of this host.
func (n Node) was(x node) bool {
	return n.Address != "" && x.address() == n.Address || x.Spec.Labels[hostLabel] == n.Name && !x.ready()
}

// votes counts the managers that have a vote, and those of them that are reachable.
func (ns nodes) votes() (voters, reachable int) {
	for _, n := range ns {
		if n.votes() {
			voters++
		}
		if n.reachable() {
			reachable++
		}
	}
	return voters, reachable
}

// local returns a query to the engine of the host that asks. Its key tells swarms apart.
func (s *Swarm) local(path string) steps.Ask { return Get(s.localAPI(), path) }

func (s *Swarm) localAPI() steps.API {
	server := steps.Server{URL: "http://engine-" + plan.Hash([]byte(s.Name))[:8], Socket: s.socket}
	server.Socket.Host = steps.OwnHost
	return steps.API{Servers: []steps.Server{server}}
}

const inStateDir = `root=$(sed -n 's/.*"data-root" *: *"\([^"]*\)".*/\1/p' /etc/docker/daemon.json)
cd "${root:-/var/lib/docker}/swarm" && `

var (
	// joined succeeds on a host that has the state of a swarm on its disk.
	joined = steps.Output{Script: inStateDir + "[ -e docker-state.json ]"}
	// encrypted succeeds on a manager with autolock, which can't tell that without a quorum.
	encrypted = steps.Output{Script: inStateDir + "grep -q ENCRYPTED certificates/swarm-node.key"}
)

// ask returns what a plan reads of a host.
func (s *Swarm) ask(manager bool) []plan.Query {
	qs := []plan.Query{joined, certificate, s.local("/info")}
	if manager {
		qs = append(qs, s.local("/nodes"))
	}
	return qs
}

// engine returns what the engine of a host says. If it doesn't answer, the disk tells its state.
func (s *Swarm) engine(host string, f plan.Facts) (info, error) {
	own, err := Shared[info](f, s.local("/info"))
	if err != nil {
		own.Swarm.LocalNodeState = inactive
		if state, asked := joined.In(f); asked && (state.Status == 0 || state.Late) {
			own.Swarm.LocalNodeState = stopped
		}
	}
	return own, err
}

func (i info) state() string { return i.Swarm.LocalNodeState }

// view is the swarm as the facts of all hosts show it.
type view struct {
	// nodes and cluster are from a manager that has a quorum. Without one, nodes is nil.
	nodes   nodes
	cluster cluster
	// api has the hosts that are managers now, followed by those that are declared to be.
	api steps.API
	// members are the hosts with the state of a swarm. Of these, running are managers that run,
	// and waiting are declared managers that are stopped or locked.
	members, running, waiting []string
}

// view looks at all lanes, because a host that leaves may be the only manager.
func (s *Swarm) view(lanes map[string]plan.Facts) view {
	var v view
	var serving []string
	info := s.local("/info").Key()
	hosts := slices.DeleteFunc(slices.Sorted(maps.Keys(lanes)), s.declaresManager)
	for _, host := range slices.Concat(s.Managers, hosts) {
		if _, asked := lanes[host][info]; !asked {
			continue
		}
		own, _ := s.engine(host, lanes[host])
		if own.state() == inactive {
			continue
		}
		// A host that is no longer declared may be in another swarm by now.
		if !s.declaresManager(host) && plan.OtherCluster(own.Swarm.Cluster.ID, v.cluster.ID) {
			continue
		}
		v.members = append(v.members, host)
		if s.declaresManager(host) && (own.state() == stopped || own.state() == locked) {
			v.waiting = append(v.waiting, host)
		}
		if own.Swarm.ControlAvailable {
			v.running = append(v.running, host)
		}
		// A host may manage a swarm of its own by mistake: the largest one counts.
		list, _ := Shared[nodes](lanes[host], s.local("/nodes"))
		if len(list) > len(v.nodes) {
			v.nodes, v.cluster = list, own.Swarm.Cluster
		}
		if len(list) > 0 {
			serving = append(serving, host)
		}
	}
	others := slices.DeleteFunc(slices.Clone(s.Managers), func(h string) bool { return slices.Contains(serving, h) })
	v.api = s.Engines(append(serving, others...)...)
	return v
}

// plannedView is the view for a diff that may have nothing to do. It is cheaper where a declared
// manager has a quorum, and has only nodes and cluster then.
func (s *Swarm) plannedView(lanes map[string]plan.Facts) view {
	managers := map[string]plan.Facts{}
	for _, host := range s.Managers {
		managers[host] = lanes[host]
	}
	if v := s.view(managers); v.nodes != nil {
		return v
	}
	return s.view(lanes)
}

// Exists reports whether a host is in the swarm already, even if no declared manager answers.
func (s *Swarm) Exists(lanes map[string]plan.Facts) bool { return len(s.view(lanes).members) > 0 }

func (s *Swarm) declaresManager(host string) bool { return slices.Contains(s.Managers, host) }

// lost reports whether the swarm exists without a quorum, and the plan has no way to restore one.
func (s *Swarm) lost(v view) bool {
	return v.nodes == nil && len(v.members) > 0 && len(v.waiting) == 0 && !s.recovers(v)
}

// recovers reports whether the plan forces a new cluster.
func (s *Swarm) recovers(v view) bool {
	return s.rules.force && v.nodes == nil && slices.Contains(v.running, s.Managers[0])
}

// wayBack says what to do about a lost quorum.
func wayBack(v view) string {
	if len(v.running)+len(v.waiting) == 0 {
		return "Bring a manager back, or restore /var/lib/docker/swarm on one from a backup (clusterform restore). " +
			"To start a new swarm without any of the services and secrets, run docker swarm leave --force on " +
			strings.Join(v.members, ", ") + "."
	}
	return "Bring the other managers back. If they are gone permanently, the only way back is to list one " +
		"surviving manager in managers and to set force_new_cluster = true. That is irreversible: changes that " +
		"the survivor hasn't received are lost, and the other managers must never return with their old state. " +
		"It doesn't work with autolock."
}
