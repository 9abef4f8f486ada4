package linux

import (
	"path"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Repository is a source of packages: its description and, for apt, the key
// that signs it. The lists of packages are updated after a change.
type Repository struct {
	Sources File  // /etc/apt/sources.list.d/NAME.sources or /etc/yum.repos.d/NAME.repo
	Key     *File // nil for none
	// KeyURL with KeyDigest (SHA-256, hex) is a key that the host fetches to
	// KeyPath itself.
	KeyURL, KeyDigest, KeyPath string
	// Pin is a file of /etc/apt/preferences.d that ranks it; nil for none.
	Pin *File
	// Replaced is a directory on the host for files that had the same repository with another
	// key: the OriginalPath of Sources. They are restored when the repository is removed.
	Replaced string `json:"-"`
}

func (s Repository) parts() []plan.Spec {
	var parts []plan.Spec
	if s.Key != nil {
		parts = append(parts, *s.Key)
	}
	if s.KeyURL != "" {
		parts = append(parts, Download{URL: s.KeyURL, Path: s.KeyPath, Digest: s.KeyDigest, Parents: true})
	}
	if s.Pin != nil {
		parts = append(parts, *s.Pin)
	}
	return append(parts, s.Sources)
}

// apt reports whether it is a repository for apt.
func (s Repository) apt() bool { return path.Ext(s.Sources.Path) == ".sources" }

func (s Repository) Queries() []plan.Query {
	var qs []plan.Query
	if s.apt() {
		qs = append(qs, steps.Sources())
	}
	seen := map[string]bool{}
	for _, p := range s.parts() {
		for _, q := range p.Queries() {
			if !seen[q.Key()] {
				seen[q.Key()] = true
				qs = append(qs, q)
			}
		}
	}
	return qs
}

func (s Repository) Claim() plan.Claim {
	c := plan.Claim{Kind: "repository", ID: s.Sources.Path}
	for _, p := range s.parts() {
		if at := p.Claim().ID; at != c.ID {
			c.Declared.Places = append(c.Declared.Places, at)
		}
	}
	data := map[string]string{"key": s.KeyPath}
	if s.Key != nil {
		data["key"] = s.Key.Path
	}
	if s.Pin != nil {
		data["pin"] = s.Pin.Path
	}
	if s.apt() {
		data["replaced"] = s.Replaced
	}
	c.Data = kept(data)
	return c
}

func (s Repository) Diff(in plan.Input) plan.Change {
	var c plan.Change
	if s.apt() {
		if s.takeOver(in, &c); c.Refusal != nil {
			return problem(c.Problem())
		}
	}
	for i, p := range s.parts() {
		part := p.Diff(plan.Input{Facts: in.Facts})
		if part.Action == plan.Unknown || part.Refusal != nil {
			return part
		}
		if i < len(s.parts())-1 {
			of := "key_"
			if f, ok := p.(File); ok && s.Pin != nil && f.Path == s.Pin.Path {
				of = "pin_"
			}
			for j := range part.Deltas {
				part.Deltas[j].Field = of + part.Deltas[j].Field
			}
		}
		c.Deltas = append(c.Deltas, part.Deltas...)
		c.Ops = append(c.Ops, part.Ops...)
		c.Notes = append(c.Notes, part.Notes...)
		if part.Action != plan.None {
			c.Action = part.Action
			c.Why = append(c.Why, part.Why...)
		}
	}
	if in.Owned != nil {
		for _, what := range []string{"key", "pin"} {
			if old := in.Owned.Data[what]; old != "" && old != s.Claim().Data[what] {
				c.Action, c.Why = plan.Update, append(c.Why, old+" is no longer declared")
				c.Ops = append(c.Ops, steps.Remove{Path: old, Backup: true})
			}
		}
	}
	switch {
	case len(c.Ops) == 0 && in.Interrupted:
		c.Action, c.Why = plan.Update, []string{"an earlier run may have been interrupted before it updated the package lists"}
	case len(c.Ops) == 0:
		c.Action = plan.None
		return c
	}
	refresh := steps.RefreshPackages{Source: s.Sources.Path}
	for i, op := range c.Ops {
		switch o := op.(type) {
		case steps.Remove:
			if aptFile(o.Path) {
				refresh.Changed = append(refresh.Changed, o.Path)
			}
		case steps.WriteFile:
			if s.apt() && o.Path == s.Sources.Path {
				o.Backup = true // also records that there was no file
				c.Ops[i], refresh.Changed = o, append(refresh.Changed, o.Path)
			}
		}
	}
	c.Ops = append(c.Ops, refresh)
	return c
}

// removeRepository removes a repository with its key and pin.
func removeRepository(c plan.Orphan) plan.Spec {
	var r providers.Removal
	for _, p := range []string{c.ID, c.Data["key"], c.Data["pin"]} {
		if p != "" {
			r.Asks = append(r.Asks, steps.File{Path: p})
		}
	}
	files, replaced := r.Asks, steps.Listing{Path: c.Data["replaced"]}
	if replaced.Path != "" {
		r.Asks = append(r.Asks, replaced)
	}
	r.Decide = func(f plan.Facts) plan.Change {
		var out plan.Change
		for _, q := range files {
			file := q.(steps.File)
			if have, _ := file.In(f); have.Kind != steps.Absent {
				out.Ops = append(out.Ops, steps.Remove{Path: file.Path, Backup: true})
			}
		}
		old, _ := replaced.In(f)
		switch {
		case len(out.Ops)+len(old.Entries) == 0:
			return plan.NoChange()
		case before(c.Claim):
			return providers.Stays("it existed before clusterform")
		case len(old.Entries) > 0:
			out.Ops = append(out.Ops, steps.CopyAll{From: replaced.Path, To: path.Clean(aptParts)}, steps.Remove{Path: replaced.Path, Recursive: true})
		}
		out.Ops = append(out.Ops, steps.RefreshPackages{})
		return out
	}
	return r
}
