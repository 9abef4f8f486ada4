package functions

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
	"github.com/zclconf/go-cty/cty/gocty"
)

// coalesceFunc differs from go-cty's in that it passes over empty strings.
var coalesceFunc = function.New(&function.Spec{
	VarParam: &function.Parameter{Name: "values", Type: cty.DynamicPseudoType, AllowUnknown: true, AllowDynamicType: true, AllowNull: true},
	Type:     stdlib.CoalesceFunc.ReturnTypeForValues,
	Impl: func(args []cty.Value, typ cty.Type) (cty.Value, error) {
		for _, a := range args {
			v, err := convert.Convert(a, typ)
			switch {
			case err != nil:
				return cty.UnknownVal(typ), err
			case !v.IsKnown():
				return cty.UnknownVal(typ), nil
			case !v.IsNull() && !(v.Type() == cty.String && v.AsString() == ""):
				return v, nil
			}
		}
		return cty.UnknownVal(typ), errors.New("all arguments are null or empty strings")
	},
})

// containsFunc rejects null. go-cty's function returns unknown for it.
var containsFunc = function.New(&function.Spec{
	Params: []function.Parameter{{Name: "list", Type: cty.DynamicPseudoType}, {Name: "value", Type: cty.DynamicPseudoType}},
	Type:   function.StaticReturnType(cty.Bool),
	Impl:   func(args []cty.Value, _ cty.Type) (cty.Value, error) { return stdlib.Contains(args[0], args[1]) },
})

var sumFunc = returning(cty.Number, of(anything, "list"), func(args []cty.Value) (cty.Value, error) {
	if t := args[0].Type(); !t.IsListType() && !t.IsSetType() && !t.IsTupleType() || args[0].LengthInt() == 0 {
		return cty.NilVal, function.NewArgErrorf(0, "must be a list or set with at least one number")
	}
	total := cty.Zero
	for it := args[0].ElementIterator(); it.Next(); {
		_, v := it.Element()
		n, err := convert.Convert(v, cty.Number)
		if err != nil || n.IsNull() {
			return cty.NilVal, function.NewArgErrorf(0, "it contains something that isn't a number")
		}
		total = total.Add(n)
	}
	return total, nil
})

var indexFunc = returning(cty.Number, of(anything, "list value"), func(args []cty.Value) (cty.Value, error) {
	if t := args[0].Type(); !t.IsListType() && !t.IsTupleType() {
		return cty.NilVal, function.NewArgErrorf(0, "must be a list")
	}
	for it := args[0].ElementIterator(); it.Next(); {
		i, v := it.Element()
		eq, err := stdlib.Equal(v, args[1])
		if err != nil || !eq.IsKnown() {
			return cty.UnknownVal(cty.Number), err
		}
		if eq.True() {
			return i, nil
		}
	}
	return cty.NilVal, fmt.Errorf("the value is not in the list")
})

var lengthFunc = function.New(&function.Spec{
	Params: []function.Parameter{{Name: "value", Type: cty.DynamicPseudoType, AllowDynamicType: true, AllowMarked: true}},
	Type: func(args []cty.Value) (cty.Type, error) {
		if t := args[0].Type(); t != cty.String && t != cty.DynamicPseudoType && !t.IsCollectionType() && !t.IsTupleType() && !t.IsObjectType() {
			return cty.Number, function.NewArgErrorf(0, "must be a string, list, map, set or object")
		}
		return cty.Number, nil
	},
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		v, marks := args[0].Unmark()
		switch {
		case !v.IsKnown():
			return cty.UnknownVal(cty.Number).WithMarks(marks), nil
		case v.IsNull():
			return cty.UnknownVal(cty.Number), function.NewArgErrorf(0, "it is null")
		case v.Type() == cty.String:
			n, err := stdlib.Strlen(v)
			return n.WithMarks(marks), err
		}
		return cty.NumberIntVal(int64(v.LengthInt())).WithMarks(marks), nil
	},
})

