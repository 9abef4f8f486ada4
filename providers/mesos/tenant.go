package mesos

import (
	"cmp"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/mesos/acl"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/state"
)

// Tenant is a declared framework as its cluster sees it. A nil Tenant, whose cluster isn't
// declared, may do everything.
type Tenant struct {
	cluster         *cluster.Cluster
	addr, principal string
	role, user      string // of tasks that name none
	limits          state.Limits
	agents          DeclaredAgents
	// first has the first block that needs each right. Only that block reports it as missing.
	first map[acl.Need]string
}

// Tenant returns a framework of this cluster.
func (h *Handle) Tenant(addr, principal, role, user string) *Tenant {
	return &Tenant{h.cluster, addr, principal, role, user, h.limits, h.agents, map[acl.Need]string{}}
}

// Agents returns the declared agents of its cluster, and the role of the tasks that name none.
func (t *Tenant) Agents() (_ DeclaredAgents, role string) {
	if t == nil {
		return DeclaredAgents{}, ""
	}
	return t.agents, cmp.Or(t.role, "*")
}

// TaskUser returns the user of new apps and jobs that have no image and name none; "" leaves that to the framework.
func (t *Tenant) TaskUser() string {
	if t == nil || t.user != "root" {
		return ""
	}
	return t.cluster.TaskUser()
}

// TokenVariable has the token of an executor. The variables of a command replace those of its executor.
const TokenVariable = "MESOS_EXECUTOR_AUTHENTICATION_TOKEN"

// WithholdsTokens reports whether commands outside Docker and pods get an empty TokenVariable.
func (t *Tenant) WithholdsTokens() bool { return t != nil && t.cluster.WithholdsTokens() }

// Listed reports whether the access rules show the framework to clusterform.
func (t *Tenant) Listed() bool { return t.cluster.ListsFrameworks(t.user) }

// Queries are those that Limits needs.
func (t *Tenant) Queries() []plan.Query {
	if t == nil || !t.cluster.AcceptsOperator() {
		return nil
	}
	return []plan.Query{t.limits.Query()}
}

// Limits returns what the quota of a top-level role allows, by resource.
func (t *Tenant) Limits(f plan.Facts, role string) map[string]float64 {
	if t == nil {
		return nil
	}
	return t.limits.Of(f, role)
}

// Check refuses flags and access rules of the masters that lock the framework out.
func (t *Tenant) Check(at diag.Range) diag.List {
	if t == nil {
		return nil
	}
	needs := []acl.Need{t.register(t.role)}
	if !t.cluster.Rules().AllowAny(t.principal, "run_tasks") {
		needs = append(needs, t.run(t.user))
	}
	return append(t.admits(t.role, at), t.require(t.addr, needs)...)
}

// Tasks are those of an app or a job.
type Tasks struct {
	Of         string // address of their block
	At         diag.Range
	Role       string   // "" for that of the framework
	Users      []string // "" for that of the framework
	Persistent bool     // they have persistent volumes
	Image      bool
	Pod        bool
}

// CheckTasks refuses tasks that the cluster would never start.
func (t *Tenant) CheckTasks(tasks Tasks) (ds diag.List) {
	if t == nil {
		return nil
	}
	runsPods := func(g *cluster.Group) bool { return !agent.ClosesAPI(g.Values()) }
	if groups := t.cluster.Groups; tasks.Pod && len(groups) > 0 && !slices.ContainsFunc(groups, runsPods) {
		ds = diag.Errorf(tasks.At, "Pods can't start", "With http_readwrite, the executors of %s need a token. In the "+
			"authentication block, apply jwt_key first, and then http_executors = true.", tasks.Of)
	}
	role := cmp.Or(tasks.Role, t.role)
	needs := []acl.Need{t.register(role)}
	for _, user := range tasks.Users {
		user = cmp.Or(user, t.user)
		needs = append(needs, t.run(user))
		if !tasks.Image && ds == nil && t.cluster.HidesKeyFrom(user) {
			ds = diag.Errorf(tasks.At, "Tasks can't read the TLS key", "The tasks of %s run as %s, and so do their "+
				"executors. These need the agent's TLS key, which only root can read, so they would end at once. "+
				"Set key_group in the tls block to a group of that user.", tasks.Of, user)
		}
	}
	if role != t.role {
		ds = append(ds, t.admits(role, tasks.At)...)
	}
	if tasks.Persistent {
		needs = append(needs,
			acl.Need{Action: "reserve_resources", Object: role, To: "reserve resources for persistent volumes"},
			acl.Need{Action: "create_volumes", Object: role, To: "make persistent volumes"},
			acl.Need{Action: "destroy_volumes", Object: t.principal, To: "remove persistent volumes", Optional: true},
			acl.Need{Action: "unreserve_resources", Object: t.principal, To: "free their resources", Optional: true})
	}
	return append(ds, t.require(t.addr+" (for "+tasks.Of+")", needs)...)
}

// admits refuses a role that the masters' flag roles lacks. A leader aborts when an agent reports a task of that role.
func (t *Tenant) admits(role string, at diag.Range) diag.List {
	roles, limited := t.cluster.Masters.Flags["roles"]
	if !limited || role == "" {
		return nil
	}
	return state.CheckListed(role, roles.Value, at)
}

// register is also needed for each role of an app: Marathon adds these to its registration.
func (t *Tenant) register(role string) acl.Need {
	return acl.Need{Action: "register_frameworks", Object: role, To: "get offers"}
}

func (t *Tenant) run(user string) acl.Need {
	return acl.Need{Action: "run_tasks", Object: user, To: "run tasks"}
}

func (t *Tenant) require(client string, needs []acl.Need) diag.List {
	for i := range needs {
		needs[i].Principal = t.principal
	}
	needs = slices.DeleteFunc(needs, func(n acl.Need) bool { return cmp.Or(t.first[n], client) != client })
	for _, n := range needs {
		t.first[n] = client
	}
	return t.cluster.Rules().Check("Framework lacks rights", client, needs)
}
