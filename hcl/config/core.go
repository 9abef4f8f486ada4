package config

import (
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/providers"
)

// CoreBlock is a kind of block that belongs to the language itself.
type CoreBlock struct {
	Type   string
	Doc    string
	Labels int
	// Of is a struct whose tags are the schema, as those of providers. It only
	// describes: the decoder reads these blocks without evaluating them.
	Of any
	// Open explains the attributes whose names the user chooses, in blocks that have such.
	Open string
}

// Core are the blocks of the language itself.
func Core() []CoreBlock {
	return []CoreBlock{
		{Type: "clusterform", Doc: "Settings of the configuration", Of: settingsSpec{}},
		{Type: "variable", Doc: "An input of the configuration or module, referred to as var.NAME", Labels: 1, Of: variableSpec{}},
		{Type: "locals", Doc: "Named expressions, referred to as local.NAME", Of: struct{}{}, Open: "a local value"},
		{Type: "output", Doc: "A value for the user, or for the configuration that calls the module", Labels: 1, Of: outputSpec{}},
		{Type: "module", Doc: "Blocks from another directory, with values for its variables", Labels: 1, Of: callSpec{}, Open: "a value for the module's variable of this name"},
		{Type: "configuration", Doc: "Another configuration, whose outputs this one uses without changing it", Labels: 1,
			Of: configurationSpec{}, Open: "a value for its variable of this name"},
		{Type: "check", Doc: "Conditions that must hold before anything is changed", Labels: 1, Of: checkSpec{}},
	}
}

type settingsSpec struct {
	Name            providers.Attr[string] `cf:"name" doc:"name under which hosts remember what this configuration owns; default: the name of the directory"`
	RequiredVersion providers.Attr[string] `cf:"required_version" doc:"versions of clusterform that can use the configuration, such as \">= 0.1\""`
	Secret          providers.Attr[string] `cf:"secret" doc:"a sensitive variable with at least 32 random characters; the logins and CAs of ZooKeeper, Mesos and Marathon are derived from it"`
	Baseline        providers.Attr[string] `cf:"baseline" doc:"file with differences that plans leave alone, as clusterform adopt writes it"`
	BaselineKey     providers.Attr[string] `cf:"baseline_key" doc:"a sensitive variable with the key of the baseline's digests of secrets, as clusterform adopt writes it"`
}

type variableSpec struct {
	Type        providers.Attr[cty.Value] `cf:"type" doc:"type constraint, such as string, number, list(string) or object({ name = string }); default: any"`
	Default     providers.Attr[cty.Value] `cf:"default" doc:"value when none is given; a variable without one is required"`
	Description providers.Attr[string]    `cf:"description" doc:"what the value is for; prompts show it"`
	Sensitive   providers.Attr[bool]      `cf:"sensitive" doc:"hide the value in plans, logs and ledgers; default: false, but true for values from SOPS, Vault and commands"`
	Nullable    providers.Attr[bool]      `cf:"nullable" doc:"accept null; default: true"`
	From        *From                     `cf:"from,block" doc:"where to read the value when none is given"`
	Validation  []ruleSpec                `cf:"validation,block" doc:"a condition that the value must meet"`
}

type ruleSpec struct {
	Condition    providers.Attr[bool]   `cf:"condition,required" doc:"expression that must be true"`
	ErrorMessage providers.Attr[string] `cf:"error_message,required" doc:"what to tell the user when it is false"`
}

type outputSpec struct {
	Value       providers.Attr[cty.Value] `cf:"value,required" doc:"the value; outputs can use attributes that are read from hosts"`
	Description providers.Attr[string]    `cf:"description" doc:"what the value is"`
	Sensitive   providers.Attr[bool]      `cf:"sensitive" doc:"hide the value unless it is asked for by name; default: false"`
	DependsOn   providers.Attr[cty.Value] `cf:"depends_on" doc:"blocks that must be done before the value is used"`
}

type callSpec struct {
	Source    providers.Attr[string]    `cf:"source,required" doc:"where the module is: a path that starts with ./ or ../, clusterform://NAME for a module shipped with clusterform, or a git or archive URL"`
	SHA256    providers.Attr[string]    `cf:"sha256" doc:"digest of the archive that source names"`
	ForEach   providers.Attr[cty.Value] `cf:"for_each" doc:"a map or set: one instance of the module for each entry"`
	Count     providers.Attr[int]       `cf:"count" doc:"number of instances"`
	DependsOn providers.Attr[cty.Value] `cf:"depends_on" doc:"blocks that must be done before the module"`
}

type configurationSpec struct {
	Source providers.Attr[string] `cf:"source,required" doc:"where the configuration is: a path that starts with ./ or ../, or a git or archive URL"`
	SHA256 providers.Attr[string] `cf:"sha256" doc:"digest of the archive that source names"`
}

type checkSpec struct {
	Severity providers.Attr[string] `cf:"severity" doc:"error (default) rejects the plan, warning only warns"`
	Assert   []ruleSpec             `cf:"assert,block" doc:"a condition that must hold"`
}

// coreSchema is HCL's schema of a core block.
func coreSchema(of any) *hcl.BodySchema {
	s, out := providers.SchemaOf(of), &hcl.BodySchema{}
	for _, n := range s.Names() {
		out.Attributes = append(out.Attributes, hcl.AttributeSchema{Name: n, Required: s.Attrs[n].Required})
	}
	for _, t := range slices.Sorted(maps.Keys(s.Blocks)) {
		out.Blocks = append(out.Blocks, hcl.BlockHeaderSchema{Type: t})
	}
	return out
}
