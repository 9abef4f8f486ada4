package eval

import (
	"bytes"
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/ctymarks"

	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
)

// Every value that is derived from a secret is a secret. Marks say which values these are, and each part of an
// expression tells the run's secret.Set of those that it yields. A value without a mark costs one comparison.

// addSecrets makes the run redact every string in a value that is declared as sensitive.
func (r *run) addSecrets(v cty.Value) {
	for _, e := range cty.DeepValues(unmark(v)) {
		if text := stringIn(e); text != "" {
			r.secrets.Add(secret.New(text))
		}
		keys, _ := keysOf(e)
		for _, key := range keys {
			r.secrets.AddKey(key)
		}
	}
}

// addArguments tells the run's secret.Set of the arguments that are always secret, even if their values have no mark,
// and of those that never are. The latter don't count as names if nonsensitive may have put a secret into them.
func (n *node) addArguments(schema *providers.Schema, b providers.Body) {
	secrets := n.scope.run.secrets
	for name, v := range b.Attrs {
		switch a := schema.Attrs[schema.Current(name)]; {
		case a.Secret:
			var text providers.Text
			_ = text.FromCty(unmark(v.Value)) // null is no secret
			secrets.Add(text.Text)
		case !a.TakesSecrets && !n.uncovered:
			addNames(secrets, v.Value)
		}
	}
	for _, nb := range b.Blocks {
		for _, label := range nb.Labels {
			secrets.AddName(label)
		}
		if inner, known := schema.Blocks[schema.Current(nb.Type)]; known {
			n.addArguments(inner.Schema, nb.Body)
		}
	}
}

// addNames adds a string, or those of a list.
func addNames(secrets *secret.Set, v cty.Value) {
	switch t := v.Type(); {
	case v.IsMarked() || v.IsNull() || !v.IsKnown():
	case t.IsTupleType() || t.IsListType() || t.IsSetType():
		for _, element := range v.Elements() {
			addNames(secrets, element)
		}
	default:
		secrets.AddName(stringIn(v))
	}
}

// uncovers reports whether a declaration may call nonsensitive.
func (r *run) uncovers(it *item) bool {
	source := r.sources[it.span.File]
	end := min(it.span.End.Byte, len(source))
	return bytes.Contains(source[min(it.span.Start.Byte, end):end], []byte("nonsensitive"))
}

// inSources reports whether the files have a text in clear.
func (r *run) inSources(text string) bool {
	for _, source := range r.sources {
		if bytes.Contains(source, []byte(text)) {
			return true
		}
	}
	return false
}

// stringIn returns "" for anything but a known string.
func stringIn(v cty.Value) string {
	if v, _ = v.Unmark(); v.IsNull() || !v.IsKnown() || v.Type() != cty.String {
		return ""
	}
	return v.AsString()
}

// watcher looks at the results of expressions. Without a set, it only conceals their errors.
type watcher struct {
	secrets *secret.Set
	// keeps says that the names in its expressions are those of a module, whose values don't change; see once.
	keeps bool
	// run, if set, has the placeholders for the keys of maps without a value.
	run *run
}

func (w watcher) wrap(e hclsyntax.Expression) *watched {
	out := &watched{ParenthesesExpr: parenthesized(e), by: w}
	if w.keeps {
		out.once = onceFor(e)
	}
	return out
}

// watch returns an expression that is watched with all its parts.
func (w watcher) watch(e hclsyntax.Expression) hclsyntax.Expression {
	w.watchParts(e)
	switch e := e.(type) {
	case *hclsyntax.LiteralValueExpr, wrapper:
		return e
	case *hclsyntax.TemplateExpr:
		if e.IsStringLiteral() {
			return e
		}
	}
	return w.wrap(e)
}

