package metronome

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

var _ app.Auditor = Job{}

// unknownFields returns the paths of the fields in an answer that a job block can't express.
func unknownFields(def definition.JSON) []string {
	paths := slices.DeleteFunc(fields().Unknown(def, ""), func(path string) bool {
		return slices.Contains(readOnly, path) || strings.HasSuffix(path, "].nextRunAt")
	})
	for i := 1; i < definition.Len(def["schedules"]); i++ {
		paths = append(paths, fmt.Sprintf("schedules[%d]", i))
	}
	return paths
}

// Audit implements app.Auditor.
func (j Job) Audit(in plan.Input) plan.Audit {
	s, _, _ := j.read(in.Facts)
	if s.def == nil || definition.Owner(s.def) != "" {
		return plan.Audit{}
	}
	found := definition.Found{Have: j.normal(s.def), Written: simple(definition.Copied(j.def)),
		Deltas: j.differs(s, in.Owned), Unknown: unknownFields(s.def)}
	audit := found.Audit(in)
	audit.Replaced = len(found.Deltas) > 0
	return audit
}
