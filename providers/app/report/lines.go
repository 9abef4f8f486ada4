package report

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// This file finds the lines of the fields in an attribute json. The language only passes the text on, so a definition
// is looked up by its content among the objects of the files that were read.

// Files has the content of the files that a configuration has read, by their names for people.
type Files map[string][]byte

// node is a value of JSON with its place. Its inner ones are by the steps of a path: ".name" or "[index]".
type node struct {
	value any
	at    diag.Range
	inner map[string]*node
}

// objects has those of some files, by their fingerprints.
type objects map[string][]*node

func (fs Files) objects() objects {
	all := objects{}
	for name, text := range fs {
		if root := parse(text, name, 1); root != nil {
			all.add(root)
		}
	}
	return all
}

func (all objects) add(n *node) {
	if o, is := n.value.(map[string]any); is {
		key := fingerprint(o)
		all[key] = append(all[key], n)
	}
	for _, inner := range n.inner {
		all.add(inner)
	}
}

// fingerprint is the same for an app in a group and on its own, where its id and dependencies are absolute.
func fingerprint(o map[string]any) string {
	o = maps.Clone(o)
	delete(o, "dependencies")
	o["id"] = path.Base(fmt.Sprint(o["id"]))
	text, _ := json.Marshal(o) // it was read from JSON
	return string(text)
}

// parse returns nil if a text isn't JSON. line is that of its beginning in the file.
func parse(text []byte, file string, line int) *node {
	text = codec.Text(text)
	if !json.Valid(text) {
		return nil
	}
	r := &reader{text: text, tokens: json.NewDecoder(bytes.NewReader(text)), file: file, line: line}
	r.tokens.UseNumber()
	return r.value()
}

// reader reads valid JSON. line is that of the byte at offset.
type reader struct {
	text         []byte
	tokens       *json.Decoder
	file         string
	line, offset int
}

func (r *reader) next() (json.Token, diag.Range) {
	token, _ := r.tokens.Token()
	end := int(r.tokens.InputOffset())
	r.line, r.offset = r.line+bytes.Count(r.text[r.offset:end], []byte("\n")), end
	return token, diag.Range{File: r.file, Start: diag.Pos{Line: r.line}}
}

func (r *reader) value() *node {
	token, at := r.next()
	n := &node{value: token, at: at}
	switch token {
	case json.Delim('{'):
		r.object(n)
	case json.Delim('['):
		r.list(n)
	}
	if number, is := token.(json.Number); is {
		n.value, _ = number.Float64() // so that 1.0 equals 1
	}
	return n
}

func (r *reader) object(n *node) {
	fields := map[string]any{}
	n.value, n.inner = fields, map[string]*node{}
	for r.tokens.More() {
		name, at := r.next()
		field := r.value()
		field.at = at
		fields[name.(string)], n.inner["."+name.(string)] = field.value, field
	}
	r.next()
}

func (r *reader) list(n *node) {
	items := []any{}
	n.inner = map[string]*node{}
	for r.tokens.More() {
		item := r.value()
		n.inner[fmt.Sprintf("[%d]", len(items))], items = item, append(items, item.value)
	}
	n.value = items
	r.next()
}

// places adds the node and all within it by their paths. An item with a name also has that as its step.
func (n *node) places(at string, into map[string]diag.Range) {
	into[strings.TrimPrefix(at, ".")] = n.at
	for step, inner := range n.inner {
		inner.places(at+step, into)
		if name := inner.inner[".name"]; name != nil && step[0] == '[' {
			inner.places(fmt.Sprint(at, ".", name.value), into)
		}
	}
}

// find returns the definition of an app or a job in an attribute json, nil unless it is at exactly one known place.
func (all objects) find(a providers.Value, kind string) *node {
	if a.Value.IsMarked() || a.Value.IsNull() || a.Value.Type() != cty.String {
		return nil
	}
	text := a.Value.AsString()
	own := parse([]byte(text), a.At.File, a.At.Start.Line+1)
	if own == nil {
		return nil
	}
	if inner := own.inner["."+kind]; inner != nil && len(own.inner) == 1 { // as the API answers
		own = inner
	}
	def, isObject := own.value.(map[string]any)
	lines := strings.Count(text, "\n")
	switch {
	case !isObject:
		return nil
	case lines > 0 && lines == a.At.End.Line-a.At.Start.Line-1: // a heredoc
		return own
	}
	found := all[fingerprint(def)]
	if len(found) > 1 {
		found = providers.Filter(found, func(n *node) bool {
			return fmt.Sprint(n.value.(map[string]any)["id"]) == fmt.Sprint(def["id"])
		})
	}
	if len(found) != 1 {
		return nil
	}
	return found[0]
}

// located returns a copy of a declaration whose attributes json have the places of their fields as Items.
func (all objects) located(d *app.Declaration) *app.Declaration {
	if d == nil {
		return nil
	}
	out := *d
	out.In.Body.Blocks = slices.Clone(d.In.Body.Blocks)
	for i := range out.In.Body.Blocks {
		own := &out.In.Body.Blocks[i].Body
		a := own.Attrs["json"]
		if def := all.find(a, d.In.Type); def != nil {
			a.Items, own.Attrs = map[string]diag.Range{}, maps.Clone(own.Attrs)
			def.places("", a.Items)
			own.Attrs["json"] = a
		}
	}
	return &out
}
