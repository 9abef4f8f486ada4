package config

import (
	"bytes"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
)

// Vars are the assignments of a variables file.
type Vars struct {
	Name   string // of the file
	Path   string // by which other programs open it
	Source []byte
	Attrs  []*Attr // constants, in order of appearance
	// Encrypted are the names whose values SOPS has encrypted, wholly or in part.
	Encrypted map[string]bool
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
	out := &Vars{Name: name, Path: name, Source: src}
	if ds.HasErrors() {
		return out, ds
	}
	if err := guard.FewItems(string(src), ",\n"); err != nil {
		return out, diag.Errorf(diag.Range{}, "Variables file is too large", "%s can't be read: %v. Keep large data in "+
			"a file of its own, and give its path to the block that needs it.", name, err)
	}
	ext := strings.ToLower(path.Ext(name))
	switch ext {
	case ".yaml", ".yml":
		out.Attrs, ds = yamlVars(src, name)
	default:
		out.Attrs, ds = hclVars(src, name)
	}
	out.findEncrypted()
	if ds.HasErrors() && ext != ".json" && bytes.HasPrefix(src, []byte("{")) && bytes.Contains(src, []byte(sopsValue)) {
		ds = diag.Errorf(diag.Range{}, "Encrypted file isn't supported", "SOPS has encrypted %s as a whole. "+
			"Write the variables in YAML or JSON and encrypt that file: its names stay readable without a key.", name)
	}
	return out, ds
}

func hclVars(src []byte, name string) (out []*Attr, ds diag.List) {
	body, ds := parse(src, name)
	for i, d := range ds {
		if d.Summary == "Invalid JSON keyword" { // the detail has the word, which may be a password
			ds[i].Detail = "Only true, false and null can stand without quotes. Put text in double quotes."
		}
	}
	if ds.HasErrors() {
		return nil, ds
	}
	attrs, hds := body.JustAttributes()
	for _, a := range attributes(attrs) {
		out = append(out, attr(a))
	}
	return out, append(ds, Diags(hds)...)
}

// sopsValue begins each value that SOPS has encrypted.
const sopsValue = "ENC[AES256_GCM,"

// findEncrypted sets Encrypted, and drops the metadata of SOPS. A value counts even if the metadata
// is lost, so that sops reports the damage, and the ciphertext doesn't become a password.
func (v *Vars) findEncrypted() {
	v.Encrypted = map[string]bool{}
	if !bytes.Contains(v.Source, []byte(sopsValue)) {
		return
	}
	for _, a := range v.Attrs {
		guard.Bound(a.Expr)
		value, _ := a.Expr.Value(nil) // the evaluation reports errors
		for _, x := range cty.DeepValues(value) {
			if x.Type() == cty.String && x.IsKnown() && !x.IsNull() && strings.HasPrefix(x.AsString(), sopsValue) {
				v.Encrypted[a.Name] = true
			}
		}
	}
	v.Attrs = slices.DeleteFunc(v.Attrs, func(a *Attr) bool { return a.Name == "sops" && v.Encrypted[a.Name] })
}

// ParseExpression reads one expression, such as the value of -var. name stands
// for its file in messages.
func ParseExpression(src []byte, name string) (hcl.Expression, diag.List) {
	e, ds := guard.Expression(src, name)
	return e, Diags(ds)
}
