package swarm

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

const (
	modelToken = "SWMTKN-1-the-token"
	modelKey   = "SWMKEY-1-the-key"
)

// model is a swarm in memory, on the hosts of package conformance. It refuses what Docker refuses,
// and notes in broken what Docker would allow although it does harm.
type model struct {
	mu       sync.Mutex
	hosts    conformance.Hosts
	engines  map[string]*modelEngine
	nodes    []*modelNode
	services []*modelService
	objects  map[string][]map[string]any // by path
	cluster  map[string]any
	index    uint64
	// machines has the hosts of lanes with other names.
	machines map[string]string

	log    []string
	broken []string
	killAt int // the run dies when the log has this length; 0 for never
	reads  int
	locks  sync.Map

	engineLabels fields // that all nodes report
}

type modelEngine struct {
	id           string // of its node, "" outside a swarm
	locked, dead bool
	// leftovers: its disk has the state of a swarm that it has left.
	leftovers  bool
	otherSwarm string // the id of the swarm that it reports instead
}

type modelNode struct {
	id, host string
	spec     nodeSpec
	version  uint64
}

type modelService struct {
	name, owner, order string
	constraints        []string
	secrets            []string // ids
	tasks              []string // ids of nodes; "" for a task without one
	mounts             []mount
	forced             uint64
	lacksPlugin        bool // no node takes a new task, for a reason that the API doesn't show
}

func (x *modelService) admits(n *modelNode) bool {
	met := []string{"node.hostname==" + n.host}
	for name, value := range n.spec.Labels {
		met = append(met, "node.labels."+name+"=="+value)
	}
	return !slices.ContainsFunc(x.constraints, func(c string) bool { return !slices.Contains(met, c) })
}

func address(host string) string { return fmt.Sprintf("10.0.%d.%s", host[0], host[1:]) }

func (m *model) runs(host string) bool {
	return !m.engines[host].dead && m.hosts[host].Services["docker"].Active == "active"
}

func (m *model) up(n *modelNode) bool {
	return m.runs(n.host) && m.engines[n.host].id == n.id && !m.engines[n.host].locked
}

func (m *model) node(id string) *modelNode {
	if i := slices.IndexFunc(m.nodes, func(n *modelNode) bool { return n.id == id }); i >= 0 {
		return m.nodes[i]
	}
	return nil
}

// managers returns the managers that have a vote, and those that are up. The first of these leads.
func (m *model) managers() (voters, up []*modelNode) {
	for _, n := range m.nodes {
		if n.spec.Role == roleManager {
			if voters = append(voters, n); m.up(n) {
				up = append(up, n)
			}
		}
	}
	return voters, up
}

func (m *model) quorum() bool {
	voters, up := m.managers()
	return 2*len(up) > len(voters)
}

func (m *model) autolock() bool {
	spec, _ := m.cluster["Spec"].(map[string]any)
	config, _ := spec["EncryptionConfig"].(map[string]any)
	return config["AutoLockManagers"] == true
}

// schedule moves the tasks for which move holds, and places those that have no node.
func (m *model) schedule(x *modelService, move func(*modelNode) bool) {
	for i, id := range x.tasks {
		if n := m.node(id); n != nil && !move(n) {
			continue
		}
		x.tasks[i] = ""
		for _, n := range m.nodes {
			if m.up(n) && n.spec.Availability == active && x.admits(n) && !x.lacksPlugin &&
				(x.tasks[i] == "" || !slices.Contains(x.tasks, n.id)) {
				x.tasks[i] = n.id
			}
		}
	}
}

// stops notes that the tasks of a node end.
func (m *model) stops(n *modelNode) {
	for _, x := range m.services {
		if slices.Contains(x.tasks, n.id) &&
			!slices.ContainsFunc(x.tasks, func(id string) bool { return id != n.id && id != "" }) {
			m.broken = append(m.broken, x.name+" had no task")
		}
	}
}

// restarts is called before the engine of a host stops.
func (m *model) restarts(host string) {
	n := m.node(m.engines[host].id)
	if n == nil {
		return
	}
	voters, up := m.managers()
	if m.up(n) && n.spec.Availability != drained {
		m.broken = append(m.broken, host+" restarted without a drain")
	}
	if slices.Contains(up, n) && len(voters) > 2 && 2*(len(up)-1) <= len(voters) {
		m.broken = append(m.broken, "the restart of "+host+" cost the quorum")
	}
	m.engines[host].locked = n.spec.Role == roleManager && m.autolock()
}

type fields = map[string]any

