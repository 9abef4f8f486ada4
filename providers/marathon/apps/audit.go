package apps

import (
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

var _ app.Auditor = App{}

// mirrored are the fields in which some versions repeat others in their old form.
var mirrored = []string{"ports", "uris", "container.docker.network", "container.docker.portMappings"}

// unknownFields returns the paths of the fields in an answer that clusterform doesn't know.
func unknownFields(def object) []string {
	return slices.DeleteFunc(fieldsOf(def).Unknown(def, ""), func(path string) bool {
		return slices.Contains(readOnly, path) || slices.Contains(mirrored, path)
	})
}

// Audit implements app.Auditor.
func (a App) Audit(in plan.Input) plan.Audit {
	s, _, _ := a.read(in.Facts)
	if s.def == nil || s.owner() != "" {
		return plan.Audit{}
	}
	have, _ := a.compared(s, in.Ignores)
	// Route blocks spell these labels in their own way, and plans compare the routes.
	maps.DeleteFunc(member(have, "labels"), func(name string, _ any) bool { return strings.HasPrefix(name, "traefik.") })
	tidy(have)
	deltas := a.differs(s, in)
	audit := definition.Found{Have: have, Written: a.def, Deltas: deltas, Unknown: unknownFields(s.def)}.Audit(in)
	audit.Replaced = slices.ContainsFunc(deltas, func(d plan.Delta) bool { return d.Field != "instances" })
	return audit
}
