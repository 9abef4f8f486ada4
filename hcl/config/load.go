package config

import (
	"io/fs"
	"sort"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
)

// Load reads the module at src. A Module is returned even with errors: broken
// blocks are marked, so that the caller can report what else is wrong. When a
// file could not be read or parsed, the module is Unreadable and holds the
// sources only; when there are no files and src is not Empty, it is nil.
func Load(src Source, kinds Kinds) (*Module, diag.List) {
	l, ds := list(src)
	if ds.HasErrors() {
		return nil, ds
	}
	if len(l.config) == 0 && !src.Empty {
		return nil, noFiles(src, l)
	}
	m := &Module{Source: src, Sources: map[string][]byte{}}
	ds = append(append(ds, unreadVars(src, l)...), unreadBlocks(src, l, kinds)...)
	for _, n := range l.auto {
		m.AutoVars = append(m.AutoVars, src.Prefix+n)
	}
	bodies := make([]hcl.Body, 0, len(l.config))
	for _, n := range l.config {
		b, err := limits.ReadFile(src.FS, n)
		if err != nil {
			ds = append(ds, diag.Diagnostic{Summary: "File cannot be read", Detail: "The file " + src.Prefix + n + " cannot be read: " + reason(err) + "."})
			continue
		}
		name := src.Prefix + n
		b, tds := Text(b, name)
		m.Files = append(m.Files, name)
		m.Sources[name] = b
		if ds = append(ds, tds...); tds.HasErrors() {
			continue
		}
		body, pds := parse(b, name)
		ds = append(ds, pds...)
		bodies = append(bodies, body)
	}
	if ds.HasErrors() {
		// Nobody knows what a file with a syntax error would have declared, so any further errors
		// would be noise.
		m.Unreadable = true
		return m, ds
	}
	d := decoder{m: m, kinds: kinds, cache: map[any]*hcl.BodySchema{}}
	schema := rootSchema(kinds)
	for _, b := range bodies {
		d.root(b, schema)
	}
	d.duplicates()
	return m, append(ds, d.ds...)
}

// Parse reads the text of a file as far as it can be read, for editors. The ranges in
// it refer to its Bytes.
func Parse(src []byte, name string) *hcl.File {
	src, _ = Text(src, name)
	body, _ := parse(src, name)
	return &hcl.File{Body: body, Bytes: src}
}

func parse(src []byte, name string) (hcl.Body, diag.List) {
	if strings.HasSuffix(strings.ToLower(name), ".json") {
		body, ds := guard.JSON(src, name)
		return body, Diags(ds)
	}
	body, ds := guard.Config(src, name)
	return body, Diags(ds)
}

func reason(err error) string {
	if pe, ok := err.(*fs.PathError); ok {
		return pe.Err.Error()
	}
	return err.Error()
}

func rootSchema(kinds Kinds) *hcl.BodySchema {
	s := &hcl.BodySchema{}
	for _, c := range Core() {
		h := hcl.BlockHeaderSchema{Type: c.Type}
		if c.Labels > 0 {
			h.LabelNames = []string{"name"}
		}
		s.Blocks = append(s.Blocks, h)
	}
	types := make([]string, 0, len(kinds))
	for t := range kinds {
		types = append(types, t)
	}
	sort.Strings(types)
	for _, t := range types {
		s.Blocks = append(s.Blocks, hcl.BlockHeaderSchema{Type: t, LabelNames: []string{"name"}})
	}
	return s
}

// duplicates reports blocks that share a name, naming both places.
func (d *decoder) duplicates() {
	type place struct {
		r    diag.Range
		what string
	}
	seen := map[string]place{}
	check := func(key, what string, r diag.Range) bool {
		if first, ok := seen[key]; ok {
			d.errorf(r, "Duplicate declaration", "%s is already declared at %s. Names must be unique: rename or remove one of the two.", what, first.r)
			return true
		}
		seen[key] = place{r, what}
		return false
	}
	for _, v := range d.m.Variables {
		v.Broken = check("var."+v.Name, "A variable named \""+v.Name+"\"", v.Range) || v.Broken
	}
	for _, l := range d.m.Locals {
		check("local."+l.Name, "A local value named \""+l.Name+"\"", l.NameRange)
	}
	for _, o := range d.m.Outputs {
		o.Broken = check("output."+o.Name, "An output named \""+o.Name+"\"", o.Range) || o.Broken
	}
	for _, c := range d.m.Calls {
		c.Broken = check(c.Type+"."+c.Name, "A "+c.Type+" named \""+c.Name+"\"", c.Range) || c.Broken
	}
	for _, c := range d.m.Checks {
		c.Broken = check("check."+c.Name, "A check named \""+c.Name+"\"", c.Range) || c.Broken
	}
	for _, b := range d.m.Blocks {
		b.Broken = check(b.Name(), "A "+b.Type+" block named \""+b.Label+"\"", b.Range) || b.Broken
	}
}
