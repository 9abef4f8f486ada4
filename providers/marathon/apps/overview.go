package apps

import (
	"encoding/json"
	"errors"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// overview is an answer about all groups.
type overview struct {
	first *byte // of the answer's body
	apps  map[string]json.RawMessage
	pods  map[string]json.RawMessage
	// groups say whether they enforce their role.
	groups map[string]bool
	// deployments are the owners of the apps that each concerns.
	deployments map[string][]string
	// roles are the apps by their role, except those with the role of their top group.
	roles map[string][]placed
	err   error
}

// placed is an app with the configuration that owns it, "" for none.
type placed struct{ id, owner string }

type group struct {
	ID          string
	EnforceRole bool
	Apps        []json.RawMessage
	Pods        []json.RawMessage
	Groups      []group
}

// overview reads the answer to all or each. It is empty if Marathon didn't answer.
func (p Platform) overview(f plan.Facts, q steps.Ask) overview {
	answer, _ := q.In(f)
	if problem(answer) != "" {
		return overview{}
	}
	return p.seen.read(q, answer.Body)
}

func (m *Marathons) read(q steps.Ask, body []byte) overview {
	if len(body) == 0 {
		return overview{err: errors.New("it is empty")}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	got, ok := m.lists[q.Key()]
	if ok && got.first == &body[0] {
		return got
	}
	got = overview{first: &body[0], apps: map[string]json.RawMessage{}, pods: map[string]json.RawMessage{},
		groups: map[string]bool{}, deployments: map[string][]string{}, roles: map[string][]placed{}}
	var root group
	got.err = json.Unmarshal(body, &root)
	got.add(root)
	if m.lists == nil {
		m.lists = map[string]overview{}
	}
	m.lists[q.Key()] = got
	return got
}

func (o *overview) add(g group) {
	o.groups[g.ID] = g.EnforceRole
	for _, raw := range g.Apps {
		var one struct {
			ID, Role    string
			Deployments []struct{ ID string }
			Labels      map[string]any
		}
		if err := json.Unmarshal(raw, &one); err != nil {
			o.err = err
		}
		o.apps[one.ID] = raw
		owner, _ := one.Labels[ownerLabel].(string)
		if one.Role != "" && one.Role != topGroup(one.ID) {
			o.roles[one.Role] = append(o.roles[one.Role], placed{one.ID, owner})
		}
		for _, d := range one.Deployments {
			o.deployments[d.ID] = append(o.deployments[d.ID], owner)
		}
	}
	for _, raw := range g.Pods {
		var one struct{ ID string }
		if err := json.Unmarshal(raw, &one); err != nil {
			o.err = err
		}
		o.pods[one.ID] = raw
	}
	for _, below := range g.Groups {
		o.add(below)
	}
}

// decoded calls decode once for an answer that all apps share. Nobody may change the result.
func decoded[T any](m *Marathons, f plan.Facts, q steps.Ask, decode func() T) T {
	type key struct{ query string } // each T has its own types
	type entry struct {
		first *byte // of the answer's body
		value T
	}
	answer, _ := q.In(f)
	if len(answer.Body) == 0 {
		return decode()
	}
	at := key{q.Key()}
	stored, _ := m.answers.Load(at)
	known, _ := stored.(entry)
	if known.first != &answer.Body[0] {
		known = entry{&answer.Body[0], decode()}
		m.answers.Store(at, known)
	}
	return known.value
}
