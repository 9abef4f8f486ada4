// Package object reads and changes decoded JSON by path. A path names a field, with dots between the names of its
// objects. Platforms keep definitions as such maps, so that fields of newer versions are carried along.
//
// It imports only the standard library.
package object

import "strings"

// Map is a JSON object. An object in it has the same type, or is a plain map.
type Map interface{ ~map[string]any }

// As returns nil for a value that isn't an object.
func As[M Map](v any) M {
	if plain, ok := v.(map[string]any); ok {
		return plain
	}
	o, _ := v.(M)
	return o
}

// Get returns the value at a path, nil if there is none.
func Get[M Map](o M, path string) (v any) {
	for field := range strings.SplitSeq(path, ".") {
		v = o[field]
		o = As[M](v)
	}
	return v
}

// Items returns the objects in a list, without its other values.
func Items[M Map](list any) (out []M) {
	values, _ := list.([]any)
	for _, v := range values {
		if item := As[M](v); item != nil {
			out = append(out, item)
		}
	}
	return out
}

// Make returns the object at a path, and adds it if it is missing. The empty path names o itself.
func Make[M Map](o M, path string) M {
	for field := range strings.FieldsFuncSeq(path, func(r rune) bool { return r == '.' }) {
		if As[M](o[field]) == nil {
			o[field] = map[string]any{}
		}
		o = As[M](o[field])
	}
	return o
}

// Set sets the value at a path.
func Set[M Map](o M, path string, v any) {
	parent, field := split(path)
	Make(o, parent)[field] = v
}

// Delete removes the value at a path, and keeps the objects that held it.
func Delete[M Map](o M, path string) {
	if Get(o, path) != nil {
		parent, field := split(path)
		delete(Make(o, parent), field)
	}
}

func split(path string) (parent, field string) {
	at := strings.LastIndexByte(path, '.') + 1
	return path[:at], path[at:]
}
