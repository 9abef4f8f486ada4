package linux

import (
	"fmt"
	"strconv"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Group is a local group.
type Group struct {
	Name   string
	Absent bool
	System bool
	GID    int // 0 means the host chooses
}

func (s Group) Queries() []plan.Query { return []plan.Query{steps.Group{Name: s.Name}} }

func (s Group) Claim() plan.Claim {
	c := plan.Claim{Kind: "group", ID: s.Name}
	if s.Absent {
		c.Data = map[string]string{"absent": "true"}
	}
	return c
}

func (s Group) Diff(in plan.Input) plan.Change {
	have, ok := steps.Group{Name: s.Name}.In(in.Facts)
	if !ok {
		return unread()
	}
	op := steps.GroupDo{Name: s.Name, System: s.System, GID: s.GID}
	switch {
	case s.Absent && !have.Exists, !s.Absent && have.Exists && (s.GID == 0 || s.GID == have.GID):
		return plan.NoChange()
	case s.Absent:
		return plan.Change{
			Action: plan.Delete, Why: []string{"it must not exist"},
			Deltas: []plan.Delta{{Field: "gid", Before: strconv.Itoa(have.GID)}},
			Ops:    []plan.Operation{steps.GroupDo{Name: s.Name, Absent: true}},
		}
	case !have.Exists:
		c := plan.Change{Action: plan.Create, Deltas: []plan.Delta{{Field: "name", After: s.Name}}, Ops: []plan.Operation{op}}
		if s.GID != 0 {
			c.Deltas = append(c.Deltas, plan.Delta{Field: "gid", After: strconv.Itoa(s.GID)})
		}
		return c
	}
	return plan.Change{
		Action: plan.Update, Why: []string{"the group has another gid on the host"},
		Deltas: []plan.Delta{{Field: "gid", Before: strconv.Itoa(have.GID), After: strconv.Itoa(s.GID)}},
		Ops:    []plan.Operation{op},
		Notes:  []string{fmt.Sprintf("files that belong to the old gid %d keep it", have.GID)},
	}
}

// removeGroup removes a group that was made for a block.
func removeGroup(c plan.Orphan) plan.Spec {
	if c.Data["absent"] == "true" {
		return declaredAbsent()
	}
	group := steps.Group{Name: c.ID}
	return providers.Removal{Asks: []plan.Query{group}, Decide: func(f plan.Facts) plan.Change {
		switch have, _ := group.In(f); {
		case before(c.Claim):
			return providers.Stays("it existed before clusterform")
		case have.Exists:
			return plan.Change{Deltas: []plan.Delta{{Field: "gid", Before: strconv.Itoa(have.GID)}}, Ops: []plan.Operation{steps.GroupDo{Name: c.ID, Absent: true}}}
		}
		return plan.NoChange()
	}}
}

type groupBlock struct {
	Name   providers.Attr[string] `cf:"name" doc:"name; default: the block's label"`
	GID    providers.Attr[int]    `cf:"gid" doc:"numeric ID; default: chosen by the host"`
	System providers.Attr[bool]   `cf:"system" doc:"a system group"`
	Absent providers.Attr[bool]   `cf:"absent" doc:"the group must not exist"`
}

func expandGroup(in *providers.Instance, b *groupBlock) (providers.Expansion, diag.List) {
	s := Group{Name: b.Name.Or(in.Label), GID: b.GID.V, System: b.System.V, Absent: b.Absent.V}
	ds := checkName(b.Name.Place(in.Range), "group", s.Name)
	if b.GID.Set && b.GID.V <= 0 {
		ds = append(ds, diag.Errorf(b.GID.At, "Not a number of a group", "The number of a group is greater than 0; 0 is root's.")...)
	}
	out, ds := forHosts(in, ds, same(s))
	return named(out, s.Name), ds
}
