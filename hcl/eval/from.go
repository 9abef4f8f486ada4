package eval

import (
	"cmp"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// read gets the value of a variable from its encrypted variables file, or else from the source that
// its from block names. Sources are read only when their values are needed.
func (s *scope) read(it *item, in input) (input, bool) {
	r, name, dir := s.run, it.variable.Name, "."
	if !it.typ.IsMapType() && !it.typ.IsObjectType() { // the placeholder of a map is empty, and could hide hosts
		if stand, ok := r.placeholderFor(it); ok {
			return stand, true
		}
	}
	from := in.encrypted
	if from == nil {
		from, dir = &config.From{}, s.dir()
		if !s.all(it.fromNeeds) {
			return in, false
		}
		body, ok := s.whole(it.body, s.ctx)
		if !ok {
			return in, false
		}
		ds := providers.Decode(body, from)
		if r.report(ds); ds.HasErrors() {
			return in, false
		}
		if in.at = from.At(); in.at.IsZero() {
			r.errorf(body.Range, "Missing source", "The argument that names the source is null. Give it a value.")
			return in, false
		}
	}
	if it.variable.Sensitive {
		r.readsSecretsFrom(dir, cmp.Or(from.SOPS.V, from.Terraform.V))
	}
	if r.opts.Read != nil {
		from.Sensitive = it.variable.Sensitive
		v, ds := r.opts.Read(from, dir)
		for _, d := range ds { // many variables may share a source
			if !slices.ContainsFunc(r.ds, func(x diag.Diagnostic) bool { return x.Detail == d.Detail }) {
				r.report(diag.List{d})
			}
		}
		if ds.HasErrors() {
			return in, false
		}
		in.value = v
	}
	switch {
	case in.value != cty.NilVal && isSensitive(in.value) && !it.variable.Sensitive && !it.variable.Public:
		r.errorf(in.at, "Value is sensitive", "The source marks this value, or a part of it, as sensitive. "+
			"Add sensitive = true to the variable %q, or select another part with field.", name)
	case in.value != cty.NilVal:
		in.value = unmark(in.value)
		return in, true
	case r.opts.AllowMissing:
		r.missing = append(r.missing, s.variableName(name))
	default:
		r.errorf(in.at, "No value for a required variable",
			"This command doesn't read the source of %q. Set it with -var.", name)
	}
	return in, false
}

// passOn tells the node that is being evaluated what one of its references depends on.
func (r *run) passOn(n *node) {
	if len(r.stack) > 0 {
		by := r.stack[len(r.stack)-1]
		by.from = cmp.Or(by.from, n.from)
		by.uncovered = by.uncovered || n.uncovered
	}
}

// fromOf returns the first variable with a from block that evaluated expressions depend on; they may be nil.
func (s *scope) fromOf(list ...*expr) string {
	for _, e := range list {
		for i := 0; e != nil && i < len(e.refs); i++ {
			if from := s.nodes[e.refs[i].name].from; from != "" {
				return from
			}
		}
	}
	return ""
}
