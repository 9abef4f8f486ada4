package app

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
)

// Term is a row of a platform's vocabulary: the attribute of the blocks app and job behind a field of its deltas.
type Term struct {
	// Field matches the whole field. Attribute may refer to its groups, as in regexp.Regexp.Expand.
	Field     *lazy.Regexp
	Attribute string
	// Unit writes a value as the block does; may be nil.
	Unit func(value string) string
	// Switch is a field without which the platform chooses the value itself; "" for none.
	Switch string
	// Shared says that the platform's own block can set the field too.
	Shared bool
	// Public says that its values have no secret, although its name suggests one.
	Public bool
	// Leader is a field that this one usually follows; "" for none. If both change alike, only that one is an edit. It
	// may refer to the groups of Field.
	Leader string
	// Opaque says that a new value doesn't tell the attributes behind it.
	Opaque bool
}

// Generated is the Attribute of a field that follows from others.
const Generated = ""

// Means returns a Term.
func Means(field, attribute string, unit func(string) string) Term {
	return Term{Field: lazy.Compile("^(?:" + field + ")$"), Attribute: attribute, Unit: unit}
}

// With returns the term with a Switch.
func (t Term) With(field string) Term {
	t.Switch = field
	return t
}

// Following returns the term with a Leader.
func (t Term) Following(field string) Term {
	t.Leader = field
	return t
}

// NewObject returns the Opaque term of a field that stands for a whole object of the platform.
func NewObject(field string) Term {
	t := Means(field, "$0", nil)
	t.Opaque = true
	return t
}

// InClear returns the term as a Public one.
func (t Term) InClear() Term {
	t.Public = true
	return t
}

// IfWritten returns the term as a Shared one: it only applies to blocks that have its attribute.
func (t Term) IfWritten() Term {
	t.Shared = true
	return t
}

// Seconds is the Unit of a duration that a platform has in seconds.
func Seconds(number string) string { return providers.InUnit("s")(number) }

// CommandLine returns the Unit of a command that a platform has as a list in JSON. shell precedes a command line.
func CommandLine(shell ...string) func(string) string {
	return func(list string) string {
		var words []string
		_ = json.Unmarshal([]byte(list), &words) // any other text stays
		if len(words) == 0 || !slices.Equal(words[:len(words)-1], shell) {
			return list
		}
		return words[len(shell)]
	}
}

var (
	// routeRule matches the label with the addresses of a route.
	routeRule = lazy.Compile(`^labels\.traefik\..*\.rule$`)
	// plainRule captures the host and the path in such a label, if it has only one of each.
	plainRule = lazy.Compile("^Host\\(`([^`]+)`\\)(?: && PathPrefix\\(`/([^`]*)`\\))?$")
)

// address writes a rule as proxies name its route.
func address(rule string) string { return plainRule.ReplaceAllString(rule, "$1/$2") }

// explain translates the deltas of a resource by the terms of its platform. Fields that the block has in the platform's
// own words, such as those in json, keep their names. undone are the deltas of a rollback, nil for other plans.
func explain(r *plan.Resource, undone []plan.Delta) plan.Explainer {
	return func(in plan.Input, d plan.Delta) ([]plan.Edit, bool) {
		if d == uncompared {
			return []plan.Edit{allSettings}, true
		}
		block := WrittenOf(r)
		if block == nil || block.hasLabel(d.Field) {
			return nil, false
		}
		if self, _ := r.Spec.(Resource); routeRule.MatchString(d.Field) && len(self.reached) == 0 {
			return plan.Edited("route", address(d.Before), address(d.After)), true // no proxy tells of it
		}
		term, known := block.term(d.Field)
		attribute := ""
		if known {
			attribute = term.Field.ReplaceAllString(d.Field, term.Attribute)
		}
		switch {
		case !known, (term.Shared || block.hasJSON()) && !block.has(attribute):
			return nil, false
		case attribute == Generated:
			return nil, true
		}
		all := func() []plan.Delta {
			if undone != nil {
				return undone
			}
			return WorkloadOf(r).Compare(in).Deltas
		}
		if term.Leader != "" && term.follows(d, all()) {
			return nil, true
		}
		if term.Switch != "" {
			d = term.switched(d, all())
		}
		edit := plan.Delta{Field: attribute, Before: term.written(d.Before), After: term.written(d.After)}
		if edit.Before == edit.After && d.Before != d.After { // only something differs that the unit leaves out
			return nil, true
		}
		edits := []plan.Edit{{Delta: edit, Public: term.Public}}
		if term.Opaque && d.Before == "" && undone == nil {
			edits = append(edits, allSettings)
		}
		return edits, true
	}
}

// allSettings shows a block whose edits the platform can't tell.
var allSettings = plan.Rest("platform", "name")

// follows reports whether a delta is the same as that of the term's Leader.
func (t Term) follows(d plan.Delta, all []plan.Delta) bool {
	d.Field = t.Field.ReplaceAllString(d.Field, t.Leader)
	return slices.Contains(all, d)
}

// switched returns a delta without the value that the platform has chosen, or will choose.
func (t Term) switched(d plan.Delta, all []plan.Delta) plan.Delta {
	switch flip, flips := providers.First(all, func(x plan.Delta) bool { return x.Field == t.Switch }); {
	case flips && flip.Before == "":
		d.Before = ""
	case flips:
		d.After = ""
	}
	return d
}

func (t Term) written(value string) string {
	if t.Unit == nil || value == "" {
		return value
	}
	return t.Unit(value)
}

// generates reports whether a field only follows from other attributes of the block.
func (d *Declaration) generates(field string) bool {
	term, known := d.term(field)
	return known && term.Attribute == Generated && !d.hasLabel(field) && !d.hasJSON()
}

func (d *Declaration) term(field string) (Term, bool) {
	return providers.First(d.Kind.Terms, func(t Term) bool { return t.Field.MatchString(field) })
}

// has reports whether the block has an attribute, or the nested block that it is in.
func (d *Declaration) has(attribute string) bool {
	if strings.HasPrefix(attribute, "labels.") {
		return d.hasLabel(attribute)
	}
	name := attribute[:strings.IndexAny(attribute+".", ".[")]
	_, written := d.In.Body.Attrs[name]
	named := func(b providers.NestedBlock) bool { return b.Type == name }
	return written || slices.ContainsFunc(d.In.Body.Blocks, named)
}

func (d *Declaration) hasJSON() bool {
	return slices.ContainsFunc(d.In.Body.Blocks, func(b providers.NestedBlock) bool {
		_, has := b.Body.Attrs["json"]
		return b.Type == d.Kind.Block && has
	})
}

// hasLabel reports whether a field is a label that the block declares.
func (d *Declaration) hasLabel(field string) bool {
	name, isLabel := strings.CutPrefix(field, "labels.")
	labels, declares := d.In.Body.Attrs["labels"]
	if !isLabel || !declares {
		return false
	}
	all, _ := labels.Value.UnmarkDeep()
	if all.IsNull() || !all.CanIterateElements() {
		return false
	}
	_, has := all.AsValueMap()[name]
	return has
}
