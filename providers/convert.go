package providers

import (
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

// Convert is convert.Convert in linear time. To make a list or a map, cty compares the types of all pairs of
// elements, even if they are equal.
func Convert(v cty.Value, want cty.Type) (cty.Value, error) {
	return convert.Convert(collected(v, want), want)
}

// collected turns the tuples and objects in a value into the wanted lists and maps, where their elements convert
// to one type. It leaves everything else to cty, which also words the errors.
func collected(v cty.Value, want cty.Type) cty.Value {
	plain, marks := v.Unmark()
	have := plain.Type()
	if !plain.IsKnown() || plain.IsNull() || !have.IsTupleType() && !have.IsObjectType() || plain.LengthInt() == 0 {
		return v
	}
	switch {
	case have.IsTupleType() && want.IsListType():
		list, fits := plain.AsValueSlice(), uniform(want.ElementType())
		for i := range list {
			if !fits(&list[i]) {
				return v
			}
		}
		return cty.ListVal(list).WithMarks(marks)
	case have.IsObjectType() && want.IsMapType():
		items, fits := plain.AsValueMap(), uniform(want.ElementType())
		for key, item := range items {
			if !fits(&item) {
				return v
			}
			items[key] = item
		}
		return cty.MapVal(items).WithMarks(marks)
	case have.IsObjectType() && want.IsObjectType():
		attrs := plain.AsValueMap()
		for name, attr := range attrs {
			if want.HasAttribute(name) {
				attrs[name] = collected(attr, want.AttributeType(name))
			}
		}
		return cty.ObjectVal(attrs).WithMarks(marks)
	}
	return v
}

// uniform returns a function that converts an element in place, and reports whether all so far have one known type.
func uniform(want cty.Type) func(*cty.Value) bool {
	first := cty.NilType
	return func(element *cty.Value) bool {
		converted, err := Convert(*element, want)
		if err != nil || converted.Type().HasDynamicTypes() {
			return false
		}
		if first == cty.NilType {
			first = converted.Type()
		}
		*element = converted
		return converted.Type().Equals(first)
	}
}
