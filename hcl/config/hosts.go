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

// wordsForHosts are the arguments that users confuse: a file is on its hosts, and an ensemble has hosts.
var wordsForHosts = []string{"on", "hosts"}

// wordsForPlatforms are the arguments of blocks that run on a platform instead of on hosts.
var wordsForPlatforms = []string{"platform", "cluster"}

func takesPlatform(name string, a providers.AttrSchema) bool {
	return a.Required && slices.Contains(wordsForPlatforms, name)
}

func takesHosts(a providers.AttrSchema) bool { return a.Type == "hosts" }

// misnamedHosts rewrites the message about an unknown on or hosts, so that it names the block's own
// arguments for hosts, or for its platform.
func misnamedHosts(body hcl.Body, s *providers.Schema, kind Kind, ds hcl.Diagnostics) {
	native, ok := body.(*hclsyntax.Body)
	if !ok || len(ds) == 0 {
		return
	}
	hint := placementHint(s, kind)
	if hint == "" {
		return
	}
	for _, word := range wordsForHosts {
		a := native.Attributes[word]
		for _, d := range ds {
			if a != nil && d.Subject != nil && *d.Subject == a.NameRange {
				d.Detail = fmt.Sprintf("An argument named %q is not expected here. %s", word, hint)
			}
		}
	}
}

// placementHint says which arguments decide where a block runs; "" if it has none.
func placementHint(s *providers.Schema, kind Kind) string {
	if forms := hostArguments(s, kind); len(forms) > 0 {
		return "This block takes its hosts in " + strings.Join(forms, " or ") + "."
	}
	for _, name := range s.Names() {
		if takesPlatform(name, s.Attrs[name]) {
			return fmt.Sprintf("This block takes %s = … instead, and the %[1]s chooses the hosts.", name)
		}
	}
	return ""
}

// hostArguments returns the ways to give a block its hosts, as they are written.
func hostArguments(s *providers.Schema, kind Kind) []string {
	if kind.Hosts {
		return []string{"on = …"}
	}
	var forms []string
	for _, name := range s.NamesAsDeclared() {
		if takesHosts(s.Attrs[name]) {
			forms = append(forms, name+" = …")
		}
	}
	for _, typ := range slices.Sorted(maps.Keys(s.Blocks)) {
		if takesHosts(s.Blocks[typ].Schema.Attrs["hosts"]) {
			forms = append(forms, typ+" { hosts = … }")
		}
	}
	return forms
}
