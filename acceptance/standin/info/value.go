// Package info holds what an agent says about itself: resources and attributes
// in all their written forms, the agent info that it keeps on disk, and the rules
// that decide whether a changed one is still the same agent.
//
// It belongs to the stand-in core, a test double of Apache Mesos. It does no I/O.
// Start reading at Agent and Compatible.
package info

import (
	"fmt"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"
)

// Number prints as Mesos prints doubles in JSON: always with a fraction.
type Number float64

func (n Number) MarshalJSON() ([]byte, error) {
	f := float64(n)
	if f == math.Trunc(f) && math.Abs(f) < 1e15 {
		return strconv.AppendFloat(nil, f, 'f', 1, 64), nil
	}
	return strconv.AppendFloat(nil, f, 'g', -1, 64), nil
}

// Kind is the type of a value, with the names of the Mesos messages.
type Kind string

const (
	Scalar Kind = "SCALAR"
	Ranges Kind = "RANGES"
	SetOf  Kind = "SET"
	Text   Kind = "TEXT"
)

// Range is inclusive on both sides.
type Range struct {
	Begin uint64 `json:"begin"`
	End   uint64 `json:"end"`
}

// Value is one of the four kinds. The JSON form is that of the operator API.
type Value struct {
	Kind   Kind      `json:"type"`
	Scalar *ScalarOf `json:"scalar,omitempty"`
	Ranges *RangesOf `json:"ranges,omitempty"`
	Set    *Items    `json:"set,omitempty"`
	Text   *TextOf   `json:"text,omitempty"`
}

type (
	ScalarOf struct {
		Value Number `json:"value"`
	}
	RangesOf struct {
		Range []Range `json:"range"`
	}
	Items struct {
		Item []string `json:"item"`
	}
	TextOf struct {
		Value string `json:"value"`
	}
)

// parseValue reads the text form: 4, [1-2,5-6], {a,b} or anything else as text.
func parseValue(s string) (Value, error) {
	s = strings.TrimSpace(s)
	switch {
	case strings.HasPrefix(s, "["):
		if !strings.HasSuffix(s, "]") {
			return Value{}, Says("Expecting one or more \"ranges\"")
		}
		var rs []Range
		for _, p := range strings.FieldsFunc(s[1:len(s)-1], func(r rune) bool { return r == ',' }) {
			a, b, ok := strings.Cut(strings.TrimSpace(p), "-")
			begin, err1 := strconv.ParseUint(strings.TrimSpace(a), 10, 64)
			end, err2 := strconv.ParseUint(strings.TrimSpace(b), 10, 64)
			if !ok || err1 != nil || err2 != nil {
				return Value{}, Says("Expecting non-negative integers in '%s'", p)
			}
			rs = append(rs, Range{begin, end})
		}
		return Value{Kind: Ranges, Ranges: &RangesOf{merge(rs)}}, nil
	case strings.HasPrefix(s, "{"):
		items := strings.FieldsFunc(strings.Trim(s, "{}"), func(r rune) bool { return r == ',' || r == ' ' })
		return Value{Kind: SetOf, Set: &Items{items}}, nil
	}
	if f, err := strconv.ParseFloat(s, 64); err == nil && !math.IsNaN(f) && !math.IsInf(f, 0) {
		return Value{Kind: Scalar, Scalar: &ScalarOf{Number(math.Round(f*1000) / 1000)}}, nil
	}
	return Value{Kind: Text, Text: &TextOf{s}}, nil
}

func merge(rs []Range) []Range {
	sort.Slice(rs, func(i, j int) bool { return rs[i].Begin < rs[j].Begin })
	var out []Range
	for _, r := range rs {
		if n := len(out); n > 0 && r.Begin <= out[n-1].End+1 {
			out[n-1].End = max(out[n-1].End, r.End)
			continue
		}
		out = append(out, r)
	}
	return out
}

// String prints a value as log lines and messages of the daemons do.
func (v Value) String() string {
	switch v.Kind {
	case Scalar:
		return strconv.FormatFloat(float64(v.Scalar.Value), 'g', -1, 64)
	case Ranges:
		parts := make([]string, len(v.Ranges.Range))
		for i, r := range v.Ranges.Range {
			parts[i] = fmt.Sprintf("%d-%d", r.Begin, r.End)
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case SetOf:
		return "{" + strings.Join(v.Set.Item, ", ") + "}"
	}
	return v.Text.Value
}

// within reports whether v is contained in w of the same kind.
func (v Value) within(w Value) bool {
	switch v.Kind {
	case Scalar:
		return v.Scalar.Value <= w.Scalar.Value
	case Ranges:
		return !slices.ContainsFunc(v.Ranges.Range, func(r Range) bool {
			return !slices.ContainsFunc(w.Ranges.Range,
				func(s Range) bool { return s.Begin <= r.Begin && r.End <= s.End })
		})
	case SetOf:
		return !slices.ContainsFunc(v.Set.Item, func(i string) bool { return !slices.Contains(w.Set.Item, i) })
	}
	return v.Text.Value == w.Text.Value
}
