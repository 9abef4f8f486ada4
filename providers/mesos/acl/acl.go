// Package acl writes the rules of access control that masters read (Mesos
// docs/authorization.md), and checks them against the actions that a version knows. It must not
// import providers/mesos.
//
// Start reading at Render; Check looks at the rules as a whole.
package acl

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Block is a rule. Each kind of object has an attribute of its own, and the action decides which
// one applies. Entity says for every attribute that it may be a list, "ANY" or "NONE".
type Block struct {
	Action     string                 `cf:",label"`
	Range      diag.Range             `cf:",range"`
	Principals providers.Attr[Entity] `cf:"principals,required" doc:"subjects of the rule: a list of principals, \"ANY\" or \"NONE\""`

	Roles               providers.Attr[Entity] `cf:"roles" doc:"roles, \"ANY\" or \"NONE\""`
	Users               providers.Attr[Entity] `cf:"users" doc:"users of the operating system, \"ANY\" or \"NONE\""`
	Agents              providers.Attr[Entity] `cf:"agents" doc:"\"ANY\" or \"NONE\""`
	FrameworkPrincipals providers.Attr[Entity] `cf:"framework_principals" doc:"principals of frameworks, \"ANY\" or \"NONE\""`
	ReserverPrincipals  providers.Attr[Entity] `cf:"reserver_principals" doc:"principals that made the reservations, \"ANY\" or \"NONE\""`
	CreatorPrincipals   providers.Attr[Entity] `cf:"creator_principals" doc:"principals that created the volumes, \"ANY\" or \"NONE\""`
	QuotaPrincipals     providers.Attr[Entity] `cf:"quota_principals" doc:"principals that set the quota, \"ANY\" or \"NONE\""`
	Paths               providers.Attr[Entity] `cf:"paths" doc:"paths of endpoints, \"ANY\" or \"NONE\""`
	Machines            providers.Attr[Entity] `cf:"machines" doc:"\"ANY\" or \"NONE\""`
	Flags               providers.Attr[Entity] `cf:"flags" doc:"\"ANY\" or \"NONE\""`
	Logs                providers.Attr[Entity] `cf:"logs" doc:"\"ANY\" or \"NONE\""`
	Level               providers.Attr[Entity] `cf:"level" doc:"\"ANY\" or \"NONE\""`
	Images              providers.Attr[Entity] `cf:"images" doc:"\"ANY\" or \"NONE\""`
	ResourceProviders   providers.Attr[Entity] `cf:"resource_providers" doc:"\"ANY\" or \"NONE\""`
}

func (b *Block) objects() map[string]providers.Attr[Entity] {
	return map[string]providers.Attr[Entity]{
		"roles": b.Roles, "users": b.Users, "agents": b.Agents, "framework_principals": b.FrameworkPrincipals,
		"reserver_principals": b.ReserverPrincipals, "creator_principals": b.CreatorPrincipals, "quota_principals": b.QuotaPrincipals,
		"paths": b.Paths, "machines": b.Machines, "flags": b.Flags, "logs": b.Logs, "level": b.Level,
		"images": b.Images, "resource_providers": b.ResourceProviders,
	}
}

// Entity is a list of values, or ANY or NONE.
type Entity struct {
	Type   string   `json:"type,omitempty"`
	Values []string `json:"values,omitempty"`
}

func (e *Entity) FromCty(v cty.Value) error {
	var l providers.StringList
	if err := l.FromCty(v); err != nil {
		return err
	}
	switch {
	case len(l) == 1 && (strings.EqualFold(l[0], "any") || strings.EqualFold(l[0], "none")):
		e.Type = strings.ToUpper(l[0])
	case len(l) == 0:
		e.Type = "NONE"
	default:
		e.Values = l
	}
	return nil
}

