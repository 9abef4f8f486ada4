package eval

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/fetch"
	"github.com/clusterform/clusterform/modules"
	"github.com/clusterform/clusterform/plan/diag"
)

// shipped is the scheme of modules inside the program.
const shipped = "clusterform://"

// programKey identifies a module's source.
func programKey(s config.Source) string {
	if name := strings.TrimSuffix(s.Prefix, "/"); name != "" {
		return name
	}
	return filepath.Clean(s.Dir)
}

// child loads and compiles what a module block calls; nil after an error.
func (r *run) child(p *program, it *item, path []string) *program {
	src, ok := r.source(p, it)
	if !ok {
		return nil
	}
	key := programKey(src)
	for i, k := range path {
		if k == key || sameDir(r.programs[k].cfg.Source.Dir, src.Dir) {
			names := append(append([]string(nil), path[i:]...), key)
			r.errorf(it.call.Source.ExprRange, "Module contains itself", "This module calls itself: %s.", strings.Join(names, " -> "))
			return nil
		}
	}
	if p, ok := r.programs[key]; ok {
		return p
	}
	cfg, ds := config.Load(src, r.kinds)
	for i := range ds {
		if ds[i].Subject == nil {
			ds[i].Subject = it.call.Source.ExprRange.Ptr()
		}
	}
	r.report(ds)
	if !r.readable(cfg) {
		return nil
	}
	return r.program(cfg, path)
}

// sameDir reports whether two paths lead to one directory, through symbolic links.
func sameDir(a, b string) bool {
	x, err := os.Stat(a)
	y, other := os.Stat(b)
	return err == nil && other == nil && os.SameFile(x, y)
}

// LocalModule returns the source that a module block in dir refers to, if it is a path or a module
// shipped with the program. For all others it returns false.
func LocalModule(dir, text string, files func(string) fs.FS) (config.Source, bool) {
	if name, ok := strings.CutPrefix(text, shipped); ok {
		if !slices.Contains(modules.Names(), name) {
			return config.Source{}, false
		}
		sub, err := fs.Sub(modules.FS, name)
		if err != nil {
			panic("shipped module " + name + ": " + err.Error())
		}
		return config.Source{FS: sub, Prefix: text + "/"}, true
	}
	if !isPath(text) {
		return config.Source{}, false
	}
	dir = filepath.Join(dir, filepath.FromSlash(text))
	return config.Source{FS: files(dir), Dir: dir, Prefix: prefix(dir)}, true
}

func isPath(source string) bool {
	return source == "." || source == ".." || strings.HasPrefix(source, "./") || strings.HasPrefix(source, "../")
}

// source is where a module block's source points.
func (r *run) source(p *program, it *item) (config.Source, bool) {
	text, at := it.call.SourceText, it.call.Source.ExprRange
	path := isPath(text)
	if it.call.Digest != "" && (path || strings.HasPrefix(text, shipped)) {
		r.errorf(at, "Unusable module source", "Remove sha256: it is the digest of an archive to download, and this module is already on this machine.")
		return config.Source{}, false
	}
	if name, ok := strings.CutPrefix(text, shipped); ok {
		if src, ok := LocalModule("", text, nil); ok {
			return src, true
		}
		known := modules.Names()
		hint := ""
		if s := diag.Suggest(name, known); s != "" {
			hint = " Did you mean \"" + shipped + s + "\"?"
		} else {
			hint = " There are: " + strings.Join(known, ", ") + "."
		}
		r.errorf(at, "Unknown module", "No module named %q is shipped with clusterform.%s", name, hint)
		return config.Source{}, false
	}
	if p.cfg.Source.Dir == "" {
		r.errorf(at, "Unusable module source", "Modules shipped with clusterform can call only other shipped modules.")
		return config.Source{}, false
	}
	if !path {
		return r.fetch(it)
	}
	src, _ := LocalModule(p.cfg.Source.Dir, text, r.opts.Files)
	if t := r.tree(p.cfg.Source.Dir); t != nil {
		name, ok := t.Path(src.Dir)
		if !ok {
			r.errorf(at, "Unusable module source", "This path is outside of %s, and nothing outside it was downloaded.", t.Name)
		}
		src.Prefix = name + "/"
		return src, ok
	}
	return src, true
}

// fetch brings a module here that is in a repository or an archive.
func (r *run) fetch(it *item) (config.Source, bool) {
	src, ds := fetch.Parse(it.call.SourceText, it.call.Digest)
	var t fetch.Tree
	switch {
	case ds != nil:
	case r.opts.Fetch == nil:
		ds = diag.Errorf(diag.Range{}, "Module cannot be fetched", "Only modules on this machine can be used here.")
	default:
		t, ds = r.opts.Fetch(src)
	}
	if ds != nil {
		for i := range ds {
			ds[i].Detail = r.secrets.Redact(ds[i].Detail)
			if ds[i].Kind != diag.Interrupted { // that is no fault of the source
				ds[i].Subject = it.call.Source.ExprRange.Ptr()
			}
		}
		r.report(ds)
		return config.Source{}, false
	}
	if known := r.tree(t.Dir); known != nil {
		t = *known // by another address, perhaps
	} else {
		r.fetched = append(r.fetched, t)
	}
	dir := filepath.Join(t.Dir, filepath.FromSlash(src.Sub))
	name, _ := t.Path(dir)
	return config.Source{FS: os.DirFS(dir), Dir: dir, Prefix: name + "/"}, true
}

// tree returns the fetched module that contains a path, or nil for the user's own files.
func (r *run) tree(path string) *fetch.Tree {
	for i := range r.fetched {
		if _, ok := r.fetched[i].Path(path); ok {
			return &r.fetched[i]
		}
	}
	return nil
}

// checkInputs compares the inputs of a call with the variables of its module.
func (p *program) checkInputs(it *item) {
	if it.child == nil {
		return
	}
	given := map[string]bool{}
	var known []string
	for _, v := range it.child.cfg.Variables {
		known = append(known, v.Name)
	}
	for _, a := range it.call.Inputs {
		given[a.Name] = true
		if it.child.names["var."+a.Name] == nil {
			hint := diag.DidYouMean(a.Name, append(known, "source", "sha256", "for_each", "count", "depends_on"))
			p.run.errorf(a.NameRange, "Unknown input", "The %s %q has no variable named %q.%s",
				it.call.Type, it.call.Name, a.Name, hint)
			it.broken = true
		}
	}
	for _, v := range it.child.cfg.Variables {
		if v.Default == nil && !given[v.Name] && !it.call.External() {
			hint := ""
			if v.From != nil {
				hint = " Its from block isn't read in a module: move it to a variable of the calling configuration."
			}
			p.run.errorf(it.at, "Missing input",
				"The module requires a value for %q, which is declared at %s without a default.%s",
				v.Name, v.Range, hint)
			it.broken = true
		}
	}
}
