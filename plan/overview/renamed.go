package overview

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
)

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
