package linux

import (
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Directory is a directory with its missing parents.
type Directory struct {
	Path string // absolute
	// Mode 0 means 0755. Owner and Group as in File.
	Mode         fs.FileMode
	Owner, Group string
	// Exclusive reports entries that are not among Entries (names) in notes;
	// RemoveUnknown removes them.
	Exclusive     bool
	Entries       []string
	RemoveUnknown bool
	// RemoveAll removes the directory with all it holds when its block is
	// gone; otherwise it is removed only if it is empty.
	RemoveAll bool
	// Keeps says that it is for the data of a member of a group (plan.Claim).
	Keeps bool
	// Tree is what a source puts into it; nil for none. Entries may then be paths below it.
	Tree *Tree `json:",omitempty"`
	// block says that the user wrote these settings, in a directory block.
	block bool
	// excluded are the patterns of the tree that it is part of.
	excluded *excludes
}

func (s Directory) mode() fs.FileMode { return Bits(s.Mode, 0o755) }

// paths returns its path, and those of the directories in its tree.
func (s Directory) paths() []string {
	if s.Tree == nil {
		return []string{s.Path}
	}
	return append(providers.Map(s.Tree.dirs, func(d Directory) string { return d.Path }), s.Path)
}

func (s Directory) Queries() []plan.Query {
	if s.Tree != nil {
		return s.treeQueries()
	}
	qs := []plan.Query{steps.File{Path: s.Path}, steps.Login{}}
	if s.Exclusive {
		qs = append(qs, steps.Listing{Path: s.Path})
	}
	return qs
}

// excludeKey begins the key of a claim that has the patterns of a tree. As a value they would stay as they are in
// the ledger until the directory changes, but a key that goes is always recorded.
const excludeKey = "exclude "

func (s Directory) Claim() plan.Claim {
	c := plan.Claim{Kind: "directory", ID: s.Path, HoldsData: s.Keeps,
		Declared: plan.Declared{Owner: s.Owner, Group: s.Group}}
	if s.RemoveAll {
		c.Data = map[string]string{"all": "true"}
	}
	if s.Tree != nil {
		c.Data = kept(map[string]string{"all": c.Data["all"], "source": s.Tree.Digest})
		c.Declared.Places = s.Tree.paths
		if s.RemoveAll {
			c.Data[excludeKey+strings.Join(s.Tree.excludes.patterns, "\n")] = "true"
		}
	}
	return c
}

func (s Directory) Diff(in plan.Input) plan.Change {
	if s.Tree != nil {
		return s.treeDiff(in)
	}
	have, ok := steps.File{Path: s.Path}.In(in.Facts)
	if !ok {
		return unread()
	}
	if s.block && have.Kind == steps.Dir && wasFound(in) {
		m := meta{s.Mode, s.Owner, s.Group}.over(have, in.Facts)
		s.Mode, s.Owner, s.Group = m.mode, m.owner, m.group
	}
	owner, group := Ownership(s.Owner, s.Group, in.Facts)
	switch have.Kind {
	case steps.Regular, steps.Other:
		return problem(fmt.Sprintf("%s exists, but isn't a directory. clusterform doesn't replace it: remove it by hand, or choose another path.", s.Path))
	case steps.Symlink:
		return problem(fmt.Sprintf("%s is a symlink to %s, not a directory. clusterform doesn't replace it: declare the target directory, or remove the link by hand.", s.Path, have.Target))
	case steps.Absent:
		c := plan.Change{
			Action: plan.Create, Deltas: firstMeta(s.mode(), owner, group),
			Ops: []plan.Operation{steps.MakeDir{Path: s.Path, Mode: s.mode(), Owner: owner, Group: group}},
		}
		if s.mode() == 0 { // MakeDir would leave the mode open
			c.Ops = append(c.Ops, steps.SetMeta{Path: s.Path, SetMode: true, Owner: owner, Group: group})
		}
		if in.Made() {
			c.Why = append(c.Why, "somebody removed it since the last apply")
		}
		s.sweep(in, &c)
		return c
	}
	c := plan.NoChange()
	s.Mode, owner, group = keptMeta(in, have, s.Mode, owner, group)
	if meta := metaDeltas(s.mode(), owner, group, have); len(meta) > 0 {
		c.Deltas = meta
		c.Why = append(c.Why, "mode or owner differ from the configuration")
		c.Ops = append(c.Ops, steps.SetMeta{Path: s.Path, Mode: s.mode(), SetMode: true, Owner: owner, Group: group})
	}
	s.unknown(in.Facts, &c)
	if len(c.Ops) > 0 {
		c.Action = plan.Update
		s.sweep(in, &c)
	}
	return c
}

const sweepNote = "undeclared files that "

// sweep removes undeclared entries that earlier steps of the same plan may bring, such as the
// files of a package that contains the directory.
func (s Directory) sweep(in plan.Input, c *plan.Change) {
	if s.RemoveUnknown && len(in.Earlier) > 0 {
		c.Ops = append(c.Ops, steps.Sweep{Path: s.Path, Keep: s.Entries})
		if s.block { // others belong to a daemon, and have no files of users
			names := strings.Join(providers.Map(in.Earlier, laneless), ", ")
			c.Notes = append(c.Notes, sweepNote+names+" may put there are removed")
		}
	}
}

// fewNames is how many unknown entries a sentence names.
const fewNames = 5

var unknownFileGoes = plan.Rule{Kind: plan.Deletes,
	When: "A directory with `remove_unknown` has a file that no block declares."}

// unknown deals with entries nobody declared.
func (s Directory) unknown(f plan.Facts, c *plan.Change) {
	if !s.Exclusive {
		return
	}
	known := map[string]bool{}
	for _, e := range s.Entries {
		known[e] = true
	}
	list, _ := steps.Listing{Path: s.Path}.In(f)
	unknown := providers.Filter(list.Entries, func(e steps.Entry) bool {
		return !known[e.Name] && !s.excluded.has(s.Path+"/"+e.Name, e.Kind == steps.Dir)
	})
	if len(unknown) == 0 {
		return
	}
	names := providers.Map(unknown, func(e steps.Entry) string { return s.Path + "/" + e.Name })
	text, verb := diag.Listed(names, fewNames), "is"
	if len(unknown) > 1 {
		verb = "are"
	}
	if !s.RemoveUnknown {
		c.Notes = append(c.Notes, fmt.Sprintf("%s %s not declared, but %s must contain only declared entries", text, verb, s.Path))
		return
	}
	c.Why = append(c.Why, text+" "+verb+" not declared")
	for _, e := range unknown {
		p := s.Path + "/" + e.Name
		c.Deltas = append(c.Deltas, plan.Delta{Field: "entries", Before: e.Name})
		c.Ops = append(c.Ops, steps.Remove{Path: p, Recursive: e.Kind == steps.Dir, Backup: true})
		if e.Kind == steps.Dir {
			// The contents are unknown, and the next rollout removes the backup.
			c.Risk, c.Ends = plan.Risk{Level: plan.Irreversible}, append(c.Ends, deletes(p)...)
			c.Guards = append(c.Guards, deletion{dir: p, unasked: !s.block})
			if s.excluded != nil {
				c.Guards = append(c.Guards, excludedBelow{p, s.excluded})
			}
		} else {
			c.Effects = append(c.Effects, unknownFileGoes.On(p, "", ""))
		}
	}
}

// removeDirectory removes a directory. Without remove_all it goes only when nothing is
// left in it.
func removeDirectory(c plan.Orphan) plan.Spec { return directoryRemoval(c) }

func directoryRemoval(c plan.Orphan) providers.Removal {
	dir, list := steps.File{Path: c.ID}, steps.Listing{Path: c.ID}
	return providers.Removal{Asks: []plan.Query{dir, list}, Decide: func(f plan.Facts) plan.Change {
		have, _ := dir.In(f)
		left, _ := list.In(f)
		empty := []plan.Operation{steps.Remove{Path: c.ID, OnlyEmpty: true}}
		whole := func(d deletion) plan.Change {
			change := d.change()
			for key := range c.Data {
				if patterns, is := strings.CutPrefix(key, excludeKey); is {
					x := &excludes{c.ID, strings.Split(patterns, "\n")}
					change.Guards = append(change.Guards, excludedBelow{c.ID, x})
				}
			}
			return change
		}
		switch {
		case have.Kind != steps.Dir:
			return plan.NoChange()
		case before(c.Claim):
			stays := providers.Stays("it existed before clusterform")
			if !c.Adopted {
				stays.Notes = []string{"it keeps its mode and owner; to undo these, apply the earlier ones first"}
			}
			return stays
		case c.Data["all"] == "true" && !c.Leaving.Moved && c.Leaving.Part() == "":
			return whole(deletion{dir: c.ID, of: c.Leaving.Addr})
		case c.Data["all"] == "true" && !c.Leaving.Moved:
			return whole(deletion{dir: c.ID})
		case len(left.Entries) > 0:
			// The contents may be removed later in the same run, or be somebody's data. The
			// directory leaves the ledger, and is removed only if nothing is left in it.
			stays := providers.Stays("it is removed only if it is empty")
			stays.Ops = empty
			if c.Data["all"] == "true" {
				stays.Effects = leftBehind(c.ID)
			}
			return stays
		}
		return plan.Change{Ops: empty}
	}}
}

type directoryBlock struct {
	Path          providers.Attr[string]         `cf:"path,required" doc:"path on the host"`
	Source        providers.Attr[string]         `cf:"source" doc:"a directory on the workstation, whose contents are copied into it"`
	Exclude       providers.Attr[[]string]       `cf:"exclude" doc:"patterns of paths that are neither copied nor removed"`
	FileMode      providers.Attr[providers.Mode] `cf:"file_mode" doc:"permission bits of the copied files; default: those in the source"`
	Mode          providers.Attr[providers.Mode] `cf:"mode" doc:"permission bits, also of the copied directories; default: those of an existing directory, or \"0755\""`
	Owner         providers.Attr[string]         `cf:"owner" doc:"owner, also of what is copied; default: that of an existing path, or root"`
	Group         providers.Attr[string]         `cf:"group" doc:"group"`
	Exclusive     providers.Attr[bool]           `cf:"exclusive" doc:"report undeclared entries"`
	Entries       providers.Attr[providers.Refs] `cf:"entries,loose" doc:"other blocks and paths allowed in an exclusive directory"`
	RemoveUnknown providers.Attr[bool]           `cf:"remove_unknown" doc:"remove undeclared entries"`
	RemoveAll     providers.Attr[bool]           `cf:"remove_all" doc:"remove the directory with its contents when the block is removed"`
}

func expandDirectory(in *providers.Instance, b *directoryBlock) (providers.Expansion, diag.List) {
	ds := checkPath(b.Path)
	if b.RemoveUnknown.V && !b.Exclusive.V {
		ds = append(ds, diag.Errorf(b.RemoveUnknown.At, "Removal without exclusive", "remove_unknown needs exclusive = true. List undeclared entries that may stay in entries.")...)
	}
	if b.RemoveUnknown.V && systemDirs[b.Path.V] {
		ds = append(ds, diag.Errorf(b.RemoveUnknown.At, "Removal from a system directory", "%s is a system directory: removing undeclared entries would destroy the host. Remove remove_unknown.", b.Path.V)...)
	}
	if b.RemoveAll.V && systemDirs[b.Path.V] {
		ds = append(ds, diag.Errorf(b.RemoveAll.At, "Removal of a system directory", "%s is a system directory: removing it would destroy the host. Remove remove_all.", b.Path.V)...)
	}
	for _, p := range b.Entries.V.Paths {
		if path.Dir(p) != b.Path.V {
			ds = append(ds, diag.Errorf(b.Entries.At, "Entry of another directory", "%s isn't directly inside %s.", p, b.Path.V)...)
		}
	}
	tree, more := b.readTree(in.World.Dir)
	return forHosts(in, append(ds, more...), func(m *maker, lane string) {
		s := Directory{
			Path: b.Path.V, Mode: Mode(b.Mode), Owner: b.Owner.V, Group: b.Group.V,
			Exclusive: b.Exclusive.V, RemoveUnknown: b.RemoveUnknown.V, RemoveAll: b.RemoveAll.V,
			Tree: tree, block: true,
		}
		for _, p := range Resolve(in, lane, b.Entries.V).Paths {
			if path.Dir(p) == s.Path {
				s.Entries = append(s.Entries, path.Base(p))
			}
		}
		m.add("", lane, s)
	})
}

// systemDirs are never emptied or removed as a whole.
var systemDirs = map[string]bool{
	"/": true, "/bin": true, "/boot": true, "/dev": true, "/etc": true, "/home": true, "/lib": true, "/lib64": true,
	"/media": true, "/mnt": true, "/opt": true, "/proc": true, "/root": true, "/run": true, "/sbin": true, "/srv": true,
	"/sys": true, "/tmp": true, "/usr": true, "/usr/bin": true, "/usr/lib": true, "/usr/local": true, "/usr/local/bin": true,
	"/usr/local/lib": true, "/usr/local/sbin": true, "/usr/sbin": true, "/usr/share": true, "/var": true, "/var/cache": true,
	"/var/lib": true, "/var/log": true, "/var/run": true, "/var/tmp": true,
}
