package bake

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/lazy"
)

// This file translates the expressions of a bake file into those of a configuration. It computes what depends on no
// variable, and writes the results of declared functions in place of their calls.

// term is a translated expression.
type term struct {
	// value is that with the defaults of all variables. It is unknown if these cause an error.
	value cty.Value
	// code is "" for a constant, and for a collection with a part that can't be written.
	code  string
	loose bool // code needs parentheses as an operand
	// A term whose form is known has one of these.
	marked string
	items  []term
	attrs  map[string]term
}

func (t term) isConstant() bool { return t.code == "" && t.items == nil && t.attrs == nil }

func (t term) isWritable() bool { return t.code != "" || t.isConstant() && t.value.IsWhollyKnown() }

// String returns the expression of a writable term.
func (t term) String() string {
	if t.code != "" {
		return t.code
	}
	value, _ := t.value.UnmarkDeep()
	return string(hclwrite.TokensForValue(value).Bytes())
}

// operand is a term in another expression. Only %s gives it parentheses.
type operand term

func (o operand) Format(f fmt.State, verb rune) {
	if o.loose && verb == 's' {
		fmt.Fprintf(f, "(%s)", o.code)
	} else {
		fmt.Fprint(f, term(o).String())
	}
}

// elements returns those of a list whose length is known.
func (t term) elements() (items []term, known bool) {
	kind := t.value.Type()
	if !t.isConstant() || !t.value.IsKnown() || t.value.IsNull() || !kind.IsTupleType() && !kind.IsListType() {
		return t.items, t.items != nil
	}
	for _, v := range t.value.AsValueSlice() {
		items = append(items, term{value: v})
	}
	return items, true
}

// scope is the place of an expression.
type scope struct {
	*evaluation
	ctx   *hcl.EvalContext
	names map[string]term // of parameters, loops and the matrix
	// optional is set in a branch of a condition, and tried in the arguments of try and can.
	optional, tried bool
	loops           int // written for expressions around it
	calls           int
}

func (s scope) with(names map[string]term) scope {
	s.ctx = s.ctx.NewChild()
	s.ctx.Variables = map[string]cty.Value{}
	outer := s.names
	s.names = map[string]term{}
	maps.Copy(s.names, outer)
	for name, t := range names {
		s.names[name], s.ctx.Variables[name] = t, t.value
	}
	return s
}

// Beyond these limits, an expression is written as its usual value.
const (
	longestCode = 20_000
	mostTerms   = 500_000
)

func (s scope) translate(expr hcl.Expression) term {
	expr = hcl.UnwrapExpression(expr)
	value, ds := expr.Value(s.ctx)
	if value, _ = value.UnmarkDeep(); ds.HasErrors() {
		value = cty.DynamicVal
	}
	if !s.varies(expr) {
		return term{value: value}
	}
	var t term
	if s.terms++; s.terms < mostTerms && s.calls < deepestCall {
		t = s.form(expr)
	} else {
		s.fixed = true
	}
	if len(t.code) > longestCode {
		t, s.fixed = term{}, true
	}
	if !t.isConstant() || t.value.Type() == cty.NilType || value.IsWhollyKnown() {
		t.value = value
	}
	return t
}

// varies reports whether an expression may depend on a variable.
func (s scope) varies(expr hcl.Expression) bool {
	isOpen := func(t hcl.Traversal) bool { return !s.lookup(t.RootName()).isConstant() }
	return slices.ContainsFunc(expr.Variables(), isOpen) || s.file.called(expr) != nil
}

func (s scope) lookup(name string) term {
	if t, ok := s.names[name]; ok {
		return t
	}
	return s.globals[name]
}

