package bake

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
)

// variable is one of a source. It stays a variable if the source only inserts it into texts.
type variable struct {
	name, description string
	value             any  // its default: a string, or nil for null
	required          bool // it has no default
}

// marker stands for a variable in the evaluated targets. Its mixed case shows if a function changed it.
func (v variable) marker() string { return fmt.Sprintf("Zq%xqZ", v.name) }

// parameterize evaluates a source with markers for as many variables as possible, and returns those.
func (s *source) parameterize() (map[string]target, []variable, diag.List) {
	values := map[string]any{}
	for _, v := range s.variables {
		if v.required {
			values[v.name] = v.marker()
		}
	}
	targets, ds := s.targets(values)
	if ds.HasErrors() {
		return nil, nil, ds
	}
	var kept []variable
	for _, v := range s.variables {
		if v.required {
			kept = append(kept, v)
		} else if marked, ok := s.mark(v, values, targets); ok {
			values[v.name], targets, kept = v.marker(), marked, append(kept, v)
		} else {
			s.losef("The variable %s does more than fill in text, so its default is written into the blocks.", v.name)
		}
	}
	return targets, kept, nil
}

// mark evaluates the source with the marker of one more variable. ok says that replacing the marker
// afterwards gives the same as setting the variable: to its default, and to each probe.
func (s *source) mark(v variable, values map[string]any, usual map[string]target) (marked map[string]target, ok bool) {
	with := func(value string) map[string]target {
		all := maps.Clone(values)
		all[v.name] = value
		targets, _ := s.targets(all) // after an error there are none, which differs from the others
		return targets
	}
	marked = with(v.marker())
	if v.choosesKind(marked) || !reflect.DeepEqual(v.fill(marked, v.value), usual) {
		return nil, false
	}
	differs := func(probe string) bool { return !reflect.DeepEqual(v.fill(marked, probe), with(probe)) }
	return marked, !slices.ContainsFunc(s.probes, differs)
}

// fill replaces the marker of a variable in all targets.
func (v variable) fill(targets map[string]target, value any) map[string]target {
	out := map[string]target{}
	for name, t := range targets {
		out[name] = mapStrings(map[string]any(t), func(text string) any {
			if filling, isText := value.(string); isText {
				return strings.ReplaceAll(text, v.marker(), filling)
			} else if text == v.marker() {
				return nil
			}
			return text
		}).(map[string]any)
	}
	return out
}

// plainTexts are the attributes whose values are written as they are.
var plainTexts = []string{"args", "labels", "tags", "target", "dockerfile"}

// choosesKind reports whether a variable is a whole value that decides which block is written, as
// type=registry does in cache-to.
func (v variable) choosesKind(targets map[string]target) (chooses bool) {
	for _, t := range targets {
		for name, value := range t {
			mapStrings(value, func(text string) any {
				chooses = chooses || text == v.marker() && !slices.Contains(plainTexts, name)
				return nil
			})
		}
	}
	return chooses
}
