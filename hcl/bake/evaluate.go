package bake

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/typeexpr"
	"github.com/zclconf/go-cty/cty"
	ctyconvert "github.com/zclconf/go-cty/cty/convert"

	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/limits"
)

// evaluation is the run over a bake file. Each part is evaluated once, after those that it refers to.
type evaluation struct {
	*source
	file    *bakeFile
	root    *hcl.EvalContext
	globals map[string]term
	// blocks are the evaluated blocks of each target, by their place in the file.
	blocks map[string]map[int]target
	at     map[string]hcl.Range
	// attrs are what target.NAME stands for, and referred are those that expressions use.
	attrs, referred map[string]term

	begun map[string]bool
	way   []string // the parts that wait for the present one
	// fixed says that the usual value stands for a part of the present expression.
	fixed        bool
	fixedGlobals map[string]bool
	// These count towards limits.
	terms, depth, allCalls, bytes int
}

// evaluate adds the targets, groups and variables of the file to a source.
func (f *bakeFile) evaluate(s *source) hcl.Diagnostics {
	e := &evaluation{source: s, file: f, globals: map[string]term{}, blocks: map[string]map[int]target{},
		at: map[string]hcl.Range{}, attrs: map[string]term{}, referred: map[string]term{}, begun: map[string]bool{},
		fixedGlobals: map[string]bool{}}
	e.root = &hcl.EvalContext{Variables: map[string]cty.Value{
		"BAKE_CMD_CONTEXT": cty.StringVal("."), "BAKE_LOCAL_PLATFORM": cty.StringVal(localPlatform)}}
	e.addFunctions()
	for _, name := range sorted(f.globals) {
		if ds := e.global(name); ds != nil {
			return ds
		}
	}
	for place := range f.targets {
		if ds := e.block(place); ds != nil {
			return ds
		}
	}
	for _, g := range f.groups {
		members, ds := e.top().evaluate(g.attrs["targets"].Expr)
		if ds != nil {
			return ds
		}
		s.groups[g.label] = append(append([]string{}, s.groups[g.label]...), texts(native(members.value))...)
	}
	for _, name := range sorted(e.blocks) {
		if ds := e.inherit(name); ds != nil {
			return ds
		}
	}
	return nil
}

const localPlatform = "linux/" + runtime.GOARCH

func (e *evaluation) top() scope { return scope{evaluation: e, ctx: e.root} }

// once evaluates a part of the file, unless that has been done.
func (e *evaluation) once(part string, at hcl.Range, do func() hcl.Diagnostics) hcl.Diagnostics {
	if i := slices.Index(e.way, part); i >= 0 {
		return errorAt(at, "Cycle", "These refer to each other: %s -> %s. Remove one of the references.",
			strings.Join(e.way[i:], " -> "), part)
	}
	if e.begun[part] {
		return nil
	}
	if len(e.way) > mostTargets {
		return errorAt(at, "Too many references", "A chain of references can have at most %d links.", mostTargets)
	}
	e.begun[part], e.way = true, append(e.way, part)
	defer func() { e.way = e.way[:len(e.way)-1] }()
	return do()
}

// evaluate translates a whole expression, and sets fixed.
func (s scope) evaluate(expr hcl.Expression) (term, hcl.Diagnostics) {
	usesFixed := false
	for _, t := range s.file.uses(expr, sorted(s.names), map[string]bool{}) {
		if ds := s.prepare(t); ds != nil {
			return term{}, ds
		}
		usesFixed = usesFixed || s.fixedGlobals[t.RootName()]
	}
	value, ds := expr.Value(s.ctx)
	if ds = append(ds, guard.Value(value, expr.Range())...); ds.HasErrors() {
		return term{}, ds
	}
	s.fixed = usesFixed
	t := s.translate(expr)
	if s.allCalls > mostCalls {
		return term{}, errorAt(expr.Range(), "Too many calls", "A function can't be converted: %v.", errCalls)
	}
	return t, s.count(native(value), expr.Range())
}

// count limits all values of the file together.
func (e *evaluation) count(value any, at hcl.Range) hcl.Diagnostics {
	if e.bytes += len(text(value)); e.bytes > limits.MostBytes {
		return errorAt(at, "Value is too large", "With this value, the targets and variables have more than %d MB, "+
			"which is the limit for a file of a configuration. Compute less, or split the file.", limits.MostBytes>>20)
	}
	return nil
}

// uses returns the references of an expression and of the functions that it calls, except those to its own names.
func (f *bakeFile) uses(expr hcl.Expression, own []string, seen map[string]bool) []hcl.Traversal {
	out := slices.DeleteFunc(expr.Variables(), func(t hcl.Traversal) bool { return slices.Contains(own, t.RootName()) })
	for _, name := range f.called(expr) {
		if d := f.functions[name]; !seen[name] {
			seen[name] = true
			out = append(out, f.uses(d.result, append([]string{d.rest}, d.params...), seen)...)
		}
	}
	return out
}

