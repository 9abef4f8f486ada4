package eval

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// maxBroken is how many instances of a block may fail before the rest of them is
// left out: their messages would say the same again.
const maxBroken = 5

// maxResources bounds a configuration, so that a mistaken count ends in a message and not in a machine without memory.
const maxResources = 500_000

// lateInstance is an instance of a block with attributes that are read from hosts. attrs and
// deferred are nil for instances of the same block that have none.
type lateInstance struct {
	addr     plan.Addr
	key      string
	value    cty.Value
	attrs    map[string]cty.Value
	deferred map[string]providers.Deferred
}

// block turns a provider's block into resources.
func (s *scope) block(n *node) bool {
	it := n.it
	def := s.run.blocks[it.block.Type]
	insts, ok := s.instances(it)
	if !ok {
		return false
	}
	b := blockRun{scope: s, n: n, def: def, schema: it.block.Schema, addr: plan.Addr(s.address(it.name))}
	b.needs = s.waits(b.needs, allRefs(it))
	b.needs = s.after(b.needs, it)
	for _, x := range s.needs {
		b.needs = appendNew(b.needs, x)
	}
	b.needs = b.needs[:len(b.needs):len(b.needs)]
	b.world = s.world()
	b.keep = it.used || s.run.opts.Values
	if !b.start(insts) || !b.hasRoom(len(insts)*len(b.on)) {
		return false
	}
	failed, lost := 0, false
	for i := range insts {
		good, usable := b.instance(insts[i])
		if !b.hasRoom(0) {
			return false
		}
		if !good {
			failed++
		}
		if lost = lost || !usable; failed == maxBroken {
			return false
		}
	}
	if lost {
		return false
	}
	if n.barriers = b.needs; n.filled {
		n.barriers = []string{string(b.addr)}
		for c := s; c != nil && !c.filled; c = c.parent {
			c.filled = true
		}
	}
	if b.keep {
		s.ctx.Variables[it.name] = collect(it, b.keys, b.values)
		b.remember()
	}
	return true
}

// dir is the directory that relative paths of this module start from.
func (s *scope) dir() string {
	if d := s.prog.cfg.Source.Dir; d != "" {
		return d
	}
	return s.run.dir
}

// allRefs are the references of a block's own expressions.
func allRefs(it *item) []ref {
	var out []ref
	for _, e := range []*expr{it.forEach, it.count, it.on} {
		if e != nil {
			out = append(out, e.refs...)
		}
	}
	if it.body != nil {
		out = bodyRefs(out, it.body, it.schema())
	}
	return out
}

// schema is that of a provider's block, nil for others.
func (it *item) schema() *providers.Schema {
	if it.block == nil {
		return nil
	}
	return it.block.Schema
}

// bodyRefs adds the references of a body, except those in attributes that the schema marks as
// Loose. schema may be nil.
func bodyRefs(into []ref, b *body, schema *providers.Schema) []ref {
	for _, a := range b.attrs {
		if schema == nil || !schema.Attrs[a.Name].Loose {
			into = append(into, a.refs...)
		}
	}
	for _, nb := range b.blocks {
		if nb.forEach != nil {
			into = append(into, nb.forEach.refs...)
		}
		for _, l := range nb.labelers {
			into = append(into, l.refs...)
		}
		var inner *providers.Schema
		if schema != nil {
			inner = schema.Blocks[nb.typ].Schema
		}
		into = bodyRefs(into, nb.body, inner)
	}
	return into
}

// blockRun expands the instances of one block. What does not differ between
// them is evaluated once.
type blockRun struct {
	scope  *scope
	n      *node
	def    *providers.Block
	schema *providers.Schema
	addr   plan.Addr
	world  *providers.World
	needs  []string
	keep   bool // somebody wants the value

	ctx    *hcl.EvalContext
	body   providers.Body
	on     []*providers.Host
	keys   []string
	values []cty.Value
	late   map[int]lateInstance // by index of values
}

// start evaluates what all instances share.
func (b *blockRun) start(insts []instance) bool {
	if len(insts) == 0 {
		return true
	}
	it := b.n.it
	b.ctx = insts[0].context(b.scope.ctx)
	b.body = providers.Body{Attrs: make(map[string]providers.Value, len(it.body.attrs)), Range: it.at}
	ok := b.scope.fill(&b.body, it.body, b.ctx, false)
	if it.on != nil && !it.on.inst {
		b.on, ok = b.scope.onHosts(it.on, b.ctx, ok)
	}
	return ok
}

