package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// blockSchema describes a block, or one nested in another, for programs.
type blockSchema struct {
	Doc        string                     `json:"doc"`
	Labels     int                        `json:"labels"`
	Repeatable bool                       `json:"repeatable"`
	On         bool                       `json:"on,omitempty"` // takes the argument on
	Attributes map[string]attributeSchema `json:"attributes"`
	Blocks     map[string]blockSchema     `json:"blocks,omitempty"`
	Exports    map[string]string          `json:"exports,omitempty"`
	Open       string                     `json:"other_attributes,omitempty"` // explains those with names of the user's choice
	SameAs     string                     `json:"same_as,omitempty"`          // today's name, for one of an earlier release
}

type attributeSchema struct {
	Type     string `json:"type"`
	Required bool   `json:"required,omitempty"`
	Secret   bool   `json:"secret,omitempty"`
	Default  string `json:"default,omitempty"`
	Doc      string `json:"doc"`
	SameAs   string `json:"same_as,omitempty"`
}

func schemaOf(s *providers.Schema) blockSchema {
	out := blockSchema{Labels: 1, Repeatable: true, Attributes: map[string]attributeSchema{}, Blocks: map[string]blockSchema{}}
	for n, a := range s.Attrs {
		out.Attributes[n] = attributeSchema{a.Type, a.Required, a.Secret, a.Default(), a.Doc, ""}
	}
	for n, b := range s.Blocks {
		inner := schemaOf(b.Schema)
		inner.Doc, inner.Labels, inner.Repeatable = b.Doc, b.Labels, !b.Single
		out.Blocks[n] = inner
	}
	for former, name := range s.Renamed {
		if a, ok := out.Attributes[name]; ok {
			a.SameAs, a.Required = name, false
			out.Attributes[former] = a
		} else {
			b := out.Blocks[name]
			b.SameAs = name
			out.Blocks[former] = b
		}
	}
	return out
}

func (a *app) schemaCommand() *cobra.Command {
	c := &cobra.Command{Use: "schema [NAME]",
		Short: "Explains blocks and attributes, also for editors and other programs",
		Args:  argsBetween(0, 1, "at most one name, such as mesos.agents"),
		Long: `Lists the blocks of the language, or explains the block or attribute NAME. The
flags of Mesos are below mesos.masters.flags and mesos.agents.flags.

With -json, it writes an object with NAME, or else with every block: its attributes
with type, default and explanation, its nested blocks, and what other blocks can refer
to. A default is a value, or says where it comes from. A name from an earlier release
has the field same_as. The flags of masters and agents follow, with the versions of
Mesos that have them. With -json-lines, schema writes a JSON Schema of the lines that
plan, apply, destroy, drift and show write with -json. New versions only add to both.`,
		Example: `  clusterform schema mesos.agents
  clusterform schema app.health.interval
  clusterform schema mesos.agents.flags.gc_delay
  clusterform schema -json | jq '.blocks.file.attributes'
  clusterform schema -json-lines > lines.schema.json`}
	asJSON := c.Flags().Bool("json", false, "everything about each block, as a JSON object")
	lines := c.Flags().Bool("json-lines", false, "the JSON Schema of the lines that other commands write with -json")
	c.RunE = a.run(func(_ context.Context, args []string) int {
		if *lines {
			a.out.Print(view.LinesSchema)
			return exitOK
		}
		blocks := map[string]blockSchema{}
		for _, c := range config.Core() {
			b := schemaOf(providers.SchemaOf(c.Of))
			b.Doc, b.Labels, b.Open = c.Doc, c.Labels, c.Open
			blocks[c.Type] = b
		}
		for name, k := range eval.Kinds() {
			b := schemaOf(providers.SchemaOf(k.Of))
			b.Doc = k.Doc
			blocks[name] = b
		}
		for _, p := range all.Providers() {
			for _, d := range p.Blocks {
				b := schemaOf(providers.SchemaOf(d.New()))
				b.Doc, b.On, b.Exports = d.Doc, d.Hosts, d.Exports
				blocks[d.Type] = b
			}
		}
		if len(args) > 0 {
			return a.explain(blocks, args[0], *asJSON)
		}
		if !*asJSON {
			for _, name := range slices.Sorted(maps.Keys(blocks)) {
				a.out.Println(fmt.Sprintf("%-16s%s", name, blocks[name].Doc))
			}
			return exitOK
		}
		flags := map[string][]flagSchema{"mesos-master": flagsOf(release.Master), "mesos-agent": flagsOf(release.Agent)}
		a.out.Println(view.Indented(map[string]any{"clusterform_version": version, "blocks": blocks, "flags": flags}))
		return exitOK
	})
	return c
}
