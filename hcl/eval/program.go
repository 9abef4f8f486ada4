package eval

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/typeexpr"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/fetch"
	"github.com/clusterform/clusterform/plan/diag"
)

// program is a module's configuration with every reference resolved. It is made
// once per source and shared by all instances of the module.
type program struct {
	run   *run
	cfg   *config.Module
	items []*item          // in order of declaration, by kind
	names map[string]*item // "var.x", "local.y", "file.motd", "module.z", "output.o"
	root  bool             // it is the root module
	// inputs are the values of its variables, if it is the root module of this or another configuration.
	inputs map[string]input
	// functions are shared by its instances.
	functions map[string]function.Function
}

type itemKind int

const (
	variableItem itemKind = iota
	localItem
	outputItem
	callItem
	checkItem
	sshItem
	hostItem
	blockItem
)

// item is one declaration of a module.
type item struct {
	kind    itemKind
	name    string // flat, as references name it
	heading string // as messages name it: file "motd"
	at      diag.Range
	span    diag.Range

	variable *config.Variable
	output   *config.Output
	call     *config.Call
	check    *config.Check
	block    *config.Block
	child    *program // what a call calls

	forEach *expr
	count   *expr
	on      *expr
	value   *expr // of a local or an output
	body    *body // of a block, the inputs of a call, or the from block of a variable
	rules   []rule
	after   []ref // depends_on

	typ      cty.Type // of a variable
	defaults *typeexpr.Defaults
	def      cty.Value // default of a variable, NilVal when there is none
	// fromNeeds are the names that its from block refers to. They aren't needed if it gets a value.
	fromNeeds []string

	needs  []string // every name it refers to, once each, in order
	used   bool     // something refers to its value
	early  bool     // something but an output of the root may look into its value
	broken bool     // errors were reported: not evaluated
}

func (it *item) repeated() bool {
	m := it.meta()
	return m.ForEach != nil || m.Count != nil
}

func (it *item) meta() config.Meta {
	switch {
	case it.block != nil:
		return it.block.Meta
	case it.call != nil:
		return it.call.Meta
	}
	return config.Meta{}
}

// rule is a compiled condition.
type rule struct {
	condition, message *expr
	at                 diag.Range
}

// body is a compiled body.
type body struct {
	attrs  []boundAttr
	blocks []*nestedBlock
	header diag.Range
	inst   bool // something in it differs from instance to instance
}

// boundAttr is an attribute with its references resolved.
type boundAttr struct {
	*config.Attr
	*expr
}

type nestedBlock struct {
	typ      string
	labels   []string
	body     *body
	forEach  *expr // of a dynamic block
	iterator string
	labelers []*expr
	inst     bool // something in it differs from instance to instance
}

// program compiles a module and, before it, those that it calls. path are the
// modules on the way, to refuse one that contains itself.
func (r *run) program(cfg *config.Module, path []string) *program {
	p := &program{run: r, cfg: cfg, names: map[string]*item{}, root: len(path) == 0}
	key := programKey(cfg.Source)
	r.programs[key] = p
	p.declare()
	for _, it := range p.items {
		if it.kind == callItem && !it.broken {
			it.child = r.child(p, it, append(path, key))
			it.broken = it.child == nil
		}
	}
	for _, it := range p.items {
		p.compileItem(it)
	}
	return p
}

func (p *program) add(it *item) {
	_, label, _ := strings.Cut(it.name, ".")
	p.run.secrets.AddLabel(label)
	if schema := it.schema(); schema != nil && schema.Attrs["name"].Type != "" {
		p.run.secrets.AddName(label) // the default of its name
	}
	p.items = append(p.items, it)
	if _, ok := p.names[it.name]; !ok {
		p.names[it.name] = it
	}
}

// declare lists what the module declares, so that order does not matter.
func (p *program) declare() {
	for _, v := range p.cfg.Variables {
		p.add(&item{kind: variableItem, name: "var." + v.Name, heading: heading("variable", v.Name), at: v.Range, span: v.Span, variable: v, broken: v.Broken})
	}
	for _, l := range p.cfg.Locals {
		p.add(&item{kind: localItem, name: "local." + l.Name, at: l.NameRange, span: l.Range, heading: "locals", value: &expr{Expression: l.Expr}})
	}
	for _, c := range p.cfg.Calls {
		for _, s := range fetch.Secrets(c.SourceText) {
			p.run.secrets.Add(s)
		}
		p.add(&item{kind: callItem, name: c.Type + "." + c.Name, heading: heading(c.Type, c.Name), at: c.Range, span: c.Span, call: c, broken: c.Broken})
	}
	for _, b := range p.cfg.Blocks {
		kind := blockItem
		switch b.Type {
		case "host":
			kind = hostItem
		case "ssh":
			kind = sshItem
		}
		p.add(&item{kind: kind, name: b.Name(), heading: b.Heading(), at: b.Range, span: b.Span, block: b, broken: b.Broken})
	}
	for _, o := range p.cfg.Outputs {
		p.add(&item{kind: outputItem, name: "output." + o.Name, heading: heading("output", o.Name), at: o.Range, span: o.Span, output: o, broken: o.Broken})
	}
	for _, c := range p.cfg.Checks {
		p.add(&item{kind: checkItem, name: "check." + c.Name, heading: heading("check", c.Name), at: c.Range, span: c.Span, check: c, broken: c.Broken})
	}
}

