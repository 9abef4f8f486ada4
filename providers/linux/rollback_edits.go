package linux

import (
	"io/fs"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// pathUndo explains the rollback of a file, a directory or a link. Its deltas only name paths.
type pathUndo struct {
	declared plan.Spec
	// path and content are what the block calls these.
	path, content string
}

// explainer is a plan.Words.Undo.
func (u pathUndo) explainer([]plan.Delta) plan.Explainer { return u.explain }

func (u pathUndo) explain(in plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	if in.Past == nil {
		return nil, false
	}
	path := placeOf(u.declared).ID
	now, _ := fileNow(path).In(in.Facts)
	old, moved := formerPath(in, path)
	switch {
	case moved && d.Field == path:
		return nil, true
	case moved && d.Field == old.ID:
		return u.moveBack(in, now, old), true
	case d.Field != path || d.Before == "" || d.After == "" || now.Kind != steps.Regular:
		return nil, false // one that comes or goes keeps its path
	case d.After == asWas:
		return u.contentBack(in, now, pastOf(in, path)), true
	}
	d.Field = u.content
	return []plan.Edit{{Delta: d}}, true
}

// pastOf returns what a path was before the rollout. It has no ID if the rollout didn't replace it.
func pastOf(in plan.Input, path string) plan.ReplacedObject {
	n := slices.IndexFunc(in.Past.Objects, func(t plan.ReplacedObject) bool {
		return t.Kind == steps.PathThing && t.ID == path
	})
	if n < 0 {
		return plan.ReplacedObject{}
	}
	return in.Past.Objects[n]
}

// formerPath returns the path that a block had before the rollout, if the rollback removes the present one and
// creates that one again.
func formerPath(in plan.Input, path string) (old plan.ReplacedObject, moved bool) {
	if in.Past.Entry == nil || in.Past.Entry.ID == path || pastOf(in, path).Was != steps.Gone {
		return old, false
	}
	old = pastOf(in, in.Past.Entry.ID)
	now, _ := fileNow(path).In(in.Facts)
	there, _ := fileNow(old.ID).In(in.Facts)
	return old, there.Kind == steps.Absent && now.Kind != steps.Absent && now.Kind == steps.ParseFileState(old.Was).Kind
}

// moveBack returns the edit of a path, and the other differences between the two objects.
func (u pathUndo) moveBack(in plan.Input, now steps.FileFact, old plan.ReplacedObject) []plan.Edit {
	was := steps.ParseFileState(old.Was)
	edits := []plan.Edit{{Field: u.path, Before: placeOf(u.declared).ID, After: old.ID, Public: true}}
	if was.Kind == steps.Symlink {
		if was.Target != now.Target {
			edits = append(edits, plan.Edited("target", now.Target, was.Target)...)
		}
		return edits
	}
	if kept, _ := fileWas(old).In(in.Facts); was.Kind == steps.Regular && kept.File.Digest != now.Digest {
		edits = append(edits, u.contentBack(in, now, old)...)
	}
	for _, d := range metaDeltas(fs.FileMode(was.Mode), was.Owner, was.Group, now) {
		edits = append(edits, plan.Edit{Delta: d, Public: true})
	}
	return edits
}

// contentBack compares a file with the copy that returns. Like File.contentDelta, it only shows a private text that
// clusterform wrote, and that wasn't declared as a secret.
func (u pathUndo) contentBack(in plan.Input, now steps.FileFact, old plan.ReplacedObject) []plan.Edit {
	s, _ := u.declared.(File)
	kept, _ := fileWas(old).In(in.Facts)
	was, entry := kept.File, in.Past.Entry
	_, shown := s.text()
	shown = shown && now.Digest == s.digest() && was.Kind == steps.Regular && !was.Truncated && isText(was.Content)
	wasPrivate := private(was.Mode) || private(steps.ParseFileState(old.Was).Mode)
	d := plan.Delta{Field: u.content, Before: asLeft, After: asWas}
	switch {
	case s.Secret.IsSet(), entry != nil && wasSecret(plan.Orphan{Claim: entry.Claim}):
		d = plan.Delta{Field: u.content, Secrecy: plan.Secret}
	case shown && (!wasPrivate || entry != nil && entry.Data["sha256"] == was.Digest):
		d.Before, d.After = string(now.Content), string(was.Content)
		d.Text, d.Secrecy = true, plan.Closed.If(wasPrivate || private(now.Mode))
	}
	return []plan.Edit{{Delta: d}}
}
