package overview

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// This file has the lines of new objects. It leaves no value out for its length: views shorten, after redaction.

// longestFact is the length from which a fact of something new gets its own line.
const longestFact = 80

// longestHeading is the length of all short facts of a block above which its nested ones get their own lines.
const longestHeading = 180

func isShort(d plan.Delta) bool {
	return len(d.After) < longestFact && d.Secrecy == plan.Public && !strings.Contains(d.After, "\n")
}

// facts lists the short values of something new.
func facts(deltas []plan.Delta) string {
	unfit := func(d plan.Delta) bool { return d.After == "" || !isShort(d) }
	return plan.Listed(slices.DeleteFunc(slices.Clone(deltas), unfit))
}

// written returns the facts of a block. It leaves out the content of a file, which its change has, and a part, such
// as masters, that has nothing but hosts.
func (e *editor) written(instance plan.Addr) []plan.Delta {
	all, known := e.facts[instance]
	if block := e.instances[instance].Block; !known && block != nil {
		all = slices.DeleteFunc(block.MainFacts(), func(d plan.Delta) bool {
			return d.Field == "content" || d.After == "{}" && e.lanes[partKey{instance, d.Field}] != nil
		})
		e.facts[instance] = all
	}
	return all
}

// detailPart adds the facts of a part that is new on all its hosts, such as a further group of agents.
func (e *editor) detailPart(b *block, x *shownItem) {
	for _, d := range e.written(x.share.instance) {
		if d.Field == x.share.part && !e.runningParts[partKey{x.share.block(), d.Field}] {
			e.add(b, x, lineText{action: plan.Create, Delta: withoutPEM(d)})
		}
	}
}

// layout divides the facts of a block between its line and lines of their own.
type layout struct {
	main  string
	apart []plan.Delta
}

// layoutOf gives a fact its own line if it is long, about a part, or nested in a block with much to say. The line of
// the block has the hosts of parts.
func (e *editor) layoutOf(instance plan.Addr) layout {
	l, known := e.layouts[instance]
	if known {
		return l
	}
	var main []plan.Delta
	crowded := len(facts(e.written(instance))) > longestHeading
	for _, d := range e.written(instance) {
		if !isShort(d) || crowded && strings.HasPrefix(d.After, "{ ") || e.lanes[partKey{instance, d.Field}] != nil {
			l.apart = append(l.apart, withoutPEM(d))
		} else {
			main = append(main, d)
		}
	}
	l.main = facts(main)
	e.layouts[instance] = l
	return l
}

func (e *editor) mainFacts(instance plan.Addr) string { return e.layoutOf(instance).main }

// detailBlock adds the facts of a new block that don't fit on its line, and the content of a file.
func (e *editor) detailBlock(b *block, x *shownItem) {
	// All changes of a host have the same facts, so only its first change is on each of their lines.
	apart, key := e.layoutOf(x.share.instance).apart, partKey{x.share.instance, x.share.lane}
	if e.detailed[key] {
		apart = apart[max(0, len(apart)-1):]
	}
	e.detailed[key] = true
	for _, d := range apart {
		e.add(b, x, lineText{action: plan.Create, Delta: d})
	}
	if x.name() == "" && x.Path() != "" {
		e.detail(b, x, "")
	}
}

// restated returns the action of a line with a declared value, whose earlier value no host keeps.
func (x *shownItem) restated() plan.Action {
	if x.Change.Action == plan.Create {
		return plan.Create
	}
	return plan.None
}

// restate adds the facts of a running block, except for some, and reports whether there are any.
func (e *editor) restate(b *block, x *shownItem, except []string, action plan.Action) bool {
	rest := slices.DeleteFunc(slices.Clone(e.written(x.share.instance)), func(d plan.Delta) bool {
		unlabelled, _, _ := strings.Cut(d.Field, " ")
		return slices.Contains(except, unlabelled)
	})
	ownLine := func(d plan.Delta) bool { return !isShort(d) || strings.HasPrefix(d.After, "{") }
	short := slices.DeleteFunc(slices.Clone(rest), ownLine)
	if listed := facts(short); len(short) > 1 && listed != "" {
		e.add(b, x, lineText{action: action, Field: "with", After: listed})
	}
	for _, d := range rest {
		if ownLine(d) || len(short) == 1 {
			e.add(b, x, lineText{action: action, Delta: withoutPEM(d)})
		}
	}
	return len(rest) > 0
}

// detail adds the values of a new resource that its line lacks.
func (e *editor) detail(b *block, x *shownItem, name string) {
	for _, d := range x.deltas {
		isContent := x.Path() != "" && (d.Text || d.Field == "content")
		if !d.Effect && (d.After != "" || d.Secret()) && (isContent || x.Path() == "" && !isShort(d)) {
			if dense := new(bytes.Buffer); name != "" && json.Compact(dense, []byte(d.After)) == nil {
				d.After = dense.String() // the first lines of generated JSON say little
			}
			d.Field = strings.TrimPrefix(name+"."+d.Field, ".")
			e.add(b, x, lineText{action: plan.Create, Delta: withoutPEM(d)})
		}
	}
}

const partlyCompared = "-expand shows all its settings"

// succeed adds the lines of an object that replaces one with another name or path: that move, and all other edits.
func (e *editor) succeed(b *block, x *shownItem, move plan.Delta, old plan.Orphan) {
	if x.Object().Kind == "directory" {
		if edits, explained := e.explainer(x)(plan.Delta{Field: "path"}); explained && len(edits) == 1 {
			move.Field = edits[0].Field
		}
	}
	text, edited := lineText{action: plan.Update, Delta: move}, *x.Item
	if spec, compares := x.Spec.(plan.Renamed); compares && x.Input() != nil {
		var complete bool
		if edited.Change.Deltas, complete = spec.Since(*x.Input(), old); !complete {
			text.remark = partlyCompared
		}
		edited.Change.Action = plan.Update
	}
	e.successors[move.Before] = e.add(b, x, text)
	if removal := e.removals[old.Removal]; removal != nil {
		edited.Entry = removal.Entry // it names the fields that had secrets
	}
	if !e.isGenerated(x) && (x.share.group == "" || x.name() == "") { // a daemon's settings have its edits
		e.explain(b, &shownItem{&edited, x.index, e.ShownDeltas(&edited, e.guessed), x.share, x.path})
	}
}
