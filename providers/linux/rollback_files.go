package linux

import (
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

const (
	asLeft = "as the last rollout left it"
	asWas  = "as before"
)

// fileNow and fileWas are a file as it is and as it was before the change.
func fileNow(path string) steps.File {
	return steps.File{Path: path, Digest: true, Content: shownContent}
}

func fileWas(t plan.ReplacedObject) steps.Kept {
	return steps.Kept{Path: t.ID, Dir: t.Copy, Content: shownContent}
}

func treeWas(t plan.ReplacedObject) steps.Kept {
	return steps.Kept{Path: t.ID, Dir: t.Copy, Tree: true}
}

// mayBeNewDir reports whether a change may have made a directory at a path.
func mayBeNewDir(t plan.ReplacedObject) bool {
	return t.Kind == steps.PathThing && t.Was == steps.Gone && (t.Left == "" || steps.ParseFileState(t.Left).Kind == steps.Dir)
}

// path restores a file, a link or a directory, or removes one that didn't exist before.
func (s back) path(t plan.ReplacedObject, f plan.Facts) plan.Change {
	have, ok := fileNow(t.ID).In(f)
	if !ok {
		return unread()
	}
	if have.Error != "" {
		return problem(fmt.Sprintf("The file %s is unreadable: %s.", t.ID, have.Error))
	}
	kept, _ := fileWas(t).In(f)
	if t.Was == "" { // it was only listed, not read
		switch {
		case !kept.Absence && kept.File.Kind == steps.Absent && have.Kind != steps.Absent:
			return plan.NoChange() // the run ended before it came to this file
		case t.Copy == "" || !kept.Absence && kept.File.Kind == steps.Absent:
			return unusable(t, kept)
		}
		copied := steps.PathAs(t.ID, kept.File)
		t.Was, t.Digest = copied.Was, copied.Digest
	}
	was, usable := steps.ParseFileState(t.Was), t.Kept && steps.Holds(t, kept.File)
	same := steps.Holds(t, have) || usable && have.Kind == steps.Regular && have.Digest == kept.File.Digest
	c := plan.Change{Deltas: []plan.Delta{{Field: t.ID, Before: asLeft, After: asWas}}}
	switch {
	case same && len(metaBack(t.ID, was, have)) == 0:
		return plan.NoChange()
	case t.Left != "" && have.Kind != steps.Absent && steps.FileState(have) != t.Left:
		return unsafe("Somebody else changed %s since the last rollout%s. The rollback would overwrite that. "+
			"Move it away and run this again, or change the configuration instead.", t.ID, since(have))
	case same:
		c.Deltas, c.Ops = metaDeltas(fs.FileMode(was.Mode), was.Owner, was.Group, have), metaBack(t.ID, was, have)
	case was.Kind == steps.Absent:
		c.Deltas[0].After, c.Ops = "", []plan.Operation{steps.Remove{Path: t.ID, OnlyEmpty: have.Kind == steps.Dir}}
	case usable:
		if have.Kind == steps.Dir {
			undone := providers.Map(s.Past.Objects, func(o plan.ReplacedObject) string { return o.ID })
			c.Guards = []plan.Guard{deletion{dir: t.ID, unasked: true, undone: undone}}
		}
		c.Deltas[0] = returns(t.ID, have, kept.File)
		if have.Kind == steps.Regular && was.Kind == steps.Regular {
			c.Deltas = append(c.Deltas, metaDeltas(fs.FileMode(was.Mode), was.Owner, was.Group, have)...)
		}
		c.Ops = append([]plan.Operation{steps.Restore{Path: t.ID, From: t.Copy, Touch: !s.Past.Unused}}, metaBack(t.ID, was, kept.File)...)
	case was.Kind == steps.Symlink:
		c.Deltas[0].After, c.Ops = t.Was, []plan.Operation{steps.MakeLink{Path: t.ID, Target: was.Target}}
	case t.Kept:
		return unusable(t, kept)
	case was.Kind == steps.Dir:
		c.Ops = []plan.Operation{steps.MakeDir{Path: t.ID, Mode: fs.FileMode(was.Mode), Owner: was.Owner, Group: was.Group}}
	default:
		return unsafe("The last rollout replaced %s without keeping a copy, so it can't be restored.", t.ID)
	}
	return c
}

// metaBack returns the operation that gives a file or directory its past mode and owner, if it has
// others.
func metaBack(path string, was, have steps.FileFact) []plan.Operation {
	if was.Kind != steps.Regular && was.Kind != steps.Dir || was.Mode == have.Mode && was.Owner == have.Owner && was.Group == have.Group {
		return nil
	}
	return []plan.Operation{steps.SetMeta{Path: path, Mode: fs.FileMode(was.Mode), SetMode: true, Owner: was.Owner, Group: was.Group}}
}

// unusable refuses to restore a path whose copy is missing or isn't known to be the recorded one.
func unusable(t plan.ReplacedObject, kept steps.KeptFact) plan.Change {
	const remedy = "Restore the previous configuration, and apply it."
	has := "backup/" + fileWas(t).Name() + since(kept.File)
	switch {
	case kept.Absence:
		has = "only a note that it didn't exist"
	case kept.File.Kind == steps.Absent:
		return unsafe("The copy of %s from before the last rollout is missing on this host, so it can't be restored. %s", t.ID, remedy)
	}
	if t.Was == "" {
		return unsafe("An older clusterform replaced %s without recording what it was. This host has %s, "+
			"which may be from an earlier rollout. %s", t.ID, has, remedy)
	}
	return unsafe("The copy of %s isn't the one that the last rollout recorded, so it can't be restored. "+
		"This host has %s. %s", t.ID, has, remedy)
}

func unsafe(format string, args ...any) plan.Change {
	return plan.Change{Action: plan.None, Refusal: plan.Unsafef(format, args...)}
}

// returns shows a file that comes back: its text where everybody on the host may read it.
func returns(path string, now, was steps.FileFact) plan.Delta {
	if !isOpen(now) || !isOpen(was) || string(now.Content) == string(was.Content) {
		return plan.Delta{Field: path, Before: asLeft, After: asWas}
	}
	d := plan.Delta{Field: path, Before: strings.TrimSuffix(string(now.Content), "\n"), After: strings.TrimSuffix(string(was.Content), "\n")}
	if strings.Contains(d.Before+d.After, "\n") {
		d.Text, d.Before, d.After = true, string(now.Content), string(was.Content)
	}
	return d
}

// tree restores the directory of an archive, or removes one that didn't exist before.
func (s back) tree(t plan.ReplacedObject, f plan.Facts) plan.Change {
	now := steps.TreeState(f, t.ID)
	kept, _ := treeWas(t).In(f)
	switch {
	case now == "":
		return unread()
	case now == t.Was:
		return plan.NoChange()
	case t.Left != "" && now != t.Left && now != steps.Gone:
		return unsafe("Somebody else unpacked another archive into %s since the last rollout. The rollback would overwrite it.", t.ID)
	case t.Was == steps.Gone && kept.Absence:
		return plan.Change{Deltas: []plan.Delta{{Field: t.ID, Before: asLeft}}, Ends: deletes(t.ID),
			Guards: []plan.Guard{replacedTree{t.ID}},
			Ops:    []plan.Operation{steps.Remove{Path: t.ID, Recursive: true}}}
	case kept.Absence || kept.File.Kind == steps.Absent || kept.Tree != t.Was:
		return unusable(t, kept)
	}
	return plan.Change{
		Deltas: []plan.Delta{{Field: t.ID, Before: asLeft, After: asWas}},
		Ops:    []plan.Operation{steps.Restore{Path: t.ID, From: t.Copy, Touch: !s.Past.Unused}},
		Risk:   plan.Risk{Level: plan.Restart},
		Guards: []plan.Guard{replacedTree{t.ID}},
	}
}

// since describes a file by its time, owner and mode.
func since(f steps.FileFact) string {
	if f.Kind != steps.Regular {
		return ""
	}
	return fmt.Sprintf(" (written at %s; %s:%s, mode %04o)", f.ModTime.UTC().Format(time.RFC3339), f.Owner, f.Group, f.Mode)
}

// Returning returns the texts of a file before and after the rollback that has this delta; "" stands for no file.
// ok is false if the delta is about something else, or if not everybody on the host may read the texts.
func Returning(d plan.Delta, f plan.Facts) (now, was string, ok bool) {
	have, read := fileNow(d.Field).In(f)
	if !read || d.After == asWas || !isOpen(have) {
		return "", "", false
	}
	return string(have.Content), d.After, true
}

// isOpen reports whether a plan may show a file as text.
func isOpen(f steps.FileFact) bool {
	return f.Kind == steps.Absent || f.Kind == steps.Regular && !f.Truncated && !private(f.Mode) && isText(f.Content)
}
