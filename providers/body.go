package providers

import (
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
)

// SensitiveMark is the cty mark that values made by sensitive() and sensitive
// variables carry.
const SensitiveMark = sensitiveMark("sensitive")

type sensitiveMark string

// Body is an evaluated block body: values with the places they come from.
type Body struct {
	Attrs  map[string]Value
	Blocks []NestedBlock
	Range  diag.Range // of the block's header; for a missing argument
}

// Value is one evaluated attribute. At is the expression, Name the attribute's
// name.
type Value struct {
	Value cty.Value
	At    diag.Range
	Name  diag.Range
	// Items are the places of the entries of an object written out, by key.
	Items map[string]diag.Range
	// Secrets are as in Text.
	Secrets []Span
}

// NestedBlock is a block within a block.
type NestedBlock struct {
	Type   string
	Labels []string
	Body   Body
}

// Attr is an attribute in a schema struct: its value, where it was written, and
// whether it was. A field of type Attr[T] with the tag `cf:"name"` is optional,
// with `cf:"name,required"` it is not. T is string, bool, int, int64, float64,
// secret.Text, cty.Value, map[string]string, or a type whose pointer implements
// FromCty (Duration, Size, Mode, StringList, Text, Hosts, Ref, ...).
//
// Nested blocks are fields of type []S or *S, where S is again such a struct,
// with the tag `cf:"masters,block"`. In S a field of type string with the tag
// `cf:",label"` takes the next label, a field of type diag.Range with
// `cf:",range"` the place of its header.
type Attr[T any] struct {
	V   T
	At  diag.Range
	Set bool
	// Items are the places of single entries, where the value was written out
	// as an object.
	Items map[string]diag.Range
}

// Or returns the value, or def when the attribute was not written.
func (a Attr[T]) Or(def T) T {
	if a.Set {
		return a.V
	}
	return def
}

// Item returns where the entry with this key was written, or the attribute.
func (a Attr[T]) Item(key string) diag.Range {
	if r, ok := a.Items[key]; ok {
		return r
	}
	return a.At
}

// Place returns where the attribute was written, or fallback.
func (a Attr[T]) Place(fallback diag.Range) diag.Range {
	if a.Set {
		return a.At
	}
	return fallback
}

// FromCty is implemented by pointers to attribute types of their own. The value
// is known, not null and carries no marks except where the type also implements
// Sensitive. The error is a full sentence about the value, without its place.
type FromCty interface {
	FromCty(v cty.Value) error
}

// Sensitive is implemented by attribute types that may hold secrets.
type Sensitive interface {
	FromCty
	SetSensitive(bool)
}

// Reference is implemented by attribute types that name blocks. Their value is the whole block,
// which may have attributes that are sensitive, or known only after the hosts were read.
type Reference interface {
	FromCty
	RefersToBlocks()
}
