package eval

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
)

// The instances of a block share its lines, so a diagnostic also names those that it is about.

// culprit is an instance of a block or a module. The zero value is none.
type culprit struct {
	addr string
	key  string // of the innermost for_each
}

// culprit returns the instance of a module, if it or a module around it has several.
func (s *scope) culprit() culprit {
	for c := s; c != nil; c = c.parent {
		if c.inst.suffix != "" {
			return culprit{s.addr, c.inst.name()}
		}
	}
	return culprit{}
}

// evaluating makes diagnostics name an instance of an item, if its values differ from those of the others. The result
// ends that.
func (s *scope) evaluating(it *item, in instance) (end func()) {
	outer := s.run.culprit
	if it.body.inst || it.on != nil && it.on.inst {
		s.run.culprit = culprit{s.address(it.name) + in.suffix, in.name()}
	}
	return func() { s.run.culprit = outer }
}

// mostCulprits is how many instances a diagnostic names.
const mostCulprits = 5

// named returns the instances for the heading of a diagnostic, each with the file of data that bears its key.
func (r *run) named(list []culprit) string {
	var names []string
	for i, c := range list {
		if i < mostCulprits {
			c.addr += r.fileOf(c.key)
		}
		names = append(names, c.addr)
	}
	return diag.Listed(names, mostCulprits)
}

// fileOf finds the only file that functions have read and that is named after a key, or whose directory is.
func (r *run) fileOf(key string) string {
	var found []string
	for _, f := range r.files.Read() {
		name := filepath.Base(f.Path)
		stem, _, _ := strings.Cut(name, ".")
		if slices.Contains([]string{name, stem, filepath.Base(filepath.Dir(f.Path))}, key) {
			found = append(found, f.Path)
		}
	}
	if len(found) != 1 {
		return ""
	}
	path, err := filepath.Rel(absolute(r.dir), found[0])
	if err != nil {
		return ""
	}
	return " (" + prefix(r.dir) + path + ")"
}
