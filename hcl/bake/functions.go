package bake

import (
	"errors"
	"maps"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/userfunc"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"

	"github.com/clusterform/clusterform/hcl/eval/functions"
	"github.com/clusterform/clusterform/plan/lazy"
)

// addFunctions gives a scope the functions of bake, and those that files declare.
func addFunctions(scope *hcl.EvalContext, bodies []hcl.Body) hcl.Diagnostics {
	scope.Functions = functions.Table(functions.Env{Files: functions.NewFiles()})
	// clusterform lacks these, or means something else by their names.
	maps.Copy(scope.Functions, map[string]function.Function{
		"absolute": stdlib.AbsoluteFunc, "add": stdlib.AddFunc, "and": stdlib.AndFunc, "divide": stdlib.DivideFunc,
		"equal": stdlib.EqualFunc, "greaterthan": stdlib.GreaterThanFunc,
		"greaterthanorequalto": stdlib.GreaterThanOrEqualToFunc, "hasindex": stdlib.HasIndexFunc,
		"index": stdlib.IndexFunc, "indexof": scope.Functions["index"], "int": stdlib.IntFunc,
		"lessthan": stdlib.LessThanFunc, "lessthanorequalto": stdlib.LessThanOrEqualToFunc, "modulo": stdlib.ModuloFunc,
		"multiply": stdlib.MultiplyFunc, "negate": stdlib.NegateFunc, "not": stdlib.NotFunc,
		"notequal": stdlib.NotEqualFunc, "or": stdlib.OrFunc, "regex_replace": stdlib.RegexReplaceFunc,
		"replace": stdlib.ReplaceFunc, "reverse": stdlib.ReverseFunc, "reverselist": stdlib.ReverseListFunc,
		"sanitize": sanitizeFunc, "sethaselement": stdlib.SetHasElementFunc, "strlen": stdlib.StrlenFunc,
		"subtract": stdlib.SubtractFunc,

		"timestamp": changingFunc, "uuidv4": changingFunc, "homedir": changingFunc,
	})
	calls := new(callCount)
	for _, body := range bodies {
		declared, _, ds := userfunc.DecodeUserFunctions(body, "function", func() *hcl.EvalContext { return scope })
		if ds.HasErrors() {
			return ds
		}
		for name, f := range declared {
			scope.Functions[name] = calls.limit(f)
		}
	}
	return nil
}

// callCount stops declared functions that call themselves without end.
type callCount struct {
	depth    int
	exceeded bool
}

const deepestCall = 30

func (c *callCount) limit(f function.Function) function.Function {
	return function.New(&function.Spec{Params: f.Params(), VarParam: f.VarParam(),
		Type: function.StaticReturnType(cty.DynamicPseudoType),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			if c.exceeded = c.exceeded || c.depth == deepestCall; c.exceeded {
				return cty.NilVal, errors.New("it calls itself too often")
			}
			c.depth++
			defer func() { c.depth-- }()
			value, err := f.Call(args)
			if c.exceeded {
				err = errors.New("it calls itself too often") // instead of one message for each level
			}
			return value, err
		}})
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
