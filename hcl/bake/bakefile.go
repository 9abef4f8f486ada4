package bake

import (
	"path/filepath"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
)

// bakeFile is a bake file with its overrides, parsed. The format is described in Docker's "Bake file reference".
type bakeFile struct {
	bodies []hcl.Body
	// globals are the defaults of variables, and the attributes outside of blocks.
	globals map[string]hcl.Expression
	targets []targetBlock
	groups  []hcl.Expression // their targets
}

type targetBlock struct {
	label string
	at    hcl.Range
	attrs hcl.Attributes
}

var (
	fileSchema = &hcl.BodySchema{Blocks: []hcl.BlockHeaderSchema{
		{Type: "variable", LabelNames: []string{"name"}}, {Type: "function", LabelNames: []string{"name"}},
		{Type: "target", LabelNames: []string{"name"}}, {Type: "group", LabelNames: []string{"name"}}}}
	variableSchema = &hcl.BodySchema{Attributes: []hcl.AttributeSchema{{Name: "default"}, {Name: "description"}},
		Blocks: []hcl.BlockHeaderSchema{{Type: "validation"}}}
)

// readBake reads bake files.
func readBake(files []string) (*source, diag.List) {
	f := &bakeFile{globals: map[string]hcl.Expression{}}
	s := &source{probes: []string{"", "a/B-c.d_e f"}}
	descriptions := map[string]string{} // of all variables
	for _, file := range files {
		text, err := limits.ReadSmall(file)
		if err != nil {
			return nil, unreadable(file, err)
		}
		body, ds := parse(text, file)
		if !ds.HasErrors() {
			ds = f.add(body, s, descriptions)
		}
		if ds.HasErrors() {
			return nil, config.Diags(ds)
		}
	}
	for _, name := range sorted(descriptions) {
		value, ds := f.globals[name].Value(nil)
		if ds.HasErrors() || !value.IsNull() && value.Type() != cty.String {
			s.losef("The default of the variable %s isn't a plain string, so it is written into the blocks.", name)
			continue
		}
		s.variables = append(s.variables, variable{name: name, description: descriptions[name], value: native(value)})
	}
	s.targets = func(values map[string]any) (map[string]target, diag.List) {
		targets, ds := f.evaluate(values)
		return targets, config.Diags(ds)
	}
	return s, nil
}

func parse(text []byte, file string) (hcl.Body, hcl.Diagnostics) {
	if filepath.Ext(file) == ".json" {
		return guard.JSON(text, file)
	}
	return guard.Config(text, file)
}

// add adds the declarations of one file.
func (f *bakeFile) add(body hcl.Body, s *source, descriptions map[string]string) hcl.Diagnostics {
	f.bodies = append(f.bodies, body)
	s.probes = append(s.probes, comparedTexts(body)...)
	content, rest, ds := body.PartialContent(fileSchema)
	for _, b := range content.Blocks {
		name := b.Labels[0]
		switch b.Type {
		case "variable":
			v, _, more := b.Body.PartialContent(variableSchema)
			ds = append(ds, more...)
			f.globals[name], descriptions[name] = hcl.StaticExpr(cty.StringVal(""), b.DefRange), ""
			if a := v.Attributes["default"]; a != nil {
				f.globals[name] = a.Expr
			}
			if a := v.Attributes["description"]; a != nil {
				value, _ := a.Expr.Value(nil) // one with variables is left out
				descriptions[name], _ = native(value).(string)
			}
			if len(v.Blocks) > 0 {
				s.losef("The validation of the variable %s isn't carried over.", name)
			}
		case "target":
			attrs, more := b.Body.JustAttributes()
			ds = append(ds, more...)
			f.targets = append(f.targets, targetBlock{name, b.DefRange, attrs})
		case "group":
			if attrs, _ := b.Body.JustAttributes(); attrs["targets"] != nil {
				f.groups = append(f.groups, attrs["targets"].Expr)
			}
			s.losef("The group %s isn't carried over: image build builds all images, or those that it is given.", name)
		}
	}
	attrs, _ := rest.JustAttributes() // it complains of the blocks above
	for name, a := range attrs {
		f.globals[name] = a.Expr
	}
	return ds
}

// comparedTexts returns the strings in the conditions of a file, such as main in BRANCH == "main".
func comparedTexts(body hcl.Body) (texts []string) {
	root, ok := body.(*hclsyntax.Body)
	if !ok {
		return nil
	}
	literals := func(n hclsyntax.Node) hcl.Diagnostics {
		if l, ok := n.(*hclsyntax.LiteralValueExpr); ok && l.Val.Type() == cty.String {
			texts = append(texts, strings.TrimSpace(l.Val.AsString()))
		}
		return nil
	}
	_ = hclsyntax.VisitAll(root, func(n hclsyntax.Node) hcl.Diagnostics { // the visitors return no errors
		if c, ok := n.(*hclsyntax.ConditionalExpr); ok {
			return hclsyntax.VisitAll(c.Condition, literals)
		}
		return nil
	})
	return texts
}

// native returns a value as a target holds it.
func native(v cty.Value) any {
	v, _ = v.UnmarkDeep()
	switch t := v.Type(); {
	case !v.IsKnown():
		return changing{}
	case v.IsNull():
		return nil
	case t == cty.String:
		return v.AsString()
	case t == cty.Number:
		return v.AsBigFloat().Text('f', -1)
	case t == cty.Bool:
		return text(v.True())
	case t.IsObjectType() || t.IsMapType():
		out := map[string]any{}
		for name, e := range v.AsValueMap() {
			out[name] = native(e)
		}
		return out
	}
	out := []any{}
	for _, e := range v.AsValueSlice() {
		out = append(out, native(e))
	}
	return out
}
