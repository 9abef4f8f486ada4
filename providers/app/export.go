package app

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Export is a format in which other tools deploy to a kind of platform. The zero value is none.
type Export struct {
	Format string
	// Head begins the file, and Shared the part with what several workloads may have in common.
	Head, Shared string
	// Write returns the part of the file for a *Spec or a *JobSpec. It never has a sensitive value.
	// The platform is the one that runs the workload now, of any kind.
	Write func(p Platform, in *providers.Instance, spec any) (Exported, diag.List)
}

// Exported is the text of one workload, and its name in the file.
type Exported struct {
	Name, Text string
	// Shared are its entries in the last part of the file.
	Shared []string
	// Definition is what Text describes.
	Definition Definition
}

// leading are the keys that people expect first.
var leading = []string{"apiVersion", "kind", "name", "namespace", "metadata", "image", "command", "args"}

// YAML writes a value of JSON as people do.
func YAML(v any) string {
	text, _ := json.Marshal(v) // it has only values of JSON
	var root yaml.Node
	_ = yaml.Unmarshal(text, &root) // JSON is YAML
	plain(&root)
	var out strings.Builder
	e := yaml.NewEncoder(&out)
	e.SetIndent(2)
	_ = e.Encode(&root) // into memory
	return out.String()
}

// plain drops the braces and quotes of JSON, and sorts the keys.
func plain(n *yaml.Node) {
	if n.Style = 0; n.Kind == yaml.ScalarNode && n.Tag == "!!str" {
		_ = n.Encode(n.Value) // it quotes what YAML 1.1 reads as another type, such as "no"
	}
	for _, inner := range n.Content {
		plain(inner)
	}
	if n.Kind == yaml.MappingNode {
		rank := func(pair []*yaml.Node) uint { return uint(slices.Index(leading, pair[0].Value)) }
		pairs := slices.Collect(slices.Chunk(n.Content, 2))
		slices.SortStableFunc(pairs, func(a, b []*yaml.Node) int { return cmp.Compare(rank(a), rank(b)) })
		n.Content = slices.Concat(pairs...)
	}
}
