package app

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
)

// nested returns the position of a nested block, -1 if there is none.
func nested(b providers.Body, typ string, labels ...string) int {
	return slices.IndexFunc(b.Blocks, func(n providers.NestedBlock) bool {
		return n.Type == typ && slices.Equal(n.Labels, labels)
	})
}

// overridden returns a body with the arguments of another one on top. Variables, labels and blocks with
// labels are joined, other values and blocks are replaced, and null removes an argument.
func overridden(base, top providers.Body) providers.Body {
	out := providers.Body{Attrs: map[string]providers.Value{}, Blocks: slices.Clone(base.Blocks), Range: base.Range}
	maps.Copy(out.Attrs, base.Attrs)
	for name, v := range top.Attrs {
		below, all := entries(base.Attrs[name].Value), entries(v.Value)
		if (name == "env" || name == "labels") && below != nil && all != nil {
			maps.Copy(below, all)
			maps.DeleteFunc(below, func(_ string, e cty.Value) bool { return e.IsNull() })
			items := map[string]diag.Range{}
			maps.Copy(items, base.Attrs[name].Items)
			maps.Copy(items, v.Items)
			v.Value, v.Items = cty.ObjectVal(below), items
		}
		if out.Attrs[name] = v; v.Value.IsNull() {
			delete(out.Attrs, name)
		}
	}
	for _, n := range top.Blocks {
		switch at := nested(base, n.Type, n.Labels...); {
		case at < 0:
			out.Blocks = append(out.Blocks, n)
		case len(n.Labels) > 0:
			out.Blocks[at].Body = overridden(base.Blocks[at].Body, n.Body)
		default:
			out.Blocks[at] = n
		}
	}
	return out
}

// entries returns those of a map of strings, each with the marks of the whole; nil for other values.
func entries(v cty.Value) map[string]cty.Value {
	plain, marks := v.Unmark()
	if plain.IsNull() || !plain.IsKnown() || !plain.Type().IsObjectType() && !plain.Type().IsMapType() {
		return nil
	}
	out := map[string]cty.Value{}
	for name, e := range plain.AsValueMap() {
		out[name] = e.WithMarks(marks)
	}
	return out
}

func isList(v cty.Value) bool {
	return !v.IsNull() && (v.Type().IsTupleType() || v.Type().IsListType() || v.Type().IsSetType())
}

// elements returns those of a list, each with the marks of the whole.
func elements(v cty.Value) []cty.Value {
	plain, marks := v.Unmark()
	return providers.Map(plain.AsValueSlice(), func(e cty.Value) cty.Value { return e.WithMarks(marks) })
}

func isEmpty(b providers.Body) bool { return len(b.Attrs)+len(b.Blocks) == 0 }

// sequences are the lists whose items mean nothing on their own.
var sequences = []string{"command", "entrypoint", "aliases"}

// missing returns the part of want that a body doesn't set. Values that differ are the user's choice.
func missing(have, want providers.Body) (out providers.Body) {
	out.Attrs = map[string]providers.Value{}
	for name, v := range want.Attrs {
		set := have.Attrs[name].Value
		if !set.IsNull() && slices.Contains(sequences, name) {
			continue
		}
		if rest := missingValue(set, v.Value); !rest.IsNull() {
			out.Attrs[name] = providers.Value{Value: rest, Items: v.Items}
		}
	}
	for _, n := range want.Blocks {
		if at := nested(have, n.Type, n.Labels...); at < 0 {
			out.Blocks = append(out.Blocks, n)
		} else if rest := missing(have.Blocks[at].Body, n.Body); !isEmpty(rest) {
			out.Block(n.Type, rest, n.Labels...)
		}
	}
	return out
}

// missingValue returns the entries and items that a value lacks, null for none.
func missingValue(have, want cty.Value) cty.Value {
	switch set, rest := entries(have), entries(want); {
	case have.IsNull():
		return want
	case set != nil && rest != nil:
		for name, v := range rest {
			if rest[name] = missingValue(set[name], v); rest[name].IsNull() {
				delete(rest, name)
			}
		}
		if len(rest) > 0 {
			return cty.ObjectVal(rest)
		}
	case isList(have) && isList(want):
		given := elements(have)
		items := slices.DeleteFunc(elements(want), func(e cty.Value) bool {
			return slices.ContainsFunc(given, e.RawEquals)
		})
		if len(items) > 0 {
			return cty.TupleVal(items)
		}
	}
	return cty.NilVal
}