func (m *model) info(host string) fields {
	e, swarm := m.engines[host], fields{"LocalNodeState": inactive}
	n := m.node(e.id)
	switch {
	case e.locked:
		swarm["LocalNodeState"] = locked
	case e.id != "":
		var remote []fields
		voters, _ := m.managers()
		for _, n := range voters {
			remote = append(remote, fields{"Addr": address(n.host) + ":2377"})
		}
		manager := n != nil && n.spec.Role == roleManager
		swarm = fields{"LocalNodeState": active, "NodeID": e.id, "NodeAddr": address(host), "ControlAvailable": manager}
		if e.id != "foreign" {
			swarm["RemoteManagers"] = remote
		}
		if manager && m.quorum() {
			swarm["Cluster"] = m.cluster
		}
		if e.otherSwarm != "" {
			swarm["Cluster"] = fields{"ID": e.otherSwarm}
		}
	}
	return fields{"Swarm": swarm}
}

func (m *model) get(u *url.URL) any {
	list := []fields{}
	_, up := m.managers()
	switch u.Path {
	case "/swarm":
		return fields{"Spec": m.cluster["Spec"], "JoinTokens": fields{"Worker": modelToken}}
	case "/swarm/unlockkey":
		return fields{"UnlockKey": modelKey}
	case "/nodes":
		for _, n := range m.nodes {
			state := map[bool][2]string{true: {"ready", "reachable"}, false: {"down", "unreachable"}}[m.up(n)]
			x := fields{"ID": n.id, "Spec": n.spec, "Version": version{n.version},
				"Description": fields{"Hostname": n.host, "Engine": fields{"Labels": m.engineLabels}},
				"Status":      fields{"State": state[0], "Addr": address(n.host)}}
			if n.spec.Role == roleManager {
				x["ManagerStatus"] = fields{"Leader": n == up[0], "Reachability": state[1],
					"Addr": address(n.host) + ":2377"}
			}
			list = append(list, x)
		}
	case "/services":
		for _, x := range m.services {
			var secrets []fields
			for _, id := range x.secrets {
				secrets = append(secrets, fields{"SecretID": id})
			}
			list = append(list, fields{"ID": x.name, "Spec": fields{"Name": x.name,
				"Labels":       fields{OwnerLabel: x.owner},
				"Mode":         fields{"Replicated": fields{"Replicas": len(x.tasks)}},
				"UpdateConfig": fields{"Order": x.order},
				"TaskTemplate": fields{"ForceUpdate": x.forced, "Placement": fields{"Constraints": x.constraints},
					"ContainerSpec": fields{"Secrets": secrets, "Mounts": x.mounts}}}})
		}
	case "/tasks":
		var filters struct{ Node []string }
		_ = json.Unmarshal([]byte(u.Query().Get("filters")), &filters)
		for _, x := range m.services {
			for _, id := range x.tasks {
				status := fields{"State": "running"}
				if id == "" {
					status = fields{"State": "pending", "Err": "no suitable node"}
				}
				if filters.Node == nil || filters.Node[0] == id {
					list = append(list, fields{"ServiceID": x.name, "NodeID": id, "DesiredState": "running",
						"Status": status,
						"Spec":   fields{"ForceUpdate": x.forced}})
				}
			}
		}
	default:
		if one := m.objects[u.Path]; one != nil && path.Dir(u.Path) == "/volumes" {
			return one[0]
		}
		list = append(list, m.objects[u.Path]...)
	}
	return list
}

func (m *model) id() string {
	m.index++
	return fmt.Sprint("id", m.index)
}

// toEngine carries out a request that any engine takes. It returns what it did, or a refusal.
func (m *model) toEngine(host string, u *url.URL, body fields) (did, refusal string) {
	e := m.engines[host]
	n := m.node(e.id)
	add := func(role string) {
		e.id = m.id()
		m.nodes = append(m.nodes, &modelNode{id: e.id, host: host,
			spec: nodeSpec{Role: role, Availability: body["Availability"].(string)}})
	}
	voters, _ := m.managers()
	switch {
	case u.Path == "/swarm/unlock" && body["UnlockKey"] == modelKey:
		e.locked = false
		return "unlock " + host, ""
	case u.Path == "/swarm/leave":
		if slices.Contains(voters, n) && len(voters) > 1 {
			m.broken = append(m.broken, host+" left with its vote")
		}
		if e.id, e.locked = "", false; len(voters) == 1 && voters[0] == n {
			m.nodes, m.services = nil, nil
		}
		return "leave " + host, ""
	case body["ForceNewCluster"] == true:
		for _, other := range voters {
			other.spec.Role = roleWorker
		}
		n.spec.Role = roleManager
		return "force " + host, ""
	case e.id != "":
	case u.Path == "/swarm/init":
		if len(m.nodes) > 0 {
			m.broken = append(m.broken, host+" created a second swarm")
		}
		add(roleManager)
		m.cluster = fields{"ID": "c", "Spec": body["Spec"],
			"DefaultAddrPool": body["DefaultAddrPool"], "SubnetSize": body["SubnetSize"]}
		return "init " + host, ""
	case u.Path == "/swarm/join" && body["JoinToken"] == modelToken && m.quorum():
		add(roleWorker)
		return "join " + host, ""
	}
	return "", "invalid request"
}

