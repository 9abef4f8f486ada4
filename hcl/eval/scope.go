package eval

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/eval/functions"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
)

// scope is one instance of a module: its values by flat name, evaluated when
// they are first needed, so that the order of blocks and files does not matter.
type scope struct {
	run    *run
	prog   *program
	parent *scope
	call   *item // in parent
	inst   instance
	addr   string // module.x["k"], "" for the root
	// barriers are the addresses of the modules around, outermost first.
	barriers []string
	// needs is what depends_on of the module blocks around asks for.
	needs []string
	ctx   *hcl.EvalContext
	nodes map[string]*node
	// lists caches the instances of for_each arguments that are just a name.
	lists map[string][]instance
	// filled: something in it, or in a module it calls, became a resource.
	filled bool
	// from is like node.from, for the for_each or count of the module blocks around.
	from string
	// uncovered is like node.uncovered, for the module blocks around.
	uncovered bool
	// external is the root module of the other configuration that it is part of; nil in this one.
	// That scope has the configuration's name, and the handles of its blocks.
	external *scope
	name     string
	handles  map[string]any
	// ownSecret is that of a root module, once it was needed.
	ownSecret secret.Text
	// lacksSecret says that this is another configuration, and that ownSecret is only a stand-in.
	lacksSecret bool
}

type state int

const (
	fresh state = iota
	running
	done
	broken
)

// node is a declaration in a scope. A module block has several: "module.x" for
// its value, "*module.x" for its instances, "+module.x" for everything in them,
// "module.x.out" for one output.
type node struct {
	scope *scope
	name  string
	it    *item
	state state
	// barriers are the addresses that anything referring to this node must wait for.
	barriers []string
	// filled says that the node has resources. empty has the suffixes of instances without any.
	filled bool
	empty  map[string]bool
	hosts  []*providers.Host // of a host block; empty and not nil when it has no instance
	// from is the first variable with a from block that its value depends on. Secrets don't count.
	from string
	// uncovered says that its value may depend on a call of nonsensitive.
	uncovered bool
	children  []*scope
	late      []lateInstance // instances with attributes read from hosts
}

func (r *run) newScope(p *program, parent *scope, call *item, suffix string) *scope {
	s := &scope{run: r, prog: p, parent: parent, call: call, nodes: map[string]*node{}, lists: map[string][]instance{}}
	if parent != nil {
		block := parent.address(call.name)
		s.addr = block + suffix
		s.barriers = append(parent.barriers[:len(parent.barriers):len(parent.barriers)], block)
		if suffix != "" {
			s.barriers = append(s.barriers, s.addr)
		}
	}
	root := r.dir
	if parent != nil {
		if s.external = parent.external; call.call.External() {
			s.external = s
		}
	}
	if s.external != nil {
		root = s.external.dir()
	}
	dir := p.cfg.Source.Dir
	env := functions.Env{Dir: absolute(dir), Files: r.files, Secret: r.addSecrets, Home: r.env["HOME"],
		Watch: watcher{secrets: r.secrets, run: r}.watch}
	module := env.Dir
	if dir == "" {
		env.Dir, env.FS = absolute(r.dir), p.cfg.Source.FS
		module = strings.TrimSuffix(p.cfg.Source.Prefix, "/")
	}
	if p.functions == nil {
		p.functions = functions.Table(env)
	}
	s.ctx = &hcl.EvalContext{
		Functions: p.functions,
		Variables: map[string]cty.Value{
			"path.module": cty.StringVal(module),
			"path.root":   cty.StringVal(absolute(root)),
			"path.cwd":    cty.StringVal(absolute(r.opts.Cwd)),
		},
	}
	return s
}

func absolute(dir string) string {
	if a, err := filepath.Abs(dir); err == nil {
		return a
	}
	return dir
}

// osFiles opens files by the names the operating system knows.
type osFiles struct{}

func (osFiles) Open(name string) (fs.File, error) { return os.Open(name) }

// address is the full address of a name in this scope.
func (s *scope) address(name string) string {
	name = strings.TrimLeft(name, "*+")
	if s.addr == "" {
		return name
	}
	return s.addr + "." + name
}

// demand evaluates a name if that hasn't been done yet. It returns false if the name is broken;
// the error was reported where it occurred.
func (s *scope) demand(name string) (*node, bool) {
	n := s.nodes[name]
	if n == nil {
		n = &node{scope: s, name: name, it: s.prog.names[itemName(name)]}
		s.nodes[name] = n
	}
	switch n.state {
	case done:
		for _, l := range n.late {
			if s.run.late != nil && l.deferred != nil {
				s.run.late[l.addr] = true
			}
		}
		s.run.passOn(n)
		return n, true
	case broken:
		return n, false
	case running:
		s.run.cycle(n)
		return n, false
	}
	n.state, n.uncovered = running, s.uncovered || s.run.uncovers(n.it)
	s.run.stack = append(s.run.stack, n)
	outer := s.run.culprit
	s.run.culprit = s.culprit()
	ok := !n.it.broken && s.evaluate(n)
	s.run.stack, s.run.culprit = s.run.stack[:len(s.run.stack)-1], outer
	n.state = done
	if !ok {
		n.state = broken
	}
	s.run.passOn(n)
	return n, ok
}

