package acceptance

import (
	"go/build"
	"io"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

var testFunction = regexp.MustCompile(`(?m)^func (Test|Fuzz)\w*\(\w+ \*testing\.[TF]\)|^\t// Output:`)

var cutsFlags = regexp.MustCompile(`(?m)(^\t|[{;] )os\.Args = `)

// Go silently leaves out some test files, so the check would pass even if their tests fail.
func TestCheckBuildsEveryTestFile(t *testing.T) {
	tree := os.DirFS("..")
	if module, _ := fs.ReadFile(tree, "go.mod"); strings.Contains(string(module), "\nignore") {
		t.Error("The directive ignore in go.mod may hide tests. Move its folders to testdata.")
	}
	eachGoFile(t, func(name string, text []byte) {
		if !strings.HasSuffix(name, "_test.go") {
			if testFunction.Match(text) {
				t.Errorf("The tests in %s never run. Let its name end in _test.go.", name)
			}
			return
		}
		if why := whyOmitted(t, tree, name); why != "" {
			t.Errorf("CI may leave out %s. %s", name, why)
		}
		if cutsFlags.Match(text) {
			t.Errorf("%s removes the flags of the check from os.Args, which hides skips.", name)
		}
	})
}

// eachGoFile visits those of the project, except in testdata and hidden folders.
func eachGoFile(t *testing.T, visit func(name string, text []byte)) {
	t.Helper()
	tree := os.DirFS("..")
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (d.Name() == "testdata" || d.Name()[0] == '.'):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go"):
			return nil
		}
		text, err := fs.ReadFile(tree, name)
		visit(name, text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestWhyOmitted(t *testing.T) {
	for _, c := range []struct{ name, constraint, want string }{
		{"a/a_test.go", "unix", ""},
		{"a/a_test.go", "acceptance", ""},
		{"a/a_test.go", "race", "race detector"},
		{"a/a_test.go", "!race", "race detector"},
		{"a/a_test.go", "acceptence", "build constraint"},
		{"a/a_test.go", "acceptance && slow", "build constraint"},
		{"a/maintenance_windows_test.go", "unix", "Its name"},
		{"_a/b/a_test.go", "unix", "Rename _a"},
		{"a/vendor/b/a_test.go", "unix", "Rename a/vendor"},
		{"nested/a/a_test.go", "unix", "nested/go.mod"},
	} {
		tree := fstest.MapFS{
			"go.mod":        {},
			"nested/go.mod": {},
			c.name:          {Data: []byte("//go:build " + c.constraint + "\n\npackage a\n")},
		}
		if got := whyOmitted(t, tree, c.name); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s with %s: got %q, want %q", c.name, c.constraint, got, c.want)
		}
	}
}

// whyOmitted says why the check may not build a test file in CI. It returns "" if the check always does.
func whyOmitted(t *testing.T, tree fs.FS, name string) string {
	t.Helper()
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		if _, err := fs.Stat(tree, dir+"/go.mod"); err == nil {
			return "It belongs to another module. Remove " + dir + "/go.mod, or move that module to testdata."
		}
		if base := path.Base(dir); base[0] == '_' || base == "vendor" {
			return "Go ignores vendor, and folders that begin with an underscore. Rename " + dir + "."
		}
	}
	builds := func(tags ...string) bool {
		ci := build.Default
		ci.GOOS = "linux"
		ci.GOARCH = "amd64"
		ci.BuildTags = tags
		ci.OpenFile = func(string) (io.ReadCloser, error) { return tree.Open(name) }
		matches, err := ci.MatchFile(path.Split(name))
		if err != nil {
			t.Fatal(err)
		}
		return matches
	}
	switch unit := builds(); {
	case unit != builds("race"):
		return "Most packages run either with the race detector or without it. Remove the tag race."
	case !unit && !builds("acceptance"):
		return "Its name or build constraint excludes it on linux/amd64. Rename it, or correct the constraint."
	}
	return ""
}
