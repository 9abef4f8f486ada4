// Package bake turns the build definitions of Docker's tools into image blocks: the targets of a bake
// file, and the build sections of a Compose file. It names every setting that it can't carry over.
//
// It reads files and returns text. It never reads the environment, which may have secrets, and must not
// import providers or cmd. Start reading at Convert.
package bake

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/diag"
)

// Result is a configuration with image blocks.
type Result struct {
	Text []byte
	// Lost says what isn't carried over, one sentence each. Text has the same as comments.
	Lost []string
}

// target is one image, with the attributes of a bake file. Values are strings, []any, map[string]any,
// nil for null, or changing. Strings may have the markers of formulas.
type target map[string]any

// changing stands for a value that is another one in each run, such as the time.
type changing struct{}

// source is a file that was read.
type source struct {
	targets map[string]target
	groups  map[string][]string
	// templates are the targets that only exist to be inherited from.
	templates map[string]bool
	// unasked says that nothing has chosen among the targets.
	unasked bool

	variables map[string]variable
	locals    map[string]string  // their code
	formulas  map[string]formula // by marker
	markers   map[string]string  // by code
	lost      []string
}

func newSource() *source {
	return &source{targets: map[string]target{}, groups: map[string][]string{}, templates: map[string]bool{},
		variables: map[string]variable{}, locals: map[string]string{}, formulas: map[string]formula{},
		markers: map[string]string{}}
}

// mostTargets limits a file.
const mostTargets = 10_000

// Reads reports whether Convert knows the type of a file, by its name.
func Reads(file string) bool {
	return slices.Contains([]string{".hcl", ".json", ".yaml", ".yml"}, filepath.Ext(file))
}

// Convert reads a bake file or a Compose file, with the override files beside it. names are targets, groups or
// services; without any, it takes those that Docker's tools build. Paths in the result are relative to dir.
func Convert(file, dir string, names ...string) (*Result, diag.List) {
	read, files := readCompose, withOverrides(file, ".yml", ".yaml")
	files = files[:min(2, len(files))] // Compose only reads the first
	if ext := filepath.Ext(file); ext == ".hcl" || ext == ".json" {
		read, files = readBake, withOverrides(file, ".json", ".hcl")
	}
	s, ds := read(files)
	if !ds.HasErrors() && len(s.targets) > 0 {
		ds = s.choose(names)
	}
	if ds.HasErrors() {
		return nil, ds
	}
	if len(s.targets) == 0 {
		return nil, diag.Errorf(diag.Range{}, "Nothing to build",
			"%s has no target, and no service with a build section, that is built by default.", file)
	}
	w := &writer{source: s, from: filepath.Dir(file), to: dir, claimed: map[string]string{}}
	for i := range files {
		files[i] = filepath.Base(files[i])
	}
	text, ds := config.Format([]byte(w.file(strings.Join(files, " and "))), "the converted file")
	return &Result{Text: text, Lost: w.lost}, ds
}

// withOverrides returns a file, and those that Docker's tools merge with it, in their order.
func withOverrides(file string, endings ...string) []string {
	stem := strings.TrimSuffix(file, filepath.Ext(file))
	files := []string{file}
	if filepath.Base(stem) == "docker-bake" && slices.Contains([]string{".json", ".hcl"}, filepath.Ext(file)) {
		files = []string{stem + ".json", stem + ".hcl"}
	}
	for _, ending := range endings {
		files = append(files, stem+".override"+ending)
	}
	return slices.DeleteFunc(files, func(other string) bool { return other != file && isMissing(other) })
}

func isMissing(file string) bool {
	_, err := os.Stat(file)
	return err != nil
}

func (s *source) losef(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(s.lost, note) {
		s.lost = append(s.lost, note)
	}
}

func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// mapStrings returns a copy of a value in which each string is replaced.
func mapStrings(v any, replace func(string) any) any {
	switch v := v.(type) {
	case string:
		return replace(v)
	case []any:
		out := make([]any, len(v))
		for i, e := range v {
			out[i] = mapStrings(e, replace)
		}
		return out
	case map[string]any:
		out := make(map[string]any, len(v))
		for k, e := range v {
			out[k] = mapStrings(e, replace)
		}
		return out
	}
	return v
}