// joined is the inverse of missing.
func joined(base, more providers.Body) providers.Body {
	out := providers.Body{Attrs: map[string]providers.Value{}, Blocks: slices.Clone(base.Blocks), Range: base.Range}
	maps.Copy(out.Attrs, base.Attrs)
	for name, v := range more.Attrs {
		if set := base.Attrs[name]; !set.Value.IsNull() {
			items := map[string]diag.Range{}
			maps.Copy(items, set.Items)
			for key := range entries(v.Value) {
				items[key] = cmp.Or(items[key], v.Items[key], v.At)
			}
			set.Value, set.Items = joinedValue(set.Value, v.Value), items
			v = set
		}
		out.Attrs[name] = v
	}
	for _, n := range more.Blocks {
		if at := nested(base, n.Type, n.Labels...); at >= 0 {
			out.Blocks[at].Body = joined(base.Blocks[at].Body, n.Body)
		} else {
			out.Blocks = append(out.Blocks, n)
		}
	}
	return out
}

func joinedValue(base, more cty.Value) cty.Value {
	all := entries(base)
	switch {
	case isList(base):
		return cty.TupleVal(append(elements(base), elements(more)...))
	case all == nil:
		return more
	}
	for name, v := range entries(more) {
		all[name] = joinedValue(all[name], v)
	}
	return cty.ObjectVal(all)
}

// placed returns a body as if it were written at one place, except for the entries and blocks that have their own.
func placed(b providers.Body, at diag.Range) providers.Body {
	out := providers.Body{Attrs: map[string]providers.Value{}, Range: at}
	for name, v := range b.Attrs {
		out.Attrs[name] = providers.Value{Value: v.Value, At: at, Items: v.Items}
	}
	for _, n := range b.Blocks {
		out.Block(n.Type, placed(n.Body, cmp.Or(n.Body.Range, at)), n.Labels...)
	}
	return out
}

// valueOf returns a value that JSON can hold as one of the language.
func valueOf(v any) cty.Value {
	var out ctyjson.SimpleJSONValue
	text, err := json.Marshal(v)
	if err = cmp.Or(err, out.UnmarshalJSON(text)); err != nil {
		panic("app: " + err.Error()) // it is from the table of a platform
	}
	return out.Value
}

// Sets reports whether a body has the argument or block at a path, with dots after nested blocks.
func Sets(b providers.Body, path string) bool {
	block, rest, inner := strings.Cut(path, ".")
	if at := nested(b, block); at >= 0 {
		return !inner || Sets(b.Blocks[at].Body, rest)
	}
	return !b.Attrs[path].Value.IsNull()
}

// lines returns a body as it is written in a configuration. A variable stands for each sensitive value.
func lines(b providers.Body) (out []string) {
	for _, name := range slices.Sorted(maps.Keys(b.Attrs)) {
		out = append(out, name+" = "+literal(name, b.Attrs[name].Value))
	}
	for _, n := range b.Blocks {
		head, inner := n.Type, lines(n.Body)
		for _, label := range n.Labels {
			head += " " + quoted(label)
		}
		switch {
		case len(inner) == 0:
			out = append(out, head+" {}")
		case len(inner) == 1 && len(n.Body.Blocks) == 0:
			out = append(out, head+" { "+inner[0]+" }")
		default:
			out = append(out, head+" {")
			for _, line := range inner {
				out = append(out, "  "+line)
			}
			out = append(out, "}")
		}
	}
	return out
}

var notInVariable = lazy.Compile(`\W`)

func literal(name string, v cty.Value) string {
	var items []string
	switch all := entries(v); {
	case v.IsMarked():
		return "sensitive(var." + strings.ToLower(notInVariable.ReplaceAllString(name, "_")) + ")"
	case v.IsNull():
		return "null"
	case v.Type() == cty.String:
		return quoted(v.AsString())
	case v.Type() == cty.Number:
		return v.AsBigFloat().Text('f', -1)
	case v.Type() == cty.Bool:
		return fmt.Sprint(v.True())
	case all != nil:
		for _, key := range slices.Sorted(maps.Keys(all)) {
			items = append(items, quoted(key)+" = "+literal(key, all[key]))
		}
		return "{ " + strings.Join(items, ", ") + " }"
	}
	for _, e := range v.AsValueSlice() {
		items = append(items, literal(name, e))
	}
	return "[" + strings.Join(items, ", ") + "]"
}

var escapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\t", `\t`, "${", "$${", "%{", "%%{")

func quoted(text string) string {
	var out strings.Builder
	for _, r := range escapes.Replace(text) {
		if unicode.IsPrint(r) {
			out.WriteRune(r)
		} else {
			fmt.Fprintf(&out, `\U%08x`, r)
		}
	}
	return `"` + out.String() + `"`
}
