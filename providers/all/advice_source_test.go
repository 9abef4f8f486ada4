package all_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// This file reads the advice out of the source, so that none can be added without a case.

// judgingFiles returns the files of all providers that say how something moves.
func judgingFiles(t *testing.T) (*token.FileSet, []*ast.File) {
	t.Helper()
	set := token.NewFileSet()
	var files []*ast.File
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(set, path, nil, parser.SkipObjectResolution)
		if err == nil && contains(file, func(n ast.Node) bool { return judges(file, n) }) {
			files = append(files, file)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return set, files
}

func judges(file *ast.File, n ast.Node) bool {
	if call, is := n.(*ast.CallExpr); is {
		return slices.Contains([]string{"Advise", "Remind", "Work"}, ofApp(file, call.Fun))
	}
	_, isQualified := n.(*ast.SelectorExpr)
	name, isName := n.(*ast.Ident)
	return isQualified && slices.Contains([]string{"Differs", "Impossible"}, ofApp(file, n)) ||
		isName && ofApp(file, name) == "Says"
}

func contains(root ast.Node, is func(ast.Node) bool) bool {
	for n := range ast.Preorder(root) {
		if is(n) {
			return true
		}
	}
	return false
}

// ofApp returns the name in package app that a node of a file is, otherwise "".
func ofApp(file *ast.File, n ast.Node) string {
	switch n := n.(type) {
	case *ast.Ident:
		if file.Name.Name == "app" {
			return n.Name
		}
	case *ast.SelectorExpr:
		if from, is := n.X.(*ast.Ident); is && from.Name == "app" {
			return n.Sel.Name
		}
	}
	return ""
}

// literal returns the text of string literals that are joined by +.
func literal(n ast.Node) (text string, is bool) {
	switch n := n.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(n.Value)
		return text, err == nil
	case *ast.BinaryExpr:
		left, isLeft := literal(n.X)
		right, isRight := literal(n.Y)
		return left + right, isLeft && isRight
	}
	return "", false
}

// allAdvice returns each format, and whether it is for a step by hand.
func allAdvice(t *testing.T) map[string]bool {
	t.Helper()
	set, files := judgingFiles(t)
	all := map[string]bool{}
	for _, file := range files {
		for n := range ast.Preorder(file) {
			call, is := n.(*ast.CallExpr)
			if !is || ofApp(file, call.Fun) != "Advise" && ofApp(file, call.Fun) != "Remind" {
				continue
			}
			format, is := literal(call.Args[0])
			if !is {
				t.Errorf("%s: the format of advice must be a literal", set.Position(call.Pos()))
			}
			all[format] = ofApp(file, call.Fun) == "Remind"
		}
	}
	return all
}

var instruction = regexp.MustCompile(`(?i)(^|[.:;,] (then |or |and )?)(add|change|check|choose|complete|copy|` +
	`correct|declare|dump|give|install|keep|let|listen|make|move|name|put|register|remove|replace|run|serve|set|` +
	`use|write) (a|an|all|each|its?|one|that|the|them|these|this|[a-z]+_[a-z_]+|\w+( in| to| =|\.))(\W|$)`)

// Advice in the reason of a finding would have no case, and work without advice has no way out.
func TestAdviceIsNowhereElse(t *testing.T) {
	set, files := judgingFiles(t)
	for _, file := range files {
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				return n.Type.Results == nil || !contains(n.Type.Results, isForPlans)
			case *ast.Field:
				return false // its tag is for the reference
			case *ast.CallExpr:
				name := ofApp(file, n.Fun)
				return name != "Advise" && name != "Remind" && !contains(n.Fun, isForPlans)
			case *ast.CompositeLit:
				if fit := field(n, "Fit"); fit != nil && ofApp(file, fit) == "Impossible" && field(n, "Advice") == nil {
					t.Errorf("%s: work without advice", set.Position(n.Pos()))
				}
			case *ast.AssignStmt:
				if slices.ContainsFunc(n.Rhs, func(e ast.Expr) bool { return ofApp(file, e) == "Impossible" }) {
					t.Errorf("%s: work without advice; use app.Work", set.Position(n.Pos()))
				}
			}
			text, is := literal(n)
			if is && strings.HasSuffix(text, ".") && instruction.MatchString(text) {
				t.Errorf("%s: %q belongs into app.Advise or app.Remind", set.Position(n.Pos()),
					instruction.FindString(text))
			}
			return !is
		})
	}
}

// isForPlans reports whether a node names what the diagnostics and refusals of plans are made of.
func isForPlans(n ast.Node) bool {
	s, is := n.(*ast.SelectorExpr)
	return is && slices.Contains([]string{"List", "Errorf", "Warnf", "Refusal"}, s.Sel.Name)
}

func field(lit *ast.CompositeLit, name string) ast.Expr {
	for _, e := range lit.Elts {
		if pair, is := e.(*ast.KeyValueExpr); is {
			if key, is := pair.Key.(*ast.Ident); is && key.Name == name {
				return pair.Value
			}
		}
	}
	return nil
}
