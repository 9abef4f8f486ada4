package overview

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// attribute names a field of an item that no attribute of its block explains.
func (x *shownItem) attribute(field string) string {
	if strings.HasPrefix(field, "/") {
		return field
	}
	if x.name() != "" && field == "content" {
		field = ""
	}
	names := []string{x.share.part, x.name(), field}
	return strings.Join(slices.DeleteFunc(names, func(name string) bool { return name == "" }), ".")
}

// explainer returns what translates the deltas of a change, in the direction of the plan.
func (e *editor) explainer(x *shownItem) func(plan.Delta) ([]plan.Edit, bool) {
	explain := x.Words.Explain
	var past *plan.Snapshot
	if e.Options.Rollback {
		explain = nil
		if declared := cmp.Or(e.declaredFor(x), x.Item); declared.Words.Undo != nil {
			explain, past = declared.Words.Undo(x.Change.Deltas), e.past(declared)
		}
	}
	return func(d plan.Delta) ([]plan.Edit, bool) {
		if explain == nil || x.Input() == nil {
			return nil, false
		}
		in := *x.Input()
		in.Past = past
		return explain(in, d)
	}
}

// explain adds a line for each edit that the deltas of a change stand for, and reports whether there is any.
func (e *editor) explain(b *block, x *shownItem) (placed bool) {
	explain := e.explainer(x)
	for n, shown := range x.deltas {
		if shown.Effect {
			continue
		}
		edits, explained := explain(x.Change.Deltas[n])
		if !explained {
			edits = []plan.Edit{{Delta: shown}}
			edits[0].Field = x.attribute(shown.Field)
		}
		shown.Inherited, shown.Drift = x.Change.Deltas[n].Inherited, x.Change.Deltas[n].Drift
		for _, edit := range edits {
			if edit.Except != nil {
				placed = e.restate(b, x, edit.Except, x.restated()) || placed
				continue
			}
			if edit.Removes != "" {
				e.explainedRemovals[hostPath{x.Lane, edit.Removes}] = true
			}
			if edit.Restated && x.restated() == plan.None && x.Words.Verb != "" { // no line of a value has a change
				e.add(b, x, lineText{action: plan.Update, After: x.Words.Verb + " again"})
			}
			if edit.Field != "" || edit.Removes == "" {
				e.edit(b, x, edit, shown)
				placed = true
			}
		}
	}
	if x.Change.Drifted && !x.Drift {
		e.add(b, x, lineText{plan.Update, plan.Delta{Field: x.Path()}, overwritesDrift})
		placed = true
	}
	return placed
}

// edit adds the line of an edit. It is hidden like the delta that it comes from.
func (e *editor) edit(b *block, x *shownItem, edit plan.Edit, from plan.Delta) {
	text := lineText{action: plan.Update, Delta: withoutPEM(edit.Delta)}
	text.Secrecy = max(text.Secrecy, plan.Closed.If(from.Secrecy == plan.Closed))
	switch {
	case !edit.Public && (from.Secret() || text.Secret() || edit.Delta != from && e.guessed.Secret(text.Delta)):
		text.Delta = plan.Delta{Field: text.Field, Secrecy: plan.Secret}
		if edit.Field == from.Field { // another attribute may be only a part of that field
			text.action = cmp.Or(from.Action, text.action)
		}
		if x.Change.Action == plan.Create || x.Change.Action == plan.Delete {
			text.action = x.Change.Action
		}
	case text.Before == "" && !text.Text:
		text.action = plan.Create
	case text.After == "" && !text.Text:
		text.action = plan.Delete
	}
	if edit.Restated {
		text.action = x.restated()
	}
	if (x.Drift || from.Drift) && !from.Inherited && !e.onlyDrift {
		text.remark = undoesDrift
	}
	if edit.Of == "" {
		isFound := x.New && e.formerPaths[x.Key()] == nil && !e.Options.Rollback
		if isFound && x.name() == "" && x.Path() != "" {
			text.remark = "of the existing " + x.Path()
		}
		e.add(b, x, text)
		return
	}
	b = e.block(edit.Of, edit.Of)
	if b.whole && text.action == plan.Create { // the line of the new block says enough
		text = lineText{action: plan.Create, After: e.mainFacts(edit.Of)}
	}
	b.first = cmp.Or(b.first, b.line(text))
	e.join(b.line(text), x)
}