// hasRoom reports whether so many further resources stay within the limit. Only the first block beyond it
// gets an error.
func (b *blockRun) hasRoom(more int) bool {
	r := b.scope.run
	if total := len(r.resources) + more; total > maxResources && !r.full {
		r.full = true
		r.errorf(b.n.it.at, "Too many resources", "With %s, the configuration has at least %d resources; the limit "+
			"is %d. A block has one or more for each instance and host. Check its count, for_each and on, or split "+
			"the configuration.", b.addr, total, maxResources)
	}
	return !r.full
}

// instance expands one instance. good means without errors; usable, that other blocks can refer to
// it, so that their mistakes are reported in the same run.
func (b *blockRun) instance(in instance) (good, usable bool) {
	s, it := b.scope, b.n.it
	defer s.evaluating(it, in)()
	ok := true
	if in.suffix != "" {
		in.enter(b.ctx)
	}
	if it.body.inst {
		ok = s.fill(&b.body, it.body, b.ctx, true)
	}
	if it.on != nil && it.on.inst {
		b.on, ok = s.onHosts(it.on, b.ctx, ok)
	}
	if !ok {
		return false, false
	}
	addr := b.addr + plan.Addr(in.suffix)
	inst := &providers.Instance{
		Addr: addr, Block: b.addr, Type: it.block.Type, Label: it.block.Label,
		Range: it.at, Within: it.heading, On: b.on, Body: b.body, Schema: b.schema, World: b.world,
	}
	if !s.run.opts.Placement.adapt(inst) {
		return false, false
	}
	v := b.def.New()
	ds := b.schema.Decode(inst.Body, v)
	s.run.report(ds)
	if ds.HasErrors() {
		return false, false
	}
	b.n.addArguments(b.schema, inst.Body)
	s.run.report(inst.Body.WarnOfPublishedKeys())
	x, ds := b.def.Expand(inst, v)
	s.run.report(ds)
	if ds.HasErrors() {
		if x.Handle == nil {
			return false, false
		}
		x = providers.Expansion{Handle: x.Handle, Exports: x.Exports, Deferred: x.Deferred}
	}
	values := b.schema.Facts(inst.Body)
	s.run.expanded = append(s.run.expanded, plan.Instance{Addr: addr, Source: it.at, Block: values})
	b.adopt(in, addr, s.withoutResources(addr, x))
	return !ds.HasErrors(), true
}

// adopt takes over what an instance became.
func (b *blockRun) adopt(in instance, addr plan.Addr, x providers.Expansion) {
	r, meta := b.scope.run, &b.n.it.block.Meta
	if len(x.Resources) == 0 {
		if b.n.empty == nil {
			b.n.empty = map[string]bool{}
		}
		b.n.empty[in.suffix] = true
	} else {
		b.n.filled = true
		barriers := make([]string, 0, len(b.scope.barriers)+2)
		barriers = append(barriers, b.scope.barriers...)
		barriers = append(barriers, string(b.addr))
		if in.suffix != "" {
			barriers = append(barriers, string(addr))
		}
		needs := b.needs
		if len(x.Interleaved) > 0 {
			needs = providers.Filter(needs, func(name string) bool { return !slices.Contains(x.Interleaved, name) })
		}
		general := func(list []*plan.Resource) {
			for _, res := range list {
				res.In = join(res.In, barriers)
				res.Needs = join(res.Needs, needs)
				res.PreventDestroy = res.PreventDestroy || meta.PreventDestroy
				res.Ungated = meta.Ungated
				res.IgnoreChanges = join(res.IgnoreChanges, meta.IgnoreChanges)
				res.Baseline, res.BaselineKey = r.baseline[res.Key()].Digest, r.baselineKey
			}
		}
		general(x.Resources)
		r.resources = append(r.resources, x.Resources...)
		if gone := x.Gone; gone != nil {
			r.gone = append(r.gone, func(host string, ref plan.MemberRef) []*plan.Resource {
				list := gone(host, ref)
				general(list)
				return list
			})
		}
		if q := x.Sequence; q != nil {
			passes := q.Passes
			q.Passes = func(facts map[string]plan.Facts) ([]plan.Pass, diag.List) {
				list, ds := passes(facts)
				for _, p := range list {
					general(p.Resources)
				}
				return list, ds
			}
			r.sequences = append(r.sequences, q)
		}
	}
	r.groups = append(r.groups, x.Groups...)
	r.reporters = append(r.reporters, x.Reporters...)
	for _, login := range x.Logins {
		login.Block = addr
		r.operators = append(r.operators, login)
	}
	for name, aliases := range x.Aliases {
		if h := r.hosts[name]; h != nil {
			h.Aliases = append(h.Aliases, aliases...)
		}
	}
	if x.API != nil {
		if r.apis == nil {
			r.apis = map[string]any{}
		}
		r.apis[string(addr)] = x.API
	}
	if x.Orphan != nil {
		r.removers = append(r.removers, x.Orphan)
	}
	if x.Handle != nil {
		r.handles[string(addr)] = x.Handle
		if r.opts.Expanded != nil {
			r.opts.Expanded(x.Handle)
		}
	}
	if b.n.it.early && r.opts.Known != nil && len(x.Deferred) > 0 && b.scope.external == nil {
		x = early(x, r.opts.Known(addr, x))
	}
	for _, name := range slices.Sorted(maps.Keys(x.Deferred)) {
		r.deferred = append(r.deferred, Deferred{Addr: addr, Attr: name, Deferred: x.Deferred[name]})
	}
	if !b.keep {
		return
	}
	attrs := make(map[string]cty.Value, len(b.schema.Attrs)+1+len(x.Exports)+len(x.Deferred))
	hidden := b.hidden()
	for name, a := range b.schema.Attrs {
		v, ok := b.body.Attrs[name]
		switch {
		case !ok:
			attrs[name] = cty.NullVal(cty.DynamicPseudoType)
		case a.Secret || a.MaySecret && hidden:
			attrs[name] = v.Value.Mark(providers.SensitiveMark)
		default:
			attrs[name] = v.Value
		}
	}
	for former, name := range b.schema.Renamed {
		if v, ok := attrs[name]; ok {
			attrs[former] = v
		}
	}
	attrs["id"] = cty.StringVal(string(addr))
	for name, v := range x.Exports {
		b.explained(name)
		attrs[name] = v
	}
	for name, d := range x.Deferred {
		b.explained(name)
		attrs[name] = cty.UnknownVal(d.Type)
	}
	b.keys = append(b.keys, in.name())
	b.values = append(b.values, cty.ObjectVal(attrs))
	if len(x.Deferred) > 0 {
		if b.late == nil {
			b.late = map[int]lateInstance{}
		}
		b.late[len(b.values)-1] = lateInstance{addr: addr, attrs: attrs, deferred: x.Deferred}
	}
}

