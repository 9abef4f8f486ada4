package bake

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"
)

// evaluation is one run over a bake file.
type evaluation struct {
	scope *hcl.EvalContext
	// blocks are the evaluated blocks of each target, by their place in the file.
	blocks map[string]map[int]target
	at     map[string]hcl.Range
	// attrs are what target.NAME refers to.
	attrs map[string]cty.Value
}

// evaluate returns the targets of the file that are meant to be built. values replace defaults.
func (f *bakeFile) evaluate(values map[string]any) (map[string]target, hcl.Diagnostics) {
	e := &evaluation{blocks: map[string]map[int]target{}, at: map[string]hcl.Range{}, attrs: map[string]cty.Value{}}
	e.scope = &hcl.EvalContext{Variables: map[string]cty.Value{
		"BAKE_CMD_CONTEXT": cty.StringVal("."), "BAKE_LOCAL_PLATFORM": cty.StringVal("linux/" + runtime.GOARCH)}}
	if ds := addFunctions(e.scope, f.bodies); ds.HasErrors() {
		return nil, ds
	}
	var steps []func() hcl.Diagnostics
	for _, name := range sorted(f.globals) {
		if value, ok := values[name].(string); ok {
			e.scope.Variables[name] = cty.StringVal(value)
		} else {
			steps = append(steps, func() hcl.Diagnostics { return e.global(name, f.globals[name]) })
		}
	}
	for i, b := range f.targets {
		steps = append(steps, func() hcl.Diagnostics { return e.block(i, b) })
	}
	if ds := inAnyOrder(steps); ds.HasErrors() {
		return nil, ds
	}
	targets := map[string]target{}
	for _, name := range sorted(e.blocks) {
		targets[name] = target{}
		if ds := e.inherit(targets[name], name, nil); ds.HasErrors() {
			return nil, ds
		}
	}
	e.dropTemplates(targets, f.groups)
	return targets, nil
}

// inAnyOrder repeats the steps that fail for as long as others succeed: they may refer to each other.
func inAnyOrder(steps []func() hcl.Diagnostics) (first hcl.Diagnostics) {
	for before := -1; len(steps) != before; {
		before, first = len(steps), nil
		steps = slices.DeleteFunc(steps, func(step func() hcl.Diagnostics) bool {
			ds := step()
			if ds.HasErrors() && first == nil {
				first = ds
			}
			return !ds.HasErrors()
		})
	}
	return first
}

func (e *evaluation) global(name string, expr hcl.Expression) hcl.Diagnostics {
	value, ds := expr.Value(e.scope)
	if !ds.HasErrors() {
		e.scope.Variables[name] = value
	}
	return ds
}

// block evaluates a target block, once for each combination of its matrix.
func (e *evaluation) block(place int, b targetBlock) hcl.Diagnostics {
	combinations, ds := e.matrix(b.attrs["matrix"])
	for _, variables := range combinations {
		scope, attrs := e.scope.NewChild(), map[string]cty.Value{"name": cty.StringVal(b.label)}
		scope.Variables = variables
		for _, name := range sorted(b.attrs) {
			value, more := b.attrs[name].Expr.Value(scope)
			attrs[name], ds = value, append(ds, more...)
		}
		if ds.HasErrors() {
			break
		}
		t := object(native(cty.ObjectVal(attrs)))
		name := text(t["name"])
		delete(t, "name")
		delete(t, "matrix")
		if e.blocks[name] == nil {
			e.blocks[name] = map[int]target{}
		}
		e.blocks[name][place], e.at[name], e.attrs[name] = t, b.at, cty.ObjectVal(attrs)
		e.scope.Variables["target"] = cty.ObjectVal(e.attrs)
	}
	return ds
}

// mostCombinations limits a matrix.
const mostCombinations = 1000

// matrix returns the variables of each combination; without a matrix, there is one.
func (e *evaluation) matrix(a *hcl.Attribute) ([]map[string]cty.Value, hcl.Diagnostics) {
	out := []map[string]cty.Value{{}}
	if a == nil {
		return out, nil
	}
	matrix, ds := a.Expr.Value(e.scope)
	if ds.HasErrors() {
		return nil, ds
	}
	invalid := errorAt(a.Range, "Invalid matrix",
		"Expected an object of lists, with at most %d combinations.", mostCombinations)
	matrix, _ = matrix.UnmarkDeep()
	axes := object(native(matrix))
	if axes == nil {
		return nil, invalid
	}
	for _, name := range sorted(axes) {
		values, isList := axes[name].([]any)
		if !isList || len(values)*len(out) > mostCombinations {
			return nil, invalid
		}
		var next []map[string]cty.Value
		for _, variables := range out {
			for _, value := range matrix.AsValueMap()[name].AsValueSlice() {
				more := maps.Clone(variables)
				more[name] = value
				next = append(next, more)
			}
		}
		out = next
	}
	return out, nil
}

func errorAt(at hcl.Range, summary, format string, args ...any) hcl.Diagnostics {
	detail := fmt.Sprintf(format, args...)
	return hcl.Diagnostics{{Severity: hcl.DiagError, Summary: summary, Detail: detail, Subject: &at}}
}

// own returns the attributes of a target without inherited ones.
func (e *evaluation) own(name string) target {
	t := target{}
	for _, place := range slices.Sorted(maps.Keys(e.blocks[name])) {
		t.merge(e.blocks[name][place])
	}
	return t
}

// inherit merges a target into another, after those that it inherits from. heirs are on the way to it.
func (e *evaluation) inherit(into target, name string, heirs []string) hcl.Diagnostics {
	own := e.own(name)
	for _, parent := range texts(own["inherits"]) {
		if e.blocks[parent] == nil {
			return errorAt(e.at[name], "Unknown target",
				"%s inherits from %q, which the file doesn't declare.", name, parent)
		}
		if slices.Contains(heirs, parent) {
			continue // bake ignores cycles
		}
		if ds := e.inherit(into, parent, append(heirs, name)); ds != nil {
			return ds
		}
	}
	delete(own, "inherits")
	into.merge(own)
	return nil
}

// appended are the lists that a later definition adds to. It replaces all others.
var appended = []string{"annotations", "attest", "cache-from", "entitlements", "inherits", "no-cache-filter", "secret",
	"ssh", "ulimits"}

// merge adds a later definition to a target. Null changes nothing.
func (t target) merge(later target) {
	for name, value := range later {
		switch {
		case value == nil:
		case slices.Contains(appended, name):
			t[name] = slices.Concat(list(t[name]), list(value))
		case object(value) != nil:
			all := map[string]any{}
			maps.Copy(all, object(t[name]))
			for key, e := range object(value) {
				if e != nil || all[key] == nil {
					all[key] = e
				}
			}
			t[name] = all
		default:
			t[name] = value
		}
	}
}

// dropTemplates removes the targets that only exist to be inherited from.
func (e *evaluation) dropTemplates(targets map[string]target, groups []hcl.Expression) {
	wanted := []string{"default"}
	for _, group := range groups {
		members, _ := group.Value(e.scope) // groups aren't carried over
		wanted = append(wanted, texts(native(members))...)
	}
	var parents []string
	for name, t := range targets {
		parents = append(parents, texts(e.own(name)["inherits"])...)
		for _, context := range object(t["contexts"]) {
			wanted = append(wanted, strings.TrimPrefix(text(context), "target:"))
		}
	}
	for _, name := range parents {
		if !slices.Contains(wanted, name) && (strings.HasPrefix(name, "_") || len(list(targets[name]["tags"])) == 0) {
			delete(targets, name)
		}
	}
}
