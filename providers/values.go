package providers

import (
	"fmt"
	"math"
	"math/big"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/clusterform/clusterform/plan/secret"
)

// StringList is a list of strings; one string alone is a list of one.
type StringList []string

func (l *StringList) FromCty(v cty.Value) error {
	if v.Type() == cty.String {
		*l = StringList{v.AsString()}
		return nil
	}
	s, err := Convert(v, cty.List(cty.String))
	if err != nil {
		return fmt.Errorf("expected a list of strings")
	}
	*l = StringList{}
	for _, e := range s.AsValueSlice() {
		if e.IsNull() {
			return fmt.Errorf("the list holds a null; every entry must be a string")
		}
		*l = append(*l, e.AsString())
	}
	return nil
}

// TextList is a list of strings of which some may be secret.
type TextList struct {
	Values    StringList
	Sensitive bool
}

func (l *TextList) FromCty(v cty.Value) error { return l.Values.FromCty(v) }

func (l *TextList) SetSensitive(b bool) { l.Sensitive = b }

// Text is a string that may be secret.
type Text struct {
	secret.Text
	Sensitive bool
	// Secrets are the sensitive parts of a template, in order. Without any, all of a sensitive text is secret.
	Secrets []Span `json:"-"`
}

// Span is the part text[From:To] of a text.
type Span struct{ From, To int }

// PlainText makes a Text that is no secret.
func PlainText(s string) Text { return Text{Text: secret.New(s)} }

func (t *Text) FromCty(v cty.Value) error {
	s, err := convert.Convert(v, cty.String)
	if err != nil || s.IsNull() {
		return fmt.Errorf("expected a string")
	}
	t.Text = secret.New(s.AsString())
	return nil
}

func (t *Text) SetSensitive(b bool) { t.Sensitive = b }

// StringMap is a map of strings of which some may be secret.
type StringMap struct {
	Values    map[string]string
	Sensitive bool
}

func (m *StringMap) FromCty(v cty.Value) error { return setPlain(reflect.ValueOf(&m.Values).Elem(), v) }

func (m *StringMap) SetSensitive(b bool) { m.Sensitive = b }

// Duration is a time span as people write it: "30s", "5m", "1h30m", or with
// Mesos' units "5mins", "30secs", "1hrs", "2days"; a bare number is seconds.
type Duration struct{ time.Duration }

// durationUnits are the units of Go's time package and of Mesos' stout
// (3rdparty/stout/include/stout/duration.hpp).
var durationUnits = map[string]time.Duration{
	"ns": time.Nanosecond, "us": time.Microsecond, "ms": time.Millisecond,
	"s": time.Second, "sec": time.Second, "secs": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "mins": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hrs": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": 24 * time.Hour, "day": 24 * time.Hour, "days": 24 * time.Hour,
	"weeks": 7 * 24 * time.Hour,
}

func (d *Duration) FromCty(v cty.Value) error {
	if v.Type() == cty.Number {
		f, _ := v.AsBigFloat().Float64()
		if f < 0 {
			return fmt.Errorf("a duration can't be negative: this is %v seconds", f)
		}
		return d.add(f, time.Second)
	}
	if v.Type() != cty.String {
		return fmt.Errorf("expected a duration such as \"30s\" or \"5mins\"")
	}
	p, err := ParseDuration(v.AsString())
	d.Duration = p
	return err
}

// add refuses what a Duration can't hold, which is 292 years.
func (d *Duration) add(n float64, unit time.Duration) error {
	sum := float64(d.Duration) + n*float64(unit)
	if sum >= math.MaxInt64 {
		return fmt.Errorf("this duration is too long; the longest is 292 years")
	}
	d.Duration = time.Duration(sum)
	return nil
}

