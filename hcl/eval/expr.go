package eval

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/diag"
)

// expr is an expression whose references were resolved.
//
// In the native syntax the references were rewritten in place: the root of
// var.x.y is then the one name "var.x". So a scope is a flat map of values, and
// one that becomes known is one map entry: no object of all variables or of all
// blocks is ever built. Expressions in JSON are parsed by HCL each time they are
// evaluated; for them the nested objects are made up from the names they use.
type expr struct {
	hcl.Expression
	native bool
	refs   []ref
	// inst: its value differs from instance to instance.
	inst bool
	// order: the values behind the references are not looked at (depends_on).
	order   bool
	at      diag.Range
	watcher watcher
}

// ref is a reference to something of the module: rest is what follows its name.
type ref struct {
	name string
	rest hcl.Traversal
	at   diag.Range
}

// value evaluates the expression in a context of flat names.
func (e *expr) value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	if !e.native {
		ctx = nested(e, ctx)
		v, ds := e.Expression.Value(ctx)
		if !e.watcher.secrets.Empty() {
			e.watcher.watchJSON(e.Expression, ctx)
		}
		conceal(ds)
		return v, ds
	}
	if name := e.plain(); name != "" {
		if v, ok := lookup(ctx, name); ok && !v.IsMarked() {
			return v, nil
		}
	}
	v, ds := e.watcher.evaluate(e.Expression, ctx)
	if len(ds) > 0 {
		explain(e.Expression.(hclsyntax.Expression), ctx, ds)
	}
	return v, ds
}

// named evaluates an expression whose value gets a name, by which others can multiply it.
func (e *expr) named(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	v, ds := e.value(ctx)
	if e.plain() == "" && !ds.HasErrors() {
		ds = append(ds, guard.Value(v, e.Range())...)
	}
	return v, ds
}

// constantOf evaluates an expression that has neither references nor functions.
func constantOf(e hcl.Expression) (cty.Value, hcl.Diagnostics) {
	guard.Bound(e)
	return e.Value(nil)
}

// plain is the name that the whole expression consists of, "" when there is more
// to it. Such expressions are frequent where there are many instances.
func (e *expr) plain() string {
	if st, ok := e.Expression.(*hclsyntax.ScopeTraversalExpr); ok && len(st.Traversal) == 1 {
		return st.Traversal.RootName()
	}
	return ""
}

func lookup(ctx *hcl.EvalContext, name string) (cty.Value, bool) {
	for ; ctx != nil; ctx = ctx.Parent() {
		if v, ok := ctx.Variables[name]; ok {
			return v, true
		}
	}
	return cty.NilVal, false
}

// nested is the context in which an expression that was not rewritten finds its
// names.
func nested(e *expr, ctx *hcl.EvalContext) *hcl.EvalContext {
	tree := map[string]any{}
	add := func(name string) {
		v, ok := lookup(ctx, name)
		if !ok {
			return
		}
		parts, at := strings.Split(name, "."), tree
		for _, p := range parts[:len(parts)-1] {
			next, ok := at[p].(map[string]any)
			if !ok {
				next = map[string]any{}
				at[p] = next
			}
			at = next
		}
		at[parts[len(parts)-1]] = v
	}
	for _, r := range e.refs {
		add(r.name)
	}
	for _, n := range []string{"each.key", "each.value", "count.index", "path.module", "path.root", "path.cwd"} {
		add(n)
	}
	c := ctx.NewChild()
	c.Variables = map[string]cty.Value{}
	for k, v := range tree {
		c.Variables[k] = treeValue(v)
	}
	return c
}

func treeValue(v any) cty.Value {
	m, ok := v.(map[string]any)
	if !ok {
		return v.(cty.Value)
	}
	out := map[string]cty.Value{}
	for k, e := range m {
		out[k] = treeValue(e)
	}
	return cty.ObjectVal(out)
}

