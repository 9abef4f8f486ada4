package eval

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/diag"
)

// resolve finds what a traversal refers to: its flat name, and how many steps that name takes. It
// records the reference in out, and reports unknown names.
func (p *program) resolve(t hcl.Traversal, w within, out *expr) (flat string, used int, ok bool) {
	root, at := t.RootName(), config.Range(t.SourceRange())
	second, has := step(t, 1)
	if has {
		at = config.Range(hcl.RangeBetween(t[0].SourceRange(), t[1].SourceRange()))
	}
	switch root {
	case "each", "count":
		return p.repetition(root, second, at, w, out)
	case "path":
		return p.path(second, at)
	}
	kind, known := nameKinds[root]
	if _, block := p.run.kinds[root]; block {
		kind, known = "a "+root+" block", true
	}
	if !known {
		p.unknownRoot(root, !has, config.Range(t[0].SourceRange()), w)
		return "", 0, false
	}
	if !has {
		p.run.errorf(at, "Incomplete reference", "%q is incomplete: name %s, such as %s.%s.", root, kind, root, p.example(root))
		return "", 0, false
	}
	name := root + "." + second
	it := p.names[name]
	if it == nil {
		p.run.errorf(at, "Unknown name", "There is no %s named %q in this module.%s", strings.TrimPrefix(kind, "a "), second, p.near(root, second))
		return "", 0, false
	}
	_, output := step(t, 2)
	output = output && it.kind == callItem && out.native && !it.repeated()
	if name == w.self && !output {
		p.run.errorf(at, "Self-reference", "%s can't refer to itself.", name)
		return "", 0, false
	}
	used = 2
	switch {
	case output:
		// For a module with a single instance, the reference is to the output itself, so that it
		// doesn't wait for the module's other outputs.
		o, _ := step(t, 2)
		if child := it.child; child != nil && child.names["output."+o] == nil {
			p.run.errorf(config.Range(t[2].SourceRange()), "Unknown name", "The %s %q has no output named %q.%s", root, second, o, child.near("output", o))
			return "", 0, false
		}
		name, used = name+"."+o, 3
	case it.kind == callItem && out.order:
		name = "+" + name
	}
	it.used = it.used || !out.order
	it.early = it.early || !out.order && p.looksInto(t[used:], w, out)
	out.refs = append(out.refs, ref{name: name, rest: t[used:], at: at})
	return name, used, true
}

// looksInto reports whether a reference may need the attributes of a block, and not only its
// identity. All references do, except those that pass the whole block as an argument to another
// block. Outputs of the root module don't count, because they can wait for values that are read
// later.
func (p *program) looksInto(rest hcl.Traversal, w within, out *expr) bool {
	switch from := p.names[w.self]; {
	case from == nil:
		return true
	case from.kind == outputItem:
		return !p.root
	case from.kind != blockItem, w.reads:
		return true
	}
	if len(rest) == 1 {
		if _, index := rest[0].(hcl.TraverseIndex); index {
			rest = nil
		}
	}
	_, whole := out.Expression.(*hclsyntax.ScopeTraversalExpr)
	return !whole || len(rest) > 0
}

// nameKinds are the first words of references, besides the types of blocks.
var nameKinds = map[string]string{"var": "a variable", "local": "a local value", "module": "a module",
	"configuration": "a configuration"}

// step is the name that the i-th step of a traversal gives.
func step(t hcl.Traversal, i int) (string, bool) {
	if i >= len(t) {
		return "", false
	}
	switch s := t[i].(type) {
	case hcl.TraverseAttr:
		return s.Name, true
	case hcl.TraverseIndex:
		if s.Key.Type() == cty.String && s.Key.IsKnown() && !s.Key.IsNull() {
			return s.Key.AsString(), true
		}
	}
	return "", false
}

func (p *program) repetition(root, second string, at diag.Range, w within, out *expr) (string, int, bool) {
	need, set, names := "for_each", w.each, []string{"key", "value"}
	if root == "count" {
		need, set, names = "count", w.count, []string{"index"}
	}
	switch {
	case !set && w.repeats:
		p.run.errorf(at, "No "+need+" here", "%s is only available in a block with %s, and %s doesn't have it.", root, need, w.what)
		return "", 0, false
	case !set:
		p.run.errorf(at, "No "+need+" here", "%s is only available in a block with %s, which %s can't have.", root, need, w.what)
		return "", 0, false
	}
	for _, n := range names {
		if second == n {
			out.inst = true
			return root + "." + n, 2, true
		}
	}
	p.run.errorf(at, "Unknown attribute", "%s", unknownAttribute(root, second, names))
	return "", 0, false
}

