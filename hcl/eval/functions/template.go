package functions

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"github.com/clusterform/clusterform/plan/diag"
)

// templateFunc renders a template with the variables of an object. parse finds it by
// the first argument, and says what to call it in errors. Templates may call every
// function of all but those that render templates.
func templateFunc(all map[string]function.Function, first string, parse func(string) (name string, x hcl.Expression, err error)) function.Function {
	var inner map[string]function.Function
	return function.New(&function.Spec{
		Params: []function.Parameter{{Name: first, Type: cty.String},
			{Name: "vars", Type: cty.DynamicPseudoType, AllowMarked: true}},
		Type: function.StaticReturnType(cty.DynamicPseudoType),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			vars, ofAll := args[1].Unmark()
			if t := vars.Type(); !t.IsObjectType() && !t.IsMapType() {
				return cty.DynamicVal, function.NewArgErrorf(1, "must be an object with the variables of the template")
			}
			name, expr, err := parse(args[0].AsString())
			if err != nil {
				return cty.DynamicVal, err
			}
			if inner == nil {
				inner = maps.Clone(all)
				delete(inner, "templatefile")
				delete(inner, "templatestring")
			}
			ctx := &hcl.EvalContext{Variables: map[string]cty.Value{}, Functions: inner}
			for name, v := range vars.AsValueMap() {
				ctx.Variables[name] = v.WithMarks(ofAll)
			}
			var known []string
			if len(ofAll) == 0 { // the keys of a sensitive document aren't shown
				known = slices.Sorted(maps.Keys(ctx.Variables))
			}
			for _, tr := range expr.Variables() {
				if _, ok := ctx.Variables[tr.RootName()]; !ok {
					hint := ""
					if s := diag.Suggest(tr.RootName(), known); s != "" {
						hint = fmt.Sprintf(" (did you mean %q?)", s)
					}
					r := tr.SourceRange()
					return cty.DynamicVal, fmt.Errorf("%s uses the variable %q in line %d, but it isn't among those passed to the template%s", name, tr.RootName(), r.Start.Line, hint)
				}
			}
			v, ds := expr.Value(ctx)
			if ds.HasErrors() {
				return cty.DynamicVal, templateError(name, ds)
			}
			// One sensitive variable makes the result sensitive as a whole, whatever the template does with it.
			if args[1].ContainsMarked() {
				_, given := args[1].UnmarkDeep()
				plain, computed := v.UnmarkDeep()
				v = plain.WithMarks(given, computed)
			}
			return v, nil
		},
	})
}

func templateError(name string, ds hcl.Diagnostics) error {
	d := ds[0]
	line := 0
	if d.Subject != nil {
		line = d.Subject.Start.Line
	}
	return fmt.Errorf("in %s, line %d: %s: %s", name, line, strings.ToLower(d.Summary[:1])+d.Summary[1:], strings.TrimSuffix(d.Detail, "."))
}
