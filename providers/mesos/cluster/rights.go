package cluster

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/mesos/acl"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// right is an action that the masters must allow clusterform to apply what is declared.
type right struct {
	of       string // what is declared
	action   string
	asked    string          // switch of the authentication block that requires authentication for it
	until    release.Feature // version from which on clusterform does it differently; "" for none
	to       string
	optional bool
}

const required, optional = false, true

// rights follow Mesos docs/authorization.md. Masters answer a client that may not see something as
// if it didn't exist.
var rights = []right{
	{"metrics", "get_endpoints", readonly, "", "see who leads and which agents are registered", optional},
	{"agents", "drain_agents", readwrite, "", "drain agents before they restart", required},
	{"agents", "reactivate_agents", readwrite, "", "return drained agents to service", required},
	{"agents", "update_maintenance_schedules", readwrite, release.Draining, "schedule maintenance of agents", required},
	{"agents", "get_maintenance_schedules", readwrite, release.Draining, "keep the windows of others", required},
	{"windows", "update_maintenance_schedules", readwrite, "", "schedule maintenance of agents", optional},
	{"windows", "get_maintenance_schedules", readwrite, "", "keep the windows of others", optional},
	{"agents", "get_maintenance_statuses", readonly, "", "leave machines alone that others maintain", required},
	{"agents", "deactivate_agents", readwrite, "", "move the tasks of an app one by one", optional},
	{"agents", "mark_agents_gone", readwrite, "", "remove agents", optional},
	{"agents", "view_frameworks", readwrite, "", "see which frameworks are connected", optional},
	{"agents", "view_frameworks", readonly, "", "see which frameworks are connected", optional},
	{"agents", "view_tasks", readwrite, "", "drain agents that have tasks", optional},
	{"agents", "view_executors", readwrite, "", "find the executors that a change would end", optional},
	{"agents", "view_roles", readonly, "", "see the reservations and volumes of agents", optional},
	{"weights", "view_roles", readwrite, "", "verify the weights that it sets", required},
	{"weights", "update_weights", readwrite, "", "set weights", required},
	{"quotas", "get_quotas", readwrite, "", "verify the quotas that it sets", required},
	{"quotas", "update_quotas", readwrite, "", "set quotas", required},
	{"reservations", "view_roles", readonly, "", "verify the reservations that it makes", required},
	{"reservations", "reserve_resources", readwrite, "", "reserve resources", required},
	{"reserver", "unreserve_resources", readwrite, "", "reduce or remove reservations", optional},
	{"volumes", "create_volumes", readwrite, "", "make volumes", required},
	{"volumes", "resize_volumes", readwrite, "", "change the size of volumes", optional},
	{"creator", "destroy_volumes", readwrite, "", "remove volumes", optional},
	{"frameworks", "register_frameworks", unasked, "", "run the task of the rollout block", required},
	{"tasks", "run_tasks", unasked, "", "run the task of the rollout block", required},
	{"test frameworks", "register_frameworks", unasked, "", "test changed agents and masters with a task", optional},
	{"test tasks", "run_tasks", unasked, "", "test changed agents and masters with a task", optional},
}

// Frameworks always name their principal, so no switch is needed for them.
const readonly, readwrite, unasked = "http_readonly", "http_readwrite", ""

// principal is the principal that the daemons see in clusterform's requests: "" unless they require
// authentication.
func (c *Cluster) principal(asked string) string {
	if c.access.auth != nil && (asked == unasked || c.Masters.On("authenticate_"+asked)) {
		return c.access.auth.Operator.V
	}
	return ""
}

// KnownAs is the principal that the masters see when clusterform changes something.
func (c *Cluster) KnownAs() string { return c.principal(readwrite) }

// Rules returns the declared access rules. Masters with another authorizer ignore them.
func (c *Cluster) Rules() acl.Rules {
	if cmp.Or(c.Masters.Flags["authorizers"].Value, "local") != "local" {
		return acl.Rules{}
	}
	return c.access.rules
}

// ListsFrameworks reports whether the rules show clusterform the frameworks of a user, both in the masters'
// summary and through their operator API.
func (c *Cluster) ListsFrameworks(user string) bool {
	return !slices.ContainsFunc([]string{readonly, readwrite}, func(asked string) bool {
		return !c.Rules().Allow(acl.Need{Principal: c.principal(asked), Action: "view_frameworks", Object: user})
	})
}

// HasRules reports whether the masters are declared with access rules of any kind.
func (c *Cluster) HasRules() bool {
	return c.Masters.Flags.Has("acls") || c.Masters.Flags.Has("authorizers")
}

// HasOwnRules reports whether the masters may have access rules that no acl block declares.
func (c *Cluster) HasOwnRules() bool { return c.HasRules() && c.Rules().Blocks == nil }

