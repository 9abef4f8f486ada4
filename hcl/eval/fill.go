package eval

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/providers"
)

// fill evaluates the attributes and nested blocks of a body: those that differ
// between instances, or the others.
func (s *scope) fill(dst *providers.Body, b *body, ctx *hcl.EvalContext, inst bool) bool {
	ok := true
	for i := range b.attrs {
		a := &b.attrs[i]
		if a.inst != inst {
			continue
		}
		v, ds := a.value(ctx)
		if len(ds) > 0 && s.run.failed(ds) {
			ok = false
			continue
		}
		s.run.noteLogins(v)
		dst.Attrs[a.Name] = providers.Value{Value: v, At: a.ExprRange, Name: a.NameRange, Items: a.Items,
			Secrets: a.secretParts(v, ctx)}
	}
	// Nested blocks keep their order, so they are evaluated together: once, or
	// for every instance when one of them differs.
	if len(b.blocks) == 0 || slices.ContainsFunc(b.blocks, func(nb *nestedBlock) bool { return nb.inst }) != inst {
		return ok
	}
	dst.Blocks = make([]providers.NestedBlock, 0, len(b.blocks))
	for _, nb := range b.blocks {
		ok = s.nested(dst, nb, ctx) && ok
	}
	return ok
}

func (s *scope) nested(dst *providers.Body, nb *nestedBlock, ctx *hcl.EvalContext) bool {
	if nb.forEach == nil {
		body, ok := s.whole(nb.body, ctx)
		dst.Blocks = append(dst.Blocks, providers.NestedBlock{Type: nb.typ, Labels: nb.labels, Body: body})
		return ok
	}
	v, ds := nb.forEach.value(ctx)
	if s.run.failed(ds) {
		return false
	}
	if v.IsMarked() || v.IsNull() || !v.IsKnown() || !v.CanIterateElements() {
		s.run.errorf(nb.forEach.at, "Unsuitable for_each", "A dynamic block needs a known, non-sensitive list, set, map or object; this is %s.", describe(v))
		return false
	}
	ok := true
	for e := v.ElementIterator(); e.Next(); {
		k, x := e.Element()
		if v.Type().IsSetType() {
			k = x
		}
		c := ctx.NewChild()
		c.Variables = map[string]cty.Value{nb.iterator: cty.ObjectVal(map[string]cty.Value{"key": k, "value": x})}
		labels, good := s.labels(nb, c)
		body, whole := s.whole(nb.body, c)
		ok = ok && good && whole
		dst.Blocks = append(dst.Blocks, providers.NestedBlock{Type: nb.typ, Labels: labels, Body: body})
	}
	return ok
}

func (s *scope) labels(nb *nestedBlock, ctx *hcl.EvalContext) ([]string, bool) {
	var out []string
	for _, l := range nb.labelers {
		v, ds := l.value(ctx)
		if s.run.failed(ds) {
			return nil, false
		}
		if v.IsMarked() || v.IsNull() || !v.IsKnown() || v.Type() != cty.String {
			s.run.errorf(l.at, "Unsuitable label", "A label must be a known, non-sensitive string; this is %s.", describe(v))
			return nil, false
		}
		out = append(out, v.AsString())
	}
	return out, true
}

// whole evaluates a nested body completely.
func (s *scope) whole(b *body, ctx *hcl.EvalContext) (providers.Body, bool) {
	out := providers.Body{Attrs: make(map[string]providers.Value, len(b.attrs)), Range: b.header}
	a := s.fill(&out, b, ctx, false)
	z := s.fill(&out, b, ctx, true)
	return out, a && z
}