var lookupFunc = function.New(&function.Spec{
	Params: []function.Parameter{
		{Name: "map", Type: cty.DynamicPseudoType, AllowMarked: true},
		{Name: "key", Type: cty.String, AllowMarked: true},
	},
	VarParam: &function.Parameter{Name: "default", Type: cty.DynamicPseudoType, AllowNull: true, AllowUnknown: true, AllowDynamicType: true, AllowMarked: true},
	Type:     function.StaticReturnType(cty.DynamicPseudoType),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		m, mm := args[0].Unmark()
		k, km := args[1].Unmark()
		switch {
		case len(args) > 3:
			return cty.DynamicVal, fmt.Errorf("lookup takes a map, a key and at most one default")
		case m.Type().IsObjectType() && m.Type().HasAttribute(k.AsString()):
			return m.GetAttr(k.AsString()).WithMarks(mm, km), nil
		case m.Type().IsMapType() && m.HasIndex(k).True():
			return m.Index(k).WithMarks(mm, km), nil
		case !m.Type().IsObjectType() && !m.Type().IsMapType():
			return cty.DynamicVal, function.NewArgErrorf(0, "must be a map or an object")
		case len(args) == 3 && m.Type().IsMapType():
			def, err := convert.Convert(args[2], m.Type().ElementType())
			if err != nil {
				return cty.DynamicVal, function.NewArgErrorf(2, "the default doesn't match the type of the map's values: %s", err)
			}
			return def.WithMarks(mm, km), nil
		case len(args) == 3:
			return args[2].WithMarks(mm, km), nil
		}
		return cty.DynamicVal, fmt.Errorf("the map doesn't have this key, and there is no default")
	},
})

var matchKeysFunc = function.New(&function.Spec{
	Params: []function.Parameter{
		{Name: "values", Type: cty.List(cty.DynamicPseudoType)},
		{Name: "keys", Type: cty.List(cty.DynamicPseudoType)},
		{Name: "wanted", Type: cty.List(cty.DynamicPseudoType)},
	},
	Type: func(args []cty.Value) (cty.Type, error) { return args[0].Type(), nil },
	Impl: func(args []cty.Value, typ cty.Type) (cty.Value, error) {
		if args[0].LengthInt() != args[1].LengthInt() {
			return cty.UnknownVal(typ), fmt.Errorf("there must be as many keys as values")
		}
		// Numbers and the strings that write them are the same key.
		key, _ := convert.UnifyUnsafe([]cty.Type{args[1].Type(), args[2].Type()})
		if key == cty.NilType {
			return cty.UnknownVal(typ), function.NewArgErrorf(2, "it contains something other than the keys")
		}
		keyList, errKeys := convert.Convert(args[1], key)
		wantedList, errWanted := convert.Convert(args[2], key)
		if err := cmp.Or(errKeys, errWanted); err != nil {
			return cty.UnknownVal(typ), err
		}
		if !keyList.IsWhollyKnown() || !wantedList.IsWhollyKnown() {
			return cty.UnknownVal(typ), nil
		}
		var out []cty.Value
		keys, wanted := keyList.AsValueSlice(), cty.NewValueSet(key.ElementType())
		for _, w := range wantedList.AsValueSlice() {
			wanted.Add(w)
		}
		for i, v := range args[0].AsValueSlice() {
			if wanted.Has(keys[i]) {
				out = append(out, v)
			}
		}
		if len(out) == 0 {
			return cty.ListValEmpty(typ.ElementType()), nil
		}
		return cty.ListVal(out), nil
	},
})

var oneFunc = returning(anything, of(anything, "list"), func(args []cty.Value) (cty.Value, error) {
	v := args[0]
	if t := v.Type(); !t.IsListType() && !t.IsSetType() && !t.IsTupleType() {
		return cty.DynamicVal, function.NewArgErrorf(0, "must be a list or a set")
	}
	switch v.LengthInt() {
	case 0:
		return cty.NullVal(cty.DynamicPseudoType), nil
	case 1:
		return v.AsValueSlice()[0], nil
	}
	return cty.DynamicVal, function.NewArgErrorf(0, "it has %d elements; at most one is allowed", v.LengthInt())
})

var transposeFunc = function.New(&function.Spec{
	Params: []function.Parameter{{Name: "map", Type: cty.Map(cty.List(cty.String))}},
	Type:   function.StaticReturnType(cty.Map(cty.List(cty.String))),
	Impl: func(args []cty.Value, typ cty.Type) (cty.Value, error) {
		if !args[0].IsWhollyKnown() {
			return cty.UnknownVal(typ), nil
		}
		out := map[string][]string{}
		for it := args[0].ElementIterator(); it.Next(); {
			k, l := it.Element()
			for _, v := range l.AsValueSlice() {
				if v.IsNull() {
					return cty.UnknownVal(typ), function.NewArgErrorf(0, "it contains null")
				}
				out[v.AsString()] = append(out[v.AsString()], k.AsString())
			}
		}
		return gocty.ToCtyValue(out, typ)
	},
})