// explained panics if a provider exports an attribute that the reference documentation lacks.
func (b *blockRun) explained(name string) {
	if _, own := b.schema.Attrs[name]; !own && b.def.Exports[name] == "" {
		panic(fmt.Sprintf("the block %s exports %s and does not explain it: see providers.Block.Exports", b.def.Type, name))
	}
}

// hidden reports whether the block says sensitive = true.
func (b *blockRun) hidden() bool {
	v, ok := b.body.Attrs["sensitive"]
	if !ok {
		return false
	}
	yes, err := convert.Convert(unmark(v.Value), cty.Bool)
	return err == nil && yes.IsKnown() && !yes.IsNull() && yes.True()
}

// early moves attributes that are already known from Deferred to Exports.
func early(x providers.Expansion, known map[string]cty.Value) providers.Expansion {
	if len(known) == 0 {
		return x
	}
	x.Exports, x.Deferred = maps.Clone(x.Exports), maps.Clone(x.Deferred)
	if x.Exports == nil {
		x.Exports = map[string]cty.Value{}
	}
	for name, v := range known {
		x.Exports[name] = v
		delete(x.Deferred, name)
	}
	return x
}

// remember keeps what is needed to rebuild the block's value after attributes were read from
// hosts.
func (b *blockRun) remember() {
	if b.late == nil {
		return
	}
	for i, v := range b.values {
		l := b.late[i]
		l.key, l.value = b.keys[i], v
		b.n.late = append(b.n.late, l)
	}
}

// join appends shared to own. If own is empty, as for most resources, the result is the shared
// list itself, which saves memory.
func join(own, shared []string) []string {
	if len(own) == 0 {
		return shared[:len(shared):len(shared)]
	}
	for _, s := range shared {
		own = appendNew(own, s)
	}
	return own
}

// world returns what the blocks of this scope may know.
func (s *scope) world() *providers.World {
	r, root := s.run, cmp.Or(s.external, s.run.root)
	w := &providers.World{Name: r.name, Dir: s.dir(), Hosts: r.hosts, Secrets: r.secrets, Handles: r.handles,
		Digest: r.opts.Digest, Lookup: r.opts.Lookup, Seeds: r.opts.Seeds, Disposable: r.opts.Disposable}
	if e := s.external; e != nil {
		w.Name, w.Handles = e.name, e.handles
	}
	w.Secret = root.secret()
	w.LacksSecret = root.lacksSecret
	return w
}
