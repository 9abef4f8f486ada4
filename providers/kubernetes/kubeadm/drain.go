package kubeadm

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

// table is a query for some fields of objects in all namespaces. It asks one short question first, because kubectl
// tries five times to list the kinds of a server that doesn't answer.
func table(arguments string, paths ...string) steps.Output {
	return steps.Output{Timeout: time.Minute, Script: asAdmin + "get --raw /version >/dev/null || exit\n" + asAdmin +
		"get --all-namespaces " + arguments + ` -o 'jsonpath={range .items[*]}{.metadata.namespace}/{.metadata.name}|{` +
		strings.Join(paths, "}|{") + `}{"\n"}{end}'`}
}

const isReady = `.status.conditions[?(@.type=="Ready")].status`

var (
	podsTable = table("pods --field-selector=status.phase!=Succeeded,status.phase!=Failed", ".spec.nodeName",
		".metadata.ownerReferences[0].kind", ".metadata.ownerReferences[0].name",
		isReady)
	appsTable = table("deployments,statefulsets", ".kind", ".spec.replicas", ".status.availableReplicas",
		`.metadata.labels.clusterform\.owner`)
	nodesTable = table("nodes", ".spec.unschedulable", isReady, `.metadata.annotations.clusterform\.cordoned`)
)

// rows returns the answer to a table; each row begins with namespace/name.
func rows(f plan.Facts, q steps.Output) (out [][]string, why string) {
	text, why := answer(f, q)
	for line := range strings.Lines(text) {
		if row := strings.Split(strings.TrimSpace(line), "|"); len(row) > strings.Count(q.Script, "}|{") {
			out = append(out, row)
		}
	}
	return out, why
}

// workloads has the queries of a plan that disturbs nodes. They are repeated before each step: what other hosts said
// earlier may be from the middle of their own steps.
type workloads struct{}

func (workloads) Queries() []plan.Query {
	return append(queries(true), podsTable, appsTable, nodesTable)
}

func (workloads) Claim() plan.Claim           { return plan.Claim{} }
func (workloads) Diff(plan.Input) plan.Change { return plan.NoChange() }

const systemPrefix = "kube-system/"

// load is what a drain does to the pods of a node.
type load struct {
	pods int // without those of Kubernetes itself
	// bare are pods that nothing starts again. alone has the Deployments and StatefulSets without a ready pod on
	// another node, by kind.
	bare  []string
	alone map[string][]string
	jobs  []string // that have a pod on the node
}

// workloadOf turns the kind and the name of a ReplicaSet into those of its Deployment.
func workloadOf(kind, name string) (string, string) {
	if at := strings.LastIndexByte(name, '-'); kind == "ReplicaSet" && at > 0 {
		return "Deployment", name[:at]
	}
	return kind, name
}

func loadOf(f plan.Facts, node string) load {
	l, here, elsewhere := load{alone: map[string][]string{}}, map[string]string{}, map[string]bool{}
	pods, _ := rows(f, podsTable)
	for _, p := range pods {
		name, on, kind, owner, ready := p[0], p[1], p[2], p[3], p[4] == "True"
		kind, owner = workloadOf(kind, owner)
		owner = name[:strings.IndexByte(name, '/')+1] + owner
		switch {
		case kind == "DaemonSet" || kind == "Node":
			continue
		case on != node:
			elsewhere[owner] = elsewhere[owner] || ready
			continue
		case kind == "":
			l.bare = append(l.bare, name)
		case kind == "Job":
			l.jobs = append(l.jobs, owner)
		case ready:
			here[owner] = kind
		}
		if !strings.HasPrefix(name, systemPrefix) {
			l.pods++
		}
	}
	apps, _ := rows(f, appsTable)
	for _, a := range apps {
		if here[a[0]] == a[1] && !elsewhere[a[0]] {
			l.alone[a[1]] = append(l.alone[a[1]], a[0])
		}
	}
	return l
}

// hasRoom reports whether another node takes pods, now or after it has joined. A worker that an earlier run has left
// cordoned counts if the rollout must first return it to service.
func (m member) hasRoom(admin plan.Facts) bool {
	nodes, _ := rows(admin, nodesTable)
	return slices.ContainsFunc(m.Nodes, func(n Node) bool {
		row, listed := providers.First(nodes, func(row []string) bool { return row[0] == "/"+n.name() })
		returns := listed && row[3] != "" && m.keepsAWorker && !m.ControlPlane && !n.ControlPlane
		return n.Worker && n.Host != m.Host && (!listed || returns || row[1] != "true" && row[2] == "True")
	})
}

// canMove reports whether a drain would start all pods of the node elsewhere.
func (m member) canMove(admin state) bool {
	return admin.unhealthy() == "" && m.hasRoom(admin.facts) && loadOf(admin.facts, m.name()).bare == nil
}

