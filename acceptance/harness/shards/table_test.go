package shards

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const root = "../../.."

func TestEverySuiteHasARow(t *testing.T) {
	table, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	tests, err := Tests(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range tests {
		if test.Name != "" && table.Find(test.Package, test.Name) == nil {
			t.Errorf("%s: %s has no row. Add one to %s, below \"in %s\".",
				test.File, test.Name, File, test.Package)
		}
	}
	for _, s := range table {
		if !slices.ContainsFunc(tests, func(x Test) bool { return x.Package == s.Package && x.Name == s.Name }) {
			t.Errorf("%s: the package %s has no acceptance test %s", File, s.Package, s.Name)
		}
		for _, p := range s.Paths {
			if _, err := os.Stat(filepath.Join(root, p)); err != nil {
				t.Errorf("%s: %s covers %s, which doesn't exist", File, s.Name, p)
			}
		}
	}
}

func TestWithMinutes(t *testing.T) {
	got := WithMinutes([]byte("3    TestAB  a\n3    TestA   a\n"), "TestA", 90*time.Second)
	if want := "3    TestAB  a\n1.5  TestA   a\n"; string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestInvalidTable(t *testing.T) {
	for text, want := range map[string]string{
		"1 TestA plan":                       `:1: expected "in PACKAGE`,
		"in a 1 fast":                        `:1: expected "in PACKAGE`,
		"in a 1\n1 TestA":                    `:2: expected "MINUTES`,
		"in a 1\nlong TestA plan":            `:2: "long" is not a positive number`,
		"in a 1\n1 TestA plan\n1 TestA plan": ":3: TestA already has a row",
	} {
		if _, err := parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}
