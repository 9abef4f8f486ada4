package config

import (
	"sort"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/gohcl"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/clusterform/clusterform/plan/diag"
)

// decoder turns bodies into the typed blocks of one module.
type decoder struct {
	m     *Module
	kinds Kinds
	cache map[any]*hcl.BodySchema
	ds    diag.List
}

func (d *decoder) errorf(at diag.Range, summary, format string, args ...any) {
	d.ds = append(d.ds, diag.Errorf(at, summary, format, args...)...)
}

// add reports HCL's diagnostics and says whether an error was among them.
func (d *decoder) add(ds hcl.Diagnostics) bool {
	d.ds = append(d.ds, Diags(ds)...)
	return ds.HasErrors()
}

func (d *decoder) root(body hcl.Body, schema *hcl.BodySchema) {
	content, ds := body.Content(schema)
	d.unexpected(ds)
	for _, b := range content.Blocks {
		switch b.Type {
		case "clusterform":
			d.settings(b)
		case "variable":
			d.variable(b)
		case "locals":
			d.locals(b)
		case "output":
			d.output(b)
		case "module", "configuration":
			d.call(b)
		case "check":
			d.check(b)
		default:
			d.block(b)
		}
	}
}

// label is the one label of a block, checked to be a name one can refer to.
func (d *decoder) label(b *hcl.Block) (string, bool) {
	name := b.Labels[0]
	if !hclsyntax.ValidIdentifier(name) {
		d.errorf(Range(b.LabelRanges[0]), "Invalid name", "Invalid name %q: a name starts with a letter and contains only letters, digits, underscores and hyphens.", name)
		return name, false
	}
	return name, true
}

func span(b *hcl.Block) diag.Range {
	r := Range(b.DefRange)
	if sb, ok := b.Body.(*hclsyntax.Body); ok {
		r.End = Range(sb.SrcRange).End
	} else {
		r.End = Range(b.Body.MissingItemRange()).End
	}
	return r
}

func (d *decoder) settings(b *hcl.Block) {
	s := &d.m.Settings
	if !s.Range.IsZero() {
		d.errorf(Range(b.DefRange), "Duplicate block", "There is already a clusterform block at %s; a configuration has only one.", s.Range)
		return
	}
	s.Range = Range(b.DefRange)
	content, ds := b.Body.Content(coreSchema(settingsSpec{}))
	d.add(ds)
	if a := content.Attributes["baseline"]; a != nil {
		d.literal(a, &s.Baseline)
		s.BaselineRange = Range(a.Expr.Range())
	}
	if a := content.Attributes["baseline_key"]; a != nil {
		s.BaselineKey = d.variableName(a)
	}
	if a := content.Attributes["secret"]; a != nil {
		s.Secret, s.SecretRange = d.variableName(a), Range(a.Expr.Range())
	}
	if a := content.Attributes["name"]; a != nil {
		d.literal(a, &s.Name)
		s.NameRange = Range(a.Expr.Range())
	}
	if a := content.Attributes["required_version"]; a != nil {
		d.literal(a, &s.RequiredVersion)
		s.VersionRange = Range(a.Expr.Range())
	}
}

// variableName decodes an attribute that must be a variable, since its value is needed before all blocks.
func (d *decoder) variableName(a *hcl.Attribute) string {
	if t, _ := hcl.AbsTraversalForExpr(a.Expr); len(t) == 2 && t.RootName() == "var" {
		name, _ := t[1].(hcl.TraverseAttr)
		return name.Name
	}
	d.errorf(Range(a.Expr.Range()), "Not a variable", "%s must be a variable, such as var.%[1]s.", a.Name)
	return ""
}

// literal decodes an attribute that must be a constant, since it is needed
// before anything is evaluated.
func (d *decoder) literal(a *hcl.Attribute, into any) bool {
	if len(a.Expr.Variables()) > 0 {
		d.errorf(Range(a.Expr.Range()), "Constant needed", "The argument %q must be a constant: it is needed before anything is evaluated.", a.Name)
		return false
	}
	return !d.add(gohcl.DecodeExpression(a.Expr, nil, into))
}

