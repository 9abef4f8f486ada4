package eval

import (
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// HCL keeps only the value of a number, so 022 and 1.10 become the texts "22" and "1.1".

// checkNumbers warns of the numbers in an item that lose their spelling.
func (r *run) checkNumbers(it *item) {
	switch {
	case it.kind == variableItem && it.variable.Default != nil && !it.variable.Sensitive:
		r.checkSpelling(it.variable.Default.Expr, holdsText(it.typ))
	case it.value != nil:
		r.checkSpelling(it.value.Expression, false)
	case it.kind == callItem && it.child != nil:
		for _, a := range it.body.attrs {
			if input := it.child.names["var."+a.Name]; input != nil && !input.variable.Sensitive {
				r.checkSpelling(a.Expr, holdsText(input.typ))
			}
		}
	case it.block != nil:
		r.checkBodyNumbers(it.body, it.schema())
	}
	if it.forEach != nil {
		r.checkSpelling(it.forEach.Expression, false)
	}
}

func holdsText(t cty.Type) bool {
	return t == cty.String || t != cty.NilType && t.IsCollectionType() && holdsText(t.ElementType())
}

func (r *run) checkBodyNumbers(b *body, schema *providers.Schema) {
	if b == nil || schema == nil {
		return
	}
	for _, a := range b.attrs {
		if field := schema.Attrs[a.Name]; !field.Secret {
			r.checkSpelling(a.Expr, strings.Contains(field.Type, "string") || field.Type == "command")
		}
	}
	for _, nested := range b.blocks {
		r.checkBodyNumbers(nested.body, schema.Blocks[nested.typ].Schema)
	}
}

// checkSpelling looks at a number, or at the numbers in a list or a map. Unless they are known to become text, only a
// leading zero shows that text is meant.
func (r *run) checkSpelling(e hcl.Expression, isText bool) {
	switch e := e.(type) {
	case *hclsyntax.TupleConsExpr:
		for _, element := range e.Exprs {
			r.checkSpelling(element, isText)
		}
	case *hclsyntax.ObjectConsExpr:
		for _, pair := range e.Items {
			r.checkSpelling(pair.ValueExpr, isText)
		}
	case *hclsyntax.ConditionalExpr:
		r.checkSpelling(e.TrueResult, isText)
		r.checkSpelling(e.FalseResult, isText)
	case *hclsyntax.LiteralValueExpr:
		if e.Val.Type() != cty.Number {
			return
		}
		written := string(e.SrcRange.SliceBytes(r.sources[e.SrcRange.Filename]))
		padded := len(written) > 1 && written[0] == '0' && written[1] != '.'
		if !padded && !isText {
			return
		}
		if text := e.Val.AsBigFloat().Text('f', -1); text != written && written != "" {
			r.report(diag.Warnf(config.Range(e.SrcRange), "Number loses its spelling",
				"%s is a number, and becomes %s. To keep it as it is written, put it in quotes: %[1]q.", written, text))
		}
	}
}
