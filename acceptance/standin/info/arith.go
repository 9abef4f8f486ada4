package info

import "slices"

// Minus returns v without w, both of one kind, and whether v contains w at all.
func (v Value) Minus(w Value) (Value, bool) {
	if v.Kind != w.Kind || v.Kind == Text || !w.within(v) {
		return v, false
	}
	switch v.Kind {
	case Scalar:
		return Value{Kind: Scalar, Scalar: &ScalarOf{v.Scalar.Value - w.Scalar.Value}}, true
	case Ranges:
		left := v.Ranges.Range
		for _, cut := range w.Ranges.Range {
			var next []Range
			for _, r := range left {
				if cut.End < r.Begin || cut.Begin > r.End {
					next = append(next, r)
					continue
				}
				if r.Begin < cut.Begin {
					next = append(next, Range{r.Begin, cut.Begin - 1})
				}
				if r.End > cut.End {
					next = append(next, Range{cut.End + 1, r.End})
				}
			}
			left = next
		}
		return Value{Kind: Ranges, Ranges: &RangesOf{left}}, true
	}
	left := slices.DeleteFunc(slices.Clone(v.Set.Item), func(i string) bool { return slices.Contains(w.Set.Item, i) })
	return Value{Kind: SetOf, Set: &Items{left}}, true
}

// Plus returns v and w together, both of one kind.
func (v Value) Plus(w Value) Value {
	return add([]Resource{{Value: v}}, Resource{Value: w})[0].Value
}

// None reports whether nothing is left of a value.
func (v Value) None() bool {
	switch v.Kind {
	case Scalar:
		return v.Scalar.Value <= 0
	case Ranges:
		return len(v.Ranges.Range) == 0
	case SetOf:
		return len(v.Set.Item) == 0
	}
	return false
}

// Readable reports whether the field that the kind promises is there.
func (v Value) Readable() bool {
	switch v.Kind {
	case Scalar:
		return v.Scalar != nil
	case Ranges:
		return v.Ranges != nil
	case SetOf:
		return v.Set != nil
	}
	return false
}
