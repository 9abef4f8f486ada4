package functions

import (
	"slices"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"

	"github.com/clusterform/clusterform/providers"
)

// This file replaces the parts of cty that compare all pairs of a collection's elements.

// conversions have a parameter of any type, and convert it to these themselves.
var conversions = map[string]cty.Type{"tolist": cty.List(anything), "toset": cty.Set(anything),
	"tomap": cty.Map(anything)}

// linear has a function convert its arguments with providers.Convert, where HCL would use cty's conversion. to is the
// type that a function of conversions wants, and cty.NilType for others.
func linear(f function.Function, to cty.Type) function.Function {
	own := f.Params()
	spec := function.Spec{Params: slices.Clone(own)}
	if rest := f.VarParam(); rest != nil {
		own, spec.VarParam = append(own, *rest), rest
	}
	wantsCollection := func(p function.Parameter) bool { return p.Type.IsCollectionType() }
	if to == cty.NilType && !slices.ContainsFunc(own, wantsCollection) {
		return f
	}
	for i := range own {
		p := spec.VarParam
		if i < len(spec.Params) {
			p = &spec.Params[i]
		}
		if wantsCollection(*p) {
			p.Type = anything
		}
	}
	converted := func(args []cty.Value) (out []cty.Value, _ error) {
		for i, arg := range args {
			want := own[min(i, len(own)-1)].Type
			if to != cty.NilType {
				want = to
			}
			v, err := providers.Convert(asList(arg, want), want)
			if err != nil && to != cty.NilType {
				v = arg // the function words the error
			} else if err != nil {
				return nil, function.NewArgError(i, err)
			}
			out = append(out, v)
		}
		return out, nil
	}
	spec.Type = func(args []cty.Value) (cty.Type, error) {
		args, err := converted(args)
		if err != nil {
			return cty.NilType, err
		}
		return f.ReturnTypeForValues(args)
	}
	spec.Impl = func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		args, _ = converted(args) // Type has reported it
		return f.Call(args)
	}
	return function.New(&spec)
}

// asList turns a tuple for a set into a list, if its elements have one type.
func asList(v cty.Value, want cty.Type) cty.Value {
	if !want.IsSetType() || !v.Type().IsTupleType() {
		return v
	}
	if list, err := providers.Convert(v, cty.List(want.ElementType())); err == nil {
		return list
	}
	return v
}

var distinctFunc = function.New(&function.Spec{
	Params: stdlib.DistinctFunc.Params(),
	Type:   stdlib.DistinctFunc.ReturnTypeForValues,
	Impl: func(args []cty.Value, typ cty.Type) (cty.Value, error) {
		if !args[0].IsWhollyKnown() {
			return cty.UnknownVal(typ), nil
		}
		seen := cty.NewValueSet(typ.ElementType())
		items := slices.DeleteFunc(args[0].AsValueSlice(), func(v cty.Value) bool {
			defer seen.Add(v)
			return seen.Has(v)
		})
		if len(items) == 0 {
			return args[0], nil
		}
		return cty.ListVal(items), nil
	},
})
