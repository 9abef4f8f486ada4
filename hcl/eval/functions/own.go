package functions

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/ext/typeexpr"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// returning makes a function with a fixed type of result.
func returning(t cty.Type, params []function.Parameter, impl func([]cty.Value) (cty.Value, error)) function.Function {
	return function.New(&function.Spec{
		Params: params,
		Type:   function.StaticReturnType(t),
		Impl:   func(args []cty.Value, _ cty.Type) (cty.Value, error) { return impl(args) },
	})
}

// text makes a function from strings to a string.
func text(names string, impl func(args []string) (string, error)) function.Function {
	return returning(cty.String, of(cty.String, names), func(args []cty.Value) (cty.Value, error) {
		s, err := impl(goStrings(args))
		return cty.StringVal(s), err
	})
}

// test makes a function from strings to a bool.
func test(names string, impl func(args []string) bool) function.Function {
	return returning(cty.Bool, of(cty.String, names), func(args []cty.Value) (cty.Value, error) {
		return cty.BoolVal(impl(goStrings(args))), nil
	})
}

var anything = cty.DynamicPseudoType

// of are parameters of one type, by their names with spaces between them.
func of(t cty.Type, names string) []function.Parameter {
	var out []function.Parameter
	for n := range strings.FieldsSeq(names) {
		out = append(out, function.Parameter{Name: n, Type: t})
	}
	return out
}

func goStrings(args []cty.Value) []string {
	out := make([]string, len(args))
	for i, a := range args {
		out[i] = a.AsString()
	}
	return out
}

var (
	startsWithFunc  = test("string prefix", func(a []string) bool { return strings.HasPrefix(a[0], a[1]) })
	endsWithFunc    = test("string suffix", func(a []string) bool { return strings.HasSuffix(a[0], a[1]) })
	strContainsFunc = test("string part", func(a []string) bool { return strings.Contains(a[0], a[1]) })
	urlEncodeFunc   = text("string", func(a []string) (string, error) { return url.QueryEscape(a[0]), nil })

	// A pattern between slashes is a regular expression, as in Terraform.
	replaceFunc = text("string pattern replacement", func(a []string) (string, error) {
		if p := a[1]; len(p) > 1 && p[0] == '/' && p[len(p)-1] == '/' {
			re, err := regexp.Compile(p[1 : len(p)-1])
			if err != nil {
				return "", function.NewArgErrorf(1, "%s isn't a valid regular expression: %s", p, err)
			}
			return re.ReplaceAllString(a[0], a[2]), nil
		}
		return strings.ReplaceAll(a[0], a[1], a[2]), nil
	})
)

// decoding gives a function its one argument as codec.Text, because file returns the bytes as they are. cause may
// explain why a text can't be read; nil explains nothing.
func decoding(f function.Function, cause func(text string) string) function.Function {
	text := func(args []cty.Value) []cty.Value {
		if !args[0].IsKnown() || args[0].IsNull() {
			return args
		}
		return []cty.Value{cty.StringVal(codec.Text(args[0].AsString()))}
	}
	explained := func(args []cty.Value, err error) error {
		if err != nil && cause != nil && args[0].IsKnown() && !args[0].IsNull() {
			if why := cause(text(args)[0].AsString()); why != "" {
				return fmt.Errorf("%w: %s", err, why)
			}
		}
		return err
	}
	return function.New(&function.Spec{
		Params: f.Params(),
		Type: func(args []cty.Value) (cty.Type, error) {
			t, err := f.ReturnTypeForValues(text(args))
			return t, explained(args, err)
		},
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			v, err := f.Call(text(args))
			return v, explained(args, err)
		},
	})
}

// jsonMistake gives the position that the decoder's errors lack.
func jsonMistake(text string) string {
	if mistake := diag.JSONMistake(text); mistake != "" {
		return "the text " + mistake
	}
	return ""
}

// semicolons explains why a row has more columns than the header: the columns are separated by
// semicolons, and a decimal comma counts as a separator.
func semicolons(text string) string {
	if head, _, _ := strings.Cut(text, "\n"); strings.Contains(head, ";") {
		return "the columns are separated by semicolons, as spreadsheets write them in some languages, but csvdecode expects commas. Save the file with commas"
	}
	return ""
}

var timeCmpFunc = returning(cty.Number, of(cty.String, "a b"), func(args []cty.Value) (cty.Value, error) {
	var ts [2]time.Time
	for i, a := range args {
		t, err := time.Parse(time.RFC3339, a.AsString())
		if err != nil {
			return cty.NilVal, function.NewArgErrorf(i,
				"%q isn't a time in RFC 3339 format, such as 2026-01-02T15:04:05Z",
				a.AsString())
		}
		ts[i] = t
	}
	return cty.NumberIntVal(int64(ts[0].Compare(ts[1]))), nil
})

var (
	allTrueFunc = boolFold(true)
	anyTrueFunc = boolFold(false)
)

// boolFold looks for the value that decides: a false in alltrue, a true in
// anytrue. Null counts as false.
func boolFold(all bool) function.Function {
	return returning(cty.Bool, of(cty.List(cty.Bool), "list"), func(args []cty.Value) (cty.Value, error) {
		unknown := false
		for _, v := range args[0].AsValueSlice() {
			if !v.IsKnown() {
				unknown = true
			} else if b := !v.IsNull() && v.True(); b != all {
				return cty.BoolVal(b), nil
			}
		}
		if unknown {
			return cty.UnknownVal(cty.Bool), nil
		}
		return cty.BoolVal(all), nil
	})
}

var typeFunc = function.New(&function.Spec{
	Params: []function.Parameter{{Name: "value", Type: cty.DynamicPseudoType, AllowDynamicType: true, AllowUnknown: true, AllowNull: true, AllowMarked: true}},
	Type:   function.StaticReturnType(cty.String),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		name := typeexpr.TypeString(args[0].Type())
		if strings.Contains(name, "object({") && args[0].ContainsMarked() {
			name = args[0].Type().FriendlyName() // without the secret's keys
		}
		return cty.StringVal(name), nil
	},
})

// marks makes a function that only looks at marks.
func marks(typ func(cty.Type) cty.Type, impl func(cty.Value) cty.Value) function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{{Name: "value", Type: cty.DynamicPseudoType, AllowUnknown: true, AllowNull: true, AllowMarked: true, AllowDynamicType: true}},
		Type:   func(args []cty.Value) (cty.Type, error) { return typ(args[0].Type()), nil },
		Impl:   func(args []cty.Value, _ cty.Type) (cty.Value, error) { return impl(args[0]), nil },
	})
}

func same(t cty.Type) cty.Type { return t }

func sensitiveFunc(e Env) function.Function {
	return marks(same, func(v cty.Value) cty.Value {
		if e.Secret != nil {
			e.Secret(v)
		}
		return v.Mark(providers.SensitiveMark)
	})
}

var (
	// Sensitive parts of a value stay sensitive, as in Terraform.
	nonsensitiveFunc = marks(same, func(v cty.Value) cty.Value {
		u, _ := v.Unmark()
		return u
	})
	isSensitiveFunc = marks(func(cty.Type) cty.Type { return cty.Bool }, func(v cty.Value) cty.Value {
		return cty.BoolVal(v.ContainsMarked())
	})
)
