package eval

import (
	"errors"
	"maps"
	"reflect"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/diag"
)

// Look has what expressions of a test can use besides the configuration. Answers are unknown
// values until they are read, so evaluating an expression shows which answers it needs.
type Look struct {
	// Values are found under their names: plan, output.
	Values map[string]cty.Value
	// Facts are the kinds of facts about hosts, with their types. One is written
	// host.a1.file["/etc/motd"].
	Facts map[string]cty.Type
	Ask   func(host, kind, key string) cty.Value
	// Functions give answers too.
	Functions map[string]function.Function
	// Never says why a part of Values can't equal a constant, "" if it can. A path has * for the elements of a
	// list, as in plan.effects.*.kind. May be nil.
	Never func(path string, constant cty.Value) string
}

// Verdict is the result of a condition of a test.
type Verdict struct {
	Waits   bool // for answers
	Holds   bool
	Message string
	// Seen are the values in a condition that doesn't hold.
	Seen []Seen
	// Hint says why it can never hold; "" where that isn't known.
	Hint string
}

// Seen is a part of an expression with its value.
type Seen struct {
	Text  string
	Value cty.Value
}

// Condition is a condition of a test with the configuration that it is about.
type Condition struct {
	run *run
	rule
	ctx *hcl.EvalContext
}

// Condition resolves the references of a condition. Call it only once for each rule, because it
// changes the rule's expressions.
func (res *Result) Condition(rl *config.Rule, l Look) (c *Condition, ds diag.List) {
	r := res.run
	defer r.aside(&ds)()
	r.checkComparisons(rl.Condition.Expr, l)
	condition, ok := r.inTest(rl.Condition.Expr, l)
	message, readable := r.inTest(rl.Message.Expr, l)
	if !ok || !readable {
		return nil, nil
	}
	return &Condition{r, rule{condition, message, rl.Range}, r.testContext(l)}, nil
}

// Judge evaluates a condition. With last, it doesn't wait for more answers.
func (c *Condition) Judge(last bool) (v Verdict, ds diag.List) {
	r := c.run
	defer r.aside(&ds)()
	// Always evaluate the message, so that its answers are read together with those for the
	// condition.
	text, _ := c.message.value(c.ctx)
	is, hds := c.condition.value(c.ctx)
	if !last && !hds.HasErrors() && (!is.IsWhollyKnown() || !text.IsKnown()) {
		return Verdict{Waits: true}, nil
	}
	ok := false
	if v.Holds, v.Message, ok = r.condition(c.rule, c.ctx); ok && !v.Holds {
		v.Seen, v.Hint = r.shown(c.condition, c.ctx), neverEqual(c.condition, c.ctx)
	}
	return v, nil
}

// Argument returns a function that evaluates an argument of a run block with the answers so far. Like Condition, it
// changes the expression.
func (res *Result) Argument(a *config.Attr, l Look) func() (cty.Value, diag.List) {
	r := res.run
	var mistakes diag.List
	end := r.aside(&mistakes)
	x, ok := r.inTest(a.Expr, l)
	end()
	return func() (v cty.Value, ds diag.List) {
		if !ok {
			return cty.DynamicVal, mistakes
		}
		defer r.aside(&ds)()
		v, hds := x.value(r.testContext(l))
		r.failed(hds)
		return v, nil
	}
}

// aside collects what is reported from here until the end of a call.
func (r *run) aside(into *diag.List) (end func()) {
	old, seen, culprits := r.ds, r.seen, r.culprits
	r.ds, r.seen, r.culprits = nil, map[diagKey]int{}, map[int][]culprit{}
	return func() {
		*into = r.ds
		r.ds, r.seen, r.culprits = old, seen, culprits
	}
}

// inTest resolves the references of an expression of a test.
func (r *run) inTest(e hcl.Expression, l Look) (*expr, bool) {
	for name := range l.Functions {
		r.table[name] = true
	}
	x, ok := r.root.prog.compile(e, within{what: "a test", iterators: slices.Sorted(maps.Keys(l.Values))})
	if native, is := x.Expression.(hclsyntax.Expression); is {
		x.Expression = asking(native, l.Facts)
	}
	if ok && !r.root.refs(x) {
		r.errorf(x.at, "Block is left out", "This refers to a block that the test leaves out. Remove the reference.")
		return x, false
	}
	return x, ok
}

