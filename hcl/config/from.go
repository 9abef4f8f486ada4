package config

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// From is the from block of a variable: the place outside the configuration that has its value.
type From struct {
	SOPS      providers.Attr[string]               `cf:"sops" doc:"a file that is encrypted with SOPS"`
	Vault     providers.Attr[string]               `cf:"vault" doc:"path of a secret in a KV engine of Vault or OpenBao, with its mount, as for vault kv get"`
	Command   providers.Attr[providers.StringList] `cf:"command" doc:"a program and its arguments; the value is its output"`
	Terraform providers.Attr[string]               `cf:"terraform" doc:"a directory of Terraform or OpenTofu, or a file that output -json wrote"`
	Ansible   providers.Attr[providers.StringList] `cf:"ansible" doc:"files and directories of an Ansible inventory; the value is its hosts by name"`

	Field       providers.Attr[providers.StringList] `cf:"field" doc:"the key to take, or a list of nested keys; default: the whole document"`
	Format      providers.Attr[string]               `cf:"format" doc:"the output of command: text (default), line for its first line, json or yaml; base64 encodes the bytes of command or sops"`
	Groups      providers.Attr[providers.StringList] `cf:"groups" doc:"groups or hosts of the inventory to take; !NAME leaves one out; default: all"`
	Labels      providers.Attr[providers.StringList] `cf:"labels" doc:"variables of the inventory that become the labels of its hosts"`
	Version     providers.Attr[int]                  `cf:"version" doc:"version of the secret in Vault; default: the latest"`
	Program     providers.Attr[string]               `cf:"program" doc:"the program to run instead of the usual one"`
	Environment providers.Attr[map[string]string]    `cf:"env" was:"environment" doc:"additional environment variables of the program"`
	Timeout     providers.Attr[providers.Duration]   `cf:"timeout" doc:"how long the program may run; default: 2m"`

	// Sensitive is that of the variable. The evaluation sets it, because an encrypted variables file also decides it.
	Sensitive bool
}

// FromTimeout is the default of From.Timeout. It leaves time to unlock a key.
const FromTimeout = 2 * time.Minute

// fromKind is an argument of a from block that names the source.
type fromKind struct {
	name    string
	secret  bool   // its values are sensitive, unless the variable says otherwise
	accepts string // the other arguments
}

var fromKinds = []fromKind{
	{"sops", true, "field format program env timeout"},
	{"vault", true, "field version program env timeout"},
	{"command", true, "field format env timeout"},
	{"terraform", false, "field program env timeout"},
	{"ansible", false, "groups labels program env timeout"},
}

// from decodes the from block of a variable, and reports whether it is valid.
func (d *decoder) from(b *hcl.Block, v *Variable) bool {
	at, before := Range(b.DefRange), len(d.ds)
	if v.From != nil {
		d.errorf(at, "Duplicate block", "A variable has one from block; the first is at %s.", v.From.Range)
		return false
	}
	content, ds := contentOf(b.Body, providers.SchemaOf(From{}), coreSchema(From{}))
	v.From = &Body{Range: at}
	for _, a := range attributes(content.Attributes) {
		v.From.Attrs = append(v.From.Attrs, attr(a))
	}
	if d.add(ds) {
		return false
	}
	var names []string
	for _, k := range fromKinds {
		names = append(names, k.name)
	}
	i := slices.IndexFunc(names, func(name string) bool { return v.From.Attr(name) != nil })
	if i < 0 {
		d.errorf(at, "Missing source", "A from block needs one of these arguments: %s.", strings.Join(names, ", "))
		return false
	}
	kind := fromKinds[i]
	for _, a := range v.From.Attrs {
		if others := strings.Fields(kind.accepts); a.Name != kind.name && !slices.Contains(others, a.Name) {
			d.errorf(a.NameRange, "Conflicting arguments", "A from block with %s doesn't accept %s. It accepts %s.",
				kind.name, a.Name, and(others))
		}
	}
	if v.Default != nil {
		d.errorf(v.Default.NameRange, "Conflicting arguments", "A variable with a from block can't have a default: "+
			"a source that fails must stop the run. Remove default. -var and variables files override the source.")
	}
	v.Sensitive = v.Sensitive || kind.secret && !v.Public
	return len(d.ds) == before
}

// FromSOPS is the source of an encrypted value in a variables file.
func FromSOPS(file string, a *Attr) *From {
	return &From{SOPS: providers.Attr[string]{V: file, At: a.NameRange, Set: true},
		Field: providers.Attr[providers.StringList]{V: []string{a.Name}, At: a.NameRange, Set: true}}
}

// At is the place of the argument that names the source.
func (f *From) At() diag.Range {
	return cmp.Or(f.SOPS.At, f.Vault.At, f.Command.At, f.Terraform.At, f.Ansible.At)
}