func heading(typ, label string) string { return typ + " \"" + label + "\"" }

// compileItem resolves every expression of an item, even if the item already has an error, so that
// all errors are reported at once.
func (p *program) compileItem(it *item) {
	w := within{self: it.name, what: it.heading}
	m := it.meta()
	switch it.kind {
	case blockItem, hostItem, callItem:
		w.repeats = true
	}
	it.forEach = p.compileAttr(it, m.ForEach, w)
	it.count = p.compileAttr(it, m.Count, w)
	w.each, w.count = m.ForEach != nil, m.Count != nil
	switch it.kind {
	case variableItem:
		p.compileVariable(it)
	case localItem:
		it.value = p.compileExpr(it, it.value.Expression, w)
	case outputItem:
		it.value = p.compileAttr(it, it.output.Value, w)
		p.compileAfter(it, it.output.DependsOn)
	case callItem:
		it.body = p.compileBody(it, &config.Body{Attrs: it.call.Inputs, Range: it.at}, w)
		p.compileAfter(it, m.DependsOn)
		p.checkInputs(it)
	case checkItem:
		it.rules = p.compileRules(it, it.check.Asserts, w)
	default:
		it.on = p.compileAttr(it, m.On, w)
		if it.block.Body != nil {
			it.body = p.compileBody(it, it.block.Body, w)
		}
		p.compileAfter(it, m.DependsOn)
	}
}

func (p *program) compileAttr(it *item, a *config.Attr, w within) *expr {
	if a == nil {
		return nil
	}
	return p.compileExpr(it, a.Expr, w)
}

func (p *program) compileExpr(it *item, e hcl.Expression, w within) *expr {
	out, ok := p.compile(e, w)
	it.broken = it.broken || !ok
	for _, r := range out.refs {
		it.need(r.name)
	}
	return out
}

func (it *item) need(name string) {
	if slices.Contains(it.needs, name) {
		return
	}
	it.needs = append(it.needs, name)
}

func (p *program) compileRules(it *item, rules []*config.Rule, w within) []rule {
	var out []rule
	for _, r := range rules {
		out = append(out, rule{p.compileExpr(it, r.Condition.Expr, w), p.compileExpr(it, r.Message.Expr, w), r.Range})
	}
	return out
}

func (p *program) compileBody(it *item, b *config.Body, w within) *body {
	out := &body{header: b.Range}
	for _, a := range b.Attrs {
		w := w
		w.reads = it.kind == blockItem && b == it.block.Body && it.schema() != nil && it.schema().Attrs[a.Name].Reads
		e := p.compileExpr(it, a.Expr, w)
		out.inst = out.inst || e.inst
		out.attrs = append(out.attrs, boundAttr{a, e})
	}
	for _, nb := range b.Blocks {
		n := &nestedBlock{typ: nb.Type, labels: nb.Labels}
		inner := w
		if d := nb.Dynamic; d != nil {
			n.forEach = p.compileExpr(it, d.ForEach.Expr, w)
			n.inst = n.forEach.inst
			n.iterator = d.Iterator
			inner.iterators = append(inner.iterators[:len(inner.iterators):len(inner.iterators)], d.Iterator)
			for _, l := range d.Labels {
				e := p.compileExpr(it, l, inner)
				n.labelers, n.inst = append(n.labelers, e), n.inst || e.inst
			}
		}
		n.body = p.compileBody(it, nb.Body, inner)
		n.inst = n.inst || n.body.inst
		out.inst = out.inst || n.inst
		out.blocks = append(out.blocks, n)
	}
	return out
}

// compileAfter resolves depends_on.
func (p *program) compileAfter(it *item, refs []config.Reference) {
	for _, r := range refs {
		e := &expr{native: true, order: true}
		if _, used, ok := p.resolve(r.Traversal, within{self: it.name, what: it.heading}, e); !ok {
			it.broken = true
		} else {
			for _, f := range e.refs {
				f.rest = r.Traversal[used:]
				it.after = append(it.after, f)
				it.need(f.name)
			}
		}
	}
}
