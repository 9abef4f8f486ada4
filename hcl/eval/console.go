package eval

import (
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/diag"
)

// Eval evaluates an expression in the root module, as the console does. The
// result may carry marks: show sensitive values as such. Load must have been
// told to keep Values, or blocks that nothing refers to are missing.
func (res *Result) Eval(text string) (cty.Value, diag.List) {
	r := res.run
	if r.root == nil {
		return cty.DynamicVal, diag.List{{Summary: "No configuration", Detail: "The configuration could not be read, so there is nothing to evaluate an expression in."}}
	}
	const name = "<console>"
	r.sources[name] = []byte(text)
	e, ds := config.ParseExpression([]byte(text), name)
	if ds.HasErrors() {
		return cty.DynamicVal, ds
	}
	// Messages are not held back because the same one was given before.
	old, seen := r.ds, r.seen
	r.ds, r.seen = nil, map[diagKey]int{}
	defer func() { r.ds, r.seen = old, seen }()
	c, ok := r.root.prog.compile(e, within{what: "the console"})
	if !ok || !r.root.refs(c) {
		if len(r.ds) == 0 {
			r.errorf(config.Range(e.Range()), "Value is not known", "This refers to something with errors. Run clusterform validate to see them.")
		}
		return cty.DynamicVal, r.ds
	}
	v, hds := c.value(r.root.ctx)
	if r.failed(hds) {
		return cty.DynamicVal, r.ds
	}
	return v, r.ds
}

// Edge says that one declaration needs another first.
type Edge struct{ From, To string }

// Graph lists every declaration by address, in order, and what each refers to.
func (res *Result) Graph() (nodes []string, edges []Edge) {
	if res.run.root == nil {
		return nil, nil
	}
	var walk func(s *scope)
	walk = func(s *scope) {
		for _, it := range s.prog.items {
			from := s.address(it.name)
			nodes = append(nodes, from)
			for _, n := range it.needs {
				edges = append(edges, Edge{from, s.address(strings.TrimPrefix(n, "+"))})
			}
			if n := s.nodes["*"+it.name]; it.kind == callItem && n != nil {
				for _, c := range n.children {
					walk(c)
					for _, o := range c.prog.cfg.Outputs {
						edges = append(edges, Edge{from, c.address("output." + o.Name)})
					}
				}
			}
		}
	}
	walk(res.run.root)
	return nodes, edges
}