func (r *run) testContext(l Look) *hcl.EvalContext {
	ctx := r.root.ctx.NewChild()
	ctx.Variables = l.Values
	ctx.Functions = map[string]function.Function{}
	maps.Copy(ctx.Functions, l.Functions)
	for kind, typ := range l.Facts {
		ctx.Functions[factOf+kind] = function.New(&function.Spec{
			Params: []function.Parameter{{Name: "host", Type: cty.DynamicPseudoType}, {Name: kind, Type: cty.String}},
			Type: func(args []cty.Value) (cty.Type, error) {
				if r.hostIn(args[0]) != "" {
					return typ, nil
				}
				v, err := entry(args[0], kind, args[1])
				return v.Type(), err
			},
			Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
				if name := r.hostIn(args[0]); name != "" {
					return l.Ask(name, kind, args[1].AsString()), nil
				}
				return entry(args[0], kind, args[1])
			},
		})
	}
	return ctx
}

// HostsIn are the names of the hosts in a value that have a machine: a host, or any collection of them.
func (res *Result) HostsIn(v cty.Value) []string {
	v = unmark(v)
	if name := res.run.hostIn(v); name != "" {
		return slices.DeleteFunc([]string{name}, res.run.opts.Placement.lacks)
	}
	var names []string
	if v.IsKnown() && !v.IsNull() && v.CanIterateElements() {
		for _, e := range v.Elements() {
			names = append(names, res.HostsIn(e)...)
		}
	}
	return names
}

// hostIn is the name of the host that a value is, "" for other values.
func (r *run) hostIn(v cty.Value) string {
	if !v.IsKnown() || v.IsNull() || !v.Type().IsObjectType() || !v.Type().HasAttribute("id") || !v.Type().HasAttribute("name") {
		return ""
	}
	name := v.GetAttr("name")
	if name.Type() != cty.String || !name.IsKnown() || name.IsNull() {
		return ""
	}
	if h := r.hosts[name.AsString()]; h == nil || !h.Value.RawEquals(v) {
		return ""
	}
	return name.AsString()
}

// entry is v.name[key] of what isn't a host.
func entry(v cty.Value, name string, key cty.Value) (cty.Value, error) {
	a, ds := hcl.GetAttr(v, name, nil)
	if !ds.HasErrors() {
		a, ds = hcl.Index(a, key, nil)
	}
	if ds.HasErrors() {
		return cty.DynamicVal, errors.New(ds[0].Detail)
	}
	return a, nil
}

// factOf begins the names of functions that stand for facts. No user can write them.
const factOf = "fact "

// asking replaces every X.file["/etc/motd"] in an expression by a call that is told the key,
// for all kinds of facts.
func asking(e hclsyntax.Expression, facts map[string]cty.Type) hclsyntax.Expression {
	each(reflect.ValueOf(e).Elem(), func(e hclsyntax.Expression) hclsyntax.Expression { return asking(e, facts) })
	call := func(of hclsyntax.Expression, kind string, key hclsyntax.Expression, at hcl.Range) hclsyntax.Expression {
		return &hclsyntax.FunctionCallExpr{Name: factOf + kind, Args: []hclsyntax.Expression{of, key}, NameRange: at, OpenParenRange: at, CloseParenRange: at}
	}
	source, steps, first := traversal(e)
	for i := first; i+1 < len(steps); i++ {
		attr, named := steps[i].(hcl.TraverseAttr)
		index, keyed := steps[i+1].(hcl.TraverseIndex)
		if _, fact := facts[attr.Name]; !named || !keyed || !fact {
			continue
		}
		at := hcl.RangeBetween(e.StartRange(), index.SrcRange)
		out := call(source(steps[:i]), attr.Name, &hclsyntax.LiteralValueExpr{Val: index.Key, SrcRange: index.SrcRange}, at)
		if rest := steps[i+2:]; len(rest) > 0 {
			out = &hclsyntax.RelativeTraversalExpr{Source: out, Traversal: rest, SrcRange: e.Range()}
		}
		return out
	}
	if x, ok := e.(*hclsyntax.IndexExpr); ok {
		source, steps, first := traversal(x.Collection)
		if last := len(steps) - 1; last >= first {
			if attr, named := steps[last].(hcl.TraverseAttr); named && facts[attr.Name] != cty.NilType {
				return call(source(steps[:last]), attr.Name, x.Key, x.SrcRange)
			}
		}
	}
	return e
}

