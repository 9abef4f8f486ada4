package state

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// explain returns the words of a part of a role or a reservation, which has this address within the mesos block.
func explain(sub plan.Addr, spec plan.Spec) plan.Explainer {
	return func(in plan.Input, d plan.Delta) ([]plan.Edit, bool) {
		block := strings.Replace(strings.TrimSuffix(sub.Parts()[0], "]"), "[", " ", 1)
		switch s := spec.(type) {
		case weight:
			return plan.Edited(block+".weight", d.Before, d.After), true
		case reservation:
			// Later changes may differ between agents, which only their addresses tell apart.
			return s.firstEdits(block, d), in.Owned == nil
		}
		return amountEdit(block+".quota.", d), true
	}
}

// firstEdits explains a delta of a reservation that is new on its agent.
func (s reservation) firstEdits(block string, d plan.Delta) []plan.Edit {
	edits := slices.Concat(plan.Edited(block+".hosts", "", s.Host), plan.Edited(block+".role", "", s.Role))
	if s.Principal != "" {
		edits = append(edits, plan.Edited(block+".principal", "", s.Principal)...)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Labels)) {
		edits = append(edits, plan.Edited(block+".labels."+name, "", s.Labels[name])...)
	}
	if _, isResource := s.Want[d.Field]; isResource {
		block += ".resources"
	}
	return append(edits, amountEdit(block+".", d)...)
}

func amountEdit(prefix string, d plan.Delta) []plan.Edit {
	if name := path.Ext("." + d.Field); name == ".mem" || name == ".disk" {
		d.Before, d.After = providers.InMegabytes(d.Before), providers.InMegabytes(d.After)
	}
	return plan.Edited(prefix+d.Field, d.Before, d.After)
}
