package lsp

import (
	"fmt"
	"maps"
	"strings"

	"github.com/hashicorp/hcl-lang/lang"
	"github.com/hashicorp/hcl-lang/schema"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/hcl/eval/functions"
	"github.com/clusterform/clusterform/providers"
)

// language is the description of configurations for hcl-lang: our schemas in its types.
type language struct {
	blocks    map[string]*schema.BlockSchema
	functions map[string]schema.FunctionSignature
}

func newLanguage(ps []providers.Provider) *language {
	l := &language{blocks: map[string]*schema.BlockSchema{}, functions: map[string]schema.FunctionSignature{}}
	for _, c := range config.Core() {
		l.blocks[c.Type] = coreBlock(c)
	}
	for typ, k := range eval.Kinds() {
		l.blocks[typ] = declared(typ, k.Doc, k, nil)
	}
	for _, p := range ps {
		for _, b := range p.Blocks {
			l.blocks[b.Type] = declared(b.Type, b.Doc, config.Kind{Of: b.New(), Hosts: b.Hosts}, b.Exports)
		}
	}
	table := functions.Table(functions.Env{Files: functions.NewFiles()})
	for _, d := range functions.Docs() {
		f := table[d.Name]
		sig := schema.FunctionSignature{Params: f.Params(), VarParam: f.VarParam(), ReturnType: cty.DynamicPseudoType,
			Description: fmt.Sprintf("%s\n\n`%s` is `%s`", d.Text, d.Example, d.Result)}
		args := make([]cty.Type, len(sig.Params))
		for i, p := range sig.Params {
			args[i] = p.Type
		}
		if t, err := f.ReturnType(args); err == nil {
			sig.ReturnType = t
		}
		l.functions[d.Name] = sig
	}
	return l
}

// declared is the schema of a block that others can refer to.
func declared(typ, doc string, k config.Kind, exports map[string]string) *schema.BlockSchema {
	body := bodyOf(providers.SchemaOf(k.Of))
	body.Description = lang.Markdown(doc)
	for name, text := range exports {
		if body.Attributes[name] == nil {
			body.Attributes[name] = &schema.AttributeSchema{IsComputed: true, Constraint: anything, Description: lang.Markdown(text)}
		}
	}
	if !k.Plain {
		add := func(name, doc string, c schema.Constraint) {
			if body.Attributes[name] == nil {
				body.Attributes[name] = &schema.AttributeSchema{IsOptional: true, Constraint: c, Description: lang.Markdown(doc)}
			}
		}
		body.Extensions = &schema.BodyExtensions{Count: true, ForEach: true}
		add("depends_on", "Blocks that must be done before this one", schema.List{Elem: anything})
		if k.Hosts {
			add("on", "The host, hosts or host block that it is for", several)
		}
		if !k.Given {
			body.Blocks["lifecycle"] = &schema.BlockSchema{MaxItems: 1, Description: lang.Markdown("Changes that clusterform may or must not make"), Body: &schema.BodySchema{Attributes: map[string]*schema.AttributeSchema{
				"prevent_destroy": {IsOptional: true, Constraint: schema.LiteralType{Type: cty.Bool}, Description: lang.Markdown("Reject plans that would remove it")},
				"ignore_changes":  {IsOptional: true, Constraint: schema.List{Elem: anything}, Description: lang.Markdown("Arguments whose changes on the host are left alone")},
				"allow": {IsOptional: true, Constraint: schema.List{Elem: schema.LiteralType{Type: cty.String}},
					Description: lang.Markdown("Dangers that every run accepts for this block, as with -allow")},
				"gate": {IsOptional: true, Constraint: schema.LiteralType{Type: cty.Bool},
					Description: lang.Markdown("With false, apply doesn't check what it does to members' hosts")},
			}}}
		}
	}
	return &schema.BlockSchema{
		Labels: names(1), Description: lang.Markdown(doc), Body: body,
		Address: &schema.BlockAddrSchema{Steps: schema.Address{schema.StaticStep{Name: typ}, schema.LabelStep{Index: 0}}, FriendlyName: typ, BodyAsData: true, InferBody: true},
	}
}