// Render checks the rules against the version, since Mesos silently ignores actions that it doesn't
// know, and writes them in their order.
func Render(rules []Block, permissive providers.Attr[bool], v *version.Version) ([]byte, diag.List) {
	var ds diag.List
	if len(rules) == 0 && !permissive.Set {
		return nil, nil
	}
	written := map[string][]map[string]Entity{}
	for i := range rules {
		a := &rules[i]
		row := release.Access().Actions.Get(a.Action)
		switch {
		case row.Name == "":
			ds = append(ds, diag.Errorf(a.Range, "Unknown action", "Unknown ACL action %q. Mesos silently ignores rules with unknown actions.%s", a.Action, diag.DidYouMean(a.Action, release.Access().Actions.Names(v)))...)
			continue
		case !row.Since.In(v):
			ds = append(ds, diag.Errorf(a.Range, "Action of a later version", "The action %q was added in Mesos %s; %s silently ignores the rule.", a.Action, row.Since, v)...)
			continue
		case row.RemovedIn.Gone(v):
			ds = append(ds, diag.Errorf(a.Range, "Action was removed", "The action %q was removed in Mesos %s; %s silently ignores the rule. Use %q.", a.Action, row.RemovedIn, v, row.Instead)...)
			continue
		}
		rule, rds := a.rule(row, v)
		ds = append(ds, rds...)
		written[a.Action] = append(written[a.Action], rule)
	}
	out := map[string]any{"permissive": permissive.Or(true)}
	for action, list := range written {
		out[action] = list
	}
	text, err := json.MarshalIndent(out, "", "  ")
	if err != nil {
		panic("acl: " + err.Error())
	}
	return append(text, '\n'), ds
}

func (b *Block) rule(row release.Action, v *version.Version) (map[string]Entity, diag.List) {
	var ds diag.List
	rule := map[string]Entity{"principals": b.Principals.V}
	objects := b.objects()
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		o := objects[name]
		switch {
		case name == row.Object && !o.Set:
			ds = append(ds, diag.Errorf(b.Range, "Rule without an object", "A rule for %q needs %s: a list, \"ANY\" or \"NONE\".", row.Name, name)...)
		case name == row.Object && row.Whole && o.V.Type == "":
			cost := "Mesos daemons don't start with a list here."
			if row.Unchecked {
				cost = "A list never matches."
			}
			ds = append(ds, diag.Errorf(o.At, "List not supported", "The action %q applies to all %s or to none: write \"ANY\" or \"NONE\". %s", row.Name, name, cost)...)
		case name == row.Object:
			rule[name] = o.V
			ds = append(ds, checkPaths(name, o, v)...)
		case o.Set:
			ds = append(ds, diag.Errorf(o.At, "Object of another action", "The action %q applies to %s, not to %s; Mesos would ignore this argument.", row.Name, row.Object, name)...)
		}
	}
	return rule, ds
}

// checkPaths refuses paths that are not covered by get_endpoints, with which the
// daemons do not start.
func checkPaths(object string, o providers.Attr[Entity], v *version.Version) diag.List {
	if object != "paths" {
		return nil
	}
	for _, p := range o.V.Values {
		if known := release.Access().Paths.Names(v); !slices.Contains(known, p) {
			return diag.Errorf(o.At, "Path without access control", "In Mesos %s, get_endpoints covers only %s, and daemons don't start with a rule for %q. Other endpoints have their own actions, such as view_frameworks and view_flags.", v, strings.Join(known, ", "), p)
		}
	}
	return nil
}

// ForAgents writes the rules that agents apply to their own endpoints and sandboxes; nil for none.
// Agents allow whatever no rule covers: with acl_permissive = false they would reject their
// executors.
func ForAgents(rules []Block, v *version.Version) []byte {
	own := slices.DeleteFunc(slices.Clone(rules), func(b Block) bool {
		row := release.Access().Actions.Get(b.Action)
		return !row.Agents || !row.AgentsSince.In(v)
	})
	if len(own) == 0 || !release.AgentRules.In(v) {
		return nil
	}
	text, _ := Render(own, providers.Attr[bool]{}, v) // checked with all others
	return text
}
