package lsp

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/hcl-lang/decoder"
	"github.com/hashicorp/hcl-lang/lang"
	"github.com/hashicorp/hcl-lang/reference"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
)

// varsFiles is the language of variables files: their attributes are the variables that
// the files of the configuration in the same directory declare.
const varsFiles = "vars"

// directories gives hcl-lang the directories of one request, each read once.
type directories struct {
	language *language
	open     documents
	// origins asks for the places of references, which completion doesn't need.
	origins bool
	read    map[lang.Path]*decoder.PathContext
}

func (s *server) directories(open documents, origins bool) *directories {
	return &directories{s.language, open, origins, map[lang.Path]*decoder.PathContext{}}
}

func (d *directories) Paths(context.Context) []lang.Path { return slices.Collect(maps.Keys(d.read)) }

func (d *directories) PathContext(p lang.Path) (*decoder.PathContext, error) {
	if c, ok := d.read[p]; ok {
		return c, nil
	}
	c := &decoder.PathContext{Functions: d.language.functions}
	d.read[p] = c // before the rest, which asks for it
	files := d.open.files(p.Path)
	var modules []*module
	if p.LanguageID == varsFiles {
		c.Files = parsed(files, config.IsVarsFile)
		c.Schema = moduleIn(files, lang.Path{Path: p.Path}).inputs()
		c.Functions = nil
	} else {
		c.Files = parsed(files, config.IsConfigFile)
		modules = calledModules(p.Path, c.Files, d.open)
		c.Schema = d.language.with(modules)
	}
	here, err := decoder.NewDecoder(d).Path(p)
	if err != nil {
		return nil, err
	}
	if c.ReferenceTargets, err = here.CollectReferenceTargets(); err != nil {
		return nil, err
	}
	blocks := blocksOf(c.Files, "variable")
	for i := range c.ReferenceTargets {
		t := &c.ReferenceTargets[i]
		for _, b := range blocks {
			if t.Addr.Equals(lang.Address{lang.RootStep{Name: "var"}, lang.AttrStep{Name: b.Labels[0]}}) {
				attrs, _ := b.Body.JustAttributes()
				t.Description = lang.Markdown(textOf(attrs["description"]))
			}
		}
	}
	for _, b := range blocksOf(c.Files, "module") {
		for _, m := range modules {
			if m.name == b.Labels[0] {
				t := m.target()
				t.DefRangePtr, t.RangePtr = b.DefRange.Ptr(), b.DefRange.Ptr()
				c.ReferenceTargets = append(c.ReferenceTargets, t)
				break
			}
		}
	}
	if !d.origins {
		return c, nil
	}
	origins, err := here.CollectReferenceOrigins()
	if err != nil {
		return nil, err
	}
	for _, o := range origins {
		if _, local := o.(reference.LocalOrigin); !local { // the sources and inputs of modules
			c.ReferenceOrigins = append(c.ReferenceOrigins, o)
		}
	}
	c.ReferenceOrigins = append(c.ReferenceOrigins, references(c, modules)...)
	return c, nil
}

// references are all that the files hold. hcl-lang looks for them only where its
// constraints tell of expressions, which ours say little about.
func references(c *decoder.PathContext, modules []*module) reference.Origins {
	var out reference.Origins
	declared, outputs := map[string]bool{}, map[string]reference.PathOrigin{}
	addresses(c.ReferenceTargets, declared)
	anyType := reference.OriginConstraints{{OfType: cty.DynamicPseudoType}}
	for _, m := range modules {
		for _, o := range m.outputs {
			outputs[m.address(o.name).String()] = reference.PathOrigin{TargetPath: m.path, Constraints: anyType,
				TargetAddr: lang.Address{lang.RootStep{Name: outputRoot}, lang.AttrStep{Name: o.name}}}
		}
	}
	for _, f := range c.Files {
		body, ok := f.Body.(*hclsyntax.Body)
		if !ok {
			continue
		}
		_ = hclsyntax.VisitAll(body, func(n hclsyntax.Node) hcl.Diagnostics {
			e, ok := n.(*hclsyntax.ScopeTraversalExpr)
			if !ok {
				return nil
			}
			l, ok := reference.TraversalToLocalOrigin(e.Traversal, anyType, false)
			if !ok {
				return nil
			}
			// An entry of a variable's map leads to the variable, an instance to its block.
			for len(l.Addr) > 2 && !declared[l.Addr.String()] {
				l.Addr = l.Addr.FirstSteps(uint(len(l.Addr) - 1))
			}
			out = append(out, l)
			if o, ok := outputs[l.Addr.String()]; ok {
				o.Range = l.Range
				out = append(out, o)
			}
			return nil
		})
	}
	return out
}

// addresses collects those of targets and of what is within them.
func addresses(targets reference.Targets, into map[string]bool) {
	for _, t := range targets {
		if len(t.Addr) > 0 {
			into[t.Addr.String()] = true
		}
		if len(t.LocalAddr) > 0 {
			into[t.LocalAddr.String()] = true
		}
		addresses(t.NestedTargets, into)
	}
}

// target is what a reference to the module finds.
func (m *module) target() reference.Target {
	t := reference.Target{Addr: m.address(), Name: "module"}
	types := map[string]cty.Type{}
	for _, o := range m.outputs {
		types[o.name] = o.typ
		t.NestedTargets = append(t.NestedTargets, reference.Target{Addr: m.address(o.name), Type: o.typ, Name: "output", Description: lang.Markdown(o.doc)})
	}
	t.Type = cty.Object(types)
	return t
}