// itemName is the declaration behind a node's name.
func itemName(name string) string {
	name = strings.TrimLeft(name, "*+")
	if root, rest, _ := strings.Cut(name, "."); root == "module" || root == "configuration" {
		label, _, _ := strings.Cut(rest, ".")
		return root + "." + label
	}
	return name
}

// cycle reports the way from a node back to itself.
func (r *run) cycle(n *node) {
	var names, places []string
	started := false
	for _, m := range r.stack {
		if started = started || m == n; !started {
			continue
		}
		addr := m.scope.address(m.name)
		if len(names) > 0 && names[len(names)-1] == addr {
			continue
		}
		names = append(names, addr)
		places = append(places, addr+" at "+m.it.at.String())
	}
	names = append(names, n.scope.address(n.name))
	r.errorf(n.it.at, "Dependency cycle", "These depend on each other, so none can be evaluated: %s.\n\nThey are declared here: %s.", strings.Join(names, " -> "), strings.Join(places, ", "))
}

// all demands several names; every one of them, so that all errors are found.
func (s *scope) all(names []string) bool {
	ok := true
	for _, n := range names {
		if _, good := s.demand(n); !good {
			ok = false
		}
	}
	return ok
}

// refs demands what an expression refers to.
func (s *scope) refs(e *expr) bool {
	ok := true
	if e == nil {
		return true
	}
	for _, r := range e.refs {
		if _, good := s.demand(r.name); !good {
			ok = false
		}
	}
	return ok
}

// waits adds the barriers that these references must wait for.
func (s *scope) waits(into []string, refs []ref) []string {
	for _, r := range refs {
		n := s.nodes[r.name]
		if n == nil {
			continue
		}
		if n.it.kind == blockItem && len(r.rest) > 0 {
			if i, ok := r.rest[0].(hcl.TraverseIndex); ok {
				if suffix := keySuffix(i.Key); n.filled && n.it.repeated() && !n.empty[suffix] {
					into = appendNew(into, s.address(r.name)+suffix)
					continue
				}
			}
		}
		for _, b := range n.barriers {
			into = appendNew(into, b)
		}
	}
	return into
}

func appendNew(list []string, s string) []string {
	if slices.Contains(list, s) {
		return list
	}
	return append(list, s)
}

func (s *scope) evaluate(n *node) bool {
	it := n.it
	switch {
	case it.kind == variableItem:
		if !s.all(it.needs) {
			return false
		}
		return s.variable(n)
	case it.kind == callItem && n.name[0] == '*':
		return s.expand(n)
	case it.kind == callItem && n.name[0] == '+':
		return s.moduleWhole(n)
	case it.kind == callItem && n.name != it.name:
		return s.moduleOutput(n)
	case it.kind == callItem:
		return s.moduleValue(n)
	}
	if !s.all(it.needs) {
		if it.kind == blockItem {
			s.checkLiterals(it)
		}
		return false
	}
	switch it.kind {
	case localItem, outputItem:
		v, ds := it.value.named(s.ctx)
		if s.run.failed(ds) {
			return false
		}
		if it.kind == outputItem && it.output.Sensitive {
			v = v.Mark(providers.SensitiveMark)
		}
		s.ctx.Variables[it.name] = v
		n.barriers = s.after(s.waits(nil, it.value.refs), it)
		return true
	case sshItem:
		return s.ssh(n)
	case hostItem:
		return s.hostBlock(n)
	case blockItem:
		return s.block(n)
	}
	return true
}

// evaluateHosts evaluates every host first: blocks may find each other's hosts
// by name.
func (s *scope) evaluateHosts() {
	for _, it := range s.prog.items {
		switch it.kind {
		case sshItem, hostItem:
			if it.kind == hostItem || s.external == nil {
				s.demand(it.name)
			}
		case callItem:
			if n, ok := s.demand("*" + it.name); ok {
				for _, c := range n.children {
					c.evaluateHosts()
				}
			}
		}
	}
}

