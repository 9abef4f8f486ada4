package lsp

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/hcl-lang/lang"
	"github.com/hashicorp/hcl-lang/reference"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/providers/all"
)

// Every reference in the examples leads to a declaration.
func TestReferences(t *testing.T) {
	examples, err := filepath.Glob("../../examples/*")
	if err != nil {
		t.Fatal(err)
	}
	s := &server{language: newLanguage(all.Providers())}
	found := 0
	for _, dir := range examples {
		if !config.Found(os.DirFS(dir)) {
			continue
		}
		c, err := s.directories(nil, true).PathContext(lang.Path{Path: dir})
		if err != nil {
			t.Errorf("%s: %v", dir, err)
			continue
		}
		for _, o := range c.ReferenceOrigins {
			l, ok := o.(reference.LocalOrigin)
			if !ok {
				continue
			}
			root := l.Addr[0].String()
			if s.language.blocks[root] == nil && !slices.Contains([]string{"var", "local", "each", "count"}, root) {
				continue // a name of a for expression, or of a type
			}
			if _, ok := c.ReferenceTargets.Match(l); !ok {
				t.Errorf("%s: nothing declares %s", l.Range, l.Addr)
			}
			found++
		}
	}
	if found < 100 {
		t.Errorf("only %d references", found)
	}
}
