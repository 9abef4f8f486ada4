package app

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// Usage is how an app is used on its platform.
type Usage struct {
	// Dependents are the apps that depend on it and will still do so as declared, with their owners.
	Dependents map[string]string
	// Ports are its fixed ports on the agents.
	Ports []int
}

// ends is what the removal of the app ends. Its tasks know it by its name alone.
func (r Resource) ends() []plan.End {
	return []plan.End{
		{Kind: Apps, ID: r.ID, Shared: true},
		{Kind: Apps, ID: r.App.Name(), Shared: true, Users: r},
	}
}

// Find implements plan.UserFinder: the users of an app are those that depend on it, and the routes
// to its ports that a proxy still has and no other app takes over.
func (r Resource) Find(q *plan.Inquiry, lane string) (out []plan.User, unknown string) {
	facts, _ := q.Ask(lane, r.Queries()...)
	usage := r.App.Usage(facts)
	platform := strings.TrimSuffix(r.ID, ":"+r.App.Name())
	for name, owner := range usage.Dependents {
		out = append(out, plan.User{Name: q.Owned("the app "+name, owner),
			Is: []plan.Ident{{Kind: Apps, ID: claimID(platform, name)}}})
	}
	g := q.Once("app: routing", func() routing { return routingOf(q.Declared) })
	for _, p := range g.proxies {
		for _, route := range p.Spec.(proxy).routes {
			taken := slices.ContainsFunc(g.ports, func(e declaredPort) bool {
				// The rollout that added the app also added its routes, which go back with it.
				undone := q.Rollback && e.claim == r.ID && e.route == route.route
				return e.port == route.port && (undone || !q.Ends(plan.Ident{Kind: Apps, ID: e.claim}))
			})
			if !taken && slices.Contains(usage.Ports, route.port) && !q.Destroys(p) {
				out = append(out, plan.User{Name: fmt.Sprintf("the route %s of %s", route.address(), p.Addr)})
			}
		}
	}
	return out, ""
}
