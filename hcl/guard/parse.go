// Package guard parses and evaluates HCL within limits. HCL's parser and evaluator recurse without one, and a stack
// overflow can't be turned into an error; values.go bounds what expressions compute. It imports nothing of the project.
package guard

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/json"
	"github.com/zclconf/go-cty/cty"
)

// Deepest is how far text may be nested. An operator nests its operands, so it counts too.
const Deepest = 1000

// ErrTooDeep says that data has more levels than Deepest.
var ErrTooDeep = fmt.Errorf("it is nested more than %d levels deep, which is the limit", Deepest)

// ShallowJSON refuses JSON that is nested too deeply for cty's decoder, which recurses without a limit.
func ShallowJSON(text string) error {
	depth, quoted := 0, false
	for i := 0; i < len(text) && depth <= Deepest; i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case !quoted && (c == '[' || c == '{'):
			depth++
		case !quoted && (c == ']' || c == '}'):
			depth--
		}
	}
	if depth > Deepest {
		return ErrTooDeep
	}
	return nil
}

// FewItems refuses data with more than MostItems, before a parser needs a hundred times its size. It counts the texts
// between separators, outside of double quotes.
func FewItems(text, separators string) error {
	n, quoted, inItem := 0, false, false
	for i := 0; i < len(text) && len(text) > MostItems; i++ {
		switch c := text[i]; {
		case !quoted && strings.IndexByte(separators, c) >= 0:
			inItem = false
		case c == '\n':
			quoted = false
		case c <= ' ':
		default:
			if !inItem {
				n++
			}
			if inItem, quoted = true, quoted != (c == '"'); c == '\\' {
				i++
			}
		}
		if n > MostItems {
			return fmt.Errorf("it has more than %d items, which is the limit", MostItems)
		}
	}
	return nil
}

// Config parses a file of the native syntax. The body is never nil.
func Config(src []byte, name string) (*hclsyntax.Body, hcl.Diagnostics) {
	if ds := nesting(src, name, hclsyntax.LexConfig); ds != nil {
		return &hclsyntax.Body{}, ds
	}
	f, ds := hclsyntax.ParseConfig(src, name, hcl.InitialPos)
	return f.Body.(*hclsyntax.Body), heredocSpace(src, ds)
}

// JSON parses a file of the JSON syntax. The body is never nil.
func JSON(src []byte, name string) (hcl.Body, hcl.Diagnostics) {
	// The native lexer understands JSON, with the templates in its strings.
	if ds := nesting(src, name, hclsyntax.LexConfig); ds != nil {
		return hcl.EmptyBody(), ds
	}
	f, ds := json.Parse(src, name)
	if f == nil {
		return hcl.EmptyBody(), ds
	}
	return f.Body, ds
}

// Expression parses one expression.
func Expression(src []byte, name string) (hclsyntax.Expression, hcl.Diagnostics) {
	if ds := nesting(src, name, hclsyntax.LexExpression); ds != nil {
		return &hclsyntax.LiteralValueExpr{Val: cty.DynamicVal}, ds
	}
	return hclsyntax.ParseExpression(src, name, hcl.InitialPos)
}

// Template parses a template.
func Template(src []byte, name string) (hclsyntax.Expression, hcl.Diagnostics) {
	if ds := nesting(src, name, hclsyntax.LexTemplate); ds != nil {
		return nil, ds
	}
	x, ds := hclsyntax.ParseTemplate(src, name, hcl.InitialPos)
	if !ds.HasErrors() {
		Bound(x)
	}
	return x, ds
}

type lexer func([]byte, string, hcl.Pos) (hclsyntax.Tokens, hcl.Diagnostics)

// nesting refuses text that is nested too deeply. It looks at a few top-level items at a time,
// because tokens need a hundred times the memory of their text.
func nesting(src []byte, name string, lex lexer) hcl.Diagnostics {
	const piece = 4 << 10
	for from, n := hcl.InitialPos, piece; len(src)-from.Byte > Deepest; {
		end := min(from.Byte+n, len(src))
		tokens, _ := lex(src[from.Byte:end], name, from) // the parser reports these errors
		at, next := tooDeep(tokens)
		switch long := tooManyLines(tokens); {
		case long != nil:
			return hcl.Diagnostics{{Severity: hcl.DiagError, Summary: "Text is too long", Subject: long,
				Detail: fmt.Sprintf("A heredoc or a template can have at most %d lines. Move them into a file, and "+
					"read that with file().", mostLines)}}
		case at != nil:
			return hcl.Diagnostics{{Severity: hcl.DiagError, Summary: "Nested too deeply", Subject: at,
				Detail: fmt.Sprintf("Brackets, blocks and operators are nested more than %d levels deep here. "+
					"Move parts of the expression into local values.", Deepest)}}
		case end == len(src):
			return nil
		case next.Byte > from.Byte:
			from, n = next, piece
		default:
			n *= 8
		}
	}
	return nil
}

