package linux

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Tree is what a directory gets from its source. Each entry is compared and changed as if it had a block, but all are
// one resource. Hosts share it.
type Tree struct {
	Digest   string // of all entries
	paths    []string
	dirs     []Directory // each before those in it
	files    []File
	links    []Symlink
	excludes excludes
}

// directories returns a directory itself and those of its tree, each with the names that may be in it.
func (s Directory) directories() []Directory {
	t, names := s.Tree, map[string][]string{}
	if s.Tree = nil; s.Exclusive {
		others := providers.Map(s.Entries, func(e string) string { return s.Path + "/" + e })
		for _, p := range append(others, t.paths...) {
			names[path.Dir(p)] = append(names[path.Dir(p)], path.Base(p))
		}
	}
	all := append([]Directory{s}, t.dirs...)
	for i := range all {
		d := &all[i]
		d.Exclusive, d.RemoveUnknown, d.excluded = s.Exclusive, s.RemoveUnknown, &t.excludes
		d.Entries = append(names[d.Path], gitDir)
	}
	return all
}

func (s Directory) treeQueries() []plan.Query {
	qs := append(make([]plan.Query, 0, len(s.Tree.paths)+2), steps.Login{})
	for _, d := range s.directories() {
		qs = append(qs, slices.DeleteFunc(d.Queries(), func(q plan.Query) bool { return q == steps.Login{} })...)
	}
	for _, f := range s.Tree.files {
		qs = append(qs, f.query())
	}
	for _, l := range s.Tree.links {
		qs = append(qs, l.Queries()...)
	}
	return qs
}

// fewEntries is how many changed entries of a tree an overview shows.
const fewEntries = 10

// furtherEntry is the field of the deltas of the others.
const furtherEntry = "also"

func (s Directory) treeDiff(in plan.Input) plan.Change {
	dirs, gone := s.directories(), s.misfits(in.Facts)
	// A sweep only knows the names in Entries, so it would remove what is excluded, or what replaces a misfit.
	if len(s.Tree.excludes.patterns) > len(neverCopied) || len(gone) > 0 ||
		!slices.ContainsFunc(in.Earlier, mayBringFiles) {
		in.Earlier = nil
	}
	// diff compares an entry. One of another kind is unknown in its directory, and so is removed first.
	diff := func(at string, entry plan.Spec) plan.Change {
		if !gone[at] {
			return entry.Diff(in)
		}
		after := in
		after.Facts = plan.Facts{steps.Login{}.Key(): in.Facts[steps.Login{}.Key()]}
		for _, q := range entry.Queries() {
			if _, isFile := q.(steps.File); isFile {
				after.Facts[q.Key()] = steps.FileFact{}
			}
		}
		return entry.Diff(after)
	}
	for i, d := range dirs {
		dirs[i].Entries = slices.DeleteFunc(d.Entries, func(name string) bool { return gone[d.Path+"/"+name] })
	}
	sum := treeChange{top: s.Path, Change: dirs[0].Diff(in)}
	if sum.Action == plan.Unknown || sum.Refusal != nil {
		return sum.Change
	}
	for _, d := range dirs[1:] {
		sum.add(d.Path+"/", diff(d.Path, d))
	}
	for _, f := range s.Tree.files {
		sum.add(f.Path, diff(f.Path, f))
	}
	for _, l := range s.Tree.links {
		sum.add(l.Path, diff(l.Path, l))
	}
	sum.Ops = inBatches(sum.Ops, gone)
	return sum.finish(s, in)
}

// misfits returns the paths at which remove_unknown must make room for an entry of another kind. A link in the place of
// a directory isn't among them, because all below it was read through the link.
func (s Directory) misfits(f plan.Facts) map[string]bool {
	if !s.RemoveUnknown {
		return nil
	}
	found := map[string]bool{}
	note := func(q steps.File, kinds ...steps.Kind) {
		if have, _ := q.In(f); slices.Contains(kinds, have.Kind) {
			found[q.Path] = true
		}
	}
	for _, d := range s.Tree.dirs {
		note(steps.File{Path: d.Path}, steps.Regular)
	}
	for _, file := range s.Tree.files {
		note(file.query(), steps.Dir)
	}
	for _, l := range s.Tree.links {
		note(steps.File{Path: l.Path}, steps.Regular, steps.Dir)
	}
	return found
}

// treeChange sums up the changes of a directory and its entries.
type treeChange struct {
	plan.Change
	top string
	// made and changed count files and links, dirs the directories of both kinds, and listed those that have lines.
	made, changed, dirs, listed int
	unread                      bool
}

