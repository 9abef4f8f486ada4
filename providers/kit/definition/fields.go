package definition

import (
	"cmp"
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
// A|B are fixed words; <x> is one of formats. The default "300;<1.8:3600" means 300, and 3600
// before version 1.8. "-" stands for nothing.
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
			f.setDefault(cols[2])
		}
		if len(cols) > 3 {
			f.since = version.Must(version.NewVersion(cols[3]))
		}
	}
	return root
}

// Field is one field of a definition, or the items of a list.
type Field struct {
	kind    string // "" where only its members matter
	needed  bool
	since   *version.Version
	members map[string]*Field
	items   *Field // of a list
	values  *Field // of a map

	// def is the default. Versions before changed have oldDef instead.
	def, oldDef any
	changed     *version.Version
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
	if f.changed != nil && v.LessThan(f.changed) {
		return f.oldDef
	}
	return f.def
}

// setDefault reads a cell of the table: VALUE, or VALUE;<VERSION:VALUE.
func (f *Field) setDefault(cell string) {
	now, old, changed := strings.Cut(cell, ";<")
	f.def = f.parse(now)
	if changed {
		until, before, _ := strings.Cut(old, ":")
		f.changed = version.Must(version.NewVersion(until))
		f.oldDef = f.parse(before)
	}
}

// parse reads a value of the table.
func (f *Field) parse(text string) any {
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
	_, ok := numbers(f.kind)
	return ok
}

// Say reports something about the field at a path.
type Say = func(path, format string, args ...any)

// Checker checks definitions against one version of a platform, and reports what the platform
// would reject or silently ignore.
type Checker struct {
	Platform string // Marathon
	Version  *version.Version
	Say      Say
	// Ignored reports the unknown fields that the platform silently ignores; Check removes them. They
	// are the members of the objects that IgnoresIn accepts. The platform refuses all others.
	Ignored   Say
	IgnoresIn func(path string) bool
	// Partial says that other arguments of the block may have the required fields.
	Partial bool
}

// Check returns a value with fixed words in their usual case.
func (c Checker) Check(f *Field, v any, path string) any {
	if f.since != nil && c.Version.LessThan(f.since) {
		c.Say(path, "needs %s %s or later; this is %s", c.Platform, f.since.Original(), c.Version)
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
			if !c.IgnoresIn(path) {
				c.Say(at, "is unknown, and %s would refuse it%s", c.Platform, hint)
			} else if !empty(x[name]) || hint != "" { // answers of old versions have empty fields that are gone
				c.Ignored(at, "is unknown, and %s would silently ignore it%s", c.Platform, hint)
			}
			delete(x, name)
		default:
			x[name] = c.Check(inner, x[name], at)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(f.members)) {
		if f.members[name].needed && x[name] == nil && !c.Partial {
			c.Say(path, "needs %s", name)
		}
	}
	return x
}

func (c Checker) scalar(f *Field, v any, path string) any {
	for kind := range strings.SplitSeq(f.kind, "|") {
		span, numeric := numbers(kind)
		form, formatted := formats[kind]
		switch x := v.(type) {
		case bool:
			if kind == "switch" {
				return v
			}
		case float64:
			if numeric && x >= span.least && x <= span.most && (!span.whole || x == math.Trunc(x)) {
				return v
			}
		case string:
			if kind == "text" || formatted && form.accepts(x) {
				return v
			} else if !numeric && !formatted && kind != "" && kind != "switch" && strings.EqualFold(x, kind) {
				return kind
			}
		}
	}
	c.Say(path, "must be %s%s", f.want(), f.hint(v))
	return v
}

// hint continues the message about a value that is too large, or wrong only in its quotes.
func (f *Field) hint(v any) string {
	span, numeric := numbers(f.kind)
	n, _ := v.(float64)
	text, isText := v.(string)
	_, notNumber := strconv.ParseFloat(text, 64)
	switch {
	case numeric && n > span.most && span.most >= math.MaxInt32:
		return fmt.Sprintf(", and at most %.0f", span.most)
	case isText && (numeric && notNumber == nil || f.kind == "switch" && (text == "true" || text == "false")):
		return ". Remove the quotes"
	case !isText && v != nil && f.kind == "text":
		return ". Put the value in quotes"
	}
	return ""
}

// span is the range of a kind of number.
type span struct {
	least, most float64
	whole       bool
	want        string
}

// spans are the kinds of numbers. A type such as whole>=1 raises the least one.
var spans = map[string]span{
	"port":   {0, 65535, true, "a port from %v to 65535"},
	"part":   {0, 1, false, "a number from %v to 1"},
	"whole":  {0, math.MaxInt32, true, "a whole number of at least %v"},
	"long":   {0, 9e9, true, "a whole number of at least %v"},
	"number": {0, math.MaxFloat64, false, "a number of at least %v"},
}

func numbers(kind string) (span, bool) {
	name, least, raised := strings.Cut(kind, ">=")
	s, ok := spans[name]
	if raised {
		s.least, _ = strconv.ParseFloat(least, 64) // of our own table
	}
	return s, ok
}

// want says in words what a field takes.
func (f *Field) want() string {
	var words []string
	for kind := range strings.SplitSeq(f.kind, "|") {
		switch span, numeric := numbers(kind); {
		case numeric:
			words = append(words, fmt.Sprintf(span.want, span.least))
		case kind == "text":
			words = append(words, "a string")
		case kind == "switch":
			words = append(words, "true or false")
		case kind != "":
			words = append(words, cmp.Or(formats[kind].want, kind))
		}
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

// With adds the named members of another object, unless f has its own.
func (f *Field) With(other *Field, names ...string) *Field {
	for _, name := range names {
		f.members[name] = cmp.Or(f.members[name], other.members[name])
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
		for name, given := range x {
			if given == nil || f.members[name] == nil {
				delete(x, name)
			}
		}
		for name, m := range f.members {
			if given := x[name]; given != nil {
				m.Fill(given, at)
			} else if value := m.value(at); value != nil {
				x[name] = value
			}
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
