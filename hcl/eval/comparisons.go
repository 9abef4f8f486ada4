package eval

import (
	"maps"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
)

// A comparison with a word that can't occur makes a test that can't fail. This file finds such comparisons in the
// syntax of a condition, so that it needs no values: a list that is empty in this run hides none.

// valuePath says which part of Look.Values an expression yields. The zero value is any other expression.
type valuePath struct {
	path string
	// lists is the number of lists around it that for expressions and splats have made.
	lists int
}

func (p valuePath) child(name string) valuePath {
	if p.path == "" || p.lists > 0 {
		return valuePath{}
	}
	return valuePath{path: p.path + "." + name}
}

func (p valuePath) element() valuePath {
	if p.lists > 0 {
		return valuePath{p.path, p.lists - 1}
	}
	return p.child("*")
}

func (p valuePath) list() valuePath { return valuePath{p.path, p.lists + 1} }

func (p valuePath) follow(steps hcl.Traversal) valuePath {
	for _, step := range steps {
		if attr, named := step.(hcl.TraverseAttr); named {
			p = p.child(attr.Name)
		} else {
			p = p.element()
		}
	}
	return p
}

// pathScope has the paths of variables. That of a splat's item has the name "".
type pathScope map[string]valuePath

func (s pathScope) with(name string, p valuePath) pathScope {
	inner := maps.Clone(s)
	inner[name] = p
	return inner
}

// within returns the scope of a for expression's parts.
func (s pathScope) within(e *hclsyntax.ForExpr) pathScope {
	return s.with(e.KeyVar, valuePath{}).with(e.ValVar, s.pathOf(e.CollExpr).element())
}

// keepElements are the functions that return elements of their only argument.
var keepElements = map[string]bool{"toset": true, "tolist": true, "distinct": true, "sort": true}

func (s pathScope) pathOf(e hclsyntax.Expression) valuePath {
	switch e := e.(type) {
	case *hclsyntax.ParenthesesExpr:
		return s.pathOf(e.Expression)
	case *hclsyntax.ScopeTraversalExpr:
		return s[e.Traversal.RootName()].follow(e.Traversal[1:])
	case *hclsyntax.RelativeTraversalExpr:
		return s.pathOf(e.Source).follow(e.Traversal)
	case *hclsyntax.IndexExpr:
		return s.pathOf(e.Collection).element()
	case *hclsyntax.AnonSymbolExpr:
		return s[""]
	case *hclsyntax.SplatExpr:
		return s.with("", s.pathOf(e.Source).element()).pathOf(e.Each).list()
	case *hclsyntax.ForExpr:
		return s.within(e).pathOf(e.ValExpr).list()
	case *hclsyntax.FunctionCallExpr:
		if keepElements[e.Name] && len(e.Args) == 1 {
			return s.pathOf(e.Args[0])
		}
	}
	return valuePath{}
}

// comparisons walks a condition. scopes has one more for each for expression around the node.
type comparisons struct {
	run    *run
	never  func(path string, constant cty.Value) string
	scopes []pathScope
}

// checkComparisons takes an expression that isn't compiled yet.
func (r *run) checkComparisons(e hcl.Expression, l Look) {
	native, is := e.(hclsyntax.Expression)
	if !is || l.Never == nil {
		return
	}
	root := pathScope{}
	for name := range l.Values {
		root[name] = valuePath{path: name}
	}
	_ = hclsyntax.Walk(native, &comparisons{r, l.Never, []pathScope{root}})
}

func (c *comparisons) Enter(n hclsyntax.Node) hcl.Diagnostics {
	s := c.scopes[len(c.scopes)-1]
	switch n := n.(type) {
	case *hclsyntax.ForExpr:
		c.scopes = append(c.scopes, s.within(n))
	case *hclsyntax.BinaryOpExpr:
		if n.Op == hclsyntax.OpEqual || n.Op == hclsyntax.OpNotEqual {
			c.compare(s.pathOf(n.LHS), n.RHS)
			c.compare(s.pathOf(n.RHS), n.LHS)
		}
	case *hclsyntax.FunctionCallExpr:
		if n.Name == "contains" && len(n.Args) == 2 {
			c.compare(s.pathOf(n.Args[0]).element(), n.Args[1])
			c.compare(s.pathOf(n.Args[1]).list(), n.Args[0])
		}
	}
	return nil
}

func (c *comparisons) Exit(n hclsyntax.Node) hcl.Diagnostics {
	if _, is := n.(*hclsyntax.ForExpr); is {
		c.scopes = c.scopes[:len(c.scopes)-1]
	}
	return nil
}

// compare reports the constants in an expression that the value at a path never equals.
func (c *comparisons) compare(p valuePath, other hclsyntax.Expression) {
	if call, is := other.(*hclsyntax.FunctionCallExpr); is && keepElements[call.Name] && len(call.Args) == 1 {
		other = call.Args[0]
	}
	if list, is := other.(*hclsyntax.TupleConsExpr); is {
		for _, e := range list.Exprs {
			c.compare(p.element(), e)
		}
		return
	}
	switch other.(type) {
	case *hclsyntax.LiteralValueExpr, *hclsyntax.TemplateExpr:
	default:
		return
	}
	constant, ds := other.Value(nil)
	if p.path == "" || p.lists > 0 || ds.HasErrors() || constant.IsNull() {
		return
	}
	if why := c.never(p.path, constant); why != "" {
		c.run.errorf(config.Range(other.Range()), "Value never occurs", "%s", why)
	}
}