// watchParts changes an expression in place. Call it after guard.Bound, which looks at the types of the parts.
func (w watcher) watchParts(e hclsyntax.Expression) {
	if called(e) == "nonsensitive" {
		w.secrets = nil
	}
	switch e := e.(type) {
	case *hclsyntax.LiteralValueExpr, *hclsyntax.ScopeTraversalExpr:
	case *hclsyntax.ObjectConsKeyExpr: // HCL tells a bare name by its type
		w.watchParts(e.Wrapped)
	case *hclsyntax.RelativeTraversalExpr:
		e.Source = w.watchSource(e.Source)
	case *hclsyntax.IndexExpr:
		e.Collection, e.Key = w.watchSource(e.Collection), w.watch(e.Key)
	default:
		each(reflect.ValueOf(e).Elem(), w.watch)
	}
	if loop, is := e.(*hclsyntax.ForExpr); is {
		markElements(loop)
	}
}

// watchSource is watch for a collection of which only one element is used. The others needn't be hidden.
func (w watcher) watchSource(e hclsyntax.Expression) hclsyntax.Expression {
	if called(e) == "nonsensitive" {
		return w.watch(e)
	}
	w.watchParts(e)
	if kept := (watcher{keeps: w.keeps}).wrap(e); kept.once != nil {
		return kept
	}
	return e
}

// watchJSON evaluates the templates in an expression of the JSON syntax again, because HCL doesn't expose their parts.
func (w watcher) watchJSON(e hcl.Expression, ctx *hcl.EvalContext) {
	written, _ := e.Value(nil) // the first evaluation has reported all errors
	for _, v := range cty.DeepValues(written) {
		if text := stringIn(v); strings.Contains(text, "{") {
			if template, ds := guard.Template([]byte(text), ""); !ds.HasErrors() {
				_, _ = w.watch(template).Value(ctx)
			}
		}
	}
}

// wrapper is an expression that has the value of another one.
type wrapper interface{ UnwrapExpression() hcl.Expression }

// parenthesized returns an expression that other types can embed: only hclsyntax can implement its nodes.
func parenthesized(e hclsyntax.Expression) *hclsyntax.ParenthesesExpr {
	return &hclsyntax.ParenthesesExpr{Expression: e, SrcRange: e.Range()}
}

type watched struct {
	*hclsyntax.ParenthesesExpr
	by   watcher
	once *once
}

func (e *watched) UnwrapExpression() hcl.Expression { return e.Expression }

func (e *watched) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	return e.once.get(ctx, func() (cty.Value, hcl.Diagnostics) { return e.by.evaluate(e.Expression, ctx) })
}

func (w watcher) evaluate(e hcl.Expression, ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	v, ds := e.Value(ctx)
	if ds.HasErrors() && w.run.readsUnset(e, ctx) {
		v, ds = cty.StringVal(w.run.unsetMap).Mark(providers.SensitiveMark), nil
	}
	conceal(ds)
	switch {
	case w.secrets == nil:
	case v.IsMarked() && assembles(e) && strings.Contains(stringIn(v), "\n"):
		w.secrets.Exempt(stringIn(v))
	case v.IsMarked(), called(e) == "nonsensitive":
		w.collect(v, false)
	}
	return v, ds
}

// called returns the name of the function that an expression calls, "" if it isn't a call.
func called(e hcl.Expression) string {
	if call, is := e.(*hclsyntax.FunctionCallExpr); is {
		return call.Name
	}
	return ""
}

// assembles reports whether an expression only puts texts together. The secrets among these are known, and its other
// lines, such as [Service], also occur elsewhere.
func assembles(e hcl.Expression) bool {
	switch e.(type) {
	case *hclsyntax.TemplateExpr, *hclsyntax.TemplateJoinExpr:
		return true
	}
	return rendersTemplate(e) || called(e) == "yamlencode" || called(e) == "join"
}

func rendersTemplate(e hcl.Expression) bool {
	return called(e) == "templatefile" || called(e) == "templatestring"
}

// collect hides the sensitive strings and whole numbers of a value, and publishes the others.
func (w watcher) collect(v cty.Value, sensitive bool) {
	sensitive = sensitive || v.IsMarked()
	text := stringIn(v)
	switch v, _ = v.Unmark(); {
	case v.IsNull() || !v.IsKnown():
	case v.Type() == cty.Number:
		if n, accuracy := v.AsBigFloat().Int64(); accuracy == big.Exact {
			text = strconv.FormatInt(n, 10)
		}
	case v.CanIterateElements():
		for key, element := range v.Elements() {
			w.collect(element, sensitive)
			if sensitive {
				w.secrets.AddKey(stringIn(key))
			} else {
				w.secrets.Publish(stringIn(key))
			}
		}
	}
	if sensitive {
		w.secrets.AddDerived(secret.New(text))
	} else {
		w.secrets.Publish(text)
	}
}