// explain adds the nearest name to messages about an attribute, key or instance
// that is not there.
func explain(e hclsyntax.Expression, ctx *hcl.EvalContext, ds hcl.Diagnostics) {
	for _, d := range ds {
		if d.Subject == nil {
			continue
		}
		in := ctx
		if d.EvalContext != nil {
			in = d.EvalContext // also has what a for expression names
		}
		_ = hclsyntax.VisitAll(e, func(n hclsyntax.Node) hcl.Diagnostics {
			switch n := n.(type) {
			case *hclsyntax.ScopeTraversalExpr:
				explainStep(n.Traversal, in, d)
			case *hclsyntax.RelativeTraversalExpr:
				name, ok := step(n.Traversal, 0)
				if v, vds := n.Source.Value(in); ok && n.Traversal[0].SourceRange() == *d.Subject && !vds.HasErrors() {
					explainAttribute(d, "This value", v, name)
				}
			}
			return nil
		})
	}
}

func explainStep(t hcl.Traversal, ctx *hcl.EvalContext, d *hcl.Diagnostic) {
	if _, known := lookup(ctx, t.RootName()); !known {
		return
	}
	for i := 1; i < len(t); i++ {
		name, ok := step(t, i)
		if !ok || t[i].SourceRange() != *d.Subject {
			continue
		}
		v, ds := t[:i].TraverseAbs(ctx)
		if !ds.HasErrors() {
			explainAttribute(d, spell(t[:i]), v, name)
		}
		return
	}
}

// explainAttribute rewrites an error if the value, which the message calls what, lacks the attribute.
func explainAttribute(d *hcl.Diagnostic, what string, v cty.Value, name string) {
	names, ok := keysOf(v)
	if !ok || slices.Contains(names, name) {
		return
	}
	d.Summary = "Unknown attribute"
	if v.IsMarked() {
		d.Detail = fmt.Sprintf("%s has no attribute %q. It is sensitive, so its keys are not shown.", what, name)
	} else {
		d.Detail = unknownAttribute(what, name, names)
	}
}

// keysOf are the attributes of an object or the keys of a map.
func keysOf(v cty.Value) ([]string, bool) {
	v, _ = v.Unmark()
	switch {
	case v.Type().IsObjectType():
		return slices.Sorted(maps.Keys(v.Type().AttributeTypes())), true
	case v.Type().IsMapType() && v.IsKnown() && !v.IsNull():
		return slices.Sorted(maps.Keys(v.AsValueMap())), true
	}
	return nil, false
}

func unknownAttribute(of, name string, names []string) string {
	out := of + " has no attribute \"" + name + "\"."
	if hint := diag.DidYouMean(name, names); hint != "" {
		return out + hint
	}
	if len(names) == 1 {
		for mark, called := range map[string]string{";": "semicolons", "\t": "tabs"} {
			if slices.Contains(strings.Split(names[0], mark), name) {
				return out + fmt.Sprintf(" The whole line was read as one column (%q): the columns are separated by %s, as spreadsheets write them in some languages, but csvdecode expects commas. Write csvdecode(replace(file(\"…\"), %q, \",\")), or save the file with commas.", names[0], called, mark)
			}
		}
	}
	switch {
	case len(names) == 0:
		return out + " It has no attributes."
	case len(names) <= 12:
		return out + " It has " + strings.Join(names, ", ") + "."
	}
	return out
}

// spell writes a traversal as in the source.
func spell(t hcl.Traversal) string {
	var b strings.Builder
	for _, s := range t {
		switch s := s.(type) {
		case hcl.TraverseRoot:
			b.WriteString(s.Name)
		case hcl.TraverseAttr:
			b.WriteString("." + s.Name)
		case hcl.TraverseIndex:
			b.WriteString(keySuffix(s.Key))
		}
	}
	return b.String()
}

// within says which names an expression may use besides those of its module.
type within struct {
	self      string // name of the block it stands in, which it may not refer to
	each      bool
	count     bool
	repeats   bool     // the block could take for_each or count
	iterators []string // of dynamic blocks around it
	what      string   // for messages: "a file block"
	reads     bool     // the attribute needs more than to know which block is meant
}

