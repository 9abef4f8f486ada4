package eval

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// once keeps the value of a call or a loop that reads only names of its module. So it is evaluated once, however many
// instances, dynamic blocks or rounds of a loop use it.
type once struct {
	names  []string
	module *hcl.EvalContext // that the value is for
	value  cty.Value
}

// onceFor returns nil for an expression that is cheap, or whose value may differ between its uses. Its references must
// have been rewritten: the names of a module then have a dot, and those of loops and dynamic blocks have none.
func onceFor(e hclsyntax.Expression) *once {
	if _, isLoop := e.(*hclsyntax.ForExpr); !isLoop && called(e) == "" {
		return nil
	}
	o, varies := &once{}, false
	for _, t := range hclsyntax.Variables(e) {
		root, _, isOfModule := strings.Cut(t.RootName(), ".")
		o.names, varies = append(o.names, t.RootName()), varies || !isOfModule || root == "each" || root == "count"
	}
	_ = hclsyntax.VisitAll(e, func(n hclsyntax.Node) hcl.Diagnostics {
		_, isItem := n.(*hclsyntax.AnonSymbolExpr) // that of a splat, which may be around e
		varies = varies || isItem
		return nil
	})
	if varies {
		return nil
	}
	return o
}

// moduleOf returns the context of the module, or nil if an inner one replaces its values or functions.
func (o *once) moduleOf(ctx *hcl.EvalContext) *hcl.EvalContext {
	if o == nil || ctx == nil {
		return nil
	}
	for ; ctx.Parent() != nil; ctx = ctx.Parent() {
		isReplaced := func(name string) bool { _, has := ctx.Variables[name]; return has }
		if ctx.Functions != nil || slices.ContainsFunc(o.names, isReplaced) {
			return nil
		}
	}
	return ctx
}

// get returns the kept value, or else evaluates it. o may be nil.
func (o *once) get(ctx *hcl.EvalContext, evaluate func() (cty.Value, hcl.Diagnostics)) (cty.Value, hcl.Diagnostics) {
	module := o.moduleOf(ctx)
	if module != nil && module == o.module {
		return o.value, nil
	}
	v, ds := evaluate()
	if module != nil && ds == nil && v.IsKnown() {
		o.module, o.value = module, v
	}
	return v, ds
}