// ParseDuration reads what Duration accepts in a string.
func ParseDuration(s string) (time.Duration, error) {
	rest, total := strings.TrimSpace(s), Duration{}
	if rest == "" {
		return 0, fmt.Errorf("expected a duration such as \"30s\" or \"5mins\", not an empty string")
	}
	for rest != "" {
		n := strings.IndexFunc(rest, func(r rune) bool { return r != '.' && (r < '0' || r > '9') })
		if n <= 0 {
			return 0, fmt.Errorf("%q isn't a duration: write a number and a unit, such as \"30s\" or \"5mins\"", s)
		}
		f, err := strconv.ParseFloat(rest[:n], 64)
		if err != nil {
			return 0, fmt.Errorf("%q isn't a duration: %q isn't a number", s, rest[:n])
		}
		rest = strings.TrimLeft(rest[n:], " ")
		u := strings.IndexFunc(rest, func(r rune) bool { return r < 'a' || r > 'z' })
		if u < 0 {
			u = len(rest)
		}
		unit, ok := durationUnits[rest[:u]]
		if !ok {
			return 0, fmt.Errorf("%q isn't a duration: the unit %q is unknown; use s, m (mins), h (hrs) or days", s, rest[:u])
		}
		if err := total.add(f, unit); err != nil {
			return 0, err
		}
		rest = strings.TrimLeft(rest[u:], " ")
	}
	return total.Duration, nil
}

// Size is a number of bytes as people write it: "14GB", "512 MB", 1024. Units
// are powers of 1024, as in Mesos (stout/bytes.hpp); KiB, MiB, GiB, TiB mean the
// same.
type Size int64

var sizeUnits = map[string]int64{
	"": 1, "B": 1, "K": 1 << 10, "KB": 1 << 10, "KIB": 1 << 10, "M": 1 << 20, "MB": 1 << 20, "MIB": 1 << 20,
	"G": 1 << 30, "GB": 1 << 30, "GIB": 1 << 30, "T": 1 << 40, "TB": 1 << 40, "TIB": 1 << 40,
}

func (z *Size) FromCty(v cty.Value) error {
	if v.Type() == cty.Number {
		n, acc := v.AsBigFloat().Int64()
		if acc != big.Exact || n < 0 {
			return fmt.Errorf("a size is a whole number of bytes that is not negative, or a string such as \"14GB\"")
		}
		*z = Size(n)
		return nil
	}
	if v.Type() != cty.String {
		return fmt.Errorf("expected a size such as \"14GB\"")
	}
	p, err := ParseSize(v.AsString())
	*z = p
	return err
}

// ParseSize reads what Size accepts in a string.
func ParseSize(s string) (Size, error) {
	t := strings.TrimSpace(s)
	n := strings.IndexFunc(t, func(r rune) bool { return r != '.' && (r < '0' || r > '9') })
	if n < 0 {
		n = len(t)
	}
	f, err := strconv.ParseFloat(t[:n], 64)
	unit, ok := sizeUnits[strings.ToUpper(strings.TrimSpace(t[n:]))]
	if err != nil || !ok {
		return 0, fmt.Errorf("%q isn't a size: write a number and a unit (B, KB, MB, GB, TB), such as \"14GB\"", s)
	}
	return Size(f * float64(unit)), nil
}

// Mode is permission bits, written as an octal string: "0644".
type Mode uint32

func (m *Mode) FromCty(v cty.Value) error {
	if v.Type() == cty.Number {
		return fmt.Errorf("a mode is written as a string in octal, such as \"0644\": as a number it would be read as decimal")
	}
	if v.Type() != cty.String {
		return fmt.Errorf("expected a mode such as \"0644\"")
	}
	n, err := strconv.ParseUint(v.AsString(), 8, 32)
	if err != nil || n > 0o7777 {
		return fmt.Errorf("%q isn't a mode: write three or four octal digits, such as \"0644\"", v.AsString())
	}
	*m = Mode(n)
	return nil
}

// Ref is a reference to another block's instance: package_source.mesos.
type Ref struct {
	ID    string // its address
	value cty.Value
}

// FromCty also takes a value with marks.
func (r *Ref) FromCty(v cty.Value) error {
	v, _ = v.Unmark()
	id, ok := objectID(v)
	if !ok {
		return fmt.Errorf("expected a reference to a block, such as package_source.mesos, without quotes")
	}
	r.ID, r.value = id, v
	return nil
}

