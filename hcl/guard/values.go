package guard

import (
	"errors"
	"fmt"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

const (
	// MostItems is how many items a computed value may have, nested ones included.
	MostItems = 1_000_000
	// mostRounds is how often the innermost of nested for expressions may run.
	mostRounds = 5_000_000
	// MostText is the number of bytes that its strings may have together.
	MostText = 32 << 20
	// mostBits bounds the exponent of a number: its digits take quadratic time to print.
	mostBits = 1 << 16
)

// ErrTooMuchText says that a result would have more than MostText.
var ErrTooMuchText = fmt.Errorf("the result would have more than %d MB of text, which is the limit", MostText>>20)

// size is what values amount to when they are written out. Values share their parts, so a few lines
// can make one that is small in memory and takes years to walk.
type size struct{ items, bytes int }

func (s *size) exceeded() bool { return s.items > MostItems || s.bytes > MostText }

// add counts a value until a limit is exceeded. Unless deep, it doesn't look into collections.
func (s *size) add(v cty.Value, deep bool) {
	s.items++
	v, _ = v.Unmark()
	switch t := v.Type(); {
	case !v.IsKnown() || v.IsNull() || t == cty.Bool:
	case t == cty.String:
		s.bytes += len(v.AsString())
	case t == cty.Number:
		if tooLong(v) {
			s.bytes += MostText + 1
		}
	case !v.CanIterateElements():
	case !deep || t.IsSetType(): // iterating over a set sorts it, and its items have been hashed already
		s.items += v.LengthInt()
	case t.IsObjectType():
		for name := range t.AttributeTypes() {
			if s.bytes += len(name); !s.exceeded() {
				s.add(v.GetAttr(name), true)
			}
		}
	default:
		for it := v.ElementIterator(); !s.exceeded() && it.Next(); {
			_, item := it.Element()
			s.add(item, true)
		}
	}
}

func tooLong(number cty.Value) bool {
	exponent := number.AsBigFloat().MantExp(nil)
	return max(exponent, -exponent) > mostBits
}

// Numbers refuses a value from outside that has a number with too many digits, such as 1e999999999.
func Numbers(v cty.Value) error {
	for _, part := range cty.DeepValues(v) {
		part, _ = part.Unmark()
		if part.Type() != cty.Number || !part.IsKnown() || part.IsNull() {
			continue
		}
		if tooLong(part) || part.AsBigFloat().IsInf() { // a still larger exponent is read as infinity
			return errors.New("it has a number with more than about 20,000 digits, which is the limit")
		}
	}
	return nil
}

func (s *size) refusal(at hcl.Range) hcl.Diagnostics {
	if !s.exceeded() {
		return nil
	}
	limit := fmt.Sprintf("%d items, nested ones included", MostItems)
	if s.bytes > MostText {
		limit = fmt.Sprintf("%d MB of text, or a number with about 20,000 digits", MostText>>20)
	}
	return hcl.Diagnostics{{Severity: hcl.DiagError, Summary: "Value is too large", Subject: &at,
		Detail: "A computed value can have at most " + limit + ". Compute less at once, or read large content " +
			"with an argument that takes a path."}}
}

// Value refuses a value that is too large.
func Value(v cty.Value, at hcl.Range) hcl.Diagnostics {
	var s size
	s.add(v, true)
	return s.refusal(at)
}

// Bound changes an expression in place, so that its evaluation stops before it builds too large a
// value: from the arguments of a call, the parts of a template, or the rounds of for expressions.
// Expressions of the JSON syntax stay as they are.
func Bound(e hcl.Expression) {
	if native, ok := e.(hclsyntax.Expression); ok {
		_ = hclsyntax.Walk(native, &binder{})
	}
}

// binder has the for expressions around the node that it visits.
type binder struct{ around []*loop }

func (b *binder) Enter(n hclsyntax.Node) hcl.Diagnostics {
	switch n := n.(type) {
	case *hclsyntax.FunctionCallExpr:
		measure(n.Args)
	case *hclsyntax.TemplateExpr:
		measure(n.Parts)
	case *hclsyntax.ForExpr:
		l := &loop{ParenthesesExpr: wrapped(n.CollExpr), stopped: new(bool)}
		if len(b.around) > 0 {
			l.outer = b.around[len(b.around)-1]
			l.stopped = l.outer.stopped
		}
		b.around = append(b.around, l)
		n.CollExpr = l
		n.ValExpr = &part{ParenthesesExpr: wrapped(n.ValExpr), sum: &l.made, deep: true, stopped: l.stopped}
	}
	return nil
}

func (b *binder) Exit(n hclsyntax.Node) hcl.Diagnostics {
	if _, ok := n.(*hclsyntax.ForExpr); ok {
		b.around = b.around[:len(b.around)-1]
	}
	return nil
}

// wrapped returns an expression that the types below can embed: only hclsyntax can implement its nodes.
func wrapped(e hclsyntax.Expression) *hclsyntax.ParenthesesExpr {
	return &hclsyntax.ParenthesesExpr{Expression: e, SrcRange: e.Range()}
}

// measure makes expressions count towards one size.
func measure(list []hclsyntax.Expression) {
	var sum *size
	for i, e := range list {
		if t, ok := e.(*hclsyntax.TemplateExpr); ok && t.IsStringLiteral() {
			continue
		} else if l, ok := e.(*hclsyntax.LiteralValueExpr); ok && l.Val.Type() == cty.String {
			continue
		}
		_, named := e.(*hclsyntax.ScopeTraversalExpr) // its value has passed the limits
		p := &part{ParenthesesExpr: wrapped(e), sum: sum, first: sum == nil, deep: !named}
		if p.first {
			sum = &size{}
			p.sum = sum
		}
		list[i] = p
	}
}

// part is an expression whose values count towards a size.
type part struct {
	*hclsyntax.ParenthesesExpr
	sum         *size
	first, deep bool
	stopped     *bool // of the loop whose results these are, nil for none
}

// UnwrapExpression lets HCL's static analysis see the expression.
func (p *part) UnwrapExpression() hcl.Expression { return p.Expression }

func (p *part) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	if p.first {
		*p.sum = size{}
	}
	if p.sum.exceeded() || p.stopped != nil && *p.stopped { // and reported
		return cty.DynamicVal, nil
	}
	v, ds := p.Expression.Value(ctx)
	if p.sum.add(v, p.deep); !p.sum.exceeded() {
		return v, ds
	}
	if p.stopped != nil {
		*p.stopped = true
	}
	return cty.DynamicVal, append(ds, p.sum.refusal(p.SrcRange)...)
}

