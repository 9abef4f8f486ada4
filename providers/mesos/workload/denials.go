package workload

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/acl"
)

// Access is the declared access rules of the masters.
type Access struct {
	Rules acl.Rules
	File  plan.Claim // that holds them
	// NoDeactivation: they don't let clusterform keep new tasks from an agent.
	NoDeactivation bool `json:"-"`
}

// Denials finds the running frameworks and tasks that a change of access rules locks out. Masters check the rules
// only at a registration or a start, so the loss would otherwise show long after the apply.
func Denials(clusters []*Cluster) plan.JointEffects {
	return func(q *plan.Inquiry) map[string][]plan.Effect {
		effects := map[string][]plan.Effect{}
		if q.Rollback || q.Destroy {
			return effects
		}
		for _, c := range clusters {
			for _, p := range q.Planned {
				if c.writesRules(p) {
					facts, _ := q.Ask(p.Lane, c.frameworks(), c.tasks())
					effects[p.Key()] = c.denied(facts)
				}
			}
		}
		return effects
	}
}

func (c *Cluster) writesRules(p plan.Planned) bool {
	claim, file := p.Spec.Claim(), c.Access.File
	return file.ID != "" && claim.Kind == file.Kind && claim.ID == file.ID && slices.Contains(c.Lanes, p.Lane)
}

var rightDenied = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When:      "New access rules deny a running framework or task what it needs to register or start again.",
	Unchecked: "frameworks and tasks that the running masters hide from clusterform"}

// denied returns an effect for each right that is in use, and that the declared rules don't grant.
func (c *Cluster) denied(facts plan.Facts) (effects []plan.Effect) {
	require := func(object, detail string, need acl.Need) {
		listed := slices.ContainsFunc(effects, func(e plan.Effect) bool { return e.Object == object })
		if listed || c.Access.Rules.Allow(need) {
			return
		}
		effects = append(effects, rightDenied.On(object, detail, need.Remedy()))
	}
	var now census
	for _, f := range now.readMasters(c, facts) {
		roles := f.Roles
		if len(roles) == 0 {
			roles = []string{cmp.Or(f.Role, "*")}
		}
		for _, role := range roles {
			require(fmt.Sprintf("the framework %s in the role %s", f.Name, role), "it can't register again",
				acl.Need{Principal: f.Principal, Action: "register_frameworks", Object: role})
		}
		for _, t := range now.alive {
			if t.Framework != f.ID {
				continue
			}
			user := cmp.Or(t.User, f.User)
			require(fmt.Sprintf("the tasks of %s that run as %s", f.Name, user),
				"none can start again, such as "+t.ID.Value,
				acl.Need{Principal: f.Principal, Action: "run_tasks", Object: user})
		}
	}
	slices.SortFunc(effects, func(a, b plan.Effect) int { return cmp.Compare(a.Object, b.Object) })
	return effects
}
