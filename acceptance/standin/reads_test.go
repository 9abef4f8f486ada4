package standin_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/constant"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// This file finds in the product's code what it reads of Mesos and Marathon.

const providers = "github.com/clusterform/clusterform/providers/"

// readers are the packages with gates, drains and status, and the program that each one asks.
var readers = map[string]string{
	"mesos": "mesos", "mesos/agent": "mesos", "mesos/workload": "mesos", "mesos/operator": "mesos",
	"mesos/message": "mesos", "mesos/scheduler": "mesos",
	"kit/framework": "", "marathon": "marathon", "marathon/apps": "marathon",
}

// ofDrains are the files of the package of apps that serve a drain, or judge tasks. The deployments of the others are
// held to marathon/testdata.
var ofDrains = []string{"capacity.go", "census.go", "runtimes.go", "serving.go", "task_state.go"}

// decoders are the generic functions that read an answer into their type.
var decoders = []string{"Decode", "DecodeCopy", "DecodePart", "Read"}

type readKind int

const (
	ofMember readKind = iota // of a JSON answer
	ofMetric
	ofWord   // a state or a reason that a member is compared with
	ofStatus // of HTTP
	ofExit   // of a process
)

// A read is a fact that the product relies on.
type read struct {
	kind    readKind
	program string // that gives a status; "" for any
	at      string // file:line
	// names are paths such as slaves.drain_info.state, in lower case. A field of a type that several answers have has
	// several. A star stands for any text. Reads of other kinds have one name.
	names []string
	inner bool // the names are those of objects or lists, whose members are reads too
}

func (r read) String() string {
	return []string{"", "", "", "status ", "exit "}[r.kind] + r.names[0]
}

var (
	metricName = regexp.MustCompile(`^(master|slave|registrar|allocator|containerizer|system)/[a-z_/*]+$`)
	wordName   = regexp.MustCompile(`^((TASK|REASON|SOURCE)_[A-Z_]+|DRAINING|DRAINED)$`)
)

// finder collects reads from checked files.
type finder struct {
	fset    *token.FileSet
	info    *types.Info
	program string
	reads   map[string]*read
	used    map[string]bool           // the fields that the code selects, by position
	ranges  map[types.Object]ast.Expr // what the variables of loops go through
}

// productReads returns the reads of all readers.
func productReads(t *testing.T) []read {
	t.Helper()
	args := []string{"list", "-export", "-deps", "-json=ImportPath,Export,Dir,GoFiles"}
	for pkg := range readers {
		args = append(args, providers+pkg)
	}
	out, err := exec.CommandContext(t.Context(), "go", args...).Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	type listed struct {
		ImportPath, Export, Dir string
		GoFiles                 []string
	}
	packages := map[string]listed{}
	for in := json.NewDecoder(bytes.NewReader(out)); in.More(); {
		var p listed
		if err := in.Decode(&p); err != nil {
			t.Fatal(err)
		}
		packages[p.ImportPath] = p
	}
	f := newFinder()
	imports := importer.ForCompiler(f.fset, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(packages[path].Export)
	})
	for _, pkg := range slices.Sorted(maps.Keys(readers)) {
		p := packages[providers+pkg]
		var files []*ast.File
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(f.fset, filepath.Join(p.Dir, name), nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, file)
		}
		if _, err := (&types.Config{Importer: imports}).Check(p.ImportPath, f.fset, files, f.info); err != nil {
			t.Fatal(err)
		}
		f.program = readers[pkg]
		for i, file := range files {
			if pkg != "marathon/apps" || slices.Contains(ofDrains, p.GoFiles[i]) {
				ast.Inspect(file, f.visit)
			}
		}
	}
	return f.found()
}

func newFinder() *finder {
	return &finder{fset: token.NewFileSet(), reads: map[string]*read{}, used: map[string]bool{},
		ranges: map[types.Object]ast.Expr{}, info: &types.Info{Types: map[ast.Expr]types.TypeAndValue{},
			Uses: map[*ast.Ident]types.Object{}, Defs: map[*ast.Ident]types.Object{},
			Instances: map[*ast.Ident]types.Instance{}}}
}

// found leaves out the fields that are decoded, but never looked at.
func (f *finder) found() (out []read) {
	for _, key := range slices.Sorted(maps.Keys(f.reads)) {
		if r := f.reads[key]; r.kind != ofMember || f.used[key] {
			out = append(out, *r)
		}
	}
	return out
}

func (f *finder) position(p token.Pos) string {
	at := f.fset.Position(p)
	_, file, _ := strings.Cut(filepath.ToSlash(at.Filename), "providers/")
	return fmt.Sprintf("providers/%s:%d", file, at.Line)
}

// key identifies a field, whether its package was imported or checked.
func (f *finder) key(field types.Object) string { return f.position(field.Pos()) + " " + field.Name() }

func (f *finder) add(kind readKind, at token.Pos, name string) {
	r := &read{kind: kind, at: f.position(at), names: []string{name}}
	if kind == ofStatus {
		r.program = f.program
	}
	key := r.program + " " + r.String()
	f.reads[key] = cmp.Or(f.reads[key], r)
}

