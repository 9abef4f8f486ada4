// Package definition is about the JSON objects that the API of a platform keeps, such as the
// definitions of apps and jobs: reading a file of them (file.go), putting one together from a block
// (writer.go), checking it as the platform would (fields.go, rules.go), and comparing it with what
// the platform has.
//
// It knows no platform: what one takes is a table of its fields. It must not import hcl, cmd or
// steps/ssh.
package definition

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/object"
)

// JSON is a JSON object.
type JSON = map[string]any

// Copied returns a deep copy of a definition, with only the types that decoding JSON gives.
func Copied(o JSON) JSON {
	out, _ := copied(o).(JSON)
	return out
}

func copied(v any) any {
	switch x := v.(type) {
	case nil, bool, float64:
		return v
	case string:
		if utf8.ValidString(x) {
			return v
		}
	case JSON:
		if x != nil {
			out := make(JSON, len(x))
			for name, inner := range x {
				out[name] = copied(inner)
			}
			return out
		}
	case []any:
		if x != nil {
			return append([]any{}, providers.Map(x, copied)...)
		}
	}
	var out any
	_ = json.Unmarshal(Encoded(v), &out) // Encoded wrote it, so it is valid
	return out
}

// Encoded returns a value as JSON. It panics on values that JSON can't represent; definitions
// come from JSON and have none.
func Encoded(v any) []byte {
	out, err := json.Marshal(v)
	if err != nil {
		panic("definition: " + err.Error())
	}
	return out
}

// Member is the object at a path, nil where there is none.
func Member(o JSON, path ...string) JSON {
	for _, p := range path {
		o, _ = o[p].(JSON)
	}
	return o
}

// Objects are the objects in a list.
func Objects(v any) []JSON { return object.Items[JSON](v) }

// Tidy removes fields that mean the same as missing ones: empty texts, lists and objects, and
// false. Fields named in kept stay, because an empty list has a meaning there.
func Tidy(v any, kept ...string) {
	switch x := v.(type) {
	case JSON:
		for k, inner := range x {
			if k != "env" && k != "labels" { // an empty variable is still a variable
				Tidy(inner, kept...)
			}
			if inner == nil || !slices.Contains(kept, k) && empty(inner) {
				delete(x, k)
			}
		}
	case []any:
		for i := range x {
			Tidy(x[i], kept...)
		}
	}
}

func empty(v any) bool {
	switch x := v.(type) {
	case JSON:
		return len(x) == 0
	case []any:
		return len(x) == 0
	}
	return v == "" || v == false
}

// Differences returns the fields in which two definitions in normal form differ, by path.
func Differences(have, want any, path string) []plan.Delta {
	if path == "" && reflect.DeepEqual(have, want) { // most definitions of a plan are unchanged
		return nil
	}
	before, after, inner := parts(have, want)
	if len(inner) == 0 {
		if a, b := shownAs(have), shownAs(want); a != b || have == nil != (want == nil) {
			return []plan.Delta{{Field: path, Before: a, After: b}}
		}
		return nil
	}
	var out []plan.Delta
	for _, name := range inner {
		at := join(path, name)
		if name[0] == '[' {
			at = path + name
		}
		out = append(out, Differences(before[name], after[name], at)...)
	}
	return out
}

// parts splits two values that can be compared part by part: objects, of which one may be
// missing, and lists with the same number of objects. For other values, names is nil.
func parts(have, want any) (before, after JSON, names []string) {
	before, a := have.(JSON)
	after, b := want.(JSON)
	x, y := Objects(have), Objects(want)
	switch {
	case (a || have == nil) && (b || want == nil) && (a || b):
	case len(x) > 0 && len(x) == len(y):
		before, after = JSON{}, JSON{}
		for i := range x {
			name := fmt.Sprintf("[%d]", i)
			before[name], after[name] = x[i], y[i]
		}
	default:
		return nil, nil, nil
	}
	return before, after, providers.SortedSet(slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after)))
}

// shownAs formats a value for people.
func shownAs(v any) string {
	switch x := v.(type) {
	case nil:
		return ""
	case string:
		return x
	}
	return string(Encoded(v))
}

// Take removes the value at a path, and the objects that held nothing else.
func Take(o JSON, path string) any {
	first, rest, deeper := strings.Cut(path, ".")
	v := o[first]
	if inner := Member(o, first); deeper {
		if v = Take(inner, rest); inner == nil || len(inner) > 0 {
			return v
		}
	}
	delete(o, first)
	return v
}

// Place sets the value at a path, unless it is nil.
func Place(o JSON, path string, v any) {
	if v != nil {
		object.Set(o, path, v)
	}
}