var operators = map[*hclsyntax.Operation]string{hclsyntax.OpLogicalOr: "||", hclsyntax.OpLogicalAnd: "&&",
	hclsyntax.OpLogicalNot: "!", hclsyntax.OpEqual: "==", hclsyntax.OpNotEqual: "!=", hclsyntax.OpGreaterThan: ">",
	hclsyntax.OpGreaterThanOrEqual: ">=", hclsyntax.OpLessThan: "<", hclsyntax.OpLessThanOrEqual: "<=",
	hclsyntax.OpAdd: "+", hclsyntax.OpSubtract: "-", hclsyntax.OpMultiply: "*", hclsyntax.OpDivide: "/",
	hclsyntax.OpModulo: "%%", hclsyntax.OpNegate: "-"}

// form returns a term. It needs no value, unless it knows one that the names of a loop hide from HCL.
func (s scope) form(expr hcl.Expression) term {
	switch e := expr.(type) {
	case *hclsyntax.ParenthesesExpr:
		return s.translate(e.Expression)
	case *hclsyntax.TemplateWrapExpr:
		return s.translate(e.Wrapped)
	case *hclsyntax.TemplateExpr:
		return s.template(s.each(e.Parts...))
	case *hclsyntax.TemplateJoinExpr:
		return s.compose(`join("", %v)`, s.translate(e.Tuple))
	case *hclsyntax.ScopeTraversalExpr:
		return s.traverse(s.lookup(e.Traversal.RootName()), e.Traversal[1:])
	case *hclsyntax.RelativeTraversalExpr:
		return s.traverse(s.translate(e.Source), e.Traversal)
	case *hclsyntax.IndexExpr:
		return s.index(s.translate(e.Collection), s.translate(e.Key))
	case *hclsyntax.UnaryOpExpr:
		return s.compose(operators[e.Op]+"%s", s.translate(e.Val))
	case *hclsyntax.BinaryOpExpr:
		return s.binary(e)
	case *hclsyntax.ConditionalExpr:
		return s.conditional(e)
	case *hclsyntax.TupleConsExpr:
		return tuple(s.each(e.Exprs...))
	case *hclsyntax.ObjectConsExpr:
		return s.object(e)
	case *hclsyntax.ForExpr:
		return s.loop(e)
	case *hclsyntax.FunctionCallExpr:
		return s.call(e)
	}
	s.fixed = true
	return term{}
}

func (s scope) each(exprs ...hclsyntax.Expression) (out []term) {
	for _, e := range exprs {
		out = append(out, s.translate(e))
	}
	return out
}

func all(terms []term, is func(term) bool) bool {
	return !slices.ContainsFunc(terms, func(t term) bool { return !is(t) })
}

// compose writes terms into a format. Those that begin with an operand and an operator are loose.
func (s scope) compose(format string, parts ...term) term {
	if all(parts, term.isConstant) {
		return term{}
	}
	if !all(parts, term.isWritable) {
		s.fixed = true
		return term{}
	}
	var operands []any
	for _, p := range parts {
		operands = append(operands, operand(p))
	}
	return term{code: fmt.Sprintf(format, operands...), loose: format[0] == '%' && format[2] == ' '}
}

func (s scope) template(parts []term) (t term) {
	if all(parts, term.isConstant) || !all(parts, term.isWritable) {
		return term{}
	}
	for _, p := range parts {
		t.marked += text(s.held(p))
	}
	t.code = s.quote(t.marked)
	return t
}

func (s scope) binary(e *hclsyntax.BinaryOpExpr) term {
	sides := s.each(e.LHS, e.RHS)
	for _, side := range sides {
		decides := e.Op == hclsyntax.OpLogicalAnd && side.value.RawEquals(cty.False) ||
			e.Op == hclsyntax.OpLogicalOr && side.value.RawEquals(cty.True)
		if decides && side.isConstant() {
			return side
		}
	}
	return s.compose("%s "+operators[e.Op]+" %s", sides...)
}

