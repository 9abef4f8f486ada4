package linux

import (
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

var _, _, _ plan.Renamed = File{}, Directory{}, Symlink{}
var _, _, _, _ plan.Renamed = User{}, Group{}, Service{}, Sysctl{}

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
		deltas = []plan.Delta{{Field: "content", Secrecy: plan.Secret}}
	default:
		deltas = []plan.Delta{s.contentDelta(have, &old.Claim)}
	}
	s = s.forHost(steps.FileFact{}, in)
	return append(deltas, metaDeltas(s.mode(), s.Owner, s.Group, have)...), true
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

// differing returns the deltas that have a declared value, and had another one.
func differing(all ...plan.Delta) []plan.Delta {
	return slices.DeleteFunc(all, func(d plan.Delta) bool { return d.After == "" || d.After == d.Before })
}

// idText returns the number of a user or a group; "" if the host chooses it, or has no such account.
func idText(id int) string {
	if id == 0 {
		return ""
	}
	return strconv.Itoa(id)
}

// Since implements plan.Renamed.
func (s User) Since(in plan.Input, old plan.Orphan) (deltas []plan.Delta, complete bool) {
	have, _ := steps.User{Name: old.ID}.In(in.Facts)
	if have.Exists && s.Group == strconv.Itoa(have.GID) {
		have.Group = s.Group
	}
	deltas = differing(
		plan.Delta{Field: "uid", Before: idText(have.UID), After: idText(s.UID)},
		plan.Delta{Field: "group", Before: have.Group, After: s.Group},
		plan.Delta{Field: "comment", Before: have.Comment, After: s.Comment},
		plan.Delta{Field: "home", Before: have.Home, After: s.Home},
		plan.Delta{Field: "shell", Before: have.Shell, After: s.Shell})
	listed := func(names []string) string { return strings.Join(slices.Sorted(slices.Values(names)), ", ") }
	if was, now := listed(have.Groups), listed(s.Groups); was != now { // a new user only has the declared ones
		deltas = append(deltas, plan.Delta{Field: "groups", Before: was, After: now})
	}
	return deltas, true
}

// Since implements plan.Renamed.
func (s Group) Since(in plan.Input, old plan.Orphan) (deltas []plan.Delta, complete bool) {
	have, _ := steps.Group{Name: old.ID}.In(in.Facts)
	return differing(plan.Delta{Field: "gid", Before: idText(have.GID), After: idText(s.GID)}), true
}

// Since implements plan.Renamed.
func (s Service) Since(_ plan.Input, old plan.Orphan) (deltas []plan.Delta, complete bool) {
	declared := s.Claim().Data
	for _, field := range []string{"enabled", "running", "masked"} {
		was, now := strconv.FormatBool(old.Data[field] == "true"), strconv.FormatBool(declared[field] == "true")
		deltas = append(deltas, plan.Delta{Field: field, Before: was, After: now})
	}
	return differing(deltas...), true
}

// Since implements plan.Renamed.
func (s Sysctl) Since(in plan.Input, old plan.Orphan) (deltas []plan.Delta, complete bool) {
	file, _ := formerText(sysctlFile(old)).In(in.Facts)
	was, own := strings.CutPrefix(words(string(file.Content)), old.ID+" = ")
	if !own {
		was = ""
	}
	return differing(plan.Delta{Field: "value", Before: was, After: words(s.Value)}), true
}
