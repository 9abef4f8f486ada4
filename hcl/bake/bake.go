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
// nil for null, or changing.
type target map[string]any

// changing stands for a value that is another one in each run, such as the time.
type changing struct{}

// source is a file that was read.
type source struct {
	variables []variable
	// targets evaluates the file. Variables that aren't in values have their defaults.
	targets func(values map[string]any) (map[string]target, diag.List)
	// probes are values that show whether the file does more with a variable than to insert it.
	probes []string
	lost   []string
}

// Reads reports whether Convert knows the type of a file, by its name.
func Reads(file string) bool {
	return slices.Contains([]string{".hcl", ".json", ".yaml", ".yml"}, filepath.Ext(file))
}

// Convert reads a bake file or a Compose file, with the override file beside it. Paths in the result are
// relative to dir.
func Convert(file, dir string) (*Result, diag.List) {
	read := readCompose
	if ext := filepath.Ext(file); ext == ".hcl" || ext == ".json" {
		read = readBake
	}
	files := withOverride(file)
	s, ds := read(files)
	if ds.HasErrors() {
		return nil, ds
	}
	targets, variables, ds := s.parameterize()
	if ds.HasErrors() {
		return nil, ds
	}
	if len(targets) == 0 {
		return nil, diag.Errorf(diag.Range{}, "Nothing to build",
			"%s has no target, and no service with a build section.", file)
	}
	w := &writer{targets: targets, variables: variables, from: filepath.Dir(file), to: dir, lost: s.lost}
	source := filepath.Base(file)
	if len(files) > 1 {
		source += " and " + filepath.Base(files[1])
	}
	text, ds := config.Format([]byte(w.file(source)), "the converted file")
	return &Result{Text: text, Lost: w.lost}, ds
}

// withOverride returns a file, and the one that Docker's tools merge into it if that exists.
func withOverride(file string) []string {
	ext := filepath.Ext(file)
	override := strings.TrimSuffix(file, ext) + ".override" + ext
	if _, err := os.Stat(override); err != nil {
		return []string{file}
	}
	return []string{file, override}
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
