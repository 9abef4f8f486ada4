package overview

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

// renaming is a block with another name on a host, where that takes one item for each name.
type renaming struct {
	move plan.Delta
	// former is about the name from before the edit, and declared about the one in the block.
	former, declared *planner.Item
}

// findRenamings sets overview.renamed.
func (v *overview) findRenamings() {
	v.renamed = map[*planner.Item]*renaming{}
	for _, x := range v.changes {
		declared := v.declaredFor(x)
		if declared == nil || x.name() != "" || declared.Path() != "" {
			continue
		}
		_, was, _ := strings.Cut(string(x.Addr), ledger.WasSuffix)
		move := plan.Delta{Field: "name", Before: strings.TrimSuffix(was, ")"), After: declared.Spec.Claim().ID}
		_, compares := declared.Spec.(plan.Renamed)
		if v.Options.Rollback {
			move.Before, move.After, compares = move.After, move.Before, declared.IsProcess()
		}
		if compares {
			r := &renaming{move, x.Item, declared}
			v.renamed[r.former], v.renamed[r.declared] = r, r
		}
	}
}

// rename adds the lines of one of the two changes of a renaming.
func (e *editor) rename(b *block, x *shownItem, r *renaming) {
	if x.Item == r.declared && x.Change.Action == plan.Create && !e.Options.Rollback {
		e.succeed(b, x, r.move, plan.Orphan{Claim: r.former.Entry.Claim, Removal: r.former.Resource})
		e.restate(b, x, x.Words.Compared, plan.None)
		return
	}
	e.add(b, x, lineText{action: plan.Update, Delta: r.move})
	if x.Removal {
		return
	}
	other := r.former
	if x.Item == other {
		other = r.declared
	}
	for _, d := range x.deltas {
		// If one name stops running and the other starts, the block has no edit of that attribute.
		offsets := func(o plan.Delta) bool { return o.Field == d.Field && o.After != d.After }
		if !d.Effect && !(e.Options.Rollback && slices.ContainsFunc(other.Change.Deltas, offsets)) {
			e.edit(b, x, plan.Edit{Delta: d}, d)
		}
	}
}

// declaredFor returns the item that a block declares on a host instead of the object of x. It is nil unless x is about
// a former name or path.
func (v *overview) declaredFor(x *shownItem) *planner.Item {
	addr, _, former := strings.Cut(string(x.Addr), ledger.WasSuffix)
	if !former || x.share.object != "" {
		return nil
	}
	for _, it := range v.On(x.Lane) {
		if string(it.Addr) == addr && !it.Removal {
			return it
		}
	}
	return nil
}

// past returns what the last rollout replaced for an item, also under its former name or path.
func (v *overview) past(it *planner.Item) *plan.Snapshot {
	l := v.Read.Ledgers[it.Lane]
	if l == nil || l.Last == nil {
		return nil
	}
	past := l.Last.Changed[string(it.Addr)]
	if past.Entry != nil {
		former := l.Last.Changed[ledger.Formerly(string(it.Addr), *past.Entry)]
		past.Objects = slices.Concat(past.Objects, former.Objects)
	}
	return &past
}
