package config

import (
	"slices"
	"sort"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// metaAttrs are the arguments every block takes besides its own.
var metaAttrs = []string{"for_each", "count", "depends_on", "on"}

var lifecycleSchema = &hcl.BodySchema{Attributes: []hcl.AttributeSchema{
	{Name: "prevent_destroy"}, {Name: "ignore_changes"}, {Name: "allow"}, {Name: "gate"}}}

// block decodes an ssh, host or provider block.
func (d *decoder) block(hb *hcl.Block) {
	name, ok := d.label(hb)
	kind := d.kinds[hb.Type]
	own := providers.SchemaOf(kind.Of)
	b := &Block{Type: hb.Type, Label: name, Range: Range(hb.DefRange), Span: span(hb), Schema: own, Broken: !ok}
	d.m.Blocks = append(d.m.Blocks, b)

	schema := d.schema(own, kind)
	content, ds := contentOf(hb.Body, own, schema)
	explainUnknown(hb.Body, own, kind, ds)
	b.Broken = d.unexpected(ds) || b.Broken
	for _, m := range metaAttrs {
		a := content.Attributes[m]
		if a == nil {
			continue
		}
		if _, taken := own.Attrs[m]; taken {
			continue
		}
		delete(content.Attributes, m)
		switch m {
		case "for_each":
			b.Meta.ForEach = attr(a)
		case "count":
			b.Meta.Count = attr(a)
		case "on":
			b.Meta.On = attr(a)
		case "depends_on":
			b.Meta.DependsOn = d.references(a)
		}
	}
	b.Broken = d.oneOf(b.Meta) || b.Broken
	var rest hcl.Blocks
	for _, nb := range content.Blocks {
		if nb.Type == "lifecycle" && kind.Given {
			d.errorf(Range(nb.DefRange), "Lifecycle of a "+b.Type, "clusterform neither creates nor removes a %s, so there is nothing to prevent or ignore. Write the lifecycle block into the blocks that it should protect.", b.Type)
			b.Broken = true
		} else if nb.Type == "lifecycle" && !kind.Plain {
			b.Broken = d.lifecycle(nb, b) || b.Broken
		} else {
			rest = append(rest, nb)
		}
	}
	b.Broken = d.required(hb.Body, content.Attributes, own, schema, b.Range) || b.Broken
	body, bad := d.body(content.Attributes, rest, own, b.Range)
	b.Body, b.Broken = body, b.Broken || bad
}

// required reports arguments that are missing, unless an unknown one, reported
// already, is likely what was meant.
func (d *decoder) required(body hcl.Body, have hcl.Attributes, s *providers.Schema, known *hcl.BodySchema, header diag.Range) bool {
	bad := false
	for _, n := range s.Names() {
		if !s.Attrs[n].Required || have[n] != nil {
			continue
		}
		bad = true
		if !misspelt(body, n, s, known) {
			d.errorf(header, "Missing required argument", "The argument %q is required, but missing.", n)
		}
	}
	return bad
}

// misspelt reports whether a body has an attribute that the schema does not know
// and that is nearly called name, or is a synonym of it.
func misspelt(body hcl.Body, name string, s *providers.Schema, known *hcl.BodySchema) bool {
	sb, ok := body.(*hclsyntax.Body)
	if !ok {
		return false
	}
	names := map[string]bool{}
	for _, a := range known.Attributes {
		names[a.Name] = true
	}
	for n := range sb.Attributes {
		if !names[n] && (standsFor(n, name, s) || diag.Suggest(n, []string{name}) != "") {
			return true
		}
	}
	return false
}

func (d *decoder) oneOf(m Meta) bool {
	if m.ForEach == nil || m.Count == nil {
		return false
	}
	d.errorf(m.Count.NameRange, "Both for_each and count", "Use either for_each or count, not both: instances would have two names. for_each is at %s.", m.ForEach.NameRange)
	return true
}

func (d *decoder) lifecycle(nb *hcl.Block, b *Block) (bad bool) {
	content, ds := nb.Body.Content(lifecycleSchema)
	bad = d.unexpected(ds)
	if a := content.Attributes["prevent_destroy"]; a != nil {
		bad = !d.literal(a, &b.Meta.PreventDestroy) || bad
	}
	if a := content.Attributes["gate"]; a != nil {
		gate := true
		bad = !d.literal(a, &gate) || bad
		b.Meta.Ungated = !gate
	}
	if a := content.Attributes["allow"]; a != nil {
		bad = !d.allow(a, &b.Meta) || bad
	}
	a := content.Attributes["ignore_changes"]
	if a == nil {
		return bad
	}
	if hcl.ExprAsKeyword(a.Expr) == "all" {
		names := b.Schema.Names()
		d.errorf(Range(a.Expr.Range()), "Arguments are ignored by name", "ignore_changes lists the arguments whose changes on the host are left alone, such as [%s]. A %s block has %s.", names[0], b.Type, and(names))
		return true
	}
	exprs, ds := hcl.ExprList(a.Expr)
	if d.add(ds) {
		return true
	}
	for _, e := range exprs {
		name := hcl.ExprAsKeyword(e)
		if s, ok := constantKey(e); name == "" && ok {
			name = s
		}
		name = b.Schema.Current(name)
		if _, ok := b.Schema.Attrs[name]; !ok {
			d.errorf(Range(e.Range()), "Unknown argument in ignore_changes", "A %s block has no argument %q.%s", b.Type, name, diag.DidYouMean(name, b.Schema.Names()))
			bad = true
			continue
		}
		b.Meta.IgnoreChanges = append(b.Meta.IgnoreChanges, name)
	}
	return bad
}

// allow decodes the dangers that a block accepts, and reports whether they are valid.
func (d *decoder) allow(a *hcl.Attribute, m *Meta) bool {
	if !d.literal(a, &m.Allow) {
		return false
	}
	known := plan.ResourceDangers()
	for _, danger := range m.Allow {
		if !slices.Contains(known, danger) {
			d.errorf(Range(a.Expr.Range()), "Unknown danger in allow", "A block can allow %s, but not %q.%s",
				strings.Join(known, ", "), danger, diag.DidYouMean(danger, known))
			return false
		}
	}
	return true
}

// body decodes the content of a block or of a nested block.
func (d *decoder) body(attrs hcl.Attributes, blocks hcl.Blocks, s *providers.Schema, header diag.Range) (*Body, bool) {
	out, bad := &Body{Range: header}, false
	for _, a := range attributes(attrs) {
		out.Attrs = append(out.Attrs, attr(a))
	}
	first := map[string]diag.Range{}
	for _, nb := range blocks {
		if nb.Type == "dynamic" {
			n, nbad := d.dynamic(nb, s)
			if bad = bad || nbad; n != nil {
				out.Blocks = append(out.Blocks, n)
			}
			continue
		}
		bs := s.Blocks[nb.Type]
		if at, ok := first[nb.Type]; ok && bs.Single {
			d.errorf(Range(nb.DefRange), "Duplicate block", "Only one %q block is allowed here, and there is already one at %s.", nb.Type, at)
			bad = true
			continue
		}
		first[nb.Type] = Range(nb.DefRange)
		inner := d.schema(bs.Schema, Kind{Plain: true})
		content, ds := contentOf(nb.Body, bs.Schema, inner)
		explainUnknown(nb.Body, bs.Schema, Kind{}, ds)
		bad = d.add(ds) || bad
		bad = d.required(nb.Body, content.Attributes, bs.Schema, inner, Range(nb.DefRange)) || bad
		body, nbad := d.body(content.Attributes, content.Blocks, bs.Schema, Range(nb.DefRange))
		bad = bad || nbad
		out.Blocks = append(out.Blocks, &Nested{Type: nb.Type, Labels: nb.Labels, Body: body})
	}
	return out, bad
}

var dynamicSchema = &hcl.BodySchema{
	Attributes: []hcl.AttributeSchema{{Name: "for_each", Required: true}, {Name: "iterator"}, {Name: "labels"}},
	Blocks:     []hcl.BlockHeaderSchema{{Type: "content"}},
}

func (d *decoder) dynamic(b *hcl.Block, s *providers.Schema) (*Nested, bool) {
	typ := s.Current(b.Labels[0])
	bs, ok := s.Blocks[typ]
	if !ok {
		known := make([]string, 0, len(s.Blocks))
		for n := range s.Blocks {
			known = append(known, n)
		}
		sort.Strings(known)
		d.errorf(Range(b.LabelRanges[0]), "Unsupported block type", "Blocks of type %q are not expected here.%s", typ, diag.DidYouMean(typ, known))
		return nil, true
	}
	content, ds := b.Body.Content(dynamicSchema)
	if d.add(ds) {
		return nil, true
	}
	if len(content.Blocks) != 1 {
		d.errorf(Range(b.DefRange), "Content block needed", "A dynamic block needs exactly one content block, which says what is repeated; this one has %d.", len(content.Blocks))
		return nil, true
	}
	dyn := &Dynamic{ForEach: attr(content.Attributes["for_each"]), Iterator: b.Labels[0]}
	if a := content.Attributes["iterator"]; a != nil {
		if dyn.Iterator = hcl.ExprAsKeyword(a.Expr); !hclsyntax.ValidIdentifier(dyn.Iterator) {
			d.errorf(Range(a.Expr.Range()), "Invalid name", "The iterator of a dynamic block must be a plain name; the content block uses it to refer to the current entry.")
			return nil, true
		}
	}
	if a := content.Attributes["labels"]; a != nil {
		exprs, ds := hcl.ExprList(a.Expr)
		if d.add(ds) {
			return nil, true
		}
		dyn.Labels = exprs
	}
	if len(dyn.Labels) != bs.Labels {
		d.errorf(Range(b.DefRange), "Wrong number of labels", "A block of type %s needs %d labels; labels has %d.", typ, bs.Labels, len(dyn.Labels))
		return nil, true
	}
	inner := content.Blocks[0]
	schema := d.schema(bs.Schema, Kind{Plain: true})
	ic, ds := contentOf(inner.Body, bs.Schema, schema)
	explainUnknown(inner.Body, bs.Schema, Kind{}, ds)
	bad := d.add(ds)
	bad = d.required(inner.Body, ic.Attributes, bs.Schema, schema, Range(inner.DefRange)) || bad
	body, nbad := d.body(ic.Attributes, ic.Blocks, bs.Schema, Range(b.DefRange))
	return &Nested{Type: typ, Body: body, Dynamic: dyn}, bad || nbad
}

// schema is HCL's schema of a block; kind says which meta-arguments it takes.
func (d *decoder) schema(s *providers.Schema, kind Kind) *hcl.BodySchema {
	type key struct {
		s     *providers.Schema
		plain bool
		hosts bool
	}
	k := key{s, kind.Plain, kind.Hosts}
	if out, ok := d.cache[k]; ok {
		return out
	}
	out := &hcl.BodySchema{}
	for _, n := range s.Names() {
		out.Attributes = append(out.Attributes, hcl.AttributeSchema{Name: n})
	}
	add := func(n string) {
		if _, own := s.Attrs[n]; !own {
			out.Attributes = append(out.Attributes, hcl.AttributeSchema{Name: n})
		}
	}
	if !kind.Plain {
		add("for_each")
		add("count")
		add("depends_on")
		if kind.Hosts {
			add("on")
		}
		out.Blocks = append(out.Blocks, hcl.BlockHeaderSchema{Type: "lifecycle"})
	}
	types := make([]string, 0, len(s.Blocks))
	for t := range s.Blocks {
		types = append(types, t)
	}
	sort.Strings(types)
	for _, t := range types {
		h := hcl.BlockHeaderSchema{Type: t}
		for range s.Blocks[t].Labels {
			h.LabelNames = append(h.LabelNames, "name")
		}
		out.Blocks = append(out.Blocks, h)
	}
	if len(types) > 0 {
		out.Blocks = append(out.Blocks, hcl.BlockHeaderSchema{Type: "dynamic", LabelNames: []string{"type"}})
	}
	d.cache[k] = out
	return out
}
