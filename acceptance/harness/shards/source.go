package shards

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// A Test is a test function in the source. One without a Name stands for a file that has only helpers.
type Test struct{ Package, Name, File string }

// Tests finds the test functions below root that are only built with the tag acceptance.
func Tests(root string) ([]Test, error) {
	plain := build.Default
	plain.GOOS = "linux"
	tagged := plain
	tagged.BuildTags = []string{"acceptance"}
	var tests []Test
	err := filepath.WalkDir(root, func(file string, e fs.DirEntry, err error) error {
		if err != nil || file == root {
			return err
		}
		if e.IsDir() && (e.Name() == "testdata" || strings.HasPrefix(e.Name(), ".")) {
			return fs.SkipDir
		}
		if !strings.HasSuffix(file, "_test.go") {
			return nil
		}
		if unit, err := plain.MatchFile(filepath.Split(file)); unit || err != nil {
			return err
		}
		if suite, err := tagged.MatchFile(filepath.Split(file)); !suite || err != nil {
			return err
		}
		syntax, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, file)
		rel = filepath.ToSlash(rel)
		before := len(tests)
		for _, d := range syntax.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv == nil && isTest(f.Name.Name) {
				tests = append(tests, Test{path.Dir(rel), f.Name.Name, rel})
			}
		}
		if len(tests) == before {
			tests = append(tests, Test{Package: path.Dir(rel), File: rel})
		}
		return err
	})
	return tests, err
}

func isTest(name string) bool {
	begins := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return name != "TestMain" && slices.ContainsFunc([]string{"Test", "Fuzz", "Example"}, begins)
}

// CoverOwnFiles adds the file of each test to the paths of its row, and a file of helpers to all rows of its package.
func (t Table) CoverOwnFiles(tests []Test) {
	for _, test := range tests {
		for i, s := range t {
			if s.Package == test.Package && (test.Name == "" || test.Name == s.Name) {
				t[i].Paths = append(slices.Clip(s.Paths), test.File)
			}
		}
	}
}
