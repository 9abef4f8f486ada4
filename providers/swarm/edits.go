package swarm

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

var explainSettings = plan.Attributes(map[string]string{"autolock": "autolock"})

func explainNode(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	if before, after := d.Before == drained, d.After == drained; d.Field == "availability" && before != after {
		return plan.Edited("drained", strconv.FormatBool(before), strconv.FormatBool(after)), true
	}
	return []plan.Edit{{Delta: d}}, strings.HasPrefix(d.Field, "labels.")
}

func nestedBlock(kind Kind, name string) string { return fmt.Sprintf("%s[%q]", kind, name) }

// explain leaves out the number in the name of a new value.
func (o object) explain(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	if d.Field == "name" {
		return nil, true
	}
	d.Field = nestedBlock(o.kind, o.name) + "." + d.Field
	return []plan.Edit{{Delta: d}}, true
}

// explainUnused names the objects whose blocks are gone. Earlier values of the others follow from their edits.
func (s *Swarm) explainUnused(in plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	kind := Kind(d.Field)
	list, _ := s.stored(in.Facts, kind) // the delta comes from it
	at := slices.IndexFunc(list, func(x stored) bool { return x.Name == d.Before })
	if at < 0 {
		return nil, false
	}
	name := list[at].Labels[nameLabel]
	if slices.Contains(s.Declared(kind), name) {
		return nil, true
	}
	d.Field = nestedBlock(kind, name)
	return []plan.Edit{{Delta: d, Of: plan.Addr(s.Name)}}, true
}