func (s scope) conditional(e *hclsyntax.ConditionalExpr) term {
	condition := s.translate(e.Condition)
	switch {
	case condition.isConstant() && condition.value.RawEquals(cty.True):
		return s.translate(e.TrueResult)
	case condition.isConstant() && condition.value.RawEquals(cty.False):
		return s.translate(e.FalseResult)
	}
	s.optional = true
	condition.loose = condition.loose && strings.Contains(condition.code, " ? ")
	return s.compose("%s ? %s : %s", condition, s.translate(e.TrueResult), s.translate(e.FalseResult))
}

func (s scope) traverse(t term, steps hcl.Traversal) term {
	for _, step := range steps {
		switch step := step.(type) {
		case hcl.TraverseAttr:
			t = s.index(t, term{value: cty.StringVal(step.Name)})
		case hcl.TraverseIndex:
			t = s.index(t, term{value: step.Key})
		}
	}
	return t
}

func (s scope) index(collection, key term) term {
	if t, has := collection.member(key); has {
		return t
	}
	return s.compose("%s[%v]", collection, key)
}

func (t term) member(key term) (term, bool) {
	name := text(native(key.value))
	found, has := t.attrs[name]
	for i, item := range t.items {
		if name == fmt.Sprint(i) {
			found, has = item, true
		}
	}
	return found, has && key.isConstant()
}

func tuple(items []term) term {
	if all(items, term.isConstant) {
		return term{}
	}
	t := term{items: items}
	if all(items, term.isWritable) {
		var codes []string
		for _, item := range items {
			codes = append(codes, item.String())
		}
		t.code = listOf(codes)
	}
	return t
}

func record(attrs map[string]term) term {
	members := slices.Collect(maps.Values(attrs))
	if all(members, term.isConstant) {
		return term{}
	}
	t := term{attrs: attrs}
	if all(members, term.isWritable) {
		codes := map[string]string{}
		for name, member := range attrs {
			codes[name] = member.String()
		}
		t.code = objectOf(codes)
	}
	return t
}

func (s scope) object(e *hclsyntax.ObjectConsExpr) term {
	attrs := map[string]term{}
	for _, item := range e.Items {
		key, ds := item.KeyExpr.Value(s.ctx)
		if s.fixed = s.fixed || s.varies(item.KeyExpr); ds.HasErrors() || !key.IsKnown() {
			return term{}
		}
		attrs[text(native(key))] = s.translate(item.ValueExpr)
	}
	return record(attrs)
}

// loop writes out a plain loop over a list of known length. Others stay loops, with names that no other has.
func (s scope) loop(e *hclsyntax.ForExpr) term {
	collection := s.named("all_"+e.ValVar, s.translate(e.CollExpr))
	if items, known := collection.elements(); known && e.KeyExpr == nil && e.CondExpr == nil {
		var results []term
		for i, item := range items {
			names := map[string]term{e.KeyVar: {value: cty.NumberIntVal(int64(i))}, e.ValVar: item}
			results = append(results, s.with(names).translate(e.ValExpr))
		}
		return tuple(results)
	}
	s.loops++
	s.optional = true
	key, item := fmt.Sprint("key", s.loops), fmt.Sprint("item", s.loops)
	s = s.with(map[string]term{e.KeyVar: {value: cty.DynamicVal, code: key},
		e.ValVar: {value: cty.DynamicVal, code: item}})
	if e.KeyVar != "" {
		item = key + ", " + item
	}
	format, end, parts := "[for "+item+" in %s : ", "]", []term{collection}
	if e.KeyExpr != nil {
		format, end, parts = "{"+format[1:]+"%s => ", "}", append(parts, s.translate(e.KeyExpr))
	}
	format, parts = format+"%v", append(parts, s.translate(e.ValExpr))
	if e.Group {
		format += "..."
	}
	if e.CondExpr != nil {
		format, parts = format+" if %v", append(parts, s.translate(e.CondExpr))
	}
	t := s.compose(format+end, parts...)
	if s.loops == 1 && !reference.MatchString(t.code) {
		return term{}
	}
	return t
}

