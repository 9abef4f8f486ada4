package bake

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
)

// choose leaves the targets that Docker's tools build for these names. Targets are alternatives, but all blocks of a
// configuration hold at once.
func (s *source) choose(names []string) diag.List {
	exists := func(name string) bool { return s.targets[name] != nil || s.groups[name] != nil }
	if len(names) == 0 && exists("default") {
		names = []string{"default"}
	} else if len(names) == 0 {
		s.unasked = true
		names = slices.DeleteFunc(sorted(s.targets), func(name string) bool { return s.templates[name] })
	}
	chosen, seen := map[string]target{}, map[string]bool{}
	for queue := slices.Clone(names); len(queue) > 0; queue = queue[1:] {
		name := queue[0]
		if !exists(name) {
			known := slices.Concat(sorted(s.groups), sorted(s.targets))
			return diag.Errorf(diag.Range{}, "Unknown target", "The file has no target, group or service %q to build.%s",
				name, cmp.Or(diag.DidYouMean(name, known), " It has "+diag.Listed(known, 10)+"."))
		}
		if s.groups[name] != nil && !seen[name] {
			seen[name], queue = true, append(queue, s.groups[name]...)
		}
		if s.targets[name] != nil && (s.groups[name] == nil || slices.Contains(s.groups[name], name)) {
			chosen[name] = s.targets[name]
		}
	}
	for queue := sorted(chosen); len(queue) > 0; queue = queue[1:] {
		for _, context := range object(chosen[queue[0]]["contexts"]) {
			name, isTarget := targetOf(s.plain(text(context)))
			if isTarget && chosen[name] == nil && s.targets[name] != nil {
				chosen[name], queue = s.targets[name], append(queue, name)
				delete(chosen[name], "output") // it is only built for the other one
			}
		}
	}
	others := slices.DeleteFunc(sorted(s.targets), func(name string) bool {
		return chosen[name] != nil || s.templates[name]
	})
	if len(others) > 0 {
		s.losef("These targets aren't converted, because they aren't part of %s: %s. Choose them with -target.",
			strings.Join(names, " or "), diag.Listed(others, 30))
	}
	s.targets = chosen
	return nil
}

// targetOf returns the target that a named context refers to.
func targetOf(context string) (name string, ok bool) {
	kind, name, _ := strings.Cut(context, ":")
	return name, kind == "target" || kind == "service"
}
