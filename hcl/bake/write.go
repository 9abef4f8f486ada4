package bake

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"
)

// writer writes the text of a configuration.
type writer struct {
	targets   map[string]target
	variables []variable
	// from is the directory of the source, and to that of the configuration.
	from, to string
	lost     []string
	used     []string // names of the variables that the blocks refer to
}

func (w *writer) file(source string) string {
	head := comments(slices.Concat([]string{"Converted from " + source + "."}, w.lost))
	var images strings.Builder
	for _, name := range sorted(w.targets) {
		images.WriteString("\n" + w.image(name))
	}
	for _, v := range w.variables {
		if slices.Contains(w.used, v.name) {
			head += "\n" + v.declaration()
		}
	}
	return head + images.String()
}

func (v variable) declaration() string {
	var b body
	if v.description != "" {
		b.set("description", quoted(v.description))
	}
	b.set("type", "string")
	if value, isText := v.value.(string); isText && !v.required {
		b.set("default", quoted(value))
	} else if !v.required {
		b.set("default", "null")
	}
	return b.block("variable", v.name)
}

func comments(lines []string) (out string) {
	for _, line := range lines {
		out += "# " + strings.Join(strings.Fields(line), " ") + "\n"
	}
	return out
}

// body is the inside of a block.
type body struct{ attrs, blocks []string }

func (b *body) set(name, expression string) { b.attrs = append(b.attrs, name+" = "+expression+"\n") }

func (b *body) add(inner body, kind string, labels ...string) {
	if text := inner.block(kind, labels...); !slices.Contains(b.blocks, text) {
		b.blocks = append(b.blocks, text)
	}
}

func (b *body) block(kind string, labels ...string) string {
	for _, label := range labels {
		kind += " " + quoted(label)
	}
	parts := b.blocks
	if b.attrs != nil {
		parts = slices.Concat([]string{strings.Join(b.attrs, "")}, parts)
	}
	if parts == nil {
		return kind + " {}\n"
	}
	return kind + " {\n" + strings.Join(parts, "\n") + "}\n"
}

func quoted(s string) string { return string(hclwrite.TokensForValue(cty.StringVal(s)).Bytes()) }

// quote returns the expression of a text, with variables in place of their markers.
func (w *writer) quote(s string) string {
	out := quoted(s)
	for _, v := range w.variables {
		if !strings.Contains(s, v.marker()) {
			continue
		}
		w.used = append(w.used, v.name)
		if s == v.marker() {
			return "var." + v.name
		}
		// After a dollar sign, ${ would be an escape.
		out = strings.ReplaceAll(out, "$"+v.marker(), `${"$"}`+v.marker())
		out = strings.ReplaceAll(out, v.marker(), "${var."+v.name+"}")
	}
	return out
}

// plain returns a text with the defaults of its variables.
func (w *writer) plain(s string) string {
	for _, v := range w.variables {
		if !v.required {
			s = strings.ReplaceAll(s, v.marker(), text(v.value))
		}
	}
	return s
}

func (w *writer) list(texts []string) string {
	var items []string
	for _, s := range texts {
		if item := w.quote(s); !slices.Contains(items, item) {
			items = append(items, item)
		}
	}
	return "[" + strings.Join(items, ", ") + "]"
}

// objectOf returns the expression of an object with these expressions.
func objectOf(expressions map[string]string) string {
	out := "{\n"
	for _, key := range sorted(expressions) {
		name := key
		if !hclsyntax.ValidIdentifier(key) || key == "for" {
			name = quoted(key)
		}
		out += fmt.Sprintf("%s = %s\n", name, expressions[key])
	}
	return out + "}"
}

// path returns a path of the source as the configuration must write it.
func (w *writer) path(p string) string {
	p = strings.TrimPrefix(p, "cwd://")
	if filepath.IsAbs(w.plain(p)) {
		return p
	}
	from, _ := filepath.Abs(w.from) // without a working directory, the source wasn't readable
	to, _ := filepath.Abs(w.to)
	if rel, err := filepath.Rel(to, filepath.Join(from, p)); err == nil {
		return filepath.ToSlash(rel)
	}
	return filepath.Join(from, p)
}

// label is the name of the block of a target.
func label(target string) string {
	if name := sanitize(target); hclsyntax.ValidIdentifier(name) {
		return name
	}
	return "_" + sanitize(target)
}
