package config

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"
	"go.yaml.in/yaml/v3"

	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
)

// yamlFile is a YAML document that is being read. Its values may be secret, so no message quotes it.
type yamlFile struct {
	name  string
	src   []byte
	lines []int // the byte at which each line begins
	items int   // values so far, with aliases written out
	ds    diag.List
}

// ParseYAML returns the value of a YAML document.
func ParseYAML(src []byte, name string) (cty.Value, diag.List) {
	f, root := parseYAML(src, name)
	return f.value(root, 0), f.ds
}

// yamlVars reads a variables file in YAML. The place of a value reaches to the next name.
func yamlVars(src []byte, name string) ([]*Attr, diag.List) {
	f, root := parseYAML(src, name)
	if root.Kind != yaml.MappingNode && root.Tag != "!!null" {
		f.errorf(root, "A variables file is a mapping with one `name: value` for each variable.")
	}
	all := f.value(root, 0)
	if f.ds != nil {
		return nil, f.ds
	}
	var out []*Attr
	for i := 0; i < len(root.Content); i += 2 {
		key, end := root.Content[i], len(src)
		if key.Tag == "!!merge" || key.Kind != yaml.ScalarNode {
			f.errorf(key, "The name of a variable can't be an alias or a merge. Write it out.")
			break
		}
		if v := root.Content[i+1]; v.Tag == "!!null" && v.Value == "" {
			f.errorf(key, "%s has no value. Write one, or null. If it is text that begins with #, put it in quotes.",
				key.Value)
		}
		if i+2 < len(root.Content) {
			end = f.start(root.Content[i+2]).Byte
		}
		at := diag.Range{File: name, Start: f.start(root.Content[i+1])}
		at.End = advance(at.Start, yamlTrailer.ReplaceAll(src[min(at.Start.Byte, end):end], nil))
		named := diag.Range{File: name, Start: f.start(key), End: advance(f.start(key), []byte(key.Value))}
		out = append(out, &Attr{Name: key.Value, Expr: hcl.StaticExpr(all.GetAttr(key.Value), hcl.Range{}),
			NameRange: named, ExprRange: at, Range: diag.Range{File: name, Start: named.Start, End: at.End}})
	}
	return out, f.ds
}

// advance returns the position after a text.
func advance(p diag.Pos, text []byte) diag.Pos {
	p.Byte += len(text)
	if last := bytes.LastIndexByte(text, '\n'); last >= 0 {
		p.Line, p.Column, text = p.Line+bytes.Count(text, []byte("\n")), 1, text[last+1:]
	}
	p.Column += utf8.RuneCount(text)
	return p
}

var (
	yamlProblem = lazy.Compile(`^yaml: (?:line (\d+): )?(.*)`)
	// yamlTrailer matches the comments and empty lines before the next name.
	yamlTrailer = regexp.MustCompile(`(\s|\n#.*)+$`)
	// yamlBreak matches what the parser counts as the end of a line.
	yamlBreak = regexp.MustCompile(`\r\n|[\n\r\x{85}\x{2028}\x{2029}]`)
)

// parseYAML returns the root of the only document in src; after an error it is null.
func parseYAML(src []byte, name string) (*yamlFile, *yaml.Node) {
	f, root := &yamlFile{name: name, src: src, lines: []int{0}}, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}
	for _, at := range yamlBreak.FindAllIndex(src, -1) {
		f.lines = append(f.lines, at[1])
	}
	for d := yaml.NewDecoder(bytes.NewReader(src)); ; {
		var doc yaml.Node
		switch err := d.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return f, root
		case err != nil:
			at, why := &yaml.Node{}, "syntax error"
			if m := yamlProblem.FindStringSubmatch(err.Error()); m != nil {
				at.Line, _ = strconv.Atoi(m[1])
				why = m[2]
			}
			if strings.Contains(why, "anchor") { // the message has its name, which may be a password
				why = "a value begins with *, but no anchor has that name"
			}
			f.errorf(at, "This isn't valid YAML: %s. "+
				"Indent with spaces, and put text with special characters in quotes.", why)
			return f, root
		case doc.Content[0].Tag == "!!null":
		case root.Tag != "!!null":
			f.errorf(doc.Content[0], "A second document begins here. Remove the line with --- above it.")
			return f, root
		default:
			root = doc.Content[0]
		}
	}
}

