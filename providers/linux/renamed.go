package linux

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

var _, _, _ plan.Renamed = File{}, Directory{}, Symlink{}

// formerText asks for the content of a file whose block has another path now.
func formerText(old plan.Orphan) steps.File {
	return steps.File{Path: old.ID, Digest: true, Content: shownContent}
}

// wasSecret reports whether a file was declared with a secret; see File.Claim.
func wasSecret(old plan.Orphan) bool { return old.Data["sha256"] == "" }

// Since implements plan.Renamed.
func (s File) Since(in plan.Input, old plan.Orphan) (deltas []plan.Delta, complete bool) {
	have, read := formerText(old).In(in.Facts)
	if !read {
		have, _ = steps.File{Path: old.ID, Digest: true}.In(in.Facts)
		have.Truncated = true
	}
	switch {
	case have.Kind != steps.Regular:
		return s.Diff(in).Deltas, true
	case have.Digest == s.digest():
	case wasSecret(old):
		deltas = []plan.Delta{{Field: "content", Secret: true}}
	default:
		deltas = []plan.Delta{s.contentDelta(have, &old.Claim)}
	}
	owner, group := Ownership(s.Owner, s.Group, in.Facts)
	return append(deltas, metaDeltas(s.mode(), owner, group, have)...), true
}

// Since implements plan.Renamed.
func (s Directory) Since(in plan.Input, old plan.Orphan) (deltas []plan.Delta, complete bool) {
	have, _ := steps.File{Path: old.ID}.In(in.Facts)
	if have.Kind != steps.Dir {
		return s.Diff(in).Deltas, true
	}
	owner, group := Ownership(s.Owner, s.Group, in.Facts)
	return metaDeltas(s.mode(), owner, group, have), true
}

// Since implements plan.Renamed.
func (s Symlink) Since(in plan.Input, old plan.Orphan) (deltas []plan.Delta, complete bool) {
	if have, _ := (steps.File{Path: old.ID}).In(in.Facts); have.Target != s.Target {
		deltas = []plan.Delta{{Field: "target", Before: have.Target, After: s.Target}}
	}
	return deltas, true
}
