package app

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Part is one of the definitions in a file that has several.
type Part struct {
	Name  string
	Def   map[string]any
	After []string // names of the parts that are deployed first
}

// expandAll expands an instance. If the attribute json of a platform's block holds several
// definitions, each becomes a resource such as app.shop.app["/shop/db"], as if the block were
// written once for each.
func (ks Kinds) expandAll(in *providers.Instance,
	expand func(*providers.Instance) (providers.Expansion, diag.List)) (providers.Expansion, diag.List) {
	for _, k := range ks {
		i := nested(in.Body, k.Block)
		if i < 0 || k.Split == nil {
			continue
		}
		j, given := in.Body.Blocks[i].Body.Attrs["json"]
		text, _ := j.Value.Unmark()
		if !given || text.IsNull() || text.Type() != cty.String {
			continue
		}
		parts, err := k.Split(text.AsString())
		switch name, named := in.Body.Attrs["name"]; {
		case err != nil:
			return providers.Expansion{}, diag.Errorf(j.At, "Invalid "+in.Type+" definition", "json %v.", err)
		case parts != nil && named && !name.Value.IsNull():
			return providers.Expansion{}, diag.Errorf(name.At, "Name for several "+in.Type+"s",
				"json holds a group or a list, where each %s has its own id. Remove name.", in.Type)
		case parts != nil:
			return expandParts(in, i, parts, expand)
		}
	}
	return expand(in)
}

// expandParts expands an instance once for each part, with the part as json of its nested block i.
func expandParts(in *providers.Instance, i int, parts []Part,
	expand func(*providers.Instance) (providers.Expansion, diag.List)) (all providers.Expansion, ds diag.List) {
	j := in.Body.Blocks[i].Body.Attrs["json"]
	made := map[string]*plan.Resource{}
	for _, p := range parts {
		text, _ := json.Marshal(p.Def) // it was read from JSON
		one, value := *in, j
		one.Addr += plan.Addr(fmt.Sprintf(".%s[%q]", in.Type, p.Name))
		one.Body.Blocks = slices.Clone(in.Body.Blocks)
		own := &one.Body.Blocks[i].Body
		own.Attrs, value.Value = maps.Clone(own.Attrs), cty.StringVal(string(text)).WithSameMarks(j.Value)
		own.Attrs["json"] = value
		x, more := expand(&one)
		for _, d := range more {
			d.Detail = p.Name + ": " + d.Detail
			ds = append(ds, d)
		}
		if more.HasErrors() {
			continue
		}
		if made[p.Name] != nil {
			ds = append(ds, diag.Errorf(j.At, "Duplicate "+in.Type, "json defines %s twice. Remove one.", p.Name)...)
		}
		made[p.Name] = x.Resources[0]
		all = merged(all, x)
	}
	if ds.HasErrors() {
		return providers.Expansion{}, ds
	}
	for _, p := range parts {
		for _, name := range p.After {
			if first := made[name]; first != nil && name != p.Name {
				made[p.Name].Needs = append(made[p.Name].Needs, first.Key())
			}
		}
	}
	return all, ds
}

// merged joins the expansions of two parts. All that they export are lists.
func merged(a, b providers.Expansion) providers.Expansion {
	if a.Resources == nil {
		return b
	}
	a.Resources = append(a.Resources, b.Resources...)
	for name, v := range b.Exports {
		a.Exports[name] = concatenated(a.Exports[name], v)
	}
	for name, second := range b.Deferred {
		first, both := a.Deferred[name], second
		both.Queries = func(lane string) []plan.Query { return append(first.Queries(lane), second.Queries(lane)...) }
		both.Value = func(lane string, f plan.Facts) (cty.Value, bool) {
			x, known := first.Value(lane, f)
			y, also := second.Value(lane, f)
			return concatenated(x, y), known && also
		}
		a.Deferred[name] = both
	}
	return a
}

func concatenated(a, b cty.Value) cty.Value {
	items := append(a.AsValueSlice(), b.AsValueSlice()...)
	if len(items) > 0 && a.Type().IsListType() && cty.CanListVal(items) {
		return cty.ListVal(items)
	} else if len(items) > 0 {
		return cty.TupleVal(items)
	}
	return a
}