// drain returns the operation that moves the pods of the node, and adds its cost to a change. It evicts them, so it
// respects their disruption budgets.
func (m member) drain(c *plan.Change, in plan.Input) plan.Operation {
	host, admin := m.admin(in.Lanes)
	l, flags := loadOf(admin.facts, m.name()), ""
	_, stays := m.Cluster.Node(m.Host)
	c.Guards = append(c.Guards, localData{node: m.Node, block: m.Cluster.Name, admin: host, declared: m.Nodes,
		moves: m.hasRoom(admin.facts), leaves: !stays})
	kills := func(n int, flag, note string) {
		c.Risk, c.Agreed, flags = plan.Risk{Level: plan.Kills, Tasks: n}, m.mayKill, flag
		c.Agree, c.Notes = "allow_kills = true in the rollout block of the cluster", append(c.Notes, note)
	}
	switch c.Risk = (plan.Risk{Level: plan.Drains, Tasks: l.pods}); {
	case l.pods == 0:
		if c.Risk.Level = plan.Restart; !m.hasRoom(admin.facts) {
			l.alone = nil
		}
	case !m.hasRoom(admin.facts):
		l.alone = nil
		kills(l.pods, "--force --disable-eviction", "no other node takes pods, so they stop")
	case len(l.bare) > 0:
		kills(len(l.bare), "--force", "nothing starts these pods again: "+diag.Listed(l.bare, 8))
	}
	if flags == "" && m.mayKill {
		flags = "--force"
	}
	if m.hasRoom(admin.facts) {
		c.Guards = append(c.Guards, obstacles{node: m.Node, admin: host, restarted: l.alone["Deployment"]})
	}
	if names := l.alone["Deployment"]; names != nil {
		c.Notes = append(c.Notes, "these Deployments run only here, so they are first restarted on other nodes: "+
			diag.Listed(names, 8))
	}
	if l.jobs != nil {
		c.Notes = append(c.Notes, "these Jobs lose a pod, and fail unless they have retries left: "+
			diag.Listed(providers.SortedSet(l.jobs), 8))
	}
	if names := l.alone["StatefulSet"]; names != nil {
		c.Notes = append(c.Notes, "these StatefulSets run only here, and may have downtime: "+diag.Listed(names, 8))
	}
	run := m.command("drain "+m.Host, "drain", "FLAGS", flags, "TIMEOUT", m.drainTimeout.String(),
		"RESTART", strings.Join(l.alone["Deployment"], " "))
	run.Timeout = max(run.Timeout, 3*m.drainTimeout)
	return m.delegate(in, run)
}

func (m member) uncordon(in plan.Input) plan.Operation {
	return m.delegate(in, m.command("uncordon "+m.Host, "uncordon"))
}

// incomplete describes the Deployments and StatefulSets that lack pods, by name.
func incomplete(f plan.Facts) (out map[string]string, why string) {
	apps, why := rows(f, appsTable)
	out = map[string]string{}
	for _, a := range apps {
		wanted, _ := strconv.Atoi(a[2]) // Kubernetes leaves out a 0
		if available, _ := strconv.Atoi(a[3]); available < wanted {
			out[a[0]] = fmt.Sprintf("the %s %s has %d of %d pods", a[1], a[0], available, wanted)
		}
	}
	return out, why
}

// recovered waits until the apps that had all their pods when the plan was made have them again. A plan that disturbs
// no node doesn't know them, and doesn't wait.
func (m member) recovered(in plan.Input) []plan.Operation {
	_, admin := m.admin(in.Lanes)
	before, why := incomplete(admin.facts)
	if why != "" {
		return nil
	}
	complete := func(f plan.Facts) (bool, string) {
		now, why := incomplete(f)
		for _, name := range slices.Sorted(maps.Keys(now)) {
			if before[name] == "" {
				return false, now[name]
			}
		}
		return why == "", why
	}
	return []plan.Operation{m.delegate(in, steps.WaitFor{What: "the apps to have all their pods", Until: complete,
		Queries: []plan.Query{appsTable}, Timeout: m.drainTimeout, Interval: time.Second})}
}

// Evacuate implements daemon.Evacuator.
func (m member) Evacuate(in plan.Input) (e daemon.Evacuation) {
	if stateOf(in.Facts).joined {
		if e.Ops = []plan.Operation{m.drain(&e.Change, in)}; e.Risk.Level < plan.Kills {
			e.Moved = m.recovered(in)
		}
	}
	return e
}

// gate returns a changed node to service, and waits until the apps have all their pods.
type gate struct{ m member }

func (gate) Queries() []plan.Query { return nil }
func (gate) Claim() plan.Claim     { return plan.Claim{} }

func (g gate) Diff(in plan.Input) plan.Change {
	if len(in.Changed) == 0 {
		return plan.NoChange()
	}
	return plan.Change{Action: plan.Wait, Why: []string{"the node has changed"},
		Ops: append([]plan.Operation{g.m.healthy(), g.m.uncordon(in)}, g.m.recovered(in)...)}
}

// users finds the apps of a cluster that ends. If the plan removes the configuration's own apps, they don't count.
type users struct{ withOwn bool }

// Find implements plan.UserFinder.
func (u users) Find(q *plan.Inquiry, lane string) ([]plan.User, string) {
	f, _ := q.Ask(lane, appsTable)
	apps, why := rows(f, appsTable)
	apps = providers.Filter(apps, func(a []string) bool {
		return !strings.HasPrefix(a[0], systemPrefix) && (u.withOwn || a[4] != q.Name)
	})
	return providers.Map(apps, func(a []string) plan.User {
		return plan.User{Name: q.Owned("the "+a[1]+" "+a[0], a[4])}
	}), why
}