// traversal splits an expression such as host.a1.file into steps. first is the index of the first
// step that can be cut off, and source rebuilds the expression with only the given steps.
func traversal(e hclsyntax.Expression) (source func(hcl.Traversal) hclsyntax.Expression, steps hcl.Traversal, first int) {
	switch e := e.(type) {
	case *hclsyntax.ScopeTraversalExpr:
		return func(t hcl.Traversal) hclsyntax.Expression {
			return &hclsyntax.ScopeTraversalExpr{Traversal: t, SrcRange: t.SourceRange()}
		}, e.Traversal, 1
	case *hclsyntax.RelativeTraversalExpr:
		return func(t hcl.Traversal) hclsyntax.Expression {
			if len(t) == 0 {
				return e.Source
			}
			return &hclsyntax.RelativeTraversalExpr{Source: e.Source, Traversal: t, SrcRange: hcl.RangeBetween(e.Source.Range(), t.SourceRange())}
		}, e.Traversal, 0
	}
	return nil, nil, 0
}

// each replaces the expressions directly in a node of the syntax tree.
func each(v reflect.Value, with func(hclsyntax.Expression) hclsyntax.Expression) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); v.Type().Field(i).Anonymous && f.Kind() == reflect.Pointer { // see limits.Bound
				each(f.Elem(), with)
			} else if f.CanSet() {
				each(f, with)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			each(v.Index(i), with)
		}
	case reflect.Interface:
		if e, ok := v.Interface().(hclsyntax.Expression); ok {
			v.Set(reflect.ValueOf(with(e)))
		}
	}
}

// shown lists the parts of a condition that people look up when it doesn't hold: references
// and answers, each with its value.
func (r *run) shown(e *expr, ctx *hcl.EvalContext) (out []Seen) {
	native, ok := e.Expression.(hclsyntax.Expression)
	if !ok {
		return nil
	}
	w := &parts{asks: ctx.Functions}
	_ = hclsyntax.Walk(native, w)
	told := map[string]bool{}
	for _, p := range w.found {
		at := p.Range()
		src := r.sources[at.Filename]
		v, ds := p.Value(ctx)
		if ds.HasErrors() || at.End.Byte > len(src) {
			continue
		}
		if text := string(src[at.Start.Byte:at.End.Byte]); !told[text] {
			told[text] = true
			out = append(out, Seen{text, v})
		}
	}
	return out
}

// neverEqual finds comparisons of a list or set with a literal [...]. HCL makes that a tuple, and
// values of different types are never equal.
func neverEqual(e *expr, ctx *hcl.EvalContext) (hint string) {
	native, ok := e.Expression.(hclsyntax.Expression)
	if !ok {
		return ""
	}
	_ = hclsyntax.VisitAll(native, func(n hclsyntax.Node) hcl.Diagnostics {
		b, ok := n.(*hclsyntax.BinaryOpExpr)
		if !ok || b.Op != hclsyntax.OpEqual && b.Op != hclsyntax.OpNotEqual {
			return nil
		}
		left, lds := b.LHS.Value(ctx)
		right, rds := b.RHS.Value(ctx)
		if lds.HasErrors() || rds.HasErrors() {
			return nil // of a for expression, whose names are not known here
		}
		for _, t := range [][2]cty.Type{{left.Type(), right.Type()}, {right.Type(), left.Type()}} {
			if t[0].IsTupleType() && (t[1].IsListType() || t[1].IsSetType()) {
				f := "tolist"
				if t[1].IsSetType() {
					f = "toset"
				}
				hint = "A " + t[1].FriendlyName() + " never equals [...]. Compare it with " + f + "([...])."
			}
		}
		return nil
	})
	return hint
}

// parts finds the outermost parts of an expression that have a value of their own.
type parts struct {
	asks   map[string]function.Function // those that give answers
	within int
	found  []hclsyntax.Expression
}

func (w *parts) part(n hclsyntax.Node) bool {
	switch n := n.(type) {
	case *hclsyntax.ScopeTraversalExpr, *hclsyntax.RelativeTraversalExpr, *hclsyntax.IndexExpr, *hclsyntax.SplatExpr, *hclsyntax.ForExpr:
		return true
	case *hclsyntax.FunctionCallExpr:
		_, asks := w.asks[n.Name]
		return asks
	}
	return false
}

func (w *parts) Enter(n hclsyntax.Node) hcl.Diagnostics {
	if w.part(n) {
		if w.within == 0 {
			w.found = append(w.found, n.(hclsyntax.Expression))
		}
		w.within++
	}
	return nil
}

func (w *parts) Exit(n hclsyntax.Node) hcl.Diagnostics {
	if w.part(n) {
		w.within--
	}
	return nil
}
