package definition

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
)

// Fields reads a table of what a definition may hold, as a tree. Each line has a path, a type,
// a default and the first version. x[] are the items of a list, x{} the values of a map. A
// field that has both a type and members accepts either. A type ending in ! is required, and
// A|B are fixed words. The default "300;<1.8:3600" means 300, and 3600 before version 1.8. "-"
// stands for nothing.
func Fields(table string) *Field {
	root := &Field{}
	for line := range strings.Lines(table) {
		cols := strings.Fields(line)
		if len(cols) == 0 || cols[0] == "#" {
			continue
		}
		f := root.at(cols[0])
		if cols[1] != "-" {
			f.kind, f.needed = strings.CutSuffix(cols[1], "!")
		}
		if len(cols) > 2 && cols[2] != "-" {
			f.def = cols[2]
		}
		if len(cols) > 3 {
			f.since = cols[3]
		}
	}
	return root
}

// Field is one field of a definition, or the items of a list.
type Field struct {
	kind       string // "" where only its members matter
	needed     bool
	def, since string
	members    map[string]*Field
	items      *Field // of a list
	values     *Field // of a map
}

// Has reports whether there is a member of this name.
func (f *Field) Has(name string) bool { return f.members[name] != nil }

// at finds or makes the field with this path.
func (f *Field) at(path string) *Field {
	for part := range strings.SplitSeq(path, ".") {
		name := strings.TrimRight(part, "[]{}")
		if f.members == nil {
			f.members = map[string]*Field{}
		}
		if f.members[name] == nil {
			f.members[name] = &Field{}
		}
		f = f.members[name]
		for rest := part[len(name):]; rest != ""; rest = rest[2:] {
			inner := &f.items
			if rest[0] == '{' {
				inner = &f.values
			}
			if *inner == nil {
				*inner = &Field{}
			}
			f = *inner
		}
	}
	return f
}

// value is the default in a version; nil for none.
func (f *Field) value(v *version.Version) any {
	text := f.def
	if now, old, changed := strings.Cut(f.def, ";<"); changed {
		until, before, _ := strings.Cut(old, ":")
		if text = now; v.LessThan(version.Must(version.NewVersion(until))) {
			text = before
		}
	}
	switch {
	case text == "":
		return nil
	case f.kind == "switch":
		return text == "true"
	case f.numeric():
		n, err := strconv.ParseFloat(text, 64)
		if err != nil {
			panic("definition: " + err.Error())
		}
		return n
	}
	return text
}

func (f *Field) numeric() bool {
	return f.kind == "port" || f.kind == "part" || strings.HasPrefix(f.kind, "number") || strings.HasPrefix(f.kind, "whole")
}

// Checker checks definitions against one version of a platform, and reports what the platform
// would reject or silently ignore.
type Checker struct {
	Platform string // Marathon
	Version  *version.Version
	// Unknown says what the platform does with unknown fields, such as "silently ignore".
	Unknown string
	Say     func(path, format string, args ...any)
}

// Check returns a value with fixed words in their usual case.
func (c Checker) Check(f *Field, v any, path string) any {
	if f.since != "" && c.Version.LessThan(version.Must(version.NewVersion(f.since))) {
		c.Say(path, "needs %s %s or later; this is %s", c.Platform, f.since, c.Version)
		return v
	}
	switch x := v.(type) {
	case map[string]any:
		if f.members == nil && f.values == nil {
			c.Say(path, "must be %s, not an object", f.want())
			return v
		}
		return c.object(f, x, path)
	case []any:
		if f.items == nil {
			c.Say(path, "must be %s, not a list", f.want())
			return v
		}
		for i := range x {
			x[i] = c.Check(f.items, x[i], fmt.Sprintf("%s[%d]", path, i))
		}
		return x
	}
	return c.scalar(f, v, path)
}

