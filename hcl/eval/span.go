package eval

import (
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/diag"
)

// Span is a declaration of the root module with the places that errors about it name.
type Span struct {
	Name  string
	parts []diag.Range
}

// Has reports whether a place is in the declaration, or in the value given for a variable.
func (s Span) Has(at diag.Range) bool {
	for _, p := range s.parts {
		if p.File == at.File && p.Start.Byte <= at.Start.Byte && at.Start.Byte <= p.End.Byte {
			return true
		}
	}
	return false
}

// Blocks finds the declarations that references such as var.size, check.ports and mesos.prod
// name.
func (res *Result) Blocks(refs []config.Reference) (spans []Span, ds diag.List) {
	r := res.run
	if r.root == nil {
		return nil, nil
	}
	defer r.aside(&ds)()
	for _, ref := range refs {
		root := ref.Traversal.RootName()
		second, _ := step(ref.Traversal, 1)
		it := r.root.prog.names[root+"."+second]
		if it == nil {
			r.errorf(ref.Range, "Unknown name", "There is nothing named %s.%s in this module.%s", root, second, r.root.prog.near(root, second))
			continue
		}
		s := Span{it.name, []diag.Range{it.span}}
		if in, given := r.root.prog.inputs[second]; given && it.kind == variableItem {
			s.parts = append(s.parts, in.at)
		}
		spans = append(spans, s)
	}
	return spans, nil
}
