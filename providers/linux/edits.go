package linux

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// wordsOf returns those of a block's resource. The deltas of most are in the words of the block already.
func wordsOf(spec plan.Spec) plan.Words {
	switch s := spec.(type) {
	case Command:
		return plan.Words{Verb: "run", Explain: explainCommand}
	case File, Directory, Symlink:
		if dir, _ := s.(Directory); dir.Tree != nil {
			return treeWords
		}
		return plan.Words{Undo: pathUndo{spec, "path", "content"}.explainer}
	case User:
		return plan.Words{Compared: []string{"name", "uid", "group", "groups", "comment", "home", "shell"}}
	case Group:
		return plan.Words{Compared: []string{"name", "gid"}}
	case Service:
		return plan.Words{Compared: []string{"name", "enabled", "running", "masked", "drop_in"}}
	case Sysctl:
		return plan.Words{Compared: []string{"name", "value"}, Explain: s.explain, Undo: s.undo}
	case Archive:
		return plan.Words{Explain: s.explain}
	case Package:
		if s.Digest != "" || s.Source != nil {
			return plan.Words{Explain: explainPackageFile}
		}
	}
	return plan.Words{}
}

// explainCommand shows what a command runs, and with what. The host has only a digest of its last run.
func explainCommand(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	edits := []plan.Edit{{Delta: d, Restated: true}}
	if d.Field == "command" {
		edits = append(edits, plan.Rest("command", "stdin"))
	}
	return edits, true
}

// explain leaves out the file of a parameter if it has the same edit as the running value.
func (s Sysctl) explain(in plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	have, _ := steps.Sysctl{Name: s.Name}.In(in.Facts)
	differs := words(have.Value) != words(s.Value)
	return nil, d.Field == "persisted" && differs && s.sets(d.Before, have.Value)
}

// undo is like explain, for a rollback.
func (s Sysctl) undo(all []plan.Delta) plan.Explainer {
	return func(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
		return nil, d.Field == s.file().Path && slices.ContainsFunc(all, func(value plan.Delta) bool {
			return value.Field == "value" && s.sets(d.Before, value.Before) && s.sets(d.After, value.After)
		})
	}
}

// sets reports whether a file gives the parameter this value, and does nothing else.
func (s Sysctl) sets(content, value string) bool { return words(content) == words(s.Name+" = "+value) }

// explainPackageFile adds where a package comes from, which its host doesn't know.
func explainPackageFile(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	return []plan.Edit{{Delta: d}, plan.Rest("name", "version", "hold")}, d.Field != "hold"
}

// explain compares the archive with the mark of the one that is unpacked.
func (s Archive) explain(in plan.Input, d plan.Delta) (edits []plan.Edit, ok bool) {
	if d.Field != "sha256" {
		return nil, false
	}
	mark, _ := s.markQuery().In(in.Facts)
	was, readable := markedSettings(mark.Content)
	if !readable {
		return []plan.Edit{{Delta: d}, plan.Rest("sha256", "path")}, true
	}
	now, _ := markedSettings(s.markContent())
	for n, attribute := range []string{"sha256", "strip", "owner", "group"} {
		if was[n] != now[n] {
			edits = append(edits, plan.Edited(attribute, was[n], now[n])...)
		}
	}
	return edits, edits != nil
}

// markedSettings is the inverse of Archive.markContent.
func markedSettings(mark []byte) (values [4]string, ok bool) {
	digest, rest, hasStrip := strings.Cut(strings.TrimSpace(string(mark)), " strip=")
	strip, rest, hasOwner := strings.Cut(rest, " owner=")
	owner, group, _ := strings.Cut(rest, ":")
	return [4]string{digest, strip, owner, group}, hasStrip && hasOwner
}
