package bake

import (
	"maps"
	"path/filepath"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
)

// bakeFile is a bake file with its overrides, parsed. The format is described in Docker's "Bake file reference".
type bakeFile struct {
	// globals are the defaults of variables, and the attributes outside of blocks.
	globals   map[string]hcl.Expression
	variables map[string]hcl.Attributes
	functions map[string]declared
	targets   []targetBlock
	groups    []targetBlock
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
	variableSchema = &hcl.BodySchema{Attributes: []hcl.AttributeSchema{{Name: "default"}, {Name: "description"},
		{Name: "type"}},
		Blocks: []hcl.BlockHeaderSchema{{Type: "validation"}}}
)

// readBake reads bake files.
func readBake(files []string) (*source, diag.List) {
	f := &bakeFile{globals: map[string]hcl.Expression{}, variables: map[string]hcl.Attributes{},
		functions: map[string]declared{}}
	s := newSource()
	for _, file := range files {
		text, err := limits.ReadSmall(file)
		if err != nil {
			return nil, unreadable(file, err)
		}
		body, ds := parse(codec.Text(text), file)
		if !ds.HasErrors() {
			ds = f.add(body, s)
		}
		if ds.HasErrors() {
			return nil, config.Diags(ds)
		}
	}
	for name, attrs := range f.variables {
		switch {
		case f.globals[name] != nil: // an attribute outside of blocks overrides a default
		case attrs["default"] != nil:
			f.globals[name] = bounded(attrs["default"].Expr)
		case attrs["type"] != nil && hcl.ExprAsKeyword(attrs["type"].Expr) != "string":
			f.globals[name] = &hclsyntax.LiteralValueExpr{Val: cty.NullVal(cty.DynamicPseudoType)}
		default:
			f.globals[name] = &hclsyntax.LiteralValueExpr{Val: cty.StringVal("")}
		}
	}
	ds := f.evaluate(s)
	return s, config.Diags(ds[:min(1, len(ds))]) // the others mostly follow from it
}

func parse(text []byte, file string) (hcl.Body, hcl.Diagnostics) {
	if filepath.Ext(file) == ".json" {
		return guard.JSON(text, file)
	}
	return guard.Config(text, file)
}

// add adds the declarations of one file.
func (f *bakeFile) add(body hcl.Body, s *source) hcl.Diagnostics {
	content, rest, ds := body.PartialContent(fileSchema)
	for _, b := range content.Blocks {
		ds = append(ds, f.addBlock(b, s)...)
	}
	attrs, _ := rest.JustAttributes() // it complains of the blocks above
	for name, a := range attrs {
		f.globals[name] = bounded(a.Expr)
	}
	return ds
}

func (f *bakeFile) addBlock(b *hcl.Block, s *source) hcl.Diagnostics {
	name := b.Labels[0]
	if b.Type == "variable" {
		v, _, ds := b.Body.PartialContent(variableSchema)
		if f.variables[name] == nil {
			f.variables[name] = hcl.Attributes{}
		}
		maps.Copy(f.variables[name], v.Attributes)
		if len(v.Blocks) > 0 {
			s.losef("The validation of the variable %s wasn't converted.", name)
		}
		return ds
	}
	attrs, ds := b.Body.JustAttributes()
	if b.Type == "function" {
		return append(ds, f.addFunction(b, attrs)...)
	}
	for _, a := range attrs {
		a.Expr = bounded(a.Expr)
	}
	if b.Type == "target" {
		f.targets = append(f.targets, targetBlock{name, b.DefRange, attrs})
	} else if attrs["targets"] != nil {
		f.groups = append(f.groups, targetBlock{name, b.DefRange, attrs})
	}
	return ds
}

// bounded returns an expression in the native syntax, with the limits of configurations.
func bounded(expr hcl.Expression) hcl.Expression {
	expr = inNativeSyntax(expr)
	guard.Bound(expr)
	return expr
}

func inNativeSyntax(expr hcl.Expression) hclsyntax.Expression {
	if e, ok := expr.(hclsyntax.Expression); ok {
		return e
	}
	at := expr.Range()
	if items, ds := hcl.ExprList(expr); !ds.HasErrors() {
		out := &hclsyntax.TupleConsExpr{SrcRange: at}
		for _, item := range items {
			out.Exprs = append(out.Exprs, inNativeSyntax(item))
		}
		return out
	}
	if pairs, ds := hcl.ExprMap(expr); !ds.HasErrors() {
		out := &hclsyntax.ObjectConsExpr{SrcRange: at}
		for _, p := range pairs {
			item := hclsyntax.ObjectConsItem{KeyExpr: inNativeSyntax(p.Key), ValueExpr: inNativeSyntax(p.Value)}
			out.Items = append(out.Items, item)
		}
		return out
	}
	value, _ := expr.Value(nil) // without a scope, a string of JSON is its text
	if value.Type() != cty.String {
		return &hclsyntax.LiteralValueExpr{Val: value, SrcRange: at}
	}
	text := []byte(value.AsString())
	if _, ds := guard.Template(text, at.Filename); ds.HasErrors() {
		return &hclsyntax.ExprSyntaxError{Placeholder: cty.DynamicVal, SrcRange: at,
			ParseDiags: errorAt(at, ds[0].Summary, "%s", ds[0].Detail)}
	}
	template, _ := hclsyntax.ParseTemplate(text, at.Filename, at.Start) // again, for its position
	return template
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
