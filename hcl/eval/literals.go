package eval

import (
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// checkLiterals checks the types of the literal arguments of a block that can't be evaluated, for
// example because it depends on a variable without a value.
func (s *scope) checkLiterals(it *item) {
	ds := it.block.Schema.Decode(literals(it.body), s.run.blocks[it.block.Type].New())
	s.run.report(slices.DeleteFunc(ds, func(d diag.Diagnostic) bool { return d.Summary == providers.MissingArgument }))
}

// literals returns the part of a body that needs neither variables nor functions.
func literals(b *body) providers.Body {
	out := providers.Body{Attrs: map[string]providers.Value{}, Range: b.header}
	for _, a := range b.attrs {
		if v, ds := a.expr.Expression.Value(nil); a.native && len(ds) == 0 {
			out.Attrs[a.Name] = providers.Value{Value: v, At: a.ExprRange, Name: a.NameRange, Items: a.Items}
		}
	}
	for _, nb := range b.blocks {
		if nb.forEach == nil {
			out.Blocks = append(out.Blocks,
				providers.NestedBlock{Type: nb.typ, Labels: nb.labels, Body: literals(nb.body)})
		}
	}
	return out
}