// reserved are names that a module block needs for itself.
var reserved = map[string]bool{"source": true, "sha256": true, "for_each": true, "count": true, "depends_on": true, "lifecycle": true}

func (d *decoder) variable(b *hcl.Block) {
	name, ok := d.label(b)
	v := &Variable{Name: name, Nullable: true, Range: Range(b.DefRange), Span: span(b), Broken: !ok}
	d.m.Variables = append(d.m.Variables, v)
	if reserved[name] {
		d.errorf(v.Range, "Reserved name", "A variable can't be named %q, because module blocks have an argument of this name.", name)
		v.Broken = true
	}
	content, ds := b.Body.Content(coreSchema(variableSpec{}))
	v.Broken = d.add(ds) || v.Broken
	for _, a := range attributes(content.Attributes) {
		switch a.Name {
		case "type":
			v.Type = attr(a)
		case "default":
			v.Default = attr(a)
		case "description":
			v.Broken = !d.literal(a, &v.Description) || v.Broken
		case "sensitive":
			v.Broken = !d.literal(a, &v.Sensitive) || v.Broken
			v.Public = !v.Sensitive
		case "nullable":
			v.Broken = !d.literal(a, &v.Nullable) || v.Broken
		}
	}
	for _, nb := range content.Blocks {
		if nb.Type == "from" {
			v.Broken = !d.from(nb, v) || v.Broken
		} else if r := d.rule(nb); r != nil {
			v.Validations = append(v.Validations, r)
		} else {
			v.Broken = true
		}
	}
}

func (d *decoder) rule(b *hcl.Block) *Rule {
	content, ds := b.Body.Content(coreSchema(ruleSpec{}))
	if d.add(ds) {
		return nil
	}
	return &Rule{
		Condition: attr(content.Attributes["condition"]),
		Message:   attr(content.Attributes["error_message"]),
		Range:     Range(b.DefRange),
	}
}

func (d *decoder) locals(b *hcl.Block) {
	attrs, ds := b.Body.JustAttributes()
	d.add(ds)
	for _, a := range attributes(attrs) {
		d.m.Locals = append(d.m.Locals, &Local{attr(a)})
	}
}

func (d *decoder) output(b *hcl.Block) {
	name, ok := d.label(b)
	o := &Output{Name: name, Range: Range(b.DefRange), Span: span(b), Broken: !ok}
	d.m.Outputs = append(d.m.Outputs, o)
	content, ds := b.Body.Content(coreSchema(outputSpec{}))
	o.Broken = d.add(ds) || o.Broken
	for _, a := range attributes(content.Attributes) {
		switch a.Name {
		case "value":
			o.Value = attr(a)
		case "description":
			o.Broken = !d.literal(a, &o.Description) || o.Broken
		case "sensitive":
			o.Broken = !d.literal(a, &o.Sensitive) || o.Broken
		case "depends_on":
			o.DependsOn = d.references(a)
		}
	}
}

func (d *decoder) call(b *hcl.Block) {
	name, ok := d.label(b)
	c := &Call{Type: b.Type, Name: name, Range: Range(b.DefRange), Span: span(b), Broken: !ok}
	d.m.Calls = append(d.m.Calls, c)
	schema := coreSchema(callSpec{})
	if c.External() {
		schema = coreSchema(configurationSpec{})
	}
	content, rest, ds := b.Body.PartialContent(schema)
	c.Broken = d.add(ds) || c.Broken
	for _, a := range attributes(content.Attributes) {
		switch a.Name {
		case "source":
			c.Source = attr(a)
			c.Broken = !d.literal(a, &c.SourceText) || c.Broken
		case "sha256":
			c.Broken = !d.digest(a, &c.Digest) || c.Broken
		case "for_each":
			c.Meta.ForEach = attr(a)
		case "count":
			c.Meta.Count = attr(a)
		case "depends_on":
			c.Meta.DependsOn = d.references(a)
		}
	}
	inputs, ds := rest.JustAttributes()
	c.Broken = d.add(ds) || c.Broken
	for _, a := range attributes(inputs) {
		c.Inputs = append(c.Inputs, attr(a))
	}
	d.oneOf(c.Meta)
}

