package amount

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
)

// Kind says which field of a Value is used. The zero Kind is that of no amount.
type Kind byte

// Kinds of values, as in Value.Type of include/mesos/mesos.proto.
const (
	Text   Kind = 't'
	Scalar Kind = 's'
	Ranges Kind = 'r'
	Set    Kind = 'e'
)

// Value is an amount of a resource, or the value of an attribute. A parsed Value also has its Text.
type Value struct {
	Kind   Kind
	Text   string
	Scalar float64
	Ranges [][2]uint64 // sorted, joined
	Set    []string    // sorted, each once
}

// SetOf returns the value that consists of some items.
func SetOf(items []string) Value { return Value{Kind: Set, Set: providers.SortedSet(items)} }

// String is the text that a value was parsed from.
func (v Value) String() string { return v.Text }

// Show writes a value as in the flag resources; "" for none.
func (v Value) Show() string {
	switch v.Kind {
	case Scalar:
		return Number(v.Scalar)
	case Ranges:
		parts := providers.Map(v.Ranges, func(r [2]uint64) string { return fmt.Sprintf("%d-%d", r[0], r[1]) })
		return "[" + strings.Join(parts, ",") + "]"
	case Set:
		return "{" + strings.Join(v.Set, ",") + "}"
	}
	return ""
}

// None reports whether the amount is empty.
func (v Value) None() bool {
	return v.Kind == Scalar && Rounded(v.Scalar) <= 0 || v.Kind == Ranges && len(v.Ranges) == 0 || v.Kind == Set && len(v.Set) == 0 || v.Kind == 0
}

// Plus adds two amounts. It returns b if a has no amount, or one of another kind.
func Plus(a, b Value) Value {
	if a.Kind == 0 || a.Kind != b.Kind {
		return b
	}
	switch a.Kind {
	case Scalar:
		return Value{Kind: Scalar, Scalar: a.Scalar + b.Scalar}
	case Ranges:
		return Value{Kind: Ranges, Ranges: Joined(append(slices.Clone(a.Ranges), b.Ranges...))}
	}
	return SetOf(slices.Concat(a.Set, b.Set))
}

// Minus is what a has beyond b.
func Minus(a, b Value) Value {
	if b.Kind != a.Kind {
		return a
	}
	switch a.Kind {
	case Scalar:
		return Value{Kind: Scalar, Scalar: Rounded(a.Scalar - b.Scalar)}
	case Ranges:
		left := a.Ranges
		for _, cut := range b.Ranges {
			var next [][2]uint64
			for _, r := range left {
				if cut[1] < r[0] || cut[0] > r[1] {
					next = append(next, r)
					continue
				}
				if r[0] < cut[0] {
					next = append(next, [2]uint64{r[0], cut[0] - 1})
				}
				if r[1] > cut[1] {
					next = append(next, [2]uint64{cut[1] + 1, r[1]})
				}
			}
			left = next
		}
		return Value{Kind: Ranges, Ranges: left}
	}
	return SetOf(providers.Filter(a.Set, func(x string) bool { return !slices.Contains(b.Set, x) }))
}

// Rounded is a scalar as Mesos keeps it: in thousandths.
func Rounded(f float64) float64 { return math.Round(f*1000) / 1000 }

// Number writes a scalar as Mesos keeps it.
func Number(f float64) string { return strconv.FormatFloat(Rounded(f), 'f', -1, 64) }

// These are the numbers that stout's numify<double> accepts; hexadecimal ones are whole.
var (
	numberText = lazy.Compile(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$`)
	hexText    = lazy.Compile(`^-?0[xX][0-9a-fA-F]+$`)
)

// Parse reads a value in the form of the flags resources and attributes, as
// src/common/values.cpp does: blanks don't count.
func Parse(s string) Value {
	s = strings.ReplaceAll(s, " ", "")
	switch {
	case numberText.MatchString(s):
		f, _ := strconv.ParseFloat(s, 64)
		return Value{Kind: Scalar, Text: s, Scalar: f}
	case hexText.MatchString(s):
		f, _ := strconv.ParseFloat(s+"p0", 64)
		return Value{Kind: Scalar, Text: s, Scalar: f}
	case strings.HasPrefix(s, "["):
		v := Value{Kind: Ranges, Text: s}
		for _, m := range rangeOne.FindAllStringSubmatch(s, -1) {
			lo, _ := strconv.ParseUint(m[1], 10, 64)
			hi, _ := strconv.ParseUint(m[2], 10, 64)
			v.Ranges = append(v.Ranges, [2]uint64{lo, hi})
		}
		v.Ranges = Joined(v.Ranges)
		return v
	case strings.HasPrefix(s, "{"):
		items := providers.Map(strings.Split(strings.Trim(s, "{}"), ","), strings.TrimSpace)
		return Value{Kind: Set, Text: s, Set: providers.SortedSet(items)}
	}
	return Value{Kind: Text, Text: s}
}

// Joined sorts ranges and joins those that touch.
func Joined(rs [][2]uint64) [][2]uint64 {
	sort.Slice(rs, func(i, j int) bool { return rs[i][0] < rs[j][0] })
	var out [][2]uint64
	for _, r := range rs {
		if n := len(out); n > 0 && r[0] <= out[n-1][1]+1 {
			out[n-1][1] = max(out[n-1][1], r[1])
			continue
		}
		out = append(out, r)
	}
	return out
}

// SamePairs says that two flags have the same in them, in whatever form or order.
func SamePairs(a, b map[string]Value) bool { return maps.EqualFunc(a, b, Same) }

// Same reports whether an agent treats two amounts as equal.
func Same(a, b Value) bool { return Holds(a, b, false) && Holds(b, a, false) }

// Holds reports whether b is contained in a.
func Holds(a, b Value, moreIsFine bool) bool {
	if a.Kind != b.Kind {
		return false
	}
	switch a.Kind {
	case Scalar:
		return Rounded(a.Scalar) == Rounded(b.Scalar) || moreIsFine && a.Scalar > b.Scalar
	case Ranges, Set:
		return Minus(b, a).None()
	}
	return a.Text == b.Text
}
