package providers

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
)

// Setting ties a flag, a key or a variable of a daemon to the attribute behind it. The tags of a schema declare it:
//
//	sets:"NAME"    the attribute's value is that of the setting; writing and adopting need no code
//	in:"ms"        the setting takes a Duration as a number of this unit
//	usual:"VALUE"  the setting has this value if the attribute isn't written
//	feeds:"A B"    the provider's own code makes these settings of the attribute or block, and reads them back
//	implies:"A B"  the same, for settings that only come along, and are no edits
type Setting struct {
	Name string
	// Attribute has the names of the blocks around it: tls.port.
	Attribute string
	// Plain and Implied say that its tag is sets or implies.
	Plain, Implied bool
	Usual          string

	unit  time.Duration
	zero  any // of the type of a plain attribute
	field []int
}

// settingsOf reads the tags of a field.
func settingsOf(attribute string, f reflect.StructField) (out []Setting) {
	for _, tag := range []string{"feeds", "implies"} {
		for name := range strings.FieldsSeq(f.Tag.Get(tag)) {
			out = append(out, Setting{Name: name, Attribute: attribute, Implied: tag == "implies"})
		}
	}
	if f.Tag.Get("sets") == "" {
		return out
	}
	s := Setting{Name: f.Tag.Get("sets"), Attribute: attribute, Plain: true, Usual: f.Tag.Get("usual"),
		unit: durationUnits[f.Tag.Get("in")], zero: reflect.Zero(f.Type.Field(attrV).Type).Interface(), field: f.Index}
	if s.unit == 0 && f.Tag.Get("in") != "" {
		panic(fmt.Sprintf("%s: %q isn't a unit of time", f.Name, f.Tag.Get("in")))
	}
	s.text(s.zero) // rejects an unsupported type before anybody sets the attribute
	return append(out, s)
}

// Settings returns those of a block by their names, with those of its nested blocks other than the given ones.
func (s *Schema) Settings(without ...string) map[string]Setting {
	all := map[string]Setting{}
	for _, block := range slices.Sorted(maps.Keys(s.Blocks)) {
		if slices.Contains(without, block) {
			continue
		}
		for name, x := range s.Blocks[block].Schema.Settings() {
			x.Attribute = block + "." + x.Attribute
			all[name] = x
		}
	}
	for _, x := range s.settings {
		all[x.Name] = x
	}
	return all
}

// Assignment is a plain setting with its value for the daemon.
type Assignment struct {
	Name, Value string
	At          diag.Range
	// Written is false for a usual value.
	Written bool
}

// Assignments returns the plain settings of the struct that block points to, in the order of its fields.
func Assignments(block any) (out []Assignment) {
	for _, s := range SchemaOf(block).settings {
		if !s.Plain {
			continue
		}
		switch attr := reflect.ValueOf(block).Elem().FieldByIndex(s.field); {
		case attr.Field(attrSet).Bool():
			at := attr.Field(attrAt).Interface().(diag.Range)
			out = append(out, Assignment{s.Name, s.text(attr.Field(attrV).Interface()), at, true})
		case s.Usual != "":
			out = append(out, Assignment{Name: s.Name, Value: s.Usual})
		}
	}
	return out
}

// WithUsual returns a copy of a block in which the attributes that aren't written have their usual values.
func WithUsual[B any](block B) B {
	for _, s := range SchemaOf(&block).settings {
		attr := reflect.ValueOf(&block).Elem().FieldByIndex(s.field)
		if s.Usual == "" || attr.Field(attrSet).Bool() {
			continue
		}
		if v, readable := s.value(s.Usual); !readable || setAttr(attr.Field(attrV), v) != nil {
			panic(fmt.Sprintf("%s can't have its usual value %q", s.Attribute, s.Usual))
		}
	}
	return block
}

// Adopt is the inverse of Assignments. It moves the plain settings from found to a body, except for values that
// their attributes can't hold. at tells where a setting was found.
func (s *Schema) Adopt(b *Body, found map[string]string, at func(name string) string) {
	for _, x := range s.settings {
		text, has := found[x.Name]
		v, readable := x.value(text)
		if !has || !readable {
			continue
		}
		if text != "" && text != x.Usual {
			b.Set(x.Attribute, v, at(x.Name))
		}
		delete(found, x.Name)
	}
}

// AsWritten returns a value of the daemon as the block would have it.
func (s Setting) AsWritten(text string) string {
	if v, readable := s.value(text); readable && v.Type() == cty.String {
		return v.AsString()
	}
	return text
}

func (s Setting) text(v any) string {
	switch v := v.(type) {
	case string, bool, int, int64:
		return fmt.Sprint(v)
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case StringList:
		return strings.Join(v, ",")
	case Size:
		return v.Written()
	case Duration:
		if s.unit == 0 {
			return inLargest(v.Duration, "days", "hrs", "mins", "secs", "ms") // as Mesos spells them
		}
		return strconv.FormatInt(int64(v.Duration/s.unit), 10)
	}
	panic(fmt.Sprintf("%s: the tag sets doesn't support %T; use feeds", s.Attribute, v))
}

func (s Setting) value(text string) (_ cty.Value, readable bool) {
	switch s.zero.(type) {
	case string:
		return cty.StringVal(text), true
	case bool:
		on, err := strconv.ParseBool(text)
		return cty.BoolVal(on), err == nil
	case int, int64, float64:
		v, err := cty.ParseNumberVal(text)
		return v, err == nil
	case StringList:
		words := strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' })
		return cty.TupleVal(Map(words, cty.StringVal)), true
	case Size:
		_, err := ParseSize(text)
		return cty.StringVal(text), err == nil
	case Duration:
		if s.unit == 0 {
			_, err := ParseDuration(text)
			return cty.StringVal(text), err == nil
		}
		n, err := strconv.ParseInt(text, 10, 64)
		return cty.StringVal(Duration{time.Duration(n) * s.unit}.Written()), err == nil
	}
	return cty.NilVal, false
}

// Written returns a duration as people write it.
func (d Duration) Written() string { return inLargest(d.Duration, "h", "m", "s", "ms") }

// InUnit returns what writes a number of a unit of time as a duration. Any other text stays as it is.
func InUnit(unit string) func(number string) string {
	return func(number string) string {
		d, err := ParseDuration(number + unit)
		if err != nil || d == 0 {
			return number
		}
		return Duration{d}.Written()
	}
}

// inLargest writes a duration in the first of some units that gives a whole number.
func inLargest(d time.Duration, units ...string) string {
	for _, unit := range units {
		if d%durationUnits[unit] == 0 {
			return fmt.Sprint(int64(d/durationUnits[unit]), unit)
		}
	}
	return fmt.Sprint(int64(d), "ns")
}
