package mesos

import (
	"crypto/rand"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// replicas is the node below the masters' path in which the replicas of their log find each other.
const replicas = "log_replicas"

func (c *deployment) newAccess() *daemon.Access {
	a := daemon.NewAccess(c.in, c.block.Open, c.Key != nil, c.Masters.Service, c.masterHosts())
	a.Probes = func() []daemon.Probe {
		return providers.Map(slices.Concat(c.Masters.Nodes, c.Agents()), func(n cluster.Node) daemon.Probe {
			q := c.Metrics(n)
			q.URL = strings.TrimSuffix(q.URL, operator.MetricsPath) + "/flags"
			return daemon.ReadProbe(q)
		})
	}
	return a
}

// MasterSeal exists on the host of a master that a secret has closed.
var MasterSeal = steps.File{Path: sealPath(release.Master)}

func sealPath(of release.Component) string { return "/etc/mesos/" + string(of) + ".seal" }

// seal adds the seal of a daemon, after those of its kind are ready.
func (c *deployment) seal(ro role) {
	if c.Key == nil {
		return
	}
	s := daemon.Seal{Path: sealPath(ro.Of), Key: c.Key, Ports: []int{ro.node.Port},
		Title: "the masters of " + string(c.in.Addr), Hosts: c.masterHosts(),
		Known: daemon.DeclaredAddresses(c.in.World)}
	if ro.Of == release.Agent {
		s.Title, s.Hosts = "the agents of "+string(c.in.Addr), c.agentHosts()
	}
	ro.d.Seal(s, ro.ready)
}

// ownPath makes a master take its path in ZooKeeper before it starts. While others run with a former login, they share
// it, until all are ready.
func (c *deployment) ownPath(ro role, svc *plan.Resource) {
	tenant := c.Election.Tenant
	if tenant == nil {
		return
	}
	login, key := c.Masters.File(cluster.ZooKeeperLogin), ro.keyOfFile(cluster.ZooKeeperLogin)
	has := func(f plan.Facts) bool { return login.Diff(plan.Input{Facts: f}).Action == plan.None }
	svc.Weigh = func(change *plan.Change, in plan.Input) {
		if !daemon.Starts(change.Ops) || in.Rollback || !has(in.Facts) && !slices.Contains(in.Changed, key) {
			return // a restore starts it with the files that it has
		}
		shared := slices.ContainsFunc(c.masterHosts(), func(host string) bool {
			unit, read := steps.Service{Name: c.Masters.Service}.In(in.Lanes[host])
			return !read || unit.Running() && !has(in.Lanes[host])
		})
		change.Ops = slices.Insert(change.Ops, 0, tenant.Own(shared, replicas))
	}
	mark := linux.File{Path: "/etc/mesos/zk.seal", Content: []byte(plan.Hash([]byte(tenant.Login()))[:12] + "\n")}
	r := ro.d.Add("zk_acl", mark, ro.ready)
	r.Group, r.Words.Verb, r.Words.Generated = "", "close the path in ZooKeeper", true
	r.Weigh = func(change *plan.Change, in plan.Input) {
		if change.IsChange() && !in.Rollback {
			change.Ops = slices.Insert(change.Ops, 0, tenant.Own(false, replicas))
		}
	}
}

// tokenKey is the key with which an agent signs the tokens of its executors. It is made once: no other host needs
// it, and running executors wouldn't survive another one.
type tokenKey struct{ Path string }

func (k tokenKey) file() steps.File      { return steps.File{Path: k.Path} }
func (k tokenKey) Queries() []plan.Query { return []plan.Query{k.file()} }
func (k tokenKey) Claim() plan.Claim     { return plan.Claim{Kind: "file", ID: k.Path} }

func (k tokenKey) Diff(in plan.Input) plan.Change {
	switch have, read := k.file().In(in.Facts); {
	case !read:
		return plan.Change{Action: plan.Unknown}
	case have.Kind != steps.Absent:
		return plan.NoChange()
	}
	return plan.Change{Action: plan.Create, Deltas: []plan.Delta{{Field: "content", Secrecy: plan.Secret,
		Action: plan.Create}},
		Ops: []plan.Operation{makeKey(k)}}
}

// makeKey is a steps.Expander, so that no plan holds the key.
type makeKey tokenKey

func (makeKey) Traits() plan.Traits  { return plan.Traits{} }
func (o makeKey) Describe() string   { return "make the key " + o.Path }
func (o makeKey) Replaces() []string { return []string{o.Path} }

func (o makeKey) Expand() ([]plan.Operation, error) {
	key := secret.New(rand.Text() + rand.Text())
	return []plan.Operation{steps.WriteFile{Path: o.Path, Secret: key, Mode: 0o600}}, nil
}

// prepareTasks adds what an agent of a closed cluster needs for its tasks.
func (c *deployment) prepareTasks(ro *role) {
	if name := c.TaskUser(); name != "" {
		user := ro.d.Add("task_user", linux.User{Name: name, System: true, Shell: "/usr/sbin/nologin"})
		user.Preinstall, user.Words.Generated = true, true
		ro.before = append(ro.before, user.Key())
	}
	if path := c.OwnTokenKey(); path != "" {
		ro.d.Settings("token_key", tokenKey{path}).Words.Generated = true
	}
}

// keysFirst is the pass in which running agents get their tokenKey.
var keysFirst = switched{
	title: "executors get tokens",
	why:   "Agents that require tokens reject executors which were started without one. This pass issues them first.",
	needed: func(c *deployment, o observed) bool {
		return c.OwnTokenKey() != "" && slices.ContainsFunc(o.agents, func(s seen) bool {
			return !s.has("jwt_secret_key") && !s.has("executor_secret_key")
		})
	},
	first:  func(_ *deployment, b *cluster.Block, _ observed) *cluster.Block { return b.WithoutTokens() },
	follow: func(*deployment, observed) string { return "" },
}
