package definition

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// Unknown returns the paths of the fields in a definition that have a value, and that the table lacks.
// Normal forms don't have them, so no delta shows them.
func (f *Field) Unknown(v any, path string) (paths []string) {
	switch x := v.(type) {
	case JSON:
		for _, name := range slices.Sorted(maps.Keys(x)) {
			switch {
			case f.values != nil:
				paths = append(paths, f.values.Unknown(x[name], join(path, name))...)
			case f.members[name] != nil:
				paths = append(paths, f.members[name].Unknown(x[name], join(path, name))...)
			case f.members != nil && x[name] != nil && !empty(x[name]):
				paths = append(paths, join(path, name))
			}
		}
	case []any:
		for i, item := range x {
			if f.items != nil {
				paths = append(paths, f.items.Unknown(item, fmt.Sprintf("%s[%d]", path, i))...)
			}
		}
	}
	return paths
}

// Found describes a definition that clusterform didn't send.
type Found struct {
	// Have is its normal form, and Written the declaration without defaults.
	Have, Written JSON
	// Deltas are the differences from the declaration, Unknown the paths of fields that aren't understood.
	Deltas  []plan.Delta
	Unknown []string
}

// Audit accounts for its fields. A list is one field.
func (f Found) Audit(in plan.Input) plan.Audit {
	const place = "its definition"
	audit := plan.Audit{Remedy: "To keep a field, declare it. Fields that clusterform doesn't know can't be declared."}
	for _, path := range f.Unknown {
		audit.Settings = append(audit.Settings, plan.FoundSetting{Name: path, Text: path, Place: place})
	}
	if in.Made() || len(f.Deltas) == 0 { // the configuration has or had all known fields
		return audit
	}
	written := Differences(f.Written, nil, "")
	for _, field := range Differences(f.Have, nil, "") {
		within := func(d plan.Delta) bool {
			return d.Field == field.Field || strings.HasPrefix(d.Field, field.Field+"[")
		}
		s := plan.FoundSetting{Name: field.Field, Text: field.Field, Place: place}
		switch differs, declared := slices.ContainsFunc(f.Deltas, within), slices.ContainsFunc(written, within); {
		case declared:
			s.Coverage = plan.Covered // deltas show another value
		case !differs, in.Ignores(s.Name):
			continue
		}
		audit.Settings = append(audit.Settings, s)
	}
	return audit
}
