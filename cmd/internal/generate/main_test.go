package main

import (
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/sample"
)

// A program is built outside the project's module, so it names its own part of go.sum.
func TestModulesAreThoseOfTheProject(t *testing.T) {
	const sums = "{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}} {{.Sum}}\n" +
		"{{.Path}} {{.Version}}/go.mod {{.GoModSum}}{{end}}{{end}}"
	for _, s := range sources {
		lines, err := goList("-deps", "-f", sums, module+s.Package())
		if err != nil {
			t.Fatal(err)
		}
		slices.Sort(lines)
		want := strings.Join(append(slices.Compact(lines), ""), "\n")
		if s.Modules == want {
			continue
		}
		file := s.Dir + "/modules.sum"
		t.Errorf("the modules of %s have changed. UPDATE_GOLDEN=1 writes them into %s, to embed", s.Package(), file)
		if os.Getenv("UPDATE_GOLDEN") != "" {
			if err := os.WriteFile("../../../"+file, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// go generate builds the other architectures.
func TestInstalledGoBuildsThePrograms(t *testing.T) {
	sample.Omit(t)
	for _, s := range sources {
		p := s.For(runtime.GOARCH)
		// Bytes compiles in turn with other tests, and fills the cache for them. Build then only links.
		_, err := p.Bytes(t.Context(), func(text string) { t.Log(text) })
		if err == nil {
			_, err = p.Build(t.Context())
		}
		if err != nil {
			t.Errorf("%s: %v", p, err)
		}
	}
}
