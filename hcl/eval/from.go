package eval

import (
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// read completes the input of a variable whose value is in an encrypted variables file, or, if it has
// no input, in the source that its from block names. Sources are read only when their values are needed.
func (s *scope) read(it *item, in input) (input, bool) {
	r, name, dir := s.run, it.variable.Name, "."
	if stand, ok := r.placeholderFor(it); ok {
		return stand, true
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
	if r.opts.Read != nil {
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
	case in.value != cty.NilVal:
		return in, true
	case r.opts.AllowMissing:
		r.missing = append(r.missing, name)
	default:
		r.errorf(in.at, "No value for a required variable", "This command doesn't read the source of %q. Set it with -var.", name)
	}
	return in, false
}