// add adds the change of an entry. The path of a directory ends with a slash.
func (c *treeChange) add(at string, part plan.Change) {
	if c.unread = c.unread || part.Action == plan.Unknown; c.Refusal == nil {
		c.Refusal = part.Refusal
	}
	name, shown := "."+strings.TrimPrefix(at, c.top), c.Action != plan.Create
	for _, note := range part.Notes {
		if !strings.Contains(note, c.top+"/") && !strings.HasPrefix(note, sweepNote) {
			note = name + ": " + note
		}
		c.Notes = append(c.Notes, strings.Replace(note, "; mode chooses", "; file_mode chooses", 1))
	}
	if !part.IsChange() {
		return
	}
	c.Ops, c.Ends = append(c.Ops, part.Ops...), append(c.Ends, part.Ends...)
	c.Effects, c.Guards = append(c.Effects, part.Effects...), append(c.Guards, part.Guards...)
	if part.Risk.Level > c.Risk.Level {
		c.Risk = part.Risk
	}
	own, isDir, isNew := 0, strings.HasSuffix(at, "/"), part.Action == plan.Create
	early := c.listed < fewEntries && !(isDir && isNew)
	for _, d := range part.Deltas {
		if d.Field == "entries" {
			d.Before = name[2:] + d.Before
			c.Deltas = append(c.Deltas, d)
		} else if own++; shown && (!isNew || own == 1) {
			c.Deltas = append(c.Deltas, entryDelta(name, d, part.Action, early))
		}
	}
	switch {
	case own == 0:
		return
	case isDir:
		c.dirs++
	case isNew:
		c.made++
	default:
		c.changed++
	}
	if early {
		c.listed++
	}
}

// entryDelta returns the delta of an entry as one of its tree. Only the first few that change keep their texts.
func entryDelta(name string, d plan.Delta, action plan.Action, early bool) plan.Delta {
	if d.Text && (!early || action == plan.Create) {
		size := func(text string) string { return sized(plan.Hash([]byte(text)), int64(len(text))) }
		if d.Text, d.Secrecy, d.After = false, plan.Public, size(d.After); action == plan.Update {
			d.Before = size(d.Before)
		}
	}
	switch {
	case action == plan.Create && d.Field == "mode":
		d.After = "directory"
	case d.Field != "source":
		name += " " + d.Field
	}
	if d.Field = name; !early {
		first := &d.After
		if d.Before != "" {
			first = &d.Before
		}
		d.Field, *first = furtherEntry, name+": "+*first
	}
	return d
}

func (c *treeChange) finish(s Directory, in plan.Input) plan.Change {
	switch {
	case c.unread:
		return unread()
	case c.Refusal != nil:
		return plan.Change{Action: plan.None, Refusal: c.Refusal}
	}
	if c.Notes = slices.Compact(c.Notes); len(c.Notes) > fewEntries {
		c.Notes = append(c.Notes[:fewEntries], fmt.Sprintf("%d more notes are left out", len(c.Notes)-fewEntries))
	}
	if len(c.Ops) == 0 {
		return c.Change
	}
	if c.made+c.changed+c.dirs > 0 {
		c.Deltas = slices.Insert(c.Deltas, 0, plan.Delta{Field: "content", After: c.summary(s.Tree)})
	}
	if c.Action != plan.Create {
		c.Action, c.Why = plan.Update, []string{"its contents differ from the source"}
		if in.Made() && in.Owned.Data["source"] == s.Tree.Digest {
			c.Why = []string{"its contents differ from the source, which is the same as at the last apply"}
		}
	}
	return c.Change
}

// summary counts the entries of a tree, and those that change.
func (c *treeChange) summary(t *Tree) string {
	text := fmt.Sprintf("%d files", len(t.files)+len(t.links))
	if len(t.files)+len(t.links) == 1 {
		text = "1 file"
	}
	if c.Action == plan.Create {
		return fmt.Sprintf("%s, sha256:%.12s", text, t.Digest)
	}
	if text += fmt.Sprintf(": %d new, %d changed", c.made, c.changed); c.dirs > 0 {
		text += fmt.Sprintf("; new or changed directories: %d", c.dirs)
	}
	if c.made+c.changed+c.dirs > c.listed {
		text += "; -expand lists all"
	}
	return text
}

// inBatches orders the operations of a tree so that the host can do many at once. Removals go last, except
// for those of misfits.
func inBatches(ops []plan.Operation, misfits map[string]bool) []plan.Operation {
	var room, first, writes, last []plan.Operation
	for _, op := range ops {
		switch o := op.(type) {
		case steps.MakeDir:
			o.Unordered = len(first) > 0 && isMakeDir(first[len(first)-1])
			first = append(first, o)
		case steps.SetMeta:
			first = append(first, o)
		case steps.WriteFile:
			o.Unordered = len(writes) > 0
			writes = append(writes, o)
		case steps.Remove:
			if misfits[o.Path] {
				room = append(room, o)
			} else {
				last = append(last, o)
			}
		default:
			last = append(last, op)
		}
	}
	return slices.Concat(room, first, writes, last)
}

func isMakeDir(op plan.Operation) bool { _, is := op.(steps.MakeDir); return is }

// treeWords leave all but the first few entries to -expand, also in a rollback.
var treeWords = plan.Words{
	Explain: func(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) { return nil, d.Field == furtherEntry },
	Undo: func(all []plan.Delta) plan.Explainer {
		return func(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
			if len(all) <= fewEntries || slices.Contains(all[:fewEntries], d) {
				return nil, false
			} else if d != all[fewEntries] {
				return nil, true
			}
			rest := fmt.Sprintf("%d more; -expand lists all", len(all)-fewEntries)
			return []plan.Edit{{Field: "paths", Before: asLeft, After: asWas + ": " + rest}}, true
		}
	},
}
