package providers

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// Decoded is the struct of a block, as Schema.Decode has filled it.
type Decoded struct{ Fields any }

// MainFacts returns the attributes that are written in the block, and then the required ones of its nested blocks. It
// leaves out secrets, maps and references.
func (d Decoded) MainFacts() []plan.Delta {
	fields, schema := d.Fields, SchemaOf(d.Fields)
	if x, ok := fields.(Extended); ok {
		fields, _ = x.Extended()
	}
	block := reflect.ValueOf(fields).Elem()
	var nested []fact
	for name, b := range schema.Blocks {
		if b.Single && b.field != nil && !block.FieldByIndex(b.field).IsNil() {
			nested = append(nested, b.Schema.facts(block.FieldByIndex(b.field).Elem(), name+".")...)
		}
	}
	nested = Filter(nested, func(f fact) bool { return f.required })
	all := append(asWritten(schema.facts(block, "")), asWritten(nested)...)
	return Map(all, func(f fact) plan.Delta { return f.Delta })
}

type fact struct {
	plan.Delta
	at       diag.Range
	required bool
}

func asWritten(facts []fact) []fact {
	return slices.SortedFunc(slices.Values(facts), func(a, b fact) int {
		return cmp.Or(cmp.Compare(a.at.Start.Line, b.at.Start.Line), cmp.Compare(a.Field, b.Field))
	})
}

func (s *Schema) facts(block reflect.Value, prefix string) (out []fact) {
	for name, a := range s.Attrs {
		attr := block.FieldByIndex(a.field)
		text := strings.TrimSuffix(written(attr.Field(attrV).Interface()), "\n")
		if attr.Field(attrSet).Bool() && text != "" {
			at := attr.Field(attrAt).Interface().(diag.Range)
			out = append(out, fact{plan.Delta{Field: prefix + name, After: text}, at, a.Required})
		}
	}
	return out
}

// Writable is the type of an attribute that is never secret, and can be shown as people write it.
type Writable interface{ Written() string }

func written(v any) string {
	switch v := v.(type) {
	case string, bool, int, int64, float64, Duration:
		return fmt.Sprint(v)
	case StringList:
		return strings.Join(v, " ")
	case Mode:
		return fmt.Sprintf("%04o", v)
	case Writable:
		return v.Written()
	}
	return ""
}

// Written implements Writable.
func (z Size) Written() string { return Megabytes(float64(z) / (1 << 20)) }

// InMegabytes returns a number of megabytes as a block would have it, and any other text as it is.
func InMegabytes(number string) string {
	if mb, err := strconv.ParseFloat(number, 64); err == nil {
		return Megabytes(mb)
	}
	return number
}
