package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/clusterform/clusterform/providers"
)

// synonyms has, for a name of the language, the words that users try instead: those of Compose, Kubernetes,
// Marathon and Ansible, and those that other blocks had in earlier releases. They get a hint.
var synonyms = map[string][]string{
	"command":   {"cmd"},
	"env":       {"environment"},
	"health":    {"healthcheck", "health_check", "health_checks"},
	"instances": {"replicas"},
	"login":     {"basic_auth", "auth"},
	"memory":    {"mem"},
	"signed_by": {"authority", "issuer"},
	"tls":       {"ssl", "https"},
	"url":       {"uri", "uris"},
	"urls":      {"uri", "uris"},
	"workdir":   {"dir", "directory", "chdir", "work_dir", "working_dir", "working_directory"},

	"stop_grace":                 {"stop_grace_period", "terminationGracePeriodSeconds", "taskKillGracePeriodSeconds"},
	"taskKillGracePeriodSeconds": {"stop_grace_period", "terminationGracePeriodSeconds", "stop_grace"},
}

// wordsForHosts stand for every argument that says where a block runs: a file is on its hosts, an ensemble has
// hosts, and an app has a platform.
var wordsForHosts = []string{"on", "hosts"}

func placesBlock(name string, a providers.AttrSchema) bool {
	return a.Type == "hosts" || a.Required && (name == "platform" || name == "cluster")
}

// explainUnknown rewrites HCL's messages about unknown arguments and blocks, so that they name what the block
// takes instead: another word, or the same one in a nested block.
func explainUnknown(body hcl.Body, s *providers.Schema, kind Kind, ds hcl.Diagnostics) {
	native, ok := body.(*hclsyntax.Body)
	if !ok || len(ds) == 0 {
		return
	}
	words := map[hcl.Range]string{}
	for name, a := range native.Attributes {
		words[a.NameRange] = name
	}
	for _, b := range native.Blocks {
		words[b.TypeRange] = b.Type
	}
	for _, d := range ds {
		if d.Subject == nil {
			continue
		}
		word, named := words[*d.Subject]
		if !named || form(s, s.Current(word)) != "" {
			continue // HCL's message tells an argument from a block
		}
		if forms := insteadOf(word, s, kind, nestedIn(native, s, kind)); len(forms) > 0 {
			d.Detail = fmt.Sprintf("%q is not expected here. Write %s.", word, strings.Join(forms, " or "))
		}
	}
}

// nestedIn returns the types of the nested blocks that have an effect in a body. If it refers to its platform directly,
// those of other platforms have none.
func nestedIn(body *hclsyntax.Body, s *providers.Schema, kind Kind) []string {
	types := slices.Sorted(maps.Keys(s.Blocks))
	extended, hasPlatforms := kind.Of.(providers.Extended)
	platform := body.Attributes["platform"]
	if !hasPlatforms || platform == nil {
		return types
	}
	refs := platform.Expr.Variables()
	if len(refs) != 1 || !slices.Contains(types, refs[0].RootName()) {
		return types
	}
	fields, _ := extended.Extended()
	return slices.DeleteFunc(types, func(typ string) bool {
		_, ofAllPlatforms := providers.SchemaOf(fields).Blocks[typ]
		return !ofAllPlatforms && typ != refs[0].RootName()
	})
}

// insteadOf returns what an unknown word may mean in a block, or in its nested ones of some types, as it is written.
func insteadOf(word string, s *providers.Schema, kind Kind, types []string) []string {
	if kind.Hosts && slices.Contains(wordsForHosts, word) {
		return []string{"on = …"}
	}
	if own := formsFor(word, s); len(own) > 0 {
		return own
	}
	var nested []string
	for _, typ := range types {
		for _, f := range formsFor(word, s.Blocks[typ].Schema) {
			nested = append(nested, typ+" { "+f+" }")
		}
	}
	return nested
}

// formsFor returns the forms of a schema that a word stands for.
func formsFor(word string, s *providers.Schema) (forms []string) {
	for _, name := range slices.Concat(s.NamesAsDeclared(), slices.Sorted(maps.Keys(s.Blocks))) {
		if standsFor(word, name, s) {
			forms = append(forms, form(s, name))
		}
	}
	return forms
}

// standsFor reports whether a word is a name of a schema, or a synonym of it.
func standsFor(word, name string, s *providers.Schema) bool {
	if slices.Contains(wordsForHosts, word) && placesBlock(name, s.Attrs[name]) {
		return true
	}
	return word == name || slices.Contains(synonyms[name], word)
}

// form shows how an argument or a nested block is written; "" if the schema has neither.
func form(s *providers.Schema, name string) string {
	if _, ok := s.Attrs[name]; ok {
		return name + " = …"
	}
	if b, ok := s.Blocks[name]; ok {
		return name + strings.Repeat(` "NAME"`, b.Labels) + " { … }"
	}
	return ""
}
