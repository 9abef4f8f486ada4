package providers

import (
	"testing"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

func TestConvertAgreesWithCty(t *testing.T) {
	tuple := func(vs ...cty.Value) cty.Value { return cty.TupleVal(vs) }
	object := func(a, b cty.Value) cty.Value { return cty.ObjectVal(map[string]cty.Value{"a": a, "b": b}) }
	values := []cty.Value{cty.StringVal("x"), cty.NumberIntVal(1), cty.StringVal("s").Mark(SensitiveMark),
		cty.NullVal(cty.DynamicPseudoType), cty.DynamicVal, cty.EmptyTupleVal, cty.EmptyObjectVal}
	types := []cty.Type{cty.String, cty.Number, cty.DynamicPseudoType}
	for _, a := range values {
		for _, b := range values[:2] {
			values = append(values, tuple(a, b), object(a, b), tuple(a, b).Mark(SensitiveMark),
				tuple(tuple(a), tuple(a, b)), tuple(object(a, b), object(b, b)), object(tuple(a, b), tuple(b)))
		}
	}
	for range 2 {
		for _, ty := range types {
			optional := cty.ObjectWithOptionalAttrs(map[string]cty.Type{"a": ty, "c": ty}, []string{"c"})
			types = append(types, cty.List(ty), cty.Map(ty), optional)
		}
	}
	for _, v := range values {
		for _, ty := range types {
			want, wantErr := convert.Convert(v, ty)
			got, err := Convert(v, ty)
			if (err == nil) != (wantErr == nil) || err == nil && !got.RawEquals(want) {
				t.Fatalf("%#v to %#v:\n got %#v, %v\nwant %#v, %v", v, ty, got, err, want, wantErr)
			}
		}
	}
}