// markElements makes the elements of a sensitive collection sensitive within a for expression. HCL marks only the
// result.
func markElements(loop *hclsyntax.ForExpr) {
	c := &collection{ParenthesesExpr: parenthesized(loop.CollExpr), loop: loop}
	loop.CollExpr, loop.ValExpr = c, &round{parenthesized(loop.ValExpr), c, c}
	for _, e := range []*hclsyntax.Expression{&loop.KeyExpr, &loop.CondExpr} {
		if *e != nil {
			*e = &round{parenthesized(*e), c, providers.SensitiveMark}
		}
	}
}

// collection is that of a for expression. It is also a mark that doesn't leave that expression, so that one call of
// nonsensitive still uncovers the result.
type collection struct {
	*hclsyntax.ParenthesesExpr
	loop      *hclsyntax.ForExpr
	sensitive []string // the variables of the running loop that need a mark
}

func (c *collection) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	v, ds := c.Expression.Value(ctx)
	if c.sensitive = nil; v.IsMarked() {
		c.sensitive = []string{c.loop.ValVar}
		if v.Type().IsSetType() && c.loop.KeyVar != "" {
			c.sensitive = append(c.sensitive, c.loop.KeyVar)
		}
	}
	return v, ds
}

// round is a part of a for expression that is evaluated for each element.
type round struct {
	*hclsyntax.ParenthesesExpr
	of   *collection
	mark any
}

func (r *round) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	if r.of.sensitive == nil {
		return r.Expression.Value(ctx)
	}
	inner := ctx.NewChild()
	inner.Variables = map[string]cty.Value{}
	for _, name := range r.of.sensitive {
		inner.Variables[name] = ctx.Variables[name].Mark(r.mark)
	}
	if key := r.of.loop.KeyVar; key != "" && key != "_" {
		inner.Variables[hasSecretKey] = cty.True
	}
	v, ds := r.Expression.Value(inner)
	v, _ = v.WrangleMarksDeep(func(mark any, _ cty.Path) (ctymarks.WrangleAction, error) { // never fails
		if mark == r.of {
			return ctymarks.WrangleDrop, nil
		}
		return ctymarks.WrangleKeep, nil
	})
	return v, ds
}

// hasSecretKey is a variable that exists while a loop has named a key of a sensitive collection. Keys have no mark,
// because output would hide whatever is made of them.
const hasSecretKey = "has a secret key"

// conceal removes the reason from errors about sensitive arguments and keys: the reason may quote them, and redaction
// finds neither short values nor pieces.
func conceal(ds hcl.Diagnostics) {
	for _, d := range ds {
		about, is := d.Expression.(hclsyntax.Expression)
		if !is || d.EvalContext == nil {
			continue
		}
		d.Expression = nil // the expressions around it needn't look again
		_, withKey := lookup(d.EvalContext, hasSecretKey)
		sensitive := func(e hclsyntax.Expression) bool {
			v, _ := e.Value(d.EvalContext)
			return withKey || isSensitive(v)
		}
		args := []hclsyntax.Expression{about}
		if f, is := about.(*hclsyntax.FunctionCallExpr); is {
			args = f.Args
			if rendersTemplate(f) && len(args) > 0 { // its expressions conceal their own errors
				args = args[:1]
			}
		}
		call, inCall := hcl.DiagnosticExtra[hclsyntax.FunctionCallDiagExtra](d)
		switch r, inLoop := about.(*round); {
		case inCall && slices.ContainsFunc(args, sensitive):
			d.Detail = fmt.Sprintf("The call of %q failed. Its arguments are sensitive, so the reason is not shown.",
				call.CalledFunctionName())
		case inLoop && about == r.of.loop.KeyExpr && sensitive(about):
			d.Detail = "Each key must be a string that no other item has. This key is sensitive, so it is not shown."
		}
	}
}
