package marathon

import "github.com/clusterform/clusterform/acceptance/standin/info"

// describe is a group with all below it; embed may leave apps or groups out.
func (m *Marathon) describe(g *Group, r *request) info.Object {
	all := len(r.query["embed"]) == 0
	apps, pods, groups := []any{}, []any{}, []any{}
	for _, a := range m.state.apps {
		switch {
		case parent(a.ID) != g.ID:
		case a.Pod != nil:
			if r.embeds("group.pods") {
				pods = append(pods, m.podStatus(a))
			}
		case r.embeds("group.apps.counts"):
			apps = append(apps, m.show(a, r, ""))
		case all || r.embeds("group.apps"):
			apps = append(apps, a)
		}
	}
	for _, o := range m.state.groups {
		if o != g && o.ID != "/" && parent(o.ID) == g.ID && (all || r.embeds("group.groups")) {
			groups = append(groups, m.describe(o, r))
		}
	}
	return info.Object{{Name: "id", Value: g.ID}, {Name: "apps", Value: apps}, {Name: "pods", Value: pods}, {Name: "groups", Value: groups},
		{Name: "version", Value: stamp(m.last)}, {Name: "enforceRole", Value: g.EnforceRole}}
}

func (m *Marathon) showGroups(r *request) (*reply, error) {
	return ok(m.describe(m.state.group("/"), r))
}