// toManager carries out a request that only a manager with a quorum takes.
func (m *model) toManager(q steps.Ask, u *url.URL, body fields) (did, refusal string) {
	parts := append(strings.Split(u.Path, "/"), "")
	kind, id := parts[1], parts[2]
	n := m.node(id)
	switch {
	case kind == "swarm":
		m.cluster["Spec"] = body
		return "update swarm", ""
	case kind == "services":
		x := m.services[slices.IndexFunc(m.services, func(x *modelService) bool { return x.name == id })]
		x.forced = uint64(body["TaskTemplate"].(fields)["ForceUpdate"].(float64))
		m.schedule(x, func(n *modelNode) bool { return n.spec.Availability != active })
		return "redeploy " + id, ""
	case kind != "nodes" && id == "create":
		x := fields{"ID": m.id(), "Spec": maps.Clone(body)}
		if kind == "secrets" {
			delete(x["Spec"].(fields), "Data")
		}
		m.objects["/"+kind] = append(m.objects["/"+kind], x)
		return fmt.Sprint("create ", body["Name"]), ""
	case kind != "nodes":
		i := slices.IndexFunc(m.objects["/"+kind], func(x fields) bool { return x["ID"] == id })
		if i < 0 ||
			slices.ContainsFunc(m.services, func(x *modelService) bool { return slices.Contains(x.secrets, id) }) {
			return "", "not found, or in use"
		}
		name := m.objects["/"+kind][i]["Spec"].(fields)["Name"]
		m.objects["/"+kind] = slices.Delete(m.objects["/"+kind], i, i+1)
		return fmt.Sprint("delete ", name), ""
	case n == nil || q.Method == "DELETE" && n.spec.Role == roleManager:
		return "", "no such worker"
	case q.Method == "DELETE":
		m.nodes = slices.DeleteFunc(m.nodes, func(x *modelNode) bool { return x == n })
		return "remove " + n.host, ""
	case u.Query().Get("version") != fmt.Sprint(n.version):
		return "", "update out of sequence"
	}
	old := n.spec
	n.spec, n.version = nodeSpec{}, n.version+1
	if _ = json.Unmarshal([]byte(q.Body), &n.spec); !m.quorum() {
		n.spec = old
		return "", "this would result in a loss of quorum"
	}
	switch {
	case n.spec.Role != old.Role:
		return map[string]string{roleManager: "promote ", roleWorker: "demote "}[n.spec.Role] + n.host, ""
	case n.spec.Availability == old.Availability:
		for _, x := range m.services {
			m.schedule(x, func(n *modelNode) bool { return !x.admits(n) })
		}
		return "label " + n.host, ""
	case n.spec.Availability == drained:
		m.stops(n)
	}
	for _, x := range m.services {
		m.schedule(x, func(n *modelNode) bool { return n.spec.Availability == drained })
	}
	return n.spec.Availability + " " + n.host, ""
}

// ask answers a request from the first server that takes it.
func (m *model) ask(from string, q steps.Ask) steps.HTTPFact {
	u, _ := url.Parse(q.Path)
	var body fields
	_ = json.Unmarshal([]byte(q.Body), &body)
	for _, server := range q.API.Servers {
		host := strings.Replace(m.machine(server.Socket.Host), steps.OwnHost, from, 1)
		n := m.node(m.engines[host].id)
		var answer any
		var did, refusal string
		switch {
		case !m.runs(host):
			continue
		case u.Path == "/info":
			info := m.info(host)
			info["ContainersRunning"] = len(m.objects["/containers/json"])
			answer = info
		case slices.Contains([]string{"/swarm/init", "/swarm/join", "/swarm/leave", "/swarm/unlock"}, u.Path):
			did, refusal = m.toEngine(host, u, body)
		case n == nil || n.spec.Role != roleManager || !m.up(n):
			continue
		case !m.quorum():
			refusal = "The swarm does not have a leader"
		case q.Method == "":
			answer = m.get(u)
		default:
			did, refusal = m.toManager(q, u, body)
		}
		if refusal != "" {
			return steps.HTTPFact{Status: 500, Body: fmt.Appendf(nil, `{"message":%q}`, refusal)}
		}
		if did != "" {
			m.log = append(m.log, did)
		}
		text, _ := json.Marshal(answer)
		return steps.HTTPFact{Status: 200, Body: text}
	}
	return steps.HTTPFact{Error: "no engine answers"}
}

func (m *model) machine(lane string) string { return cmp.Or(m.machines[lane], lane) }

func (m *model) Open(ctx context.Context, name string) (plan.Lane, error) {
	if name = m.machine(name); m.engines[name].dead {
		return nil, &plan.UnreachableError{Lane: name, Reason: "It is dead."}
	}
	l, err := m.hosts.Open(ctx, name)
	return modelLane{l, m, name}, err
}

func (m *model) Join(string, plan.MemberRef) {}