func (s scope) call(e *hclsyntax.FunctionCallExpr) term {
	s.tried = s.tried || e.Name == "try" || e.Name == "can"
	args := s.each(e.Args...)
	f, isDeclared := s.file.functions[e.Name]
	other, differs := otherFunctions[e.Name]
	switch {
	case isDeclared && !e.ExpandFinal && len(args) >= len(f.params):
		return s.inline(f, args)
	case isDeclared, differs && (e.ExpandFinal || len(args) != len(other.Params()) || other.format == ""):
		s.fixed = s.fixed || isDeclared || !all(args, term.isConstant)
		return term{}
	case e.Name == "regex_replace":
		slash := term{value: cty.StringVal("/")}
		pattern := s.template([]term{slash, args[1], slash})
		pattern.value = cty.StringVal("/" + text(native(args[1].value)) + "/")
		return s.compose(other.format, args[0], pattern, args[2])
	case e.Name == "replace" && args[1].isConstant() && !betweenSlashes.MatchString(text(native(args[1].value))):
	case differs:
		return s.compose(other.format, args...)
	}
	if t, known := rearranged(e.Name, args); known && !e.ExpandFinal {
		return t
	}
	format := strings.TrimSuffix(strings.Repeat("%v, ", len(args)), ", ")
	if e.ExpandFinal {
		format += "..."
	}
	return s.compose(e.Name+"("+format+")", args...)
}

// betweenSlashes is what replace of a configuration takes for a regular expression.
var betweenSlashes = lazy.Compile(`(?s)^/.*/$`)

// rearranged applies the functions that only move the members of collections.
func rearranged(name string, args []term) (_ term, known bool) {
	switch {
	case name == "lookup" && len(args) > 1:
		return args[0].member(args[1])
	case name == "concat":
		var items []term
		for _, arg := range args {
			more, known := arg.elements()
			if items = append(items, more...); !known {
				return term{}, false
			}
		}
		return tuple(items), true
	case name == "merge":
		attrs := map[string]term{}
		for _, arg := range args {
			if maps.Copy(attrs, arg.attrs); arg.attrs != nil {
				continue
			}
			if !arg.isConstant() || object(native(arg.value)) == nil {
				return term{}, false
			}
			for key, value := range arg.value.AsValueMap() {
				attrs[key] = term{value: value}
			}
		}
		return record(attrs), true
	}
	return term{}, false
}

func (s scope) inline(f declared, args []term) term {
	names := map[string]term{}
	for i, name := range f.params {
		names[name] = s.named(name, args[i])
	}
	var values []cty.Value
	for _, arg := range args[len(f.params):] {
		values = append(values, arg.value)
	}
	rest := tuple(args[len(f.params):])
	rest.value = cty.TupleVal(values)
	names[f.rest] = rest
	s.ctx, s.names, s.calls = s.root, nil, s.calls+1
	return s.with(names).translate(f.result)
}

var loopName = lazy.Compile(`\b(key|item)\d`)

// named turns a long expression into a local value, so that it is written once.
func (s scope) named(name string, t term) term {
	const long = 60
	if len(t.code) < long || s.tried || loopName.MatchString(t.code) || t.marked != "" {
		return t
	}
	if s.optional { // local values are always computed
		t.code = "try(" + t.code + ", null)"
	}
	t.code, t.loose = s.local(name, t.code), false
	return t
}

// held returns a term as a target holds it.
func (e *evaluation) held(t term) any {
	switch {
	case t.isConstant():
		return native(t.value)
	case t.marked != "":
		return t.marked
	case t.items != nil:
		var out []any
		for _, item := range t.items {
			out = append(out, e.held(item))
		}
		return out
	case t.attrs != nil:
		out := map[string]any{}
		for name, member := range t.attrs {
			out[name] = e.held(member)
		}
		return out
	}
	return e.mark(formula{code: t.code, usual: native(t.value)})
}