func (f *yamlFile) start(n *yaml.Node) diag.Pos {
	p := diag.Pos{Line: min(max(n.Line, 1), len(f.lines)), Column: max(n.Column, 1)}
	p.Byte = f.lines[p.Line-1]
	for range p.Column - 1 {
		_, size := utf8.DecodeRune(f.src[p.Byte:])
		p.Byte += size
	}
	return p
}

// errorf keeps the first error only: aliases would repeat it.
func (f *yamlFile) errorf(n *yaml.Node, format string, args ...any) {
	if f.ds == nil {
		f.ds = diag.Errorf(diag.Range{File: f.name, Start: f.start(n), End: f.start(n)}, "Invalid YAML", format, args...)
	}
}

func (f *yamlFile) value(n *yaml.Node, depth int) cty.Value {
	if f.items++; f.items > guard.MostItems || depth > guard.Deepest {
		f.errorf(n, "With its aliases written out, the document has more than %d items or %d levels. Make it smaller.",
			guard.MostItems, guard.Deepest)
	}
	switch {
	case f.ds != nil:
	case n.Kind == yaml.AliasNode:
		return f.value(n.Alias, depth+1)
	case n.Style&yaml.TaggedStyle != 0 && !strings.HasPrefix(n.Tag, "!!") || n.Tag == "!!binary":
		f.errorf(n, "Tags such as !vault and !!binary aren't supported. "+
			"If this is text that begins with !, put it in quotes.")
	case n.Anchor != "" && n.Tag == "!!null":
		f.errorf(n, "This is an anchor without a value. If it is text that begins with &, put it in quotes.")
	case n.Kind == yaml.MappingNode:
		return f.mapping(n, depth)
	case n.Kind == yaml.SequenceNode:
		items := make([]cty.Value, len(n.Content))
		for i, item := range n.Content {
			items[i] = f.value(item, depth+1)
		}
		return cty.TupleVal(items)
	case n.Tag == "!!bool":
		return cty.BoolVal(strings.EqualFold(n.Value, "true"))
	case n.Tag == "!!int" || n.Tag == "!!float":
		// The version 1.10, the mode 0644 and the password 1e5 stay as they are written. Where a
		// number is needed, the text converts to one.
		if x, err := strconv.ParseFloat(n.Value, 64); err == nil && strconv.FormatFloat(x, 'f', -1, 64) == n.Value {
			if v, err := cty.ParseNumberVal(n.Value); err == nil {
				return v
			}
		}
		fallthrough
	case n.Tag != "!!null":
		return cty.StringVal(n.Value)
	}
	return cty.NullVal(cty.DynamicPseudoType)
}

// mapping converts a mapping. Its own keys override merged ones, and earlier merges override later ones.
func (f *yamlFile) mapping(n *yaml.Node, depth int) cty.Value {
	out, own := map[string]cty.Value{}, map[string]int{}
	for i := 0; i < len(n.Content); i += 2 {
		key, v := n.Content[i], f.value(n.Content[i+1], depth+1)
		switch {
		case key.Kind != yaml.ScalarNode:
			f.errorf(key, "A key must be plain text. If this is text that begins with { or [, put it in quotes.")
		case own[key.Value] > 0:
			f.errorf(key, "This key is already set in line %d. Remove one of the two.", own[key.Value])
		case key.Tag != "!!merge":
			out[key.Value], own[key.Value] = v, key.Line
		case v.Type().IsTupleType():
			f.merge(out, key, v.AsValueSlice()...)
		default:
			f.merge(out, key, v)
		}
	}
	return cty.ObjectVal(out)
}

func (f *yamlFile) merge(into map[string]cty.Value, at *yaml.Node, from ...cty.Value) {
	for _, m := range from {
		if !m.Type().IsObjectType() {
			f.errorf(at, "Only mappings can be merged with <<.")
			return
		}
		for key, v := range m.AsValueMap() {
			if _, set := into[key]; !set {
				into[key] = v
			}
		}
	}
}
