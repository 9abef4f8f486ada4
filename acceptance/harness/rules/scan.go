package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// product has the directories whose code may find effects.
var product = []string{"cmd", "hcl", "images", "plan", "providers", "steps"}

// rule is a declaration of a plan.Rule.
type rule struct {
	name, dir string
	at        token.Position
	// fields has the values of the constant fields, such as "data-loss" for Needs.
	fields map[string]string
	uses   []token.Position
}

// findings are the rules of some directories, and the places that make an effect without one.
type findings struct {
	rules  []*rule
	faults []string

	files     *token.FileSet
	constants map[string]string // of the package plan
	own       map[string]string // of the package that is being read
}

func scan(tree fs.FS, dirs ...string) (*findings, error) {
	f := &findings{files: token.NewFileSet()}
	packages, err := f.parse(tree, append([]string{"plan"}, dirs...))
	f.constants = f.readConstants(packages["plan"])
	for dir, files := range packages {
		asked := func(root string) bool { return strings.HasPrefix(dir+"/", path.Clean(root)+"/") }
		if dir != "plan" && slices.ContainsFunc(dirs, asked) {
			f.readPackage(dir, files)
		}
	}
	slices.SortFunc(f.rules, func(a, b *rule) int {
		if a.at.Filename == b.at.Filename {
			return a.at.Line - b.at.Line
		}
		return strings.Compare(a.at.Filename, b.at.Filename)
	})
	slices.Sort(f.faults)
	return f, err
}

// parse returns the files of the packages below the roots, without tests.
func (f *findings) parse(tree fs.FS, roots []string) (map[string][]*ast.File, error) {
	packages, seen := map[string][]*ast.File{}, map[string]bool{}
	visit := func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == "testdata":
			return fs.SkipDir
		case seen[name], !strings.HasSuffix(name, ".go"), strings.HasSuffix(name, "_test.go"):
			return nil
		}
		seen[name] = true
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(f.files, name, text, parser.SkipObjectResolution)
		packages[path.Dir(name)] = append(packages[path.Dir(name)], file)
		return err
	}
	for _, root := range roots {
		if err := fs.WalkDir(tree, path.Clean(root), visit); err != nil {
			return nil, err
		}
	}
	return packages, nil
}

// values calls visit for each variable or constant of a file's top level that has a value.
func values(file *ast.File, visit func(name *ast.Ident, value ast.Expr)) {
	for _, declaration := range file.Decls {
		general, is := declaration.(*ast.GenDecl)
		if !is {
			continue
		}
		for _, spec := range general.Specs {
			if v, is := spec.(*ast.ValueSpec); is && len(v.Values) == len(v.Names) {
				for i, name := range v.Names {
					visit(name, v.Values[i])
				}
			}
		}
	}
}

func (f *findings) readConstants(files []*ast.File) map[string]string {
	constants := map[string]string{}
	for _, file := range files {
		values(file, func(name *ast.Ident, value ast.Expr) {
			if text, constant := f.text(value); constant {
				constants[name.Name] = text
			}
		})
	}
	return constants
}

// text evaluates strings, their sums, and the constants of their own package and of the package plan.
func (f *findings) text(expr ast.Expr) (text string, constant bool) {
	switch e := expr.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(e.Value)
		return text, err == nil
	case *ast.BinaryExpr:
		left, leftKnown := f.text(e.X)
		right, rightKnown := f.text(e.Y)
		return left + right, leftKnown && rightKnown
	case *ast.CallExpr:
		if ofPlan(e.Fun) == "EffectKind" && len(e.Args) == 1 {
			return f.text(e.Args[0])
		}
	case *ast.Ident:
		text, constant = f.own[e.Name]
		return text, constant
	}
	text, constant = f.constants[ofPlan(expr)]
	return text, constant
}

// ofPlan returns NAME for the expression plan.NAME, otherwise "".
func ofPlan(expr ast.Expr) string {
	selector, is := expr.(*ast.SelectorExpr)
	if !is {
		return ""
	}
	if owner, is := selector.X.(*ast.Ident); !is || owner.Name != "plan" {
		return ""
	}
	return selector.Sel.Name
}