func (c Checker) object(f *Field, x map[string]any, path string) any {
	for _, name := range slices.Sorted(maps.Keys(x)) {
		inner, at := f.values, join(path, name)
		if f.members != nil {
			inner = f.members[name]
		}
		switch {
		case x[name] == nil: // as if it weren't there
			delete(x, name)
		case inner == nil:
			hint := diag.DidYouMean(name, slices.Sorted(maps.Keys(f.members)))
			if hint != "" {
				hint = "." + hint
			}
			c.Say(at, "is unknown, and %s would %s it%s", c.Platform, c.Unknown, hint)
		default:
			x[name] = c.Check(inner, x[name], at)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(f.members)) {
		if f.members[name].needed && x[name] == nil {
			c.Say(path, "needs %s", name)
		}
	}
	return x
}

func (c Checker) scalar(f *Field, v any, path string) any {
	for kind := range strings.SplitSeq(f.kind, "|") {
		word, isText := v.(string)
		n, isNumber := v.(float64)
		switch _, isSwitch := v.(bool); {
		case kind == "text" && isText, kind == "switch" && isSwitch:
			return v
		case isText && kind != "" && strings.EqualFold(word, kind) && kind != "text" && kind != "switch":
			return kind
		case isNumber && strings.HasPrefix(kind, "whole") && n != math.Trunc(n):
		case isNumber:
			if least, most, ok := limits(kind); ok && n >= least && n <= most {
				return v
			}
		}
	}
	c.Say(path, "must be %s", f.want())
	return v
}

// limits are those of a kind of number.
func limits(kind string) (least, most float64, ok bool) {
	switch kind {
	case "port":
		return 0, 65535, true
	case "part":
		return 0, 1, true
	}
	_, text, ok := strings.Cut(kind, ">=")
	least, _ = strconv.ParseFloat(text, 64) // of our own table
	return least, math.MaxFloat64, ok
}

// want says in words what a field takes.
func (f *Field) want() string {
	var words []string
	for kind := range strings.SplitSeq(f.kind, "|") {
		name, least, _ := strings.Cut(kind, ">=")
		switch name {
		case "":
			continue
		case "text":
			name = "a string"
		case "switch":
			name = "true or false"
		case "port":
			name = "a port from 0 to 65535"
		case "part":
			name = "a number from 0 to 1"
		case "whole":
			name = "a whole number of at least " + least
		case "number":
			name = "a number of at least " + least
		}
		words = append(words, name)
	}
	switch {
	case f.items != nil:
		words = append(words, "a list")
	case f.members != nil || f.values != nil:
		words = append(words, "an object")
	}
	if n := len(words); n > 1 {
		return strings.Join(words[:n-1], ", ") + " or " + words[n-1]
	}
	return strings.Join(words, "")
}

// With returns an object with the members of another one, too, as far as they are named.
func (f *Field) With(other *Field, names ...string) *Field {
	for _, name := range names {
		f.members[name] = other.members[name]
	}
	return f
}

// Member is the field with this name, nil for none.
func (f *Field) Member(name string) *Field { return f.members[name] }

func join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// Fill adds the defaults of missing fields and removes fields that the table doesn't have, such
// as the state that answers contain beside the definition.
func (f *Field) Fill(v any, at *version.Version) any {
	switch x := v.(type) {
	case map[string]any:
		if f.values != nil {
			for name := range x {
				x[name] = f.values.Fill(x[name], at)
			}
		}
		if f.members == nil {
			return x
		}
		for name := range x {
			if f.members[name] == nil {
				delete(x, name)
			}
		}
		for name, m := range f.members {
			if x[name] == nil {
				if x[name] = m.value(at); x[name] == nil {
					delete(x, name)
				}
				continue
			}
			x[name] = m.Fill(x[name], at)
		}
	case []any:
		for i := range x {
			if f.items != nil {
				x[i] = f.items.Fill(x[i], at)
			}
		}
	}
	return v
}
