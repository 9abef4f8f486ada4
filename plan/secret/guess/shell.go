package guess

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// wordsOf splits a text that isn't valid shell.
func wordsOf(text string) []string {
	return strings.Fields(strings.NewReplacer(`"`, "", "'", "").Replace(text))
}

// inShell reports whether a text passes a secret to a program, if a shell runs it.
func inShell(text string) bool {
	script, err := syntax.NewParser(syntax.KeepComments(true)).Parse(strings.NewReader(text), "")
	if err != nil {
		return amongWords(wordsOf(text))
	}
	inComment := func(c syntax.Comment) bool { return inNode(&c, text) }
	return slices.ContainsFunc(script.Last, inComment) || slices.ContainsFunc(script.Stmts, func(s *syntax.Stmt) bool {
		// The text of a statement has neither its comments nor its here-documents.
		if len(s.Comments) > 0 || strings.Contains(text, "<<") {
			return inNode(s, text)
		}
		return statements.of(text[s.Pos().Offset():s.End().Offset()], func() bool { return inNode(s, text) })
	})
}

var statements memo[bool]

// inNode is inShell for a part of the script text.
func inNode(part syntax.Node, text string) bool {
	for node := range syntax.Preorder(part) {
		found := false
		switch n := node.(type) {
		case *syntax.Comment:
			found = amongWords(wordsOf(n.Text))
		case *syntax.Assign:
			found = n.Name != nil && byName(n.Name.Value, literal(n.Value))
		case *syntax.ParamExp:
			found = n.Param != nil && hasDefault(n) && byName(n.Param.Value, literal(n.Exp.Word))
		case *syntax.CallExpr:
			found = amongWords(literals(n.Args))
		case *syntax.Word:
			// A word may be a script itself, such as the one after sh -c.
			inner := literal(n)
			isScript := len(inner) < len(text) && strings.ContainsAny(inner, " \t\n")
			found = byForm(inner) || isScript && inShell(inner)
		}
		if found {
			return true
		}
	}
	return false
}

// reference stands for an expansion at the end of a word, so that -p$PASSWORD keeps a value.
// Like a path, a variable only refers to a secret.
const reference = "/"

// literal returns a word without its quotes and expansions. The default value of a variable stays.
func literal(word *syntax.Word) string {
	if word == nil {
		return ""
	}
	var text strings.Builder
	end := ""
	for _, part := range flatten(word.Parts) {
		end = ""
		switch p := part.(type) {
		case *syntax.Lit:
			text.WriteString(p.Value)
		case *syntax.SglQuoted:
			text.WriteString(p.Value)
		default:
			end = reference
		}
	}
	return text.String() + end
}

func literals(words []*syntax.Word) (texts []string) {
	for _, word := range words {
		texts = append(texts, literal(word))
	}
	return texts
}

// flatten replaces double quotes by their contents, and variables by their default values.
func flatten(parts []syntax.WordPart) (flat []syntax.WordPart) {
	for _, part := range parts {
		if quotes, ok := part.(*syntax.DblQuoted); ok {
			flat = append(flat, flatten(quotes.Parts)...)
		} else if variable, ok := part.(*syntax.ParamExp); ok && hasDefault(variable) {
			flat = append(flat, flatten(variable.Exp.Word.Parts)...)
		} else {
			flat = append(flat, part)
		}
	}
	return flat
}

func hasDefault(variable *syntax.ParamExp) bool {
	operators := []syntax.ParExpOperator{
		syntax.DefaultUnset, syntax.DefaultUnsetOrNull, syntax.AssignUnset, syntax.AssignUnsetOrNull}
	return variable.Exp != nil && variable.Exp.Word != nil && slices.Contains(operators, variable.Exp.Op)
}