func (f *findings) fault(at ast.Node, format string, args ...any) {
	f.faults = append(f.faults, fmt.Sprintf("%s: %s", f.files.Position(at.Pos()), fmt.Sprintf(format, args...)))
}

func (f *findings) readPackage(dir string, files []*ast.File) {
	f.own = nil // those of the previous package don't count
	f.own = f.readConstants(files)
	rules, declared := map[string]*rule{}, map[ast.Node]bool{}
	for _, file := range files {
		values(file, func(name *ast.Ident, value ast.Expr) {
			if literal, is := value.(*ast.CompositeLit); is && ofPlan(literal.Type) == "Rule" {
				rules[name.Name] = f.readRule(dir, name, literal)
				declared[literal] = true
			}
		})
	}
	for _, file := range files {
		ast.Inspect(file, func(node ast.Node) bool {
			if !declared[node] {
				f.checkNode(node)
			}
			return true
		})
		f.readUses(file, rules)
	}
}

func (f *findings) readRule(dir string, name *ast.Ident, literal *ast.CompositeLit) *rule {
	r := &rule{name: name.Name, dir: dir, at: f.files.Position(name.Pos()), fields: map[string]string{}}
	for _, element := range literal.Elts {
		field, named := element.(*ast.KeyValueExpr)
		if !named {
			f.fault(element, "name the fields of the rule %s", r.name)
			continue
		}
		text, constant := f.text(field.Value)
		if !constant {
			f.fault(field, "the fields of the rule %s must be strings or constants of its package or of plan", r.name)
		}
		r.fields[fmt.Sprint(field.Key)] = text
	}
	if r.fields["Kind"] == "" || !strings.HasSuffix(r.fields["When"], ".") {
		f.fault(name, "the rule %s needs a Kind, and a sentence in When", r.name)
	}
	f.rules = append(f.rules, r)
	return r
}

// readUses finds the places in functions that name a rule.
func (f *findings) readUses(file *ast.File, rules map[string]*rule) {
	var visit func(node ast.Node) bool
	visit = func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.SelectorExpr:
			ast.Inspect(n.X, visit)
			return false
		case *ast.Ident:
			if r := rules[n.Name]; r != nil {
				r.uses = append(r.uses, f.files.Position(n.Pos()))
			}
		}
		return true
	}
	for _, declaration := range file.Decls {
		if function, is := declaration.(*ast.FuncDecl); is && function.Body != nil {
			ast.Inspect(function.Body, visit)
		}
	}
}

// checkNode reports code that makes an effect, or picks its consent, without a rule.
func (f *findings) checkNode(node ast.Node) {
	switch n := node.(type) {
	case *ast.CompositeLit:
		f.checkLiteral(n, n.Type)
	case *ast.AssignStmt:
		for _, target := range n.Lhs {
			field, is := target.(*ast.SelectorExpr)
			if is && field.Sel.Name == "Needs" && slices.ContainsFunc(n.Rhs, f.isText) {
				f.fault(target, "only a plan.Rule sets the consent of an effect; use another rule, or Waived")
			}
		}
	}
}

func (f *findings) isText(expr ast.Expr) bool {
	_, constant := f.text(expr)
	return constant
}

func (f *findings) checkLiteral(literal *ast.CompositeLit, typ ast.Expr) {
	if list, is := typ.(*ast.ArrayType); is {
		for _, element := range literal.Elts {
			if inner, is := element.(*ast.CompositeLit); is && inner.Type == nil {
				f.checkLiteral(inner, list.Elt)
			}
		}
	}
	switch name := ofPlan(typ); {
	case len(literal.Elts) == 0:
	case name == "Effect":
		f.fault(literal, "make this effect with On of a plan.Rule")
	case name == "Rule":
		f.fault(literal, "declare this rule as a variable of the package")
	}
}