// evaluateAll evaluates everything there is, referred to or not. Of another configuration it
// evaluates only what the outputs need, so that its other secrets and files aren't required.
func (s *scope) evaluateAll() {
	for _, it := range s.prog.items {
		if s.external != nil && it.kind != outputItem {
			continue
		}
		switch it.kind {
		case checkItem:
		case callItem:
			if n, ok := s.demand("*" + it.name); ok {
				for _, c := range n.children {
					c.evaluateAll()
				}
			}
		default:
			s.demand(it.name)
		}
	}
}

// input evaluates an argument of this scope's module block for one instance of
// the module.
func (s *scope) input(child *scope, a *boundAttr) (cty.Value, []string, bool) {
	if !s.refs(a.expr) {
		return cty.NilVal, nil, false
	}
	v, ds := a.expr.named(child.inst.context(s.ctx))
	if s.run.failed(ds) {
		return cty.NilVal, nil, false
	}
	waits := s.waits(nil, a.expr.refs)
	if a.expr.inst {
		if it := child.call; it.forEach != nil {
			waits = s.waits(waits, it.forEach.refs)
		}
	}
	return v, waits, true
}

// input is the argument of a module block with this name, nil when not given.
func (it *item) input(name string) *boundAttr {
	for i := range it.body.attrs {
		if it.body.attrs[i].Name == name {
			return &it.body.attrs[i]
		}
	}
	return nil
}

// expand makes the instances of a module block.
func (s *scope) expand(n *node) bool {
	it := n.it
	ok := s.refs(it.forEach) && s.refs(it.count)
	for _, r := range it.after {
		if _, good := s.demand(r.name); !good {
			ok = false
		}
	}
	if !ok {
		return false
	}
	insts, ok := s.instances(it)
	if !ok || !s.run.hasRoomForModules(it, len(insts)) {
		return false
	}
	needs := s.after(s.needs[:len(s.needs):len(s.needs)], it)
	for _, in := range insts {
		c := s.run.newScope(it.child, s, it, in.suffix)
		c.inst, c.needs, c.from = in, needs, cmp.Or(n.from, s.from)
		c.uncovered = n.uncovered
		if c == c.external && !c.openExternal() {
			return false
		}
		n.children = append(n.children, c)
	}
	return true
}

// maxModules bounds the instances of all modules, whose counts multiply.
const maxModules = 100_000

// hasRoomForModules counts further instances. Only the first block beyond the limit gets an error.
func (r *run) hasRoomForModules(it *item, more int) bool {
	if r.modules += more; r.modules > maxModules && !r.full {
		r.full = true
		r.errorf(it.at, "Too many modules", "With this block, the configuration has more than %d instances of "+
			"modules. The count and for_each of nested modules multiply: check them, or split the configuration.",
			maxModules)
	}
	return r.modules <= maxModules
}

// moduleOutput evaluates module.x.out of a module with a single instance.
func (s *scope) moduleOutput(n *node) bool {
	x, ok := s.demand("*" + n.it.name)
	if !ok {
		return false
	}
	c := x.children[0]
	out := "output." + n.name[len(n.it.name)+1:]
	o, ok := c.demand(out)
	if ok {
		s.ctx.Variables[n.name] = c.ctx.Variables[out]
		n.barriers = o.barriers
	}
	return ok
}

// moduleWhole evaluates everything in all instances of a module, for depends_on.
func (s *scope) moduleWhole(n *node) bool {
	x, ok := s.demand("*" + n.it.name)
	if !ok {
		return false
	}
	filled := false
	for _, c := range x.children {
		ok = c.everything() && ok
		filled = filled || c.filled
	}
	if n.barriers = s.waits(nil, n.it.after); filled {
		n.barriers = []string{s.address(n.it.name)}
	}
	return ok
}

func (s *scope) everything() bool {
	ok := true
	for _, it := range s.prog.items {
		name := it.name
		switch it.kind {
		case checkItem:
			continue
		case callItem:
			name = "+" + name
		}
		_, good := s.demand(name)
		ok = ok && good
	}
	return ok
}

// moduleValue evaluates all outputs of all instances of a module.
func (s *scope) moduleValue(n *node) bool {
	x, ok := s.demand("*" + n.it.name)
	if !ok {
		return false
	}
	vals := make([]cty.Value, 0, len(x.children))
	keys := make([]string, 0, len(x.children))
	for _, c := range x.children {
		outs := map[string]cty.Value{}
		for _, o := range c.prog.cfg.Outputs {
			name := "output." + o.Name
			on, good := c.demand(name)
			if ok = ok && good; good {
				outs[o.Name] = c.ctx.Variables[name]
				for _, b := range on.barriers {
					n.barriers = appendNew(n.barriers, b)
				}
			}
		}
		vals = append(vals, cty.ObjectVal(outs))
		keys = append(keys, c.inst.name())
	}
	if ok {
		s.ctx.Variables[n.name] = collect(n.it, keys, vals)
	}
	return ok
}
