package apps

import (
	"cmp"
	"encoding/json"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// overview is an answer about all groups.
type overview struct {
	apps map[string]json.RawMessage
	pods map[string]json.RawMessage
	// groups say whether they enforce their role.
	groups map[string]bool
	// deployments are the owners of the apps that each concerns.
	deployments map[string][]string
	// roles are the apps by their role, except those with the role of their top group.
	roles map[string][]placed
	// err is an error of steps.Ask.Decode.
	err error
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
func (Platform) overview(f plan.Facts, q steps.Ask) overview {
	return steps.Derive(f, nil, func() overview {
		root, err := q.DecodeCopy[group](f)
		got := overview{apps: map[string]json.RawMessage{}, pods: map[string]json.RawMessage{},
			groups: map[string]bool{}, deployments: map[string][]string{}, roles: map[string][]placed{}, err: err}
		got.add(root)
		return got
	}, q)
}

func (o *overview) add(g group) {
	o.groups[g.ID] = g.EnforceRole
	for _, raw := range g.Apps {
		one, err := steps.DecodePart[struct {
			ID, Role    string
			Deployments []struct{ ID string }
			Labels      map[string]any
		}](raw)
		o.err = cmp.Or(o.err, err)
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
		one, err := steps.DecodePart[struct{ ID string }](raw)
		o.err = cmp.Or(o.err, err)
		o.pods[one.ID] = raw
	}
	for _, below := range g.Groups {
		o.add(below)
	}
}
