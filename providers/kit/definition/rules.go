package definition

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Rule describes a fault in fields that are each valid on their own.
type Rule struct {
	// At names the objects to look at, as a path in a table of fields; "" is the definition itself.
	At string
	// Field is the member that the message is about, "" for the object.
	Field string
	// Broken reports whether the object o of the definition def has the fault.
	Broken func(o, def JSON) bool
	Says   string
}

// Apply reports each object of a checked definition that breaks one of the rules.
func Apply(rules []Rule, def JSON, say Say) {
	for _, r := range rules {
		Each(def, r.At, func(path string, o JSON) {
			if r.Broken(o, def) {
				say(strings.TrimSuffix(join(path, r.Field), "."), "%s", r.Says)
			}
		})
	}
}

// Each visits the objects that a path such as containers{}.endpoints[] names, in order.
func Each(def JSON, pattern string, visit func(path string, o JSON)) { each(def, "", pattern, visit) }

func each(v any, path, pattern string, visit func(path string, o JSON)) {
	o, isObject := v.(JSON)
	switch pattern = strings.TrimPrefix(pattern, "."); {
	case strings.HasPrefix(pattern, "[]"):
		list, _ := v.([]any)
		for i, item := range list {
			each(item, fmt.Sprintf("%s[%d]", path, i), pattern[2:], visit)
		}
	case !isObject:
	case pattern == "":
		visit(path, o)
	case strings.HasPrefix(pattern, "{}"):
		for _, name := range slices.Sorted(maps.Keys(o)) {
			each(o[name], join(path, name), pattern[2:], visit)
		}
	default:
		end := strings.IndexAny(pattern+".", ".[{")
		each(o[pattern[:end]], join(path, pattern[:end]), pattern[end:], visit)
	}
}

// Len returns the number of items of a list or members of an object, and 0 for other values.
func Len(v any) int {
	list, _ := v.([]any)
	o, _ := v.(JSON)
	return len(list) + len(o)
}

// Repeated returns a value that two objects of a list have in a field, nil for none. The number 0
// doesn't count: as a port, it means any.
func Repeated(list []JSON, field string) any {
	seen := map[string]bool{}
	for _, o := range list {
		v, key := o[field], string(Encoded(o[field]))
		if seen[key] {
			return v
		}
		seen[key] = v != nil && v != 0.0
	}
	return nil
}