// mostLines bounds a heredoc or a template: HCL joins their lines in quadratic time.
const mostLines = 50_000

// tooManyLines returns the place of the first line beyond the limit, nil for none.
func tooManyLines(tokens hclsyntax.Tokens) *hcl.Range {
	lines := 0
	for _, t := range tokens {
		if t.Type == hclsyntax.TokenCHeredoc {
			lines = 0
		} else if t.Type == hclsyntax.TokenStringLit && bytes.HasSuffix(t.Bytes, []byte("\n")) {
			if lines++; lines > mostLines {
				return &t.Range
			}
		}
	}
	return nil
}

// level is an open bracket, with the operators since its last separator.
type level struct {
	open      hclsyntax.TokenType
	operators int
}

// tooDeep returns the place of the first token beyond the limit, nil for none. next is where the
// last top-level item begins.
func tooDeep(tokens hclsyntax.Tokens) (at *hcl.Range, next hcl.Pos) {
	stack := []level{{open: hclsyntax.TokenOBrace}}
	depth, directives := 0, 0
	inComment := false // one that ends beyond the tokens
	for i, t := range tokens {
		top := &stack[len(stack)-1]
		inComment = inComment || i > 0 && t.Type == hclsyntax.TokenStar && tokens[i-1].Type == hclsyntax.TokenSlash
		if len(stack) == 1 && t.Type == hclsyntax.TokenNewline && !inComment {
			next = t.Range.End
		}
		switch t.Type {
		case hclsyntax.TokenOBrace, hclsyntax.TokenOBrack, hclsyntax.TokenOParen,
			hclsyntax.TokenTemplateInterp, hclsyntax.TokenTemplateControl:
			if t.Type == hclsyntax.TokenOBrack { // a[0][1] nests, too
				top.operators, depth = top.operators+1, depth+1
			}
			stack, depth = append(stack, level{open: t.Type}), depth+1
		case hclsyntax.TokenCBrace, hclsyntax.TokenCBrack, hclsyntax.TokenCParen, hclsyntax.TokenTemplateSeqEnd:
			if len(stack) > 1 {
				stack, depth = stack[:len(stack)-1], depth-1-top.operators
			}
		case hclsyntax.TokenComma, hclsyntax.TokenNewline, hclsyntax.TokenComment:
			endsLine := t.Type != hclsyntax.TokenComment || t.Bytes[len(t.Bytes)-1] == '\n'
			if t.Type == hclsyntax.TokenComma || endsLine && top.open == hclsyntax.TokenOBrace {
				top.operators, depth = 0, depth-top.operators
			}
		case hclsyntax.TokenIdent:
			if i > 0 && tokens[i-1].Type == hclsyntax.TokenTemplateControl {
				directives += nests[string(t.Bytes)]
			}
		default:
			if operators[t.Type] {
				top.operators, depth = top.operators+1, depth+1
			}
		}
		if depth+directives > Deepest {
			return &t.Range, next
		}
	}
	return nil, next
}

// nests says how the directives of templates change the depth.
var nests = map[string]int{"if": 1, "for": 1, "endif": -1, "endfor": -1}

var operators = map[hclsyntax.TokenType]bool{
	hclsyntax.TokenStar: true, hclsyntax.TokenSlash: true, hclsyntax.TokenPlus: true, hclsyntax.TokenMinus: true,
	hclsyntax.TokenPercent: true, hclsyntax.TokenEqualOp: true, hclsyntax.TokenNotEqual: true,
	hclsyntax.TokenLessThan: true, hclsyntax.TokenLessThanEq: true, hclsyntax.TokenGreaterThan: true,
	hclsyntax.TokenGreaterThanEq: true, hclsyntax.TokenAnd: true, hclsyntax.TokenOr: true,
	hclsyntax.TokenBang: true, hclsyntax.TokenQuestion: true,
}
