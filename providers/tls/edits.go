package tls

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// explain adds the edits of the files to each delta, because a new certificate replaces them without a delta.
func (s Certificate) explain(in plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	outputs := s.outputs(in.Facts)
	o, isFile := providers.First(outputs, func(o output) bool { return o.field == d.Field })
	switch own := []plan.Edit{{Delta: d}}; {
	case outputs[0].fact.Kind == steps.Absent:
		shown := providers.Map(s.all(""), func(d plan.Delta) string { return d.Field })
		isKeystore := func(field string) bool { return field == "keystore" }
		return append(own, plan.Rest("path", slices.DeleteFunc(shown, isKeystore)...)), true
	case d.Before == otherKeystore && o.fact.Kind != steps.Absent:
		return append(plan.Edited(d.Field, d.Before, "as declared"), s.fileEdits(in, outputs)...), true
	case isFile && (o.fact.Kind == steps.Absent || d.Before == modeAndOwner(o.fact.Mode, o.fact.Owner, o.fact.Group)):
		return s.fileEdits(in, outputs), true
	default:
		return append(own, s.fileEdits(in, outputs)...), true
	}
}

// fileEdits returns the files that are missing, and what differs in the modes and owners of the others.
func (s Certificate) fileEdits(in plan.Input, outputs []output) (edits []plan.Edit) {
	owner, group := s.owner()
	for _, o := range outputs {
		if o.fact.Kind == steps.Absent {
			edits = append(edits, plan.Edited(o.field, o.formerPath(in.Owned), o.path)...)
			continue
		}
		if attribute := "mode"; o.fact.Mode != uint32(o.mode) {
			if o.field == "key_path" || o.field == "keystore" {
				attribute = "key_mode"
			}
			before, after := fmt.Sprintf("%#o", o.fact.Mode), fmt.Sprintf("%#o", uint32(o.mode))
			edits = append(edits, plan.Edited(attribute, before, after)...)
		}
		if !o.fact.OwnedBy(owner) {
			edits = append(edits, plan.Edited("owner", o.fact.Owner, owner)...)
		}
		if !o.fact.OfGroup(group) {
			edits = append(edits, plan.Edited("group", o.fact.Group, group)...)
		}
	}
	return edits
}

// formerPath returns the other path that a claim has for the file, "" for none.
func (o output) formerPath(owned *plan.Claim) string {
	for _, file := range claimedFiles {
		if owned != nil && file.field == o.field && owned.Data[file.data] != o.path {
			return owned.Data[file.data]
		}
	}
	return ""
}
