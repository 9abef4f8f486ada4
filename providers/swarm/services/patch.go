package services

import (
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers"
)

// The normal form treats some values as equal that Docker tells apart: a default and a missing field, which the image
// may fill in, or an empty variable and an unset one. So an update changes only the fields that its plan has shown.

// patched returns a copy of the present spec with the wanted values at some paths of the normal form.
func patched(have, want object, paths []string) object {
	out := as[object](patch(have, want, "", paths))
	for _, path := range []string{"Labels", "Mode"} { // the normal form lacks our labels and the number of replicas
		set(out, path, get(want, path))
	}
	return out
}

// patch returns the next value of the field at a path.
func patch(have, want any, path string, paths []string) any {
	prefix := strings.TrimPrefix(path+".", ".")
	present, _ := have.(object)
	wanted, isObject := want.(object)
	switch changed := within(paths, prefix); {
	case slices.Contains(paths, path):
		return want
	case len(changed) == 0:
		return have
	case path == variables:
		return patchVariables(as[[]string](have), as[[]string](want), changed)
	case !isObject:
		return want
	}
	out := object{}
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(present)), maps.Keys(wanted)) {
		next := patch(present[name], wanted[name], prefix+name, paths)
		// Beside a changed field, a missing one may mean something else: Parallelism is then 0.
		if _, isPart := wanted[name].(object); present[name] == nil && !isPart {
			next = wanted[name]
		}
		if next != nil {
			out[name] = next
		}
	}
	return out
}

// topLevel returns the parts of a spec that have some paths.
func topLevel(paths []string) []string {
	return providers.Map(paths, func(path string) string {
		part, _, _ := strings.Cut(path, ".")
		return part
	})
}

// patchVariables keeps the unchanged variables that have no value. Docker unsets these, also if the image has them.
func patchVariables(have, want, changed []string) []string {
	for i, pair := range want {
		name, _, _ := strings.Cut(pair, "=")
		if slices.Contains(have, name) && !slices.Contains(changed, variables+"."+name) {
			want[i] = name
		}
	}
	return want
}