// compile resolves the references of an expression and reports those that name
// nothing. ok is false then.
func (p *program) compile(e hcl.Expression, w within) (out *expr, ok bool) {
	out = &expr{Expression: e, at: config.Range(e.Range()), watcher: watcher{secrets: p.run.secrets, run: p.run}}
	ok = true
	native, isNative := e.(hclsyntax.Expression)
	out.native = isNative
	if !isNative {
		for _, t := range e.Variables() {
			if w.local(t.RootName()) {
				out.inst = true
				continue
			}
			if _, _, rok := p.resolve(t, w, out); !rok {
				ok = false
			}
		}
		return out, ok
	}
	rw := &rewriter{p: p, w: w, out: out, ok: true}
	_ = hclsyntax.Walk(native, rw)
	guard.Bound(native)
	watcher{secrets: p.run.secrets, keeps: true, run: p.run}.watchParts(native)
	return out, rw.ok
}

func (w within) local(name string) bool {
	return slices.Contains(w.iterators, name)
}

// rewriter walks an expression of the native syntax once.
type rewriter struct {
	p      *program
	w      within
	out    *expr
	ok     bool
	scopes []map[string]struct{}
	// literal is the traversal of an object key without parentheses: HCL
	// itself refuses it, and rewriting would turn it into a name.
	literal *hclsyntax.ScopeTraversalExpr
}

func (rw *rewriter) Enter(n hclsyntax.Node) hcl.Diagnostics {
	switch n := n.(type) {
	case *hclsyntax.ObjectConsKeyExpr:
		rw.literal, _ = n.Wrapped.(*hclsyntax.ScopeTraversalExpr)
	case hclsyntax.ChildScope:
		rw.scopes = append(rw.scopes, n.LocalNames)
	case *hclsyntax.FunctionCallExpr:
		rw.function(n)
	case *hclsyntax.ScopeTraversalExpr:
		if n != rw.literal {
			rw.traversal(n)
		}
	}
	return nil
}

func (rw *rewriter) Exit(n hclsyntax.Node) hcl.Diagnostics {
	if _, ok := n.(hclsyntax.ChildScope); ok {
		rw.scopes = rw.scopes[:len(rw.scopes)-1]
	}
	return nil
}

func (rw *rewriter) function(n *hclsyntax.FunctionCallExpr) {
	if rw.p.run.table[n.Name] {
		return
	}
	rw.ok = false
	hint := diag.DidYouMean(n.Name, slices.Sorted(maps.Keys(rw.p.run.table)))
	if why := impure[n.Name]; why != "" {
		hint = " " + why
	}
	rw.p.run.errorf(config.Range(n.NameRange), "Unknown function", "There is no function named %q.%s", n.Name, hint)
}

// impure are functions that users of Terraform look for and that cannot exist
// here, with the reason.
var impure = map[string]string{
	"timestamp":     "There is no function that reads the clock, because the same configuration must always give the same plan. Pass the time in as a variable.",
	"plantimestamp": "There is no function that reads the clock, because the same configuration must always give the same plan. Pass the time in as a variable.",
	"uuid":          "There is no random function, because the same configuration must always give the same plan. uuidv5 makes a stable UUID from a name.",
	"bcrypt":        "bcrypt uses a random salt, but the same configuration must always give the same plan. Pass the hash in as a variable.",
}

func (rw *rewriter) traversal(n *hclsyntax.ScopeTraversalExpr) {
	name := n.Traversal.RootName()
	for _, s := range rw.scopes {
		if _, local := s[name]; local {
			return
		}
	}
	if rw.w.local(name) {
		rw.out.inst = true
		return
	}
	flat, used, ok := rw.p.resolve(n.Traversal, rw.w, rw.out)
	if !ok {
		rw.ok = false
		return
	}
	t := hcl.Traversal{hcl.TraverseRoot{Name: flat, SrcRange: hcl.RangeBetween(n.Traversal[0].SourceRange(), n.Traversal[used-1].SourceRange())}}
	n.Traversal = append(t, n.Traversal[used:]...)
}