// prepare evaluates what a reference stands for.
func (e *evaluation) prepare(t hcl.Traversal) hcl.Diagnostics {
	if e.file.globals[t.RootName()] != nil {
		return e.global(t.RootName())
	} else if t.RootName() != "target" {
		return nil
	}
	name := "" // any target
	if step, ok := t[min(1, len(t)-1)].(hcl.TraverseAttr); ok {
		name = step.Name
	}
	isLabel := slices.ContainsFunc(e.file.targets, func(b targetBlock) bool { return b.label == name })
	for place, b := range e.file.targets {
		if (b.label == name || !isLabel) && !e.begun[b.part(place)] {
			if ds := e.block(place); ds != nil {
				return ds
			}
		}
	}
	if attrs, known := e.attrs[name]; known {
		e.referred[name] = attrs
	} else {
		maps.Copy(e.referred, e.attrs)
	}
	e.globals["target"] = objectTerm(e.referred)
	e.root.Variables["target"] = e.globals["target"].value
	return nil
}

func objectTerm(attrs map[string]term) term {
	values := map[string]cty.Value{}
	for name, t := range attrs {
		values[name] = t.value
	}
	return term{value: cty.ObjectVal(values), attrs: attrs}
}

func (e *evaluation) global(name string) hcl.Diagnostics {
	expr := e.file.globals[name]
	return e.once(name, expr.Range(), func() hcl.Diagnostics {
		t, ds := e.top().evaluate(expr)
		if ds != nil {
			return ds
		}
		if attrs := e.file.variables[name]; attrs != nil {
			t = e.variable(name, attrs, t)
		}
		e.globals[name], e.root.Variables[name], e.fixedGlobals[name] = e.top().named(name, t), t.value, e.fixed
		return nil
	})
}

// variable declares a variable that bake lets the user set, and returns the reference to it.
func (e *evaluation) variable(name string, attrs hcl.Attributes, fallback term) term {
	kind, isTyped := fallback.value.Type(), false
	if a := attrs["type"]; a != nil {
		written, _ := typeexpr.TypeConstraint(a.Expr) // after an error, it is any type
		if value, err := ctyconvert.Convert(fallback.value, written); err == nil {
			kind, isTyped, fallback.value = written, true, value
		}
	}
	if kind == cty.DynamicPseudoType && fallback.value.IsNull() {
		kind = cty.String
	}
	if !fallback.isWritable() || !isTyped && !kind.IsPrimitiveType() {
		return fallback
	}
	v := variable{kind: typeexpr.TypeString(kind), fallback: fallback.String()}
	if a := attrs["description"]; a != nil {
		value, _ := a.Expr.Value(nil) // one with variables is left out
		v.description, _ = native(value).(string)
	}
	t := term{value: fallback.value, code: "var." + name}
	if !fallback.isConstant() { // a default can't refer to other variables
		v.fallback = "null"
		t.code = e.local(name, fmt.Sprintf("%s != null ? %[1]s : %s", t.code, operand(fallback)))
	}
	e.variables[name] = v
	return t
}

func (b targetBlock) part(place int) string {
	return fmt.Sprintf("target %s (block %d)", b.label, place+1)
}

// block evaluates a target block, once for each combination of its matrix.
func (e *evaluation) block(place int) hcl.Diagnostics {
	b := e.file.targets[place]
	return e.once(b.part(place), b.at, func() hcl.Diagnostics {
		combinations, ds := e.matrix(b.attrs["matrix"])
		for i := 0; i < len(combinations) && ds == nil; i++ {
			ds = e.top().with(combinations[i]).target(place, b)
		}
		if len(e.blocks) > mostTargets {
			return errorAt(b.at, "Too many targets", "A file can have at most %d targets. Split it.", mostTargets)
		}
		return ds
	})
}

func (s scope) target(place int, b targetBlock) hcl.Diagnostics {
	t, attrs := target{}, map[string]term{"name": {value: cty.StringVal(b.label)}}
	// Attributes may refer to others of their block.
	names := slices.DeleteFunc(sorted(b.attrs), func(name string) bool { return name == "matrix" })
	targetsIn := func(name string) int {
		isOther := func(t hcl.Traversal) bool { return t.RootName() != "target" }
		return len(slices.DeleteFunc(b.attrs[name].Expr.Variables(), isOther))
	}
	slices.SortStableFunc(names, func(a, b string) int { return targetsIn(a) - targetsIn(b) })
	for _, name := range names {
		s.attrs[b.label] = objectTerm(attrs)
		value, ds := s.evaluate(b.attrs[name].Expr)
		if ds != nil {
			return ds
		}
		attrs[name], t[name] = value, s.attribute(name, value)
		if s.fixed {
			t[fixedAttributes] = append(list(t[fixedAttributes]), name)
		}
	}
	name := text(native(attrs["name"].value))
	delete(t, "name")
	if s.blocks[name] == nil {
		s.blocks[name] = map[int]target{}
	}
	if name != b.label {
		s.groups[b.label] = append(s.groups[b.label], name)
	}
	s.blocks[name][place], s.at[name], s.attrs[name] = t, b.at, objectTerm(attrs)
	return nil
}

