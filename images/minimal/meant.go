package minimal

import (
	"path"
	"slices"
	"strings"

	templates "github.com/clusterform/clusterform/images/entrypoint/rules"
)

// This file knows what is in an image on purpose, and so is no finding.

// request is what the recipe of an image has named.
type request struct {
	started *node             // the program of the entrypoint
	reasons map[string]string // of take steps, by path
}

func (t *tree) request() request {
	r := request{reasons: map[string]string{}}
	if t.exists(ReasonsDir) {
		for _, f := range t.files() {
			r.reasons[f.Path] = f.Why
		}
	}
	argv := slices.Concat(t.config.Config.Entrypoint, t.config.Config.Cmd)
	if len(argv) > 2 && argv[1] == "--" { // as for tini, and for templates
		argv = argv[2:]
	}
	if len(argv) > 0 {
		r.started, _ = t.lookup((&chain{t: t}).which(argv[0]), true)
	}
	return r
}

// runs reports whether the image is made to run a program.
func (r request) runs(file string, n *node) bool {
	return n == r.started || strings.HasPrefix(r.reasons[file], "program ")
}

// names reports whether a take step names a file, its package, or a part of the directory in which a rule found it.
func (r request) names(file, dir string) bool {
	pattern, byPath := strings.CutPrefix(r.reasons[file], "path ")
	return byPath && strings.HasPrefix(pattern+"/", dir+"/") || strings.HasPrefix(r.reasons[file], "package ")
}

// opened reports whether clusterform made a directory writable: for a template, as /tmp, or for a directory block.
// Some builders drop the sticky bit of such a directory.
func (t *tree) opened(dir string) bool {
	spec, _ := templates.Decode(t.text(templates.SpecPath)) // none without templates
	rendersThere := func(x templates.Template) bool { return path.Dir(x.Target) == dir }
	if slices.ContainsFunc(spec.Templates, rendersThere) {
		return true
	}
	n, _ := t.lookup(dir, false)
	if n.children == nil {
		return false
	}
	return slices.ContainsFunc(t.layers, func(l Layer) bool {
		return l.CreatedBy == "make directory "+dir || dir == "/tmp" && strings.HasPrefix(l.CreatedBy, "take ") ||
			l.CreatedBy == "write templates" && l.Number == n.layer
	})
}
