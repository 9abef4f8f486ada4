package config

import (
	"io/fs"

	"github.com/hashicorp/hcl/v2"

	"github.com/clusterform/clusterform/hcl/limits"
	"github.com/clusterform/clusterform/plan/diag"
)

// Vars are the assignments of a variables file.
type Vars struct {
	Name   string // of the file
	Source []byte
	Attrs  []*Attr // constants, in order of appearance
}

// LoadVars reads a variables file: name within fsys, shown as shown.
func LoadVars(fsys fs.FS, name, shown string) (*Vars, diag.List) {
	src, err := limits.ReadFile(fsys, name)
	if err != nil {
		return nil, diag.List{{Summary: "Variables file cannot be read", Detail: "The variables file " + shown + " cannot be read: " + reason(err) + "."}}
	}
	return ParseVars(src, shown)
}

// ParseVars reads the text of a variables file. Its name decides the syntax.
func ParseVars(src []byte, name string) (*Vars, diag.List) {
	src, ds := Text(src, name)
	out := &Vars{Name: name, Source: src}
	if ds.HasErrors() {
		return out, ds
	}
	body, ds := parse(src, name)
	if ds.HasErrors() {
		return out, ds
	}
	attrs, hds := body.JustAttributes()
	for _, a := range attributes(attrs) {
		out.Attrs = append(out.Attrs, attr(a))
	}
	return out, append(ds, Diags(hds)...)
}

// ParseExpression reads one expression, such as the value of -var. name stands
// for its file in messages.
func ParseExpression(src []byte, name string) (hcl.Expression, diag.List) {
	e, ds := limits.Expression(src, name)
	return e, Diags(ds)
}
