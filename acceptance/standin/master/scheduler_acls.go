package master

import (
	"encoding/json"
	"slices"
	"strings"
)

// rules are those of --acls that concern frameworks: action -> rules, each with
// principals and one kind of objects.
type rules struct {
	permissive bool
	list       map[string][]map[string]entity
}

type entity struct {
	Type   string   `json:"type"`
	Values []string `json:"values"`
}

// acls reads the flag; without it everything is allowed.
func (m *Master) acls() rules {
	out := rules{permissive: true, list: map[string][]map[string]entity{}}
	var file map[string]json.RawMessage
	if text := m.flags.String("acls"); text == "" || json.Unmarshal([]byte(text), &file) != nil {
		return out
	}
	for action, data := range file {
		if action == "permissive" {
			_ = json.Unmarshal(data, &out.permissive) // checked at start
			continue
		}
		var list []map[string]entity
		if json.Unmarshal(data, &list) == nil {
			out.list[action] = list
		}
	}
	return out
}

// covers reports whether the entity includes all values. Only ANY includes an absent principal.
func (e entity) covers(values []string) bool {
	switch e.Type {
	case "ANY":
		return true
	case "NONE":
		return false
	}
	for _, v := range values {
		if v == "" || !slices.Contains(e.Values, v) {
			return false
		}
	}
	return true
}

// allows uses the first rule that matches (Mesos docs/authorization.md). A NONE also matches,
// and forbids.
func (r rules) allows(action, principal, object string, values []string) bool {
	for _, rule := range r.list[action] {
		p, o := rule["principals"], rule[object]
		if p.Type == "NONE" && o.covers(values) {
			return false
		}
		if !p.covers([]string{principal}) {
			continue
		}
		if o.Type == "NONE" {
			return false
		}
		if o.covers(values) {
			return true
		}
	}
	return r.permissive
}

// roleAllowed goes by the static list of --roles.
func (m *Master) roleAllowed(role string) bool {
	if !m.flags.Has("roles") || role == "*" {
		return true
	}
	return slices.Contains(strings.Split(m.flags.String("roles"), ","), role)
}
