package functions

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"go.yaml.in/yaml/v3"

	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/lazy"
)

// growth has the functions whose result can be far larger than their arguments. Each row refuses
// arguments that would exceed a limit; these are unmarked, and may be null.
var growth = map[string]func(a []cty.Value) error{
	"format":     padding,
	"formatlist": padding,
	"indent": func(a []cty.Value) error {
		spaces, _ := a[0].AsBigFloat().Float64()
		if spaces < 0 {
			return errors.New("the number of spaces must not be negative")
		}
		return textOf(spaces * float64(1+strings.Count(a[1].AsString(), "\n")))
	},
	"join": func(a []cty.Value) error { return textOf(float64(len(a[0].AsString()) * lengths(a[1:], 0))) },
	"replace": func(a []cty.Value) error {
		text, search, with := a[0].AsString(), a[1].AsString(), a[2].AsString()
		if float64(len(text)+1)*float64(len(with)) <= guard.MostText {
			return nil
		}
		return textOf(float64(len(with)) * float64(matches(text, search, guard.MostText/len(with)+1)))
	},
	"regexall": func(a []cty.Value) error {
		if len(a[1].AsString()) < guard.MostItems {
			return nil
		}
		return items(matches(a[1].AsString(), "/"+a[0].AsString()+"/", guard.MostItems+1), "matches")
	},
	"split": func(a []cty.Value) error {
		return items(strings.Count(a[1].AsString(), a[0].AsString()), "items")
	},
	"setproduct": func(a []cty.Value) error { return items(lengths(a, 1), "combinations") },
	"jsondecode": shallow,
	"csvdecode":  cells,
	"yamldecode": aliases,
}

// bounded returns a function that first checks its arguments.
func bounded(f function.Function, check func([]cty.Value) error) function.Function {
	return function.New(&function.Spec{
		Params: f.Params(), VarParam: f.VarParam(),
		Type: func(args []cty.Value) (cty.Type, error) {
			plain := make([]cty.Value, len(args))
			for i := range args {
				if plain[i], _ = args[i].Unmark(); !plain[i].IsKnown() {
					return f.ReturnTypeForValues(args)
				}
			}
			if err := check(plain); err != nil {
				return cty.NilType, err
			}
			return f.ReturnTypeForValues(args)
		},
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) { return f.Call(args) },
	})
}

func textOf(bytes float64) error {
	if bytes > guard.MostText {
		return guard.ErrTooMuchText
	}
	return nil
}

func items(n int, what string) error {
	if n > guard.MostItems {
		return fmt.Errorf("the result would have more than %d %s, which is the limit", guard.MostItems, what)
	}
	return nil
}

// lengths returns the sum of the lengths of collections if start is 0, and their product if it is 1.
func lengths(args []cty.Value, start int) int {
	n := start
	for _, arg := range args {
		switch {
		case arg.IsNull() || !arg.CanIterateElements():
		case start == 0:
			n += arg.LengthInt()
		default:
			n = min(n*arg.LengthInt(), guard.MostItems+1)
		}
	}
	return n
}

// matches counts a substring, or up to most matches of a pattern between slashes.
func matches(text, search string, most int) int {
	if len(search) < 2 || search[0] != '/' || search[len(search)-1] != '/' {
		return strings.Count(text, search)
	}
	re, err := regexp.Compile(search[1 : len(search)-1])
	if err != nil {
		return 0 // the function reports it
	}
	return len(re.FindAllStringIndex(text, most))
}

var widths = lazy.Compile(`%[-+# 0]*(\d*)(?:\.(\d*))?`)

// padding checks the widths of a format, and how often it repeats its arguments.
func padding(a []cty.Value) error {
	bytes, longest := float64(len(a[0].AsString())), 0
	for _, arg := range a[1:] {
		if arg.Type() == cty.String && !arg.IsNull() {
			longest = max(longest, len(arg.AsString()))
		}
	}
	for _, m := range widths.FindAllStringSubmatch(a[0].AsString(), -1) {
		width, _ := strconv.ParseFloat(m[1], 64)
		precision, _ := strconv.ParseFloat(m[2], 64)
		bytes += width + precision
	}
	return textOf(bytes + float64(longest*strings.Count(a[0].AsString(), "]")))
}

func shallow(a []cty.Value) error {
	return cmp.Or(guard.ShallowJSON(a[0].AsString()), guard.FewItems(a[0].AsString(), ","))
}

func cells(a []cty.Value) error {
	text := a[0].AsString()
	if strings.Count(text, ",")+strings.Count(text, "\n") <= guard.MostItems {
		return nil
	}
	n, rows := 0, csv.NewReader(strings.NewReader(text))
	rows.ReuseRecord = true
	for row, err := rows.Read(); err == nil && n <= guard.MostItems; row, err = rows.Read() { // the function reports it
		n += len(row)
	}
	return items(n, "items")
}

// aliases refuses YAML that is nested too deeply, or whose aliases make too many items.
func aliases(a []cty.Value) error {
	if err := guard.FewItems(a[0].AsString(), ",\n"); err != nil {
		return err
	}
	var root yaml.Node
	if err := yaml.Unmarshal([]byte(a[0].AsString()), &root); err != nil {
		if strings.Contains(err.Error(), "exceeded max depth") { // the library has no type for this error
			return guard.ErrTooDeep
		}
		return nil // the function reports it
	}
	n, deepest := 0, 0
	var count func(node *yaml.Node, depth int)
	count = func(node *yaml.Node, depth int) {
		if n, deepest = n+1, max(deepest, depth); n > guard.MostItems || deepest > guard.Deepest {
			return
		}
		if node.Alias != nil {
			count(node.Alias, depth)
		}
		for _, inner := range node.Content {
			count(inner, depth+1)
		}
	}
	if count(&root, 0); deepest > guard.Deepest {
		return guard.ErrTooDeep
	}
	return items(n, "items")
}
