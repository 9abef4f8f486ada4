package eval

import (
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/clusterform/clusterform/providers"
)

// secretParts returns where the sensitive parts of a template are in its value. It returns none for other
// expressions, and if the parts don't add up to the value.
func (e *expr) secretParts(whole cty.Value, ctx *hcl.EvalContext) (spans []providers.Span) {
	template, is := e.Expression.(*hclsyntax.TemplateExpr)
	if !is || !whole.IsMarked() || !whole.IsKnown() {
		return nil
	}
	var text strings.Builder
	for _, part := range template.Parts {
		v, ds := part.Value(ctx)
		s, err := convert.Convert(unmark(v), cty.String)
		if ds.HasErrors() || err != nil || s.IsNull() || !s.IsKnown() {
			return nil
		}
		from := text.Len()
		text.WriteString(s.AsString())
		if v.ContainsMarked() {
			spans = append(spans, providers.Span{From: from, To: text.Len()})
		}
	}
	if text.String() != unmark(whole).AsString() {
		return nil
	}
	return spans
}
