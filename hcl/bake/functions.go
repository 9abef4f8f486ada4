package bake

import (
	"cmp"
	"errors"
	"regexp"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"

	"github.com/clusterform/clusterform/hcl/eval/functions"
	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/lazy"
)

// otherFunctions are those of bake that clusterform lacks, or means something else by. format is the same in a
// configuration; see compose.
var otherFunctions = map[string]struct {
	function.Function
	format string
}{
	"absolute":             {stdlib.AbsoluteFunc, "abs(%v)"},
	"add":                  {stdlib.AddFunc, "%s + %s"},
	"and":                  {stdlib.AndFunc, "%s && %s"},
	"divide":               {stdlib.DivideFunc, "%s / %s"},
	"equal":                {stdlib.EqualFunc, "%s == %s"},
	"greaterthan":          {stdlib.GreaterThanFunc, "%s > %s"},
	"greaterthanorequalto": {stdlib.GreaterThanOrEqualToFunc, "%s >= %s"},
	"hasindex":             {stdlib.HasIndexFunc, "can(%s[%v])"},
	"homedir":              {changingFunc, ""},
	"index":                {stdlib.IndexFunc, "%s[%v]"},
	"indexof":              {stdlib.IndexFunc, "index(%v, %v)"}, // only its parameters count; see addFunctions
	"int":                  {stdlib.IntFunc, "(signum(%[1]v) * floor(abs(%[1]v)))"},
	"lessthan":             {stdlib.LessThanFunc, "%s < %s"},
	"lessthanorequalto":    {stdlib.LessThanOrEqualToFunc, "%s <= %s"},
	"modulo":               {stdlib.ModuloFunc, "%s %% %s"},
	"multiply":             {stdlib.MultiplyFunc, "%s * %s"},
	"negate":               {stdlib.NegateFunc, "-%s"},
	"not":                  {stdlib.NotFunc, "!%s"},
	"notequal":             {stdlib.NotEqualFunc, "%s != %s"},
	"or":                   {stdlib.OrFunc, "%s || %s"},
	"regex_replace":        {stdlib.RegexReplaceFunc, "replace(%v, %v, %v)"},
	"replace":              {stdlib.ReplaceFunc, "join(%[3]v, split(%[2]v, %[1]v))"},
	"reverse":              {stdlib.ReverseFunc, "strrev(%v)"},
	"reverselist":          {stdlib.ReverseListFunc, "reverse(%v)"},
	"sanitize":             {sanitizeFunc, `replace(%v, "/[^A-Za-z0-9_-]/", "_")`},
	"sethaselement":        {stdlib.SetHasElementFunc, "contains(%v, %v)"},
	"strlen":               {stdlib.StrlenFunc, "length(%v)"},
	"subtract":             {stdlib.SubtractFunc, "%s - %s"},
	"timestamp":            {changingFunc, ""},
	"uuidv4":               {changingFunc, ""},
}

// addFunctions gives the root scope the functions of bake, and those that the file declares.
func (e *evaluation) addFunctions() {
	table := functions.Table(functions.Env{Files: functions.NewFiles()})
	indexOf, replace := table["index"], table["replace"]
	for name, other := range otherFunctions {
		table[name] = other.Function
	}
	table["indexof"] = indexOf
	table["replace"], table["regex_replace"] = replacing(replace, true), replacing(replace, false)
	for name, f := range e.file.functions {
		table[name] = e.function(f)
	}
	e.root.Functions = table
}

// replacing makes a function of bake from replace of configurations, which limits its result.
func replacing(replace function.Function, literal bool) function.Function {
	return function.New(&function.Spec{Params: stdlib.ReplaceFunc.Params(), Type: function.StaticReturnType(cty.String),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			search, with := args[1].AsString(), args[2].AsString()
			if literal {
				search, with = regexp.QuoteMeta(search), strings.ReplaceAll(with, "$", "$$")
			}
			return replace.Call([]cty.Value{args[0], cty.StringVal("/" + search + "/"), cty.StringVal(with)})
		}})
}

// declared is a function block.
type declared struct {
	params []string
	rest   string // the variadic parameter, "" for none
	result hcl.Expression
}

func (f *bakeFile) addFunction(b *hcl.Block, attrs hcl.Attributes) hcl.Diagnostics {
	if attrs["params"] == nil || attrs["result"] == nil {
		return errorAt(b.DefRange, "Incomplete function", "A function needs params and result.")
	}
	d := declared{result: bounded(attrs["result"].Expr)}
	params, ds := hcl.ExprList(attrs["params"].Expr)
	for _, p := range params {
		d.params = append(d.params, hcl.ExprAsKeyword(p))
	}
	if rest := cmp.Or(attrs["variadic_param"], attrs["variadic_params"]); rest != nil {
		d.rest = hcl.ExprAsKeyword(rest.Expr)
	}
	f.functions[b.Labels[0]] = d
	return ds
}

// called returns the declared functions that an expression names.
func (f *bakeFile) called(expr hcl.Expression) (names []string) {
	_ = hclsyntax.VisitAll(inNativeSyntax(expr), func(n hclsyntax.Node) hcl.Diagnostics { // it returns no errors
		if call, ok := n.(*hclsyntax.FunctionCallExpr); ok && f.functions[call.Name].result != nil {
			names = append(names, call.Name)
		}
		return nil
	})
	return names
}

// These limits stop functions that call each other without end.
const (
	deepestCall = 30
	mostCalls   = 500_000
)

var errCalls = errors.New("it calls itself or others too often")

func (e *evaluation) function(f declared) function.Function {
	param := function.Parameter{Type: cty.DynamicPseudoType, AllowNull: true, AllowUnknown: true, AllowDynamicType: true}
	spec := &function.Spec{Type: function.StaticReturnType(cty.DynamicPseudoType)}
	for _, param.Name = range f.params {
		spec.Params = append(spec.Params, param)
	}
	if f.rest != "" {
		spec.VarParam = &param
	}
	spec.Impl = func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		if e.allCalls++; e.depth == deepestCall || e.allCalls > mostCalls {
			e.allCalls = mostCalls + 1
			return cty.NilVal, errCalls
		}
		ctx := e.root.NewChild()
		ctx.Variables = map[string]cty.Value{f.rest: cty.TupleVal(args[len(f.params):])}
		for i, name := range f.params {
			ctx.Variables[name] = args[i]
		}
		e.depth++
		value, ds := f.result.Value(ctx)
		e.depth--
		if e.allCalls > mostCalls {
			return cty.NilVal, errCalls // instead of one message for each level
		}
		if ds = append(ds, guard.Value(value, f.result.Range())...); ds.HasErrors() {
			return cty.NilVal, ds[0]
		}
		return value, nil
	}
	return function.New(spec)
}

// changingFunc stands for the functions whose result depends on the run or the machine.
var changingFunc = function.New(&function.Spec{Type: function.StaticReturnType(cty.String),
	Impl: func([]cty.Value, cty.Type) (cty.Value, error) { return cty.UnknownVal(cty.String), nil }})

var sanitizeFunc = function.New(&function.Spec{Params: []function.Parameter{{Name: "name", Type: cty.String}},
	Type: function.StaticReturnType(cty.String),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		return cty.StringVal(sanitize(args[0].AsString())), nil
	}})

var notInNames = lazy.Compile(`[^A-Za-z0-9_-]`)

func sanitize(name string) string { return notInNames.ReplaceAllString(name, "_") }
