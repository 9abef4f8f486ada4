package conformance

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// copyOf names the copy of a path in a directory of copies. The copy holds the path and everything
// below it; an empty one says that nothing was there.
type copyOf struct{ dir, path string }

// keep copies what an operation with a backup is about to replace, unless this run has done so.
func (h *Host) keep(op plan.Operation) {
	var lists []plan.Query
	if o, ok := op.(steps.CopyAll); ok {
		lists = append(lists, steps.Listing{Path: o.From})
	}
	for _, t := range steps.States([]plan.Operation{op}, h.Answer(lists)) {
		at := copyOf{h.into, t.ID}
		if _, kept := h.copies[at]; kept || !t.Kept {
			continue
		}
		if h.copies == nil {
			h.copies = map[copyOf]map[string]Node{}
		}
		h.copies[at] = map[string]Node{}
		for p, n := range h.Files {
			if p == t.ID || strings.HasPrefix(p, t.ID+"/") {
				h.copies[at][p] = n
			}
		}
	}
}

func (h *Host) kept(q steps.Kept) steps.KeptFact {
	files, kept := h.copies[copyOf{q.Dir, q.Path}]
	old := &Host{Files: files, Users: h.Users, Groups: h.Groups}
	f := steps.KeptFact{Absence: kept && len(files) == 0}
	f.File = old.file(steps.File{Path: q.Path, Digest: true, Content: q.Content})
	if q.Tree {
		f.Tree = steps.TreeState(old.Answer([]plan.Query{steps.File{Path: q.Path + "/" + steps.TreeMark, Digest: true}}), q.Path)
	}
	return f
}

func (h *Host) restore(o steps.Restore) error {
	files, kept := h.copies[copyOf{o.From, o.Path}]
	if !kept {
		return nil
	}
	h.remove(steps.Remove{Path: o.Path, Recursive: true})
	maps.Copy(h.Files, files)
	if n, there := files[o.Path]; there && o.Touch {
		n.ModTime = h.Now
		h.Files[o.Path] = n
	}
	h.touched(o.Path)
	return h.parents(path.Dir(o.Path), 0o755)
}

// dropCopies removes the copies outside these directories.
func (h *Host) dropCopies(dirs []string) {
	maps.DeleteFunc(h.copies, func(at copyOf, _ map[string]Node) bool { return !slices.Contains(dirs, at.dir) })
}
