package cluster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/acl"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// right is an action that the masters must allow clusterform to apply what is declared.
type right struct {
	of     string // what is declared
	action string
	asked  string          // switch of the authentication block that requires authentication for it
	until  release.Feature // version from which on clusterform does it differently; "" for none
	what   string          // clusterform does, and why where that is not plain
	later  bool            // needed only when what is declared changes
}

// rights follow Mesos docs/authorization.md. Masters answer a client that may not see something as
// if it didn't exist.
var rights = []right{
	{"agents", "drain_agents", readwrite, "", "drain agents before they restart", false},
	{"agents", "reactivate_agents", readwrite, "", "return drained agents to service", false},
	{"agents", "update_maintenance_schedules", readwrite, release.Draining, "schedule maintenance for agents before they restart", false},
	{"agents", "get_maintenance_schedules", readwrite, release.Draining, "read the maintenance schedule, and keep the windows of others", false},
	{"agents", "get_maintenance_statuses", readonly, "", "see which machines others maintain, and leave their agents alone", false},
	{"weights", "view_roles", readwrite, "", "read weights, to verify those that it sets", false},
	{"weights", "update_weights", readwrite, "", "set weights", false},
	{"quotas", "get_quotas", readwrite, "", "read quotas, to verify those that it sets", false},
	{"quotas", "update_quotas", readwrite, "", "set quotas", false},
	{"reservations", "view_roles", readonly, "", "read reservations, to avoid making them again at each apply", false},
	{"reservations", "reserve_resources", readwrite, "", "reserve resources", false},
	{"volumes", "create_volumes", readwrite, "", "make volumes", false},
	{"volumes", "resize_volumes", readwrite, "", "change the size of volumes", true},
	{"frameworks", "register_frameworks", unasked, "", "run the task of the rollout block", false},
	{"tasks", "run_tasks", unasked, "", "run the task of the rollout block", false},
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

// declared returns the kinds of things that need rights, with their roles or users; agents have
// none.
func (c *Cluster) declared(b *Block) map[string][]string {
	out := map[string][]string{}
	if len(b.Agents) > 0 && !c.Election.Standalone {
		out["agents"] = []string{""}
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
		if len(r.Volumes) > 0 {
			out["volumes"] = append(out["volumes"], r.Role.V)
		}
	}
	if c.Rollout.Task != "" {
		out["tasks"] = []string{"root"} // as package scheduler has it
		for _, g := range c.Groups {
			out["frameworks"] = append(out["frameworks"], g.OfferedTo())
		}
	}
	return out
}

// checkRights refuses rules with which the masters would reject clusterform in the middle of an
// apply, or hide from it what it has already written.
func (c *Cluster) checkRights(b *Block) diag.List {
	if c.Closed() && !c.access.operator.IsSet() {
		return nil // clusterform doesn't query them
	}
	declared := c.declared(b)
	type place struct {
		at    diag.Range
		later bool
	}
	lacks, nobody := map[place][]string{}, ""
	for _, r := range rights {
		if r.until.Gone(c.Version) {
			continue
		}
		who := c.principal(r.asked)
		roles := slices.DeleteFunc(providers.SortedSet(declared[r.of]), func(role string) bool { return c.may(b, r.action, who, role) })
		if len(roles) == 0 {
			continue
		}
		objects, principals := `"ANY"`, operator.Compact([]string{who})
		if roles[0] != "" {
			objects = operator.Compact(roles)
		}
		if who == "" {
			principals = `"ANY"`
		}
		if who == "" && r.asked != unasked {
			nobody = "\n\nWithout http_readonly and http_readwrite, clients aren't authenticated, and only rules for \"ANY\" apply to them."
		}
		at := place{b.denies(r.action), r.later}
		lacks[at] = append(lacks[at], fmt.Sprintf("\n- to %s: acl %q with principals = %s and %s = %s", r.what, r.action, principals, acl.Object(r.action), objects))
	}
	var ds diag.List
	for at, list := range lacks {
		report, subject := diag.Errorf, "With these rules, the masters would"
		if at.later {
			report, subject = diag.Warnf, "With this change, the masters will"
		}
		ds = append(ds, report(at.at, "clusterform lacks rights", "%s reject clusterform. It needs these rules, "+
			"before other rules of the same action:\n%s%s", subject, strings.Join(list, ""), nobody)...)
	}
	return ds.Sorted()
}