// fixedAttributes lists, in a target, the attributes that have usual values in place of expressions.
const fixedAttributes = "(fixed)"

// attribute returns a value that other definitions can be merged with.
func (e *evaluation) attribute(name string, t term) any {
	usual := native(t.value)
	isMap := name == "args" || name == "labels"
	isOpaque := t.code != "" && t.items == nil && t.attrs == nil
	switch {
	case isOpaque && isMap:
		return layers{e.held(t)}
	case name == "inherits", isOpaque && (name == "contexts" || slices.Contains(appended, name)):
		e.fixed = e.fixed || !t.isConstant()
		return usual
	case isOpaque && (name == "tags" || name == "platforms"):
		return e.mark(formula{code: t.code, usual: list(usual)})
	}
	return e.held(t)
}

// layers are the definitions of args or labels, if one of them computes its keys. Each is a map or a marker.
type layers []any

func layersOf(v any) (_ layers, computed bool) {
	if l, ok := v.(layers); ok {
		return l, true
	}
	return list(v), false
}

// mostCombinations limits a matrix.
const mostCombinations = 1000

// matrix returns the variables of each combination; without a matrix, there is one.
func (e *evaluation) matrix(a *hcl.Attribute) ([]map[string]term, hcl.Diagnostics) {
	out := []map[string]term{{}}
	if a == nil {
		return out, nil
	}
	matrix, ds := e.top().evaluate(a.Expr)
	if ds.HasErrors() {
		return nil, ds
	}
	invalid := errorAt(a.Range, "Invalid matrix",
		"Expected an object of lists, with at most %d combinations.", mostCombinations)
	if variables, _ := e.references(matrix.code); len(variables) > 0 {
		e.losef("The matrix in line %d is written with the defaults of %s.",
			a.Range.Start.Line, strings.Join(variables, ", "))
	}
	axes := object(native(matrix.value))
	if axes == nil {
		return nil, invalid
	}
	for _, name := range sorted(axes) {
		values, isList := axes[name].([]any)
		if !isList || len(values)*len(out) > mostCombinations {
			return nil, invalid
		}
		var next []map[string]term
		for _, variables := range out {
			for _, value := range matrix.value.AsValueMap()[name].AsValueSlice() {
				more := maps.Clone(variables)
				more[name] = term{value: value}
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

// inherit adds a target to the source, merged into those that it inherits from.
func (e *evaluation) inherit(name string) hcl.Diagnostics {
	return e.once("target "+name, e.at[name], func() hcl.Diagnostics {
		t, own := target{}, e.own(name)
		for _, parent := range texts(own["inherits"]) {
			if e.blocks[parent] == nil {
				return errorAt(e.at[name], "Unknown target",
					"%s inherits from %q, which the file doesn't declare.", name, parent)
			}
			if slices.Contains(e.way, "target "+parent) {
				e.losef("%s and %s inherit from each other. Like bake, the conversion ignores the cycle.", parent, name)
				continue
			}
			if ds := e.inherit(parent); ds != nil {
				return ds
			}
			p := e.targets[parent]
			t.merge(p)
			e.templates[parent] = strings.HasPrefix(parent, "_") || len(list(p["tags"]))+len(list(p["output"])) == 0
		}
		delete(own, "inherits")
		t.merge(own)
		e.targets[name] = t
		return e.count(t, e.at[name])
	})
}

// appended are the lists that a later definition adds to. It replaces all others.
var appended = []string{"annotations", "attest", "cache-from", "entitlements", "inherits", "no-cache-filter", "secret",
	"ssh", "ulimits", fixedAttributes}

// merge adds a later definition to a target. Null changes nothing.
func (t target) merge(later target) {
	for name, value := range later {
		below, wasComputed := layersOf(t[name])
		switch above, isComputed := layersOf(value); {
		case value == nil:
		case wasComputed || isComputed:
			t[name] = layers(distinct(slices.Concat(below, above)))
		case slices.Contains(appended, name):
			t[name] = distinct(slices.Concat(list(t[name]), list(value)))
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