func coreBlock(c config.CoreBlock) *schema.BlockSchema {
	body := bodyOf(providers.SchemaOf(c.Of))
	body.Description = lang.Markdown(c.Doc)
	b := &schema.BlockSchema{Labels: names(c.Labels), Description: lang.Markdown(c.Doc), Body: body}
	if a := body.Attributes["depends_on"]; a != nil {
		a.Constraint = schema.List{Elem: anything}
	}
	address := func(root string) schema.Address {
		return schema.Address{schema.StaticStep{Name: root}, schema.LabelStep{Index: 0}}
	}
	switch c.Type {
	case "variable":
		body.Attributes["type"].Constraint = schema.TypeDeclaration{}
		b.Address = &schema.BlockAddrSchema{Steps: address("var"), FriendlyName: "variable", AsTypeOf: &schema.BlockAsTypeOf{AttributeExpr: "type"}}
	case "output":
		b.Address = &schema.BlockAddrSchema{Steps: address(outputRoot), FriendlyName: "output", AsTypeOf: &schema.BlockAsTypeOf{}}
	case "locals":
		body.Attributes = nil
		body.AnyAttribute = &schema.AttributeSchema{IsOptional: true, Constraint: several, Description: lang.Markdown(c.Open),
			Address: &schema.AttributeAddrSchema{Steps: schema.Address{schema.StaticStep{Name: "local"}, schema.AttrNameStep{}}, FriendlyName: "local value", AsExprType: true}}
	case "module":
		body.Attributes["source"].IsDepKey = true
	}
	return b
}

// outputRoot begins the addresses of outputs. No configuration refers to them like this, but only
// through the call of their module.
const outputRoot = "output"

func names(n int) []*schema.LabelSchema {
	out := make([]*schema.LabelSchema, n)
	for i := range out {
		out[i] = &schema.LabelSchema{Name: "name"}
	}
	return out
}

var (
	anything = schema.AnyExpression{OfType: cty.DynamicPseudoType}
	// several also accepts anything. It names lists and maps because hcl-lang looks for references
	// in them only then.
	several = schema.OneOf{anything, schema.List{Elem: anything}, schema.Map{Elem: schema.OneOf{anything, schema.List{Elem: anything}, schema.Map{Elem: anything}}}}
)

// bodyOf translates one of our schemas.
func bodyOf(s *providers.Schema) *schema.BodySchema {
	out := &schema.BodySchema{Blocks: map[string]*schema.BlockSchema{}, Attributes: map[string]*schema.AttributeSchema{}}
	for n, a := range s.Attrs {
		out.Attributes[n] = &schema.AttributeSchema{IsRequired: a.Required, IsOptional: !a.Required, IsSensitive: a.Secret,
			Constraint: constraint(a.Type), Description: lang.Markdown(sentence(a))}
	}
	for n, b := range s.Blocks {
		inner := &schema.BlockSchema{Labels: names(b.Labels), Description: lang.Markdown(b.Doc), Body: bodyOf(b.Schema)}
		if b.Single {
			inner.MaxItems = 1
		}
		out.Blocks[n] = inner
	}
	for former, name := range s.Renamed {
		if a := out.Attributes[name]; a != nil {
			out.Attributes[former] = &schema.AttributeSchema{IsOptional: true, IsDeprecated: true,
				Constraint: a.Constraint, Description: lang.Markdown("The same as `" + name + "`")}
		} else {
			b := *out.Blocks[name]
			b.IsDeprecated, b.Description = true, lang.Markdown("The same as `"+name+"`")
			out.Blocks[former] = &b
		}
	}
	if len(s.Blocks) > 0 {
		out.Extensions = &schema.BodyExtensions{DynamicBlocks: true}
	}
	return out
}

func constraint(name string) schema.Constraint {
	if t := typeOf(name); t != cty.DynamicPseudoType {
		return schema.AnyExpression{OfType: t}
	}
	return several
}

// sentence explains an attribute. It includes the type if hcl-lang has no name for that.
func sentence(a providers.AttrSchema) string {
	if t := typeOf(a.Type); t.FriendlyNameForConstraint() == a.Type {
		return a.Doc
	}
	return fmt.Sprintf("%s\n\nType: %s", a.Doc, a.Type)
}

// typeOf converts a type name of the reference documentation. Attributes that accept several types
// get DynamicPseudoType.
func typeOf(name string) cty.Type {
	name, _, _ = strings.Cut(name, " (")
	name, _, _ = strings.Cut(name, ",")
	switch name {
	case "string", "secret string", "duration", "size", "octal string":
		return cty.String
	case "bool":
		return cty.Bool
	case "number", "whole number":
		return cty.Number
	case "map of strings":
		return cty.Map(cty.String)
	case "list of strings":
		return cty.List(cty.String)
	}
	return cty.DynamicPseudoType
}

// with adds the modules that a configuration calls.
func (l *language) with(modules []*module) *schema.BodySchema {
	out := &schema.BodySchema{Blocks: l.blocks}
	if len(modules) == 0 {
		return out
	}
	out.Blocks = maps.Clone(l.blocks)
	call := out.Blocks["module"].Copy()
	call.DependentBody = map[schema.SchemaKey]*schema.BodySchema{}
	out.Blocks["module"] = call
	for _, m := range modules {
		call.DependentBody[schema.NewSchemaKey(schema.DependencyKeys{Attributes: []schema.AttributeDependent{
			{Name: "source", Expr: schema.ExpressionValue{Static: cty.StringVal(m.source)}}}})] = m.inputs()
	}
	return out
}
