package plan

import (
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
)

// Words say how the overview of a plan speaks of a resource. They change nothing that is done.
type Words struct {
	// Part is the nested block that declares its host, such as masters or agents "ssd"; "" if the block has none.
	Part string
	// Name is what the rules of groups call it, such as /web for an app; "" for most resources.
	Name string
	// Verb is what its member does during its change, such as "test"; by default, its action and risk decide.
	Verb string
	// Joins is the verb of a resource whose creation makes its host a member, also beside daemons that run already.
	Joins string
	// Generated says that all of it follows from attributes that other resources explain. It only has a line of its own
	// if it has drifted, or if nothing else of its block changes.
	Generated bool
	// Command is set for a step of a command, such as reboot. Its line is under that name, and Verb says what it does.
	Command string
	// Compared are the attributes and nested blocks that Renamed.Since compares, if its block has another name on a
	// host. The overview restates the others.
	Compared []string
	// Explain may be nil.
	Explain Explainer
	// Undo returns the explainer of a rollback that has these deltas. It may be nil.
	Undo func([]Delta) Explainer
}

// Explainer returns the edits that a delta stands for. There are none if the delta only follows from other edits. With
// ok false, the overview shows the delta itself. It is pure.
type Explainer func(Input, Delta) (edits []Edit, ok bool)

// Undo is the Words.Undo of an explainer that needs only one delta at a time.
func (e Explainer) Undo([]Delta) Explainer { return e }

// Attributes explains the deltas with these fields by the attributes that they map to. The values stay.
func Attributes(byField map[string]string) Explainer {
	return func(_ Input, d Delta) ([]Edit, bool) {
		d.Field = byField[d.Field]
		return []Edit{{Delta: d}}, d.Field != ""
	}
}

// Edit is a difference between a block and its hosts. Field is an attribute, and the values have the block's units.
// Before is "" for a setting that is new, and After for one that goes.
type Edit struct {
	Delta
	// Of is the instance of the block with the attribute, if the edit isn't about the resource's own host.
	Of Addr
	// Public says that its values have no secret, although its delta or its name suggests one.
	Public bool
	// Removes is the path of a file whose removal belongs to this edit. Without a Field, the edit says only that.
	Removes string
	// Restated says that After is the declared value, and that it may be the same as before.
	Restated bool
	// Except is set by Rest.
	Except []string
}

// Edited returns one edit.
func Edited(attribute, before, after string) []Edit {
	return []Edit{{Field: attribute, Before: before, After: after}}
}

// Rest returns the edit of a change whose lane doesn't tell which attributes were edited. The overview restates all of
// them as the block has them, except for those that other edits show.
func Rest(shown string, more ...string) Edit { return Edit{Except: append(more, shown)} }

// Renamed is a spec that can compare itself with the object that it replaces, which has another name or path. Of other
// specs, the overview shows all values as new.
type Renamed interface {
	// Since returns the differences other than that name or path, and whether these are all. It is pure.
	Since(in Input, old Orphan) (deltas []Delta, complete bool)
}

// Instance is a block after for_each, count and modules.
type Instance struct {
	Addr   Addr
	Source diag.Range
	// Block has its values.
	Block interface {
		// MainFacts returns its attributes and nested blocks, each with Field and After, and without secrets.
		MainFacts() []Delta
	}
}

// Omitted stands for a value that only the list of resources shows.
const Omitted = "…"

// Listed returns the values of something new on one line.
func Listed(facts []Delta) string {
	var list []string
	for _, d := range facts {
		isNested := strings.HasPrefix(d.After, "{") || strings.HasPrefix(d.After, "[")
		if d.After == "" || strings.ContainsAny(d.After, " ,") && !isNested {
			d.After = `"` + d.After + `"`
		}
		list = append(list, d.Field+" "+d.After)
	}
	return strings.Join(list, ", ")
}
