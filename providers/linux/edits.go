package linux

import (
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// wordsOf returns those of a block's resource. The deltas of most are in the words of the block already.
func wordsOf(spec plan.Spec) plan.Words {
	switch s := spec.(type) {
	case Command:
		return plan.Words{Verb: "run", Explain: explainCommand}
	case File, Directory, Symlink:
		return plan.Words{Undo: pathUndo{spec, "path", "content"}.explainer}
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
	return append(plan.Edited("runs", "", d.After), plan.Rest("command", "stdin")), d.Field == "command"
}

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