func (f *finder) visit(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.ImportSpec:
		return false
	case *ast.RangeStmt:
		if name, ok := n.Value.(*ast.Ident); ok {
			f.ranges[f.info.Defs[name]] = n.X
		}
	case *ast.SelectorExpr:
		if field, ok := f.info.Uses[n.Sel].(*types.Var); ok && field.IsField() {
			f.used[f.key(field)] = true
		}
	case *ast.Ident:
		if slices.Contains(decoders, n.Name) && f.info.Instances[n].TypeArgs.Len() == 1 {
			f.members(f.info.Instances[n].TypeArgs.At(0), "", nil)
		}
	case *ast.CallExpr:
		f.decoded(n)
	case *ast.SwitchStmt:
		for _, clause := range n.Body.List {
			for _, value := range clause.(*ast.CaseClause).List {
				f.compared(n.Tag, value)
			}
		}
	case *ast.BinaryExpr:
		if n.Op == token.ADD {
			return !f.named(n)
		}
		if n.Op == token.EQL || n.Op == token.NEQ {
			f.compared(n.X, n.Y)
		}
	case *ast.KeyValueExpr:
		f.row(n)
	case *ast.BasicLit:
		f.named(n)
	}
	return true
}

// named notes the metrics and words that an expression spells, and reports whether there are any.
func (f *finder) named(e ast.Expr) (found bool) {
	for _, text := range f.texts(e) {
		if metricName.MatchString(text) {
			f.add(ofMetric, e.Pos(), text)
			found = true
		} else if wordName.MatchString(text) {
			f.add(ofWord, e.Pos(), text)
		}
	}
	return found
}

// texts returns the values that an expression can have, with a star for what only a run can tell.
func (f *finder) texts(e ast.Expr) (out []string) {
	if v := f.info.Types[e].Value; v != nil && v.Kind() == constant.String {
		return []string{constant.StringVal(v)}
	}
	switch e := e.(type) {
	case *ast.BinaryExpr:
		for _, x := range f.texts(e.X) {
			for _, y := range f.texts(e.Y) {
				out = append(out, x+y)
			}
		}
		return out
	case *ast.Ident:
		if list, ok := f.ranges[f.info.Uses[e]].(*ast.CompositeLit); ok {
			for _, element := range list.Elts {
				out = append(out, f.texts(element)...)
			}
			return out
		}
	}
	return []string{"*"}
}

// compared notes a number that the status of an HTTP answer is compared with.
func (f *finder) compared(x, y ast.Expr) {
	field, ok := x.(*ast.SelectorExpr)
	if !ok || field.Sel.Name != "Status" && field.Sel.Name != "StatusCode" {
		return
	}
	if v := f.info.Types[y].Value; v != nil && v.Kind() == constant.Int && len(v.String()) == 3 {
		f.add(ofStatus, y.Pos(), v.String())
	}
}

// row notes the exit status in a row of a table, such as that of the causes for which frameworks exit.
func (f *finder) row(member *ast.KeyValueExpr) {
	v := f.info.Types[member.Value].Value
	if types.ExprString(member.Key) == "status" && v != nil && v.Kind() == constant.Int {
		f.add(ofExit, member.Pos(), v.String())
	}
}

// decoded notes the fields of what a call decodes into: its last argument, if that is a pointer that is passed as any.
func (f *finder) decoded(call *ast.CallExpr) {
	sig, ok := f.info.TypeOf(call.Fun).(*types.Signature)
	if !ok || sig.Variadic() || len(call.Args) == 0 || len(call.Args) != sig.Params().Len() {
		return
	}
	last := len(call.Args) - 1
	into, isPointer := f.info.TypeOf(call.Args[last]).(*types.Pointer)
	address, isAddress := call.Args[last].(*ast.UnaryExpr)
	if !isPointer || !isAddress || !types.IsInterface(sig.Params().At(last).Type()) {
		return
	}
	isError := types.ExprString(call.Fun) == "errors.As"
	isSetting := strings.HasPrefix(types.ExprString(call.Args[0]), "[]byte(") // answers are bytes already
	_, isLiteral := address.X.(*ast.CompositeLit)                             // nobody could look at the result
	if isError || isSetting || isLiteral {
		return
	}
	f.members(into, "", nil)
}

// members notes the fields of a type at a path of an answer, and reports whether it has any.
func (f *finder) members(t types.Type, path string, above []types.Type) (has bool) {
	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return f.members(u.Elem(), path, above)
	case *types.Slice:
		return f.members(u.Elem(), path, above)
	case *types.Map:
		return f.members(u.Elem(), path+"*.", above)
	case *types.Struct:
		if at := slices.Index(above, t); at >= 0 && slices.Contains(above[at+1:], t) {
			return true // groups have groups
		}
		for i := range u.NumFields() {
			field := u.Field(i)
			tag, _, _ := strings.Cut(reflect.StructTag(u.Tag(i)).Get("json"), ",")
			switch {
			case field.Embedded() && tag == "":
				has = f.members(field.Type(), path, append(above, t)) || has
			case field.Exported() && tag != "-":
				name, key := path+strings.ToLower(cmp.Or(tag, field.Name())), f.key(field)
				if f.reads[key] == nil {
					f.reads[key] = &read{kind: ofMember, at: f.position(field.Pos())}
				}
				r := f.reads[key]
				r.inner, has = f.members(field.Type(), name+".", append(above, t)), true
				if !slices.Contains(r.names, name) {
					r.names = append(r.names, name)
				}
			}
		}
	}
	return has
}
