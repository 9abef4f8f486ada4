package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan/diag"
)

// explain shows the block or attribute at a path such as mesos.agents.
func (a *app) explain(blocks map[string]blockSchema, path string, asJSON bool) int {
	var found any
	var topic view.Topic
	at, words := blockSchema{Blocks: blocks}, strings.Split(path, ".")
	for i, word := range words {
		name := strings.Join(words[:i+1], ".")
		attribute, isAttribute := at.Attributes[word]
		block, isBlock := at.Blocks[word]
		switch {
		case isBlock:
			at, found, topic = block, block, block.topic(name)
		case flagsAt[name] != "":
			found, topic, ds := explainFlags(name, attribute, strings.Join(words[i+1:], "."))
			if ds != nil {
				return a.fail(ds)
			}
			return a.printTopic(found, topic, asJSON)
		case isAttribute:
			at, found, topic = blockSchema{}, attribute, attribute.topic(name)
		default:
			return a.fail(unknownTopic(blocks, at, strings.Join(words[:i], "."), word))
		}
	}
	return a.printTopic(found, topic, asJSON)
}

func (a *app) printTopic(found any, topic view.Topic, asJSON bool) int {
	if asJSON {
		a.out.Println(view.Indented(found))
	} else {
		a.out.PrintTopic(topic)
	}
	return exitOK
}

func unknownTopic(all map[string]blockSchema, in blockSchema, parent, word string) diag.List {
	detail := fmt.Sprintf("%s has no attribute or block %q.", parent, word)
	if parent == "" {
		detail = fmt.Sprintf("There is no block %q.", word)
	}
	hint := diag.DidYouMean(word, slices.Concat(slices.Sorted(maps.Keys(in.Attributes)),
		slices.Sorted(maps.Keys(in.Blocks))))
	if paths := (blockSchema{Blocks: all}).pathsOf(word, ""); paths != nil {
		hint = " These have that name: " + diag.Listed(paths, 8) + "."
	}
	return problem("Unknown block or attribute", "%s%s\n\nAll names: %s", detail, hint,
		strings.TrimSpace("clusterform schema "+parent))
}

// pathsOf returns the paths of the attributes and blocks with a name, at any depth.
func (b blockSchema) pathsOf(name, prefix string) (paths []string) {
	_, isAttribute := b.Attributes[name]
	if _, isBlock := b.Blocks[name]; isAttribute || isBlock {
		paths = []string{prefix + name}
	}
	for _, inner := range slices.Sorted(maps.Keys(b.Blocks)) {
		paths = append(paths, b.Blocks[inner].pathsOf(name, prefix+inner+".")...)
	}
	return paths
}

func (s attributeSchema) topic(name string) view.Topic {
	t := view.Topic{Name: name, Traits: []string{s.Type}, Doc: s.Doc}
	if s.Required {
		t.Traits = append(t.Traits, "required")
	}
	if s.Default != "" && !strings.Contains(s.Doc, "default") {
		t.Traits = append(t.Traits, "default: "+s.Default)
	}
	if s.SameAs != "" {
		t.Traits = append(t.Traits, "former name of "+s.SameAs)
	}
	return t
}

// heading is the topic of a block without its parts.
func (b blockSchema) heading(name string) view.Topic {
	t := view.Topic{Name: name, Traits: []string{"block"}, Doc: b.Doc}
	if b.Labels > 0 {
		t.Traits[0] = "block with a name"
	}
	if b.On {
		t.Traits = append(t.Traits, "on = its hosts")
	}
	return t
}

func (b blockSchema) topic(name string) view.Topic {
	t := b.heading(name)
	for _, name := range slices.Sorted(maps.Keys(b.Attributes)) {
		if a := b.Attributes[name]; a.SameAs == "" {
			t.Parts = append(t.Parts, a.topic(name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(b.Blocks)) {
		if inner := b.Blocks[name]; inner.SameAs == "" {
			t.Parts = append(t.Parts, inner.heading(name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(b.Exports)) {
		t.Parts = append(t.Parts, view.Topic{Name: name, Traits: []string{"read-only"}, Doc: b.Exports[name]})
	}
	return t
}
