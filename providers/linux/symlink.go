package linux

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Symlink is a symbolic link. Its target need not exist.
type Symlink struct {
	Path   string // absolute
	Target string // as written into the link
}

func (s Symlink) Queries() []plan.Query { return []plan.Query{steps.File{Path: s.Path}} }

func (s Symlink) Claim() plan.Claim {
	return plan.Claim{Kind: "symlink", ID: s.Path, Data: map[string]string{"target": s.Target}}
}

func (s Symlink) Diff(in plan.Input) plan.Change {
	have, ok := steps.File{Path: s.Path}.In(in.Facts)
	if !ok {
		return unread()
	}
	c := plan.Change{
		Action: plan.Create, Deltas: []plan.Delta{{Field: "target", Before: have.Target, After: s.Target}},
		Ops: []plan.Operation{steps.MakeLink{Path: s.Path, Target: s.Target}},
	}
	switch have.Kind {
	case steps.Absent:
		if in.Made() {
			c.Why = []string{"somebody removed it since the last apply"}
		}
	case steps.Symlink:
		if have.Target == s.Target {
			return plan.NoChange()
		}
		c.Action, c.Why = plan.Update, []string{"it points to another target"}
	default:
		return problem(fmt.Sprintf("%s exists, but isn't a symlink. clusterform doesn't replace it: remove it by hand, or choose another path.", s.Path))
	}
	return c
}

// removeSymlink removes a link that still points where it was made to.
func removeSymlink(c plan.Orphan) plan.Spec {
	link := steps.File{Path: c.ID}
	return providers.Removal{Asks: []plan.Query{link}, Decide: func(f plan.Facts) plan.Change {
		switch have, _ := link.In(f); {
		case have.Kind == steps.Absent:
			return plan.NoChange()
		case before(c.Claim):
			return providers.Stays("it existed before clusterform")
		case have.Kind != steps.Symlink || have.Target != c.Data["target"]:
			return providers.Stays("somebody else replaced it")
		}
		return plan.Change{Ops: []plan.Operation{steps.Remove{Path: c.ID}},
			Guards: []plan.Guard{stillDeclared{path: c.ID}}}
	}}
}

type symlinkBlock struct {
	Path   providers.Attr[string] `cf:"path,required" doc:"path on the host"`
	Target providers.Attr[string] `cf:"target,required" doc:"target: an absolute path, or one relative to the link's directory"`
}

func expandSymlink(in *providers.Instance, b *symlinkBlock) (providers.Expansion, diag.List) {
	ds := checkPath(b.Path)
	if b.Target.V == "" || strings.ContainsAny(b.Target.V, "\x00\n") {
		ds = append(ds, diag.Errorf(b.Target.At, "Not a target of a symlink", "The target must be a path without line breaks.")...)
	}
	return forHosts(in, ds, same(Symlink{Path: b.Path.V, Target: b.Target.V}))
}
