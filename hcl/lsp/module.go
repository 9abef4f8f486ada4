package lsp

import (
	"cmp"
	"io/fs"
	"slices"
	"strings"

	"github.com/hashicorp/hcl-lang/lang"
	"github.com/hashicorp/hcl-lang/schema"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/typeexpr"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan/limits"
)

// module is what a directory offers to those who give it values: its variables and
// outputs, as far as its files can be read.
type module struct {
	name      string // of the block that calls it
	source    string
	path      lang.Path
	first     string // of its files
	variables []declaration
	outputs   []declaration
}

type declaration struct {
	name     string
	doc      string
	typ      cty.Type
	required bool
}

// calledModules are those that the files of a directory call and that are on this
// machine.
func calledModules(dir string, files map[string]*hcl.File, open documents) []*module {
	var out []*module
	for _, b := range blocksOf(files, "module") {
		attrs, _ := b.Body.JustAttributes()
		source := textOf(attrs["source"])
		src, ok := eval.LocalModule(dir, source, open.files)
		if source == "" || !ok {
			continue
		}
		m := moduleIn(src.FS, lang.Path{Path: src.Dir})
		m.name, m.source = b.Labels[0], source
		out = append(out, m)
	}
	return out
}

// moduleIn reads what the files of a directory declare.
func moduleIn(fsys fs.FS, path lang.Path) *module {
	m := &module{path: path}
	files := parsed(fsys, config.IsConfigFile)
	for name := range files {
		if m.first == "" || name < m.first {
			m.first = name
		}
	}
	for _, b := range blocksOf(files, "variable") {
		attrs, _ := b.Body.JustAttributes()
		d := declaration{name: b.Labels[0], doc: textOf(attrs["description"]), typ: cty.DynamicPseudoType, required: attrs["default"] == nil}
		if a := attrs["type"]; a != nil {
			if t, _, ds := typeexpr.TypeConstraintWithDefaults(a.Expr); !ds.HasErrors() {
				d.typ = t
			}
		}
		m.variables = append(m.variables, d)
	}
	for _, b := range blocksOf(files, "output") {
		attrs, _ := b.Body.JustAttributes()
		m.outputs = append(m.outputs, declaration{name: b.Labels[0], doc: textOf(attrs["description"]), typ: cty.DynamicPseudoType})
	}
	return m
}

// parsed are the files of a directory by name, as far as they can be read.
func parsed(fsys fs.FS, wanted func(string) bool) map[string]*hcl.File {
	out := map[string]*hcl.File{}
	entries, _ := fs.ReadDir(fsys, ".") // the check tells of a directory that can't be read
	for _, e := range entries {
		if e.IsDir() || !wanted(e.Name()) {
			continue
		}
		if src, err := limits.ReadFile(fsys, e.Name()); err == nil {
			out[e.Name()] = config.Parse(src, e.Name())
		}
	}
	return out
}

// blocksOf are the blocks with a type and one label, in order of file and line.
func blocksOf(files map[string]*hcl.File, typ string) []*hcl.Block {
	var out []*hcl.Block
	for _, f := range files {
		content, _, _ := f.Body.PartialContent(&hcl.BodySchema{Blocks: []hcl.BlockHeaderSchema{{Type: typ, LabelNames: []string{"name"}}}})
		out = append(out, content.Blocks...)
	}
	slices.SortFunc(out, func(a, b *hcl.Block) int {
		x, y := a.DefRange, b.DefRange
		return cmp.Or(strings.Compare(x.Filename, y.Filename), x.Start.Byte-y.Start.Byte)
	})
	return out
}

// textOf is the value of an attribute that is a plain string.
func textOf(a *hcl.Attribute) string {
	if a == nil {
		return ""
	}
	v, ds := a.Expr.Value(nil)
	if ds.HasErrors() || v.IsNull() || !v.IsKnown() || v.Type() != cty.String {
		return ""
	}
	return v.AsString()
}

// inputs is the schema of what gives values to the variables.
func (m *module) inputs() *schema.BodySchema {
	out := &schema.BodySchema{Attributes: map[string]*schema.AttributeSchema{}}
	for _, v := range m.variables {
		out.Attributes[v.name] = &schema.AttributeSchema{
			IsRequired: v.required, IsOptional: !v.required, Description: lang.Markdown(v.doc), Constraint: schema.AnyExpression{OfType: v.typ},
			OriginForTarget: &schema.PathTarget{Address: schema.Address{schema.StaticStep{Name: "var"}, schema.AttrNameStep{}}, Path: m.path,
				Constraints: schema.Constraints{Type: cty.DynamicPseudoType}},
		}
	}
	if m.first != "" && m.path.Path != "" {
		out.Targets = &schema.Target{Path: m.path, Range: hcl.Range{Filename: m.first, Start: hcl.InitialPos, End: hcl.InitialPos}}
	}
	return out
}

func (m *module) address(steps ...string) lang.Address {
	out := lang.Address{lang.RootStep{Name: "module"}, lang.AttrStep{Name: m.name}}
	for _, s := range steps {
		out = append(out, lang.AttrStep{Name: s})
	}
	return out
}
