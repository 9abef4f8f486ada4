package eval

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Load reads and evaluates a configuration. The diagnostics are sorted and hold
// warnings as well. On errors the Result is still returned, for the excerpts
// and the redaction of messages; its Desired is nil then.
//
// With Options.Logins, sensitive variables without a value get placeholders first. Load starts again
// and requires those that turn out to be needed, or all of them if placeholders cause errors. After an error,
// it first tries without Options.Placeholders, so that it asks for no secret in vain.
func Load(o Options) (*Result, diag.List) {
	required, all := map[string]bool{}, o.Logins == nil
	if prompt, answers := o.Prompt, map[string]string{}; prompt != nil {
		o.Prompt = func(name, description string, sensitive bool) (text string, err error) {
			if _, asked := answers[name]; !asked {
				if text, err = prompt(name, description, sensitive); err != nil {
					return "", err
				}
				answers[name] = text
			}
			return answers[name], nil
		}
	}
	for {
		r := newRun(o)
		r.optional = func(name string) bool { return !all && !required[name] }
		res, ds := r.result()
		if o.Placeholders && len(r.unset) > 0 && res.Desired == nil {
			o.Placeholders = false
			continue
		}
		if len(r.unset) == 0 || r.lacking {
			return res, ds
		}
		logins := r.logins
		if all = res.Desired == nil; !all {
			sent := o.Logins(res.Desired)
			if logins = append(logins, sent...); sent != nil { // derived logins don't contain the placeholder
				logins = append(logins, providers.Map(r.secretVariables, placeholder)...)
			}
		}
		before, sent := len(required), strings.Join(logins, "\n")
		for name := range r.unset {
			if strings.Contains(sent, placeholder(name)) {
				required[name] = true
			}
		}
		if !all && len(required) == before {
			res.unset = slices.Sorted(maps.Keys(r.unset))
			return res, ds
		}
	}
}

// Differs reports whether one of the deltas is known not to come from a placeholder.
func (r *Result) Differs(deltas []plan.Delta) bool {
	return slices.ContainsFunc(deltas, func(d plan.Delta) bool {
		return !slices.ContainsFunc(r.unset, func(name string) bool {
			return d.Secret() || strings.Contains(d.After, placeholder(name))
		})
	})
}

// placeholderFor returns the placeholder of a sensitive variable that the command may not need.
func (r *run) placeholderFor(it *item) (input, bool) {
	v := it.variable
	stand := standIn(it.typ, v.Name)
	if !v.Sensitive || !r.optional(v.Name) || stand == cty.NilVal {
		return input{}, false
	}
	r.unset[v.Name], it.rules = true, nil
	for _, part := range cty.DeepValues(stand) {
		if part.Type().IsMapType() {
			r.unsetMap += placeholder(v.Name)
		}
	}
	return input{value: stand}, true
}

// plainPlaceholderFor is placeholderFor with Options.Placeholders. The variable keeps its validation rules.
func (r *run) plainPlaceholderFor(it *item) (input, bool) {
	v := it.variable
	if !r.opts.Placeholders || it.typ != cty.String || !r.optional(v.Name) {
		return input{}, false
	}
	r.unset[v.Name] = true
	r.report(diag.Warnf(v.Range, "Variable has no value", "This plan uses a placeholder for %q. "+
		"Set the variable before you apply.", v.Name))
	return input{value: cty.StringVal(placeholder(v.Name))}, true
}

// readsUnset reports whether an expression reads a key of a map that is a placeholder. Nobody knows its keys, so it is
// empty, and every key has a value. Values don't tell which variable they come from, so the value has the placeholders
// of all such maps. r may be nil.
func (r *run) readsUnset(e hcl.Expression, ctx *hcl.EvalContext) bool {
	if r == nil || r.unsetMap == "" {
		return false
	}
	from := cty.DynamicVal // as after an error
	switch e := e.(type) {
	case *hclsyntax.ScopeTraversalExpr:
		if last := len(e.Traversal) - 1; last > 0 {
			from, _ = e.Traversal[:last].TraverseAbs(ctx)
		}
	case *hclsyntax.RelativeTraversalExpr:
		source, _ := e.Source.Value(ctx)
		from, _ = e.Traversal[:len(e.Traversal)-1].TraverseRel(source)
	case *hclsyntax.IndexExpr:
		if key, _ := e.Key.Value(ctx); stringIn(key) != "" {
			from, _ = e.Collection.Value(ctx)
		}
	}
	return from.RawEquals(cty.MapValEmpty(cty.String).Mark(providers.SensitiveMark))
}

func placeholder(variable string) string { return "unset-" + variable + "-value" }

// standIn returns a value of a type whose strings are the placeholder of a variable.
func standIn(t cty.Type, variable string) cty.Value {
	switch {
	case t == cty.String || t == cty.DynamicPseudoType:
		return cty.StringVal(placeholder(variable))
	case t.IsObjectType():
		attrs := map[string]cty.Value{}
		for name, inner := range t.AttributeTypes() {
			if attrs[name] = standIn(inner, variable); attrs[name] == cty.NilVal {
				return cty.NilVal
			}
		}
		return cty.ObjectVal(attrs)
	case t.IsMapType() && t.ElementType() == cty.String:
		return cty.MapValEmpty(cty.String)
	}
	return cty.NilVal // a number or a list may decide what is declared
}

// noteLogins records the strings in an attribute of a host or ssh block.
func (r *run) noteLogins(v cty.Value) {
	if len(r.unset) == 0 || len(r.stack) == 0 {
		return
	}
	if kind := r.stack[len(r.stack)-1].it.kind; kind != hostItem && kind != sshItem {
		return
	}
	for _, e := range cty.DeepValues(unmark(v)) {
		if e.Type() == cty.String && e.IsKnown() && !e.IsNull() {
			r.logins = append(r.logins, e.AsString())
		}
	}
}