// Refers returns the address of the block that an attribute of this one refers to, or "".
func (r Ref) Refers(attribute string) string {
	var other Ref
	if t := r.value.Type(); !t.IsObjectType() || !t.HasAttribute(attribute) {
		return ""
	}
	if other.FromCty(r.value.GetAttr(attribute)) != nil {
		return ""
	}
	return other.ID
}

func (r *Ref) RefersToBlocks() {}

// Refs are references to any number of blocks and, where text is given, paths on
// a host: [file.a, package.b, "/etc/c"], or all instances of a block with
// for_each.
type Refs struct {
	IDs   []string // addresses of instances
	Paths []string
}

func (r *Refs) FromCty(v cty.Value) error {
	*r = Refs{}
	return r.add(v)
}

func (r *Refs) RefersToBlocks() {}

func (r *Refs) add(v cty.Value) error {
	if id, ok := objectID(v); ok {
		r.IDs = append(r.IDs, id)
		return nil
	}
	if v.IsNull() || !v.IsKnown() {
		return fmt.Errorf("expected references to blocks, such as [file.motd, package.nginx]")
	}
	if v.Type() == cty.String {
		if !strings.HasPrefix(v.AsString(), "/") {
			return fmt.Errorf("%q isn't a path on a host: write a reference without quotes, such as file.motd, or a path that begins with a slash", v.AsString())
		}
		r.Paths = append(r.Paths, v.AsString())
		return nil
	}
	if !v.CanIterateElements() {
		return fmt.Errorf("expected references to blocks, such as [file.motd, package.nginx]")
	}
	for _, e := range v.AsValueSlice() {
		if err := r.add(e); err != nil {
			return err
		}
	}
	return nil
}

// Hosts are host names: one host, several, or all of a host block.
type Hosts []string

func (h *Hosts) FromCty(v cty.Value) error {
	*h = Hosts{}
	return h.add(v)
}

func (h *Hosts) RefersToBlocks() {}

func (h *Hosts) add(v cty.Value) error {
	if id, ok := objectID(v); ok {
		if !strings.Contains("."+id, ".host.") {
			return fmt.Errorf("expected hosts, but %s isn't one", id)
		}
		name, ok := textAttr(v, "name")
		if !ok {
			return fmt.Errorf("%s has lost its name, which identifies a host. The type of the variable must keep both: object({ id = string, name = string })", id)
		}
		*h = append(*h, name)
		return nil
	}
	if v.IsNull() || !v.IsKnown() || !v.CanIterateElements() {
		return fmt.Errorf("expected a host, a list of hosts, or a host block such as host.m")
	}
	for _, e := range v.AsValueSlice() {
		if err := h.add(e); err != nil {
			return err
		}
	}
	return nil
}

func objectID(v cty.Value) (string, bool) { return textAttr(v, "id") }

// textAttr is an attribute of an object, when there is one and it is a known string.
func textAttr(v cty.Value, name string) (string, bool) {
	if v.IsNull() || !v.IsKnown() || !v.Type().IsObjectType() || !v.Type().HasAttribute(name) {
		return "", false
	}
	a, _ := v.GetAttr(name).Unmark()
	if a.IsNull() || !a.IsKnown() || a.Type() != cty.String {
		return "", false
	}
	return a.AsString(), true
}

// HostLabels are labels by the name of a host.
type HostLabels map[string]map[string]string

func (l *HostLabels) FromCty(v cty.Value) error {
	invalid := fmt.Errorf(`expected labels by host, such as { w1 = { disk = "ssd" } }`)
	if !v.Type().IsObjectType() && !v.Type().IsMapType() {
		return invalid
	}
	*l = HostLabels{}
	for host, labels := range v.AsValueMap() {
		var m StringMap
		if labels.IsNull() || m.FromCty(labels) != nil {
			return invalid
		}
		(*l)[host] = m.Values
	}
	return nil
}