// digest decodes a SHA-256 digest that must be a constant.
func (d *decoder) digest(a *hcl.Attribute, into *string) bool {
	if !d.literal(a, into) {
		return false
	}
	given := *into
	if *into = strings.ToLower(given); len(given) != 64 || strings.Trim(*into, "0123456789abcdef") != "" {
		d.errorf(Range(a.Expr.Range()), "Not a SHA-256 digest", "A SHA-256 digest has 64 hexadecimal digits; this is %q. The command sha256sum prints one.", given)
		return false
	}
	return true
}

func (d *decoder) check(b *hcl.Block) {
	name, ok := d.label(b)
	c := &Check{Name: name, Range: Range(b.DefRange), Span: span(b), Broken: !ok}
	d.m.Checks = append(d.m.Checks, c)
	content, ds := b.Body.Content(coreSchema(checkSpec{}))
	c.Broken = d.add(ds) || c.Broken
	if a := content.Attributes["severity"]; a != nil {
		var s string
		if !d.literal(a, &s) {
			c.Broken = true
		} else if s != "error" && s != "warning" {
			d.errorf(Range(a.Expr.Range()), "Unknown severity", "Unknown severity %q. Use \"error\" to reject the plan, or \"warning\" to only warn.", s)
		}
		c.Warning = s == "warning"
	}
	for _, nb := range content.Blocks {
		if r := d.rule(nb); r != nil {
			c.Asserts = append(c.Asserts, r)
		} else {
			c.Broken = true
		}
	}
	if len(c.Asserts) == 0 && !c.Broken {
		d.errorf(c.Range, "Check without condition", "The check %q has no assert block, so it checks nothing.", name)
	}
}

// references reads a list of references that is not evaluated.
func (d *decoder) references(a *hcl.Attribute) []Reference {
	exprs, ds := hcl.ExprList(a.Expr)
	if d.add(ds) {
		return nil
	}
	var out []Reference
	for _, e := range exprs {
		t, ds := hcl.AbsTraversalForExpr(e)
		if name, quoted := constantKey(e); ds.HasErrors() && quoted && strings.Contains(name, ".") {
			d.errorf(Range(e.Range()), "Reference in quotes", "Write references in %s without quotes: %[1]s = [%s].", a.Name, name)
			continue
		}
		if !d.add(ds) {
			out = append(out, Reference{Traversal: t, Range: Range(e.Range())})
		}
	}
	return out
}

// attributes are a body's attributes in order of appearance.
func attributes(m hcl.Attributes) []*hcl.Attribute {
	out := make([]*hcl.Attribute, 0, len(m))
	for _, a := range m {
		out = append(out, a)
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Range.Start.Byte < out[j].Range.Start.Byte })
	return out
}

func attr(a *hcl.Attribute) *Attr {
	out := &Attr{Name: a.Name, Expr: a.Expr, Range: Range(a.Range), NameRange: Range(a.NameRange), ExprRange: Range(a.Expr.Range())}
	pairs, ds := hcl.ExprMap(a.Expr)
	if ds.HasErrors() {
		return out
	}
	for _, p := range pairs {
		if k, ok := constantKey(p.Key); ok {
			if out.Items == nil {
				out.Items = map[string]diag.Range{}
			}
			out.Items[k] = Range(hcl.RangeBetween(p.Key.Range(), p.Value.Range()))
		}
	}
	return out
}

func constantKey(e hcl.Expression) (string, bool) {
	if k := hcl.ExprAsKeyword(e); k != "" {
		return k, true
	}
	if len(e.Variables()) > 0 {
		return "", false
	}
	var s string
	return s, !gohcl.DecodeExpression(e, nil, &s).HasErrors() && s != ""
}
