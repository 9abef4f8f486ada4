package app

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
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

// elements returns those of a list; nil for other values.
func elements(v cty.Value) []cty.Value {
	if v.IsNull() || !v.Type().IsTupleType() && !v.Type().IsListType() && !v.Type().IsSetType() {
		return nil
	}
	v, _ = v.UnmarkDeep()
	return v.AsValueSlice()
}

// missing returns the part of want that a body doesn't set. Values that differ are the user's choice.
func missing(have, want providers.Body) (out providers.Body) {
	for name, v := range want.Attrs {
		set, all := have.Attrs[name].Value, entries(v.Value)
		maps.DeleteFunc(all, func(key string, _ cty.Value) bool { _, has := entries(set)[key]; return has })
		if len(all) > 0 {
			v.Value = cty.ObjectVal(all)
		}
		if set.IsNull() || len(all) > 0 {
			out = overridden(out, providers.Body{Attrs: map[string]providers.Value{name: v}})
		}
	}
	for _, n := range want.Blocks {
		// Port blocks replace all other ports, whatever their names.
		ports := n.Type == "port" && slices.ContainsFunc(have.Blocks, func(h providers.NestedBlock) bool {
			return h.Type == n.Type
		})
		if !ports && nested(have, n.Type, n.Labels...) < 0 {
			out.Blocks = append(out.Blocks, n)
		}
	}
	return out
}

// argument returns the value at a path of nested blocks, which is null if it isn't set.
func argument(b providers.Body, path string) cty.Value {
	block, rest, inner := strings.Cut(path, ".")
	if at := nested(b, block); inner && at >= 0 {
		return argument(b.Blocks[at].Body, rest)
	}
	return b.Attrs[path].Value
}

// setArgument is the inverse of argument.
func setArgument(b *providers.Body, path string, v cty.Value) {
	block, rest, inner := strings.Cut(path, ".")
	if !inner {
		b.Set(path, v, "")
		return
	}
	if nested(*b, block) < 0 {
		b.Block(block, providers.Body{})
	}
	setArgument(&b.Blocks[nested(*b, block)].Body, rest, v)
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

var notInVariable = regexp.MustCompile(`\W`)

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
