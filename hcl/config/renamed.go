package config

import (
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2"

	"github.com/clusterform/clusterform/providers"
)

// contentOf reads a body whose schema is s; known is HCL's form of s. Arguments and blocks with the names of
// earlier releases get today's names, so that no other code knows two.
func contentOf(body hcl.Body, s *providers.Schema, known *hcl.BodySchema) (*hcl.BodyContent, hcl.Diagnostics) {
	c, ds := body.Content(withFormerNames(known, s))
	for _, former := range slices.Sorted(maps.Keys(s.Renamed)) {
		a, name := c.Attributes[former], s.Renamed[former]
		if a == nil {
			continue
		}
		delete(c.Attributes, former)
		if c.Attributes[name] != nil {
			ds = append(ds, &hcl.Diagnostic{Severity: hcl.DiagError, Summary: "Duplicate argument", Subject: &a.NameRange,
				Detail: former + " is another name for " + name + ", which is also set. Keep only " + name + "."})
			continue
		}
		a.Name, c.Attributes[name] = name, a
	}
	for _, b := range c.Blocks {
		b.Type = s.Current(b.Type)
	}
	return c, ds
}

func withFormerNames(known *hcl.BodySchema, s *providers.Schema) *hcl.BodySchema {
	out := &hcl.BodySchema{Attributes: slices.Clip(known.Attributes), Blocks: slices.Clip(known.Blocks)}
	for _, former := range slices.Sorted(maps.Keys(s.Renamed)) {
		isRenamed := func(h hcl.BlockHeaderSchema) bool { return h.Type == s.Renamed[former] }
		if i := slices.IndexFunc(known.Blocks, isRenamed); i >= 0 {
			out.Blocks = append(out.Blocks, hcl.BlockHeaderSchema{Type: former, LabelNames: known.Blocks[i].LabelNames})
		} else {
			out.Attributes = append(out.Attributes, hcl.AttributeSchema{Name: former})
		}
	}
	return out
}