func (c *Cluster) allows(asked, action, object string) bool {
	return c.Rules().Allow(acl.Need{Principal: c.principal(asked), Action: action, Object: object})
}

// MaySchedule reports whether the rules are known to let clusterform change the maintenance schedule. Masters hide
// the windows that a client may not read, and its next schedule would delete them.
func (c *Cluster) MaySchedule() bool {
	return !c.HasOwnRules() && c.allows(readwrite, "update_maintenance_schedules", "") &&
		c.allows(readwrite, "get_maintenance_schedules", "")
}

// MayDeactivate reports whether the rules let clusterform keep new tasks from an agent.
func (c *Cluster) MayDeactivate() bool { return c.allows(readwrite, "deactivate_agents", "") }

// HidesTasks reports whether the rules show clusterform no task at all.
func (c *Cluster) HidesTasks() bool {
	rules, who := c.Rules(), c.principal(readwrite)
	return !rules.AllowAny(who, "view_frameworks") || !rules.AllowAny(who, "view_tasks")
}

// declared returns the kinds of things that need rights, with their objects; "" stands for all.
func (c *Cluster) declared(b *Block) map[string][]string {
	out := map[string][]string{"metrics": {operator.MetricsPath}}
	if c.Closed() && !c.access.operator.IsSet() {
		return out // clusterform asks for nothing else
	}
	if len(b.Agents) > 0 && !c.Election.Standalone {
		if out["agents"] = []string{""}; release.Draining.In(c.Version) {
			out["windows"] = []string{""}
		}
	}
	for _, r := range b.Roles {
		if r.Weight.Set {
			out["weights"] = append(out["weights"], r.Role)
		}
		if r.Quota != nil {
			out["quotas"] = append(out["quotas"], r.Role)
		}
	}
	for _, r := range b.Reservations {
		out["reservations"] = append(out["reservations"], r.Role.V)
		out["reserver"] = []string{c.KnownAs()}
		if len(r.Volumes) > 0 {
			out["volumes"] = append(out["volumes"], r.Role.V)
			out["creator"] = []string{c.KnownAs()}
		}
	}
	frameworks, tasks := "frameworks", "tasks"
	if c.Rollout.Task == "" {
		// Without a principal, the rules would let anybody run tasks as root.
		anonymous := c.principal(unasked) == ""
		if anonymous || c.Rollout.Untested || !release.HTTPSchedulers.In(c.Version) || !c.acceptsRoot() {
			return out
		}
		frameworks, tasks = "test frameworks", "test tasks"
	}
	for _, g := range c.Groups {
		out[frameworks] = append(out[frameworks], g.OfferedTo())
		out[tasks] = []string{"root"} // as package scheduler has it
	}
	return out
}

// CheckRights refuses rules with which the masters would reject agents, including running ones, or
// clusterform in the middle of an apply, or would hide from it what it has already written.
func (c *Cluster) CheckRights(b *Block) diag.List {
	declared := c.declared(b)
	var needs []acl.Need
	for _, r := range rights {
		if r.until.Gone(c.Version) {
			continue
		}
		for _, object := range declared[r.of] {
			needs = append(needs, acl.Need{Principal: c.principal(r.asked), Action: r.action, Object: object,
				To: r.to, Optional: r.optional})
		}
	}
	ds := c.Rules().Check("clusterform lacks rights", "clusterform", needs)
	if len(ds) > 0 && (c.principal(readonly) == "" || c.principal(readwrite) == "") {
		ds[0].Detail += "\n\nWithout http_readonly and http_readwrite, clients aren't authenticated, " +
			`and only rules for "ANY" apply to them.`
	}
	for _, g := range c.Groups {
		agents := fmt.Sprintf("the agents %q, and running ones would be lost with their tasks", g.name)
		ds = append(ds, c.Rules().Check("Agents may not register", agents, g.needs())...)
	}
	return ds
}

// needs returns the rights with which the agents of a group register.
func (g *Group) needs() []acl.Need {
	needs := []acl.Need{{Principal: g.Principal, Action: "register_agents", To: "register agents"}}
	roles := g.roles()
	if !release.ReservingAgents.In(g.Version) || slices.Equal(roles, []string{"*"}) {
		return needs
	}
	// Once anything is reserved, masters ask for the right to the role of each resource, even "*".
	for _, role := range roles {
		needs = append(needs, acl.Need{Principal: g.Principal, Action: "reserve_resources", Object: role,
			To: "register agents with reserved resources"})
	}
	return needs
}

// MayRunAs reports whether the rules let a test task run as a user.
func (c *Cluster) MayRunAs(user string) bool { return c.allows(unasked, "run_tasks", user) }