func (p *program) path(second string, at diag.Range) (string, int, bool) {
	names := []string{"cwd", "module", "root"}
	for _, n := range names {
		if second == n {
			return "path." + n, 2, true
		}
	}
	p.run.errorf(at, "Unknown attribute", "%s", unknownAttribute("path", second, names))
	return "", 0, false
}

// unknownRoot reports a reference whose first word is unknown. A single word may have been meant
// as text, or as a shell variable within a text.
func (p *program) unknownRoot(root string, alone bool, at diag.Range, w within) {
	known := []string{"var", "local", "module", "configuration", "path", "each", "count"}
	if alone { // none of these can stand alone
		known = nil
	}
	known = append(known, slices.Sorted(maps.Keys(p.run.kinds))...)
	known = append(known, w.iterators...)
	hint := " A reference starts with var, local, module, path, each, count or a block type; text must be in quotes."
	if alone && p.run.inText(at) {
		hint = fmt.Sprintf(" For a variable of the shell write $%s or $${%[1]s}: ${…} is filled in by clusterform.", root)
	} else if alone {
		hint = fmt.Sprintf(" If it is text, put it in quotes: %q.", root)
	}
	if meant := diag.DidYouMean(root, known); alone {
		hint += meant
	} else {
		hint = cmp.Or(meant, hint)
	}
	p.run.errorf(at, "Unknown name", "There is nothing named %q to refer to.%s", root, hint)
}

// declared are the names of one kind of thing.
func (p *program) declared(root string) []string {
	var names []string
	for _, it := range p.items {
		if n, ok := strings.CutPrefix(it.name, root+"."); ok {
			names = append(names, n)
		}
	}
	return names
}

// suggest is the declared name nearest to the given one, "" when none is near.
func (p *program) suggest(root, given string) string {
	return diag.Suggest(given, p.declared(root))
}

// near suggests a declared name, or lists the few that there are.
func (p *program) near(root, given string) string {
	known := p.declared(root)
	for _, name := range known {
		if p.names[root+"."+name].hasKey(given) {
			return fmt.Sprintf(" Did you mean %s.%s[%q]?", root, name, given)
		}
	}
	if hint := diag.DidYouMean(given, known); hint != "" {
		return hint
	}
	switch {
	case len(known) == 0 && root == "var":
		return fmt.Sprintf(" Declare it: variable %q {}", given)
	case len(known) == 0:
		return " There are none."
	case len(known) <= 8:
		return " Declared: " + strings.Join(known, ", ") + "."
	}
	return ""
}

// hasKey reports whether the for_each of a block is a literal map with a key.
func (it *item) hasKey(key string) bool {
	if it == nil || it.block == nil || it.block.Meta.ForEach == nil {
		return false
	}
	pairs, _ := hcl.ExprMap(it.block.Meta.ForEach.Expr) // any other expression has none
	return slices.ContainsFunc(pairs, func(pair hcl.KeyValuePair) bool {
		k, ds := pair.Key.Value(nil)
		return !ds.HasErrors() && k.RawEquals(cty.StringVal(key))
	})
}

// example is a declared name of this kind, for messages.
func (p *program) example(root string) string {
	if names := p.declared(root); len(names) > 0 {
		return names[0]
	}
	return "NAME"
}

// inText reports whether a place is within ${…} of a text.
func (r *run) inText(at diag.Range) bool {
	src := r.sources[at.File]
	return at.Start.Byte <= len(src) && bytes.HasSuffix(bytes.TrimRight(src[:at.Start.Byte], " \t~"), []byte("${"))
}

// lint warns of the numbers that lose their spelling, and of variables and local values that nothing refers to.
func (r *run) lint() {
	if r.ds.HasErrors() {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(r.programs)) {
		p := r.programs[key]
		if p.cfg.Source.Dir == "" || r.tree(p.cfg.Source.Dir) != nil || p.inputs != nil && !p.root {
			continue // nobody here can change it
		}
		for _, it := range p.items {
			r.checkNumbers(it)
			switch {
			case it.used:
			case it.kind == variableItem:
				r.report(diag.Warnf(it.at, "Unused variable", "Nothing refers to the variable %q. Remove it, or use it as var.%s.", it.variable.Name, it.variable.Name))
			case it.kind == localItem:
				r.report(diag.Warnf(it.at, "Unused local value", "Nothing refers to %s. Remove it, or use it.", it.name))
			}
		}
	}
}
