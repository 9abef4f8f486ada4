// Package plantest has hosts in memory, for the tests of planning and applying. Each lane holds named
// values. A Thing says which value a name shall have, and setting it is one operation.
package plantest

import (
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// Get asks for a value.
type Get struct{ Name string }

func (g Get) Key() string { return g.Name }

// Set sets a value. An empty one removes the name.
type Set struct {
	Name, Value string
	fail        bool
	heavy       bool
	joins       string // done in one go with others that have the same
}

func (s Set) Describe() string { return "set " + s.Name }

// Traits clear a value that is taken away; a name that ends with a slash stands for all below it, too.
func (s Set) Traits() plan.Traits {
	t := plan.Traits{Heavy: s.heavy, Joint: s.joins}
	if s.Value == "" {
		t.Clears, t.Below = strings.CutSuffix(s.Name, "/")
	}
	return t
}

// Thing declares a value.
type Thing struct {
	Name, Value string
	Risk        plan.Level
	Fail, Heavy bool
	Joins       string
	Final       bool
	OnTrigger   bool // changes whenever a trigger changes
	Gate        bool
}

func (t Thing) Queries() []plan.Query { return []plan.Query{Get{t.Name}} }
func (t Thing) Claim() plan.Claim {
	if t.Gate {
		return plan.Claim{}
	}
	return plan.Claim{Kind: "thing", ID: t.Name}
}
func (t Thing) Diff(in plan.Input) plan.Change {
	if t.Gate {
		if len(in.Changed) == 0 {
			return plan.NoChange()
		}
		pass := Set{Name: "gate:" + t.Name, Value: "passed", fail: t.Fail}
		return plan.Change{Action: plan.Wait, Ops: []plan.Operation{pass}}
	}
	have, ok := in.Facts[t.Name].(string)
	set := Set{Name: t.Name, Value: t.Value, fail: t.Fail, heavy: t.Heavy, joins: t.Joins}
	c := plan.Change{Action: plan.Update, Final: t.Final, Risk: plan.Risk{Level: t.Risk}, Ops: []plan.Operation{set},
		Deltas: []plan.Delta{{Field: "value", Before: have, After: t.Value}}}
	switch {
	case !ok:
		c.Action = plan.Create
	case have != t.Value:
	case t.OnTrigger && len(in.Changed) > 0:
		c.Why = []string{"trigger"}
	default:
		return plan.NoChange()
	}
	return c
}

func (t Thing) Note(plan.Input) map[string]string { return nil }

// Return keeps how it reacts.
func (t Thing) Return(p plan.Snapshot) plan.Spec {
	if p.Failure != nil { // no API keeps its versions
		return Gone{}
	}
	if p.Objects[0].Was == "-" {
		return Gone{plan.Claim{Kind: "thing", ID: t.Name}}
	}
	t.Value, _, _ = strings.Cut(p.Objects[0].Was, " since ")
	t.Fail = false
	return t
}

// Gone removes a thing.
type Gone struct{ Of plan.Claim }

func (g Gone) Queries() []plan.Query { return []plan.Query{Get{g.Of.ID}} }
func (g Gone) Claim() plan.Claim     { return g.Of }
func (g Gone) Diff(in plan.Input) plan.Change {
	if _, ok := in.Facts[g.Of.ID].(string); !ok {
		return plan.NoChange()
	}
	if g.Of.Adopted {
		return plan.Change{Action: plan.Forget, Why: []string{"was there before"}}
	}
	return plan.Change{Action: plan.Delete, Ops: []plan.Operation{Set{Name: g.Of.ID, Value: ""}}}
}
