package marathon

import (
	"fmt"
	"math"
	"net/http"
	"slices"

	"github.com/clusterform/clusterform/acceptance/standin/info"
)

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
		case all:
			apps = append(apps, a)
		case r.embeds("group.apps"):
			apps = append(apps, m.show(a, r, ""))
		}
	}
	for _, o := range m.state.groups {
		if o != g && o.ID != "/" && parent(o.ID) == g.ID && (all || r.embeds("group.groups")) {
			groups = append(groups, m.describe(o, r))
		}
	}
	return info.Object{{Name: "id", Value: g.ID}, {Name: "apps", Value: apps}, {Name: "pods", Value: pods}, {Name: "groups", Value: groups},
		{Name: "dependencies", Value: g.Dependencies}, {Name: "version", Value: g.Version}, {Name: "enforceRole", Value: g.EnforceRole}}
}

func noGroup(r *request, details bool) error {
	no := say(404, "Group '%s' does not exist", r.id)
	if details {
		no.Details = []any{}
	}
	return no
}

func (m *Marathon) showGroup(r *request) (*reply, error) {
	g := m.state.group(r.id)
	if g == nil {
		return nil, noGroup(r, true)
	}
	return ok(m.describe(g, r))
}

func (m *Marathon) createGroup(r *request) (*reply, error) {
	body, err := described(r.body)
	if err != nil {
		return nil, err
	}
	id := absolute("", text(body, "id"))
	if m.state.group(id) != nil {
		return nil, say(409, "Group %s is already created. Use PUT to change this group.", id)
	}
	out, err := m.changeGroup(r)
	if err == nil {
		out.status, out.location = http.StatusCreated, id
	}
	return out, err
}

func (m *Marathon) changeGroup(r *request) (*reply, error) {
	body, isObject := r.body.(object)
	if !isObject {
		return nil, invalid("Invalid JSON", []problem{{"/", []string{"error.expected.jsobject"}}})
	}
	id := r.id
	if id == "/" {
		id = absolute("", text(body, "id"))
	}
	next, version := m.state.clone(), m.now()
	var named []string
	if err := m.regroup(next, body, id, "", version, &named); err != nil {
		return nil, err
	}
	if r.query.Get("dryRun") == "true" {
		// A dry run treats every app in the body as changed.
		return ok(info.Object{{Name: "steps", Value: steps(m.state, next, func(id string) bool { return slices.Contains(named, id) })}})
	}
	next.touch("/", version)
	deployment, err := m.commit(next, version, r.force())
	if err != nil {
		return nil, err
	}
	m.posted(r, nil, version)
	return deployed(deployment, version)
}

// touch replaces a group by a copy with a new version.
func (s *state) touch(id, version string) *Group {
	at := slices.IndexFunc(s.groups, func(g *Group) bool { return g.ID == id })
	g := *s.groups[at]
	g.Version = version
	s.groups[at] = &g
	return &g
}

// regroup puts a group's description into next: lists that are given replace those
// that are there. path is where the description stands in the request.
func (m *Marathon) regroup(next *state, body object, id, path, version string, named *[]string) error {
	next.ensure(id, m.enforces(), version)
	g := next.touch(id, version)
	if yes, ok := body["enforceRole"].(bool); ok {
		g.EnforceRole = yes
	}
	if by, ok := body["scaleBy"].(float64); ok {
		for _, a := range slices.Clone(next.apps) {
			if below(a.ID, id) {
				scaled := *a
				scaled.Instances = int(math.Ceil(float64(a.Instances) * by))
				next.put(&scaled, false, version)
			}
		}
	}
	if list, ok := body["dependencies"].([]any); ok {
		g.Dependencies = []string{}
		for _, d := range list {
			s, _ := d.(string) // an id is always a string
			g.Dependencies = append(g.Dependencies, absolute(id, s))
		}
	}
	if list, ok := body["apps"].([]any); ok {
		var stay []string
		for n, one := range list {
			at := fmt.Sprintf("%s/apps(%d)", path, n)
			o, err := described(one)
			if err != nil {
				return err
			}
			app := absolute(id, text(o, "id"))
			if parent(app) != id {
				return notValid(at+"/id", "Identifier is not child of '%s'", id)
			}
			a, err := m.read(o, app, id, nil, false)
			if err != nil {
				return under(at, err)
			}
			stay = append(stay, app)
			if old := m.state.app(app); old != nil {
				m.numbered(a, old, next)
				if same(a, old, false) {
					continue
				}
			}
			next.put(a, false, version)
		}
		*named = append(*named, stay...)
		next.apps = slices.DeleteFunc(next.apps, func(a *App) bool { return parent(a.ID) == id && !slices.Contains(stay, a.ID) })
	}
	if list, ok := body["groups"].([]any); ok {
		var stay []string
		for n, one := range list {
			o, err := described(one)
			if err != nil {
				return err
			}
			sub := absolute(id, text(o, "id"))
			stay = append(stay, sub)
			if err := m.regroup(next, o, sub, fmt.Sprintf("%s/groups(%d)", path, n), version, named); err != nil {
				return err
			}
		}
		for _, g := range slices.Clone(next.groups) {
			if g.ID != "/" && parent(g.ID) == id && !slices.Contains(stay, g.ID) {
				next.prune(g.ID)
			}
		}
	}
	return nil
}

// under puts the place in a request before the paths of wrong types and values. Problems of the
// later rounds don't get one.
func under(at string, err error) error {
	no, ok := err.(*refusal)
	list, problems := no.Details.([]problem)
	if !ok || !problems || no.Message != "Invalid JSON" {
		return err
	}
	for i := range list {
		list[i].Path = at + list[i].Path
	}
	return no
}

// prune removes a group with all below it.
func (s *state) prune(id string) {
	s.groups = slices.DeleteFunc(s.groups, func(g *Group) bool { return g.ID != "/" && (g.ID == id || below(g.ID, id)) })
	s.apps = slices.DeleteFunc(s.apps, func(a *App) bool { return below(a.ID, id) })
}

func (m *Marathon) deleteGroup(r *request) (*reply, error) {
	if m.state.group(r.id) == nil {
		return nil, noGroup(r, false)
	}
	next, version := m.state.clone(), m.now()
	next.prune(r.id)
	next.touch("/", version)
	deployment, err := m.commit(next, version, r.force())
	if err != nil {
		return nil, err
	}
	m.posted(r, nil, version)
	return deployed(deployment, version)
}
