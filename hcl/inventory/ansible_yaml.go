package inventory

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
)

// yamlExtensions are those of files in YAML or JSON, in the order in which Ansible tries them.
var yamlExtensions = []string{"", ".yml", ".yaml", ".json"}

// mostEntries is how many keys a file may have with its aliases written out.
const mostEntries = 2_000_000

// yamlFile is a file in YAML or JSON that is being read.
type yamlFile struct {
	*ansible
	source
	seen int // entries so far
}

func isMapping(text []byte) bool {
	var doc yaml.Node
	return yaml.Unmarshal(text, &doc) == nil && len(doc.Content) > 0 && doc.Content[0].Kind == yaml.MappingNode
}

var yamlLine = lazy.Compile(`line (\d+)`)

// parse reads a file whose top is a mapping; want says so in a sentence. It returns an empty mapping
// for any other file.
func (f *yamlFile) parse(text []byte, want string) *yaml.Node {
	var doc yaml.Node
	switch err := yaml.Unmarshal(text, &doc); {
	case err != nil:
		at := diag.Range{File: f.name}
		if m := yamlLine.FindStringSubmatch(err.Error()); m != nil {
			n, _ := strconv.Atoi(m[1])
			at = f.place(n, 1, 1)
		}
		f.errorf(at, "This isn't YAML: %s.", strings.TrimPrefix(err.Error(), "yaml: "))
	case len(doc.Content) == 0 || doc.Content[0].Tag == "!!null":
	case doc.Content[0].Kind == yaml.MappingNode:
		return doc.Content[0]
	default:
		f.errorf(f.node(doc.Content[0]), "%s", want)
	}
	return &yaml.Node{Kind: yaml.MappingNode}
}

func (f *yamlFile) node(n *yaml.Node) diag.Range { return f.place(n.Line, n.Column, len(n.Value)) }

// yaml reads an inventory in Ansible's YAML format, or the output of ansible-inventory --list.
func (a *ansible) yaml(s source, text []byte) {
	f := &yamlFile{ansible: a, source: s}
	root := f.parse(text, "An inventory is a mapping of groups, such as all, to their hosts, vars and children.")
	entries := f.entries(root, "", 0)
	listed := slices.ContainsFunc(entries, func(e entry) bool { return e.key.Value == "_meta" })
	for _, e := range entries {
		switch {
		case e.key.Value == "plugin" && e.value.Kind == yaml.ScalarNode && e.value.Tag != "!!null":
			f.errorf(f.node(e.value), "This inventory needs the plugin %s. "+a.remedies.list, e.value.Value, s.name)
			return
		case e.key.Value != "_meta":
			f.groupAt(e.key.Value, e.value, listed, 0)
		}
	}
	for _, e := range entries {
		if e.key.Value == "_meta" {
			f.meta(e.value)
		}
	}
}

// meta reads the variables of hosts in the output of ansible-inventory --list.
func (f *yamlFile) meta(n *yaml.Node) {
	for _, e := range f.entries(n, "_meta is a mapping with hostvars.", 0) {
		if e.key.Value == "hostvars" {
			for _, h := range f.entries(e.value, "hostvars is a mapping of hosts to their variables.", 0) {
				f.host(h.key.Value, "", f.variables(h.value), f.node(h.key))
			}
		}
	}
}

// groupAt reads a group. listed says that its hosts and children are lists of names.
func (f *yamlFile) groupAt(name string, n *yaml.Node, listed bool, depth int) {
	members := func(n *yaml.Node, want string) (out []entry) {
		names := []*yaml.Node{n}
		switch {
		case listed && n.Kind == yaml.SequenceNode:
			names = n.Content
		case n.Tag != "!!str":
			return f.entries(n, want, depth)
		}
		for _, x := range names {
			out = append(out, entry{x, &yaml.Node{Tag: "!!null"}})
		}
		return out
	}
	for _, e := range f.entries(n, "A group has hosts, vars and children.", depth) {
		switch e.key.Value {
		case "hosts":
			for _, h := range members(e.value, "hosts is a mapping of names to their variables: write a colon after each name.") {
				f.host(h.key.Value, name, f.variables(h.value), f.node(h.key))
			}
		case "vars":
			maps.Copy(f.group(name).vars, f.variables(e.value))
		case "children":
			for _, c := range members(e.value, "children is a mapping of groups: write a colon after each name.") {
				f.child(c.key.Value, name, f.node(c.key))
				f.groupAt(c.key.Value, c.value, listed, depth+1)
			}
		default:
			f.errorf(f.node(e.key), "Unknown key %q: a group has hosts, vars and children.", e.key.Value)
		}
	}
}

type entry struct{ key, value *yaml.Node }

// entries returns those of a mapping, with aliases and merges (<<) written out. An empty mapping may
// be left out. Of entries with the same key, the last one counts.
func (f *yamlFile) entries(n *yaml.Node, want string, depth int) (out []entry) {
	switch f.seen += len(n.Content) / 2; {
	case f.seen < 0 || n.Tag == "!!null":
		return nil
	case f.seen > mostEntries || depth > deepest:
		f.errorf(f.node(n), "The aliases of this file contain each other, or stand for more than %d entries.", mostEntries)
		f.seen = -1 << 30
		return nil
	case n.Kind != yaml.MappingNode:
		f.errorf(f.node(n), "%s", want)
		return nil
	}
	var merged []entry
	for i := 0; i+1 < len(n.Content); i += 2 {
		k, v := resolved(n.Content[i]), resolved(n.Content[i+1])
		if k.Tag != "!!merge" {
			out = append(out, entry{k, v})
			continue
		}
		from := []*yaml.Node{v}
		if v.Kind == yaml.SequenceNode {
			from = v.Content
		}
		for _, x := range slices.Backward(from) {
			merged = append(merged, f.entries(resolved(x), "<< takes mappings.", depth+1)...)
		}
	}
	at := map[string]int{}
	var last []entry
	for _, e := range append(merged, out...) {
		if i, again := at[e.key.Value]; again {
			last[i] = e
		} else {
			at[e.key.Value], last = len(last), append(last, e)
		}
	}
	return last
}

func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// variables reads a mapping of variables. Ansible's connection settings all have a single value.
func (f *yamlFile) variables(n *yaml.Node) variables {
	out := variables{}
	for _, e := range f.entries(n, "Variables are a mapping of names to values.", 0) {
		v, wrapper := e.value, ""
		if v.Kind == yaml.MappingNode && len(v.Content) == 2 { // JSON has no tags
			wrapper = v.Content[0].Value
		}
		if wrapper == "__ansible_unsafe" {
			v = v.Content[1]
		}
		x := variable{at: f.node(e.key)}
		switch {
		case strings.HasPrefix(v.Tag, "!vault") || wrapper == "__ansible_vault":
			x.opaque = "encrypted"
		case v.Kind != yaml.ScalarNode:
			x.opaque = "a list or a mapping"
		case v.Tag != "!!null":
			x.value = v.Value
		}
		out[e.key.Value] = x
	}
	return out
}