// loop is the collection of a for expression.
type loop struct {
	*hclsyntax.ParenthesesExpr
	outer   *loop
	rounds  int   // of this loop and the running ones around it, multiplied; 0 until it has its collection
	made    size  // of its results
	stopped *bool // shared by all loops within the outermost one
}

// UnwrapExpression lets static analysis see the collection.
func (l *loop) UnwrapExpression() hcl.Expression { return l.Expression }

func (l *loop) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	if l.rounds, l.made = 0, (size{}); l.outer == nil {
		*l.stopped = false
	} else if *l.stopped {
		return cty.DynamicVal, nil
	}
	v, ds := l.Expression.Value(ctx)
	if plain, _ := v.Unmark(); plain.IsKnown() && !plain.IsNull() && plain.CanIterateElements() {
		l.rounds = plain.LengthInt()
	}
	for outer := l.outer; outer != nil; outer = outer.outer {
		if outer.rounds > 0 {
			l.rounds *= outer.rounds
			break
		}
	}
	if l.rounds <= mostRounds {
		return v, ds
	}
	*l.stopped = true
	return cty.DynamicVal, ds.Append(&hcl.Diagnostic{Severity: hcl.DiagError, Summary: "Too many repetitions",
		Subject: &l.SrcRange, Detail: fmt.Sprintf("With the for expressions around it, this one would run %d times; "+
			"the limit is %d. Filter the collections first, or look values up in a map.", l.rounds, mostRounds)})
}
