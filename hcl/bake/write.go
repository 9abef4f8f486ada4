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
	*source
	// from is the directory of the source, and to that of the configuration.
	from, to string
	claimed  map[string]string // the target that delivers to each path and tag
}

func (w *writer) file(source string) string {
	var out, images strings.Builder
	out.WriteString(comments(slices.Concat([]string{"Converted from " + source + "."}, w.lost)))
	for _, name := range sorted(w.targets) {
		images.WriteString("\n" + w.image(name))
	}
	variables, locals := w.references(images.String())
	for _, name := range variables {
		out.WriteString("\n" + w.variables[name].declaration(name))
	}
	var b body
	for _, name := range locals {
		b.set(name, w.locals[name])
	}
	if len(locals) > 0 {
		out.WriteString("\n" + b.block("locals"))
	}
	return out.String() + images.String()
}

func (v variable) declaration(name string) string {
	var b body
	if v.description != "" {
		b.set("description", quoted(v.description))
	}
	b.set("type", v.kind)
	if v.fallback != "" {
		b.set("default", v.fallback)
	}
	return b.block("variable", name)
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

// list returns the expression of a list. Like bake, it drops empty and repeated entries.
func (w *writer) list(entries []string) string {
	var items []string
	computed := false
	for _, entry := range entries {
		f, isFormula := w.formulas[entry]
		if _, isList := f.usual.([]any); isList {
			return "distinct(compact(" + f.code + "))"
		}
		if item := w.quote(entry); !slices.Contains(items, item) {
			items, computed = append(items, item), computed || isFormula
		}
	}
	if computed {
		return "distinct(compact(" + listOf(items) + "))"
	}
	return listOf(items)
}

func listOf(items []string) string {
	const width = 100
	if line := strings.Join(items, ", "); len(line) < width || len(items) == 1 {
		return "[" + line + "]"
	}
	return "[\n" + strings.Join(items, ",\n") + ",\n]"
}

// usual returns the entries of a list with the defaults of all variables.
func (w *writer) usual(entries []string) (out []string) {
	for _, entry := range entries {
		if f, isFormula := w.formulas[entry]; isFormula {
			out = append(out, texts(f.usual)...)
		} else {
			out = append(out, w.plain(entry))
		}
	}
	return out
}

// objectOf returns the expression of an object with these expressions.
func objectOf(expressions map[string]string) string {
	var out strings.Builder
	out.WriteString("{\n")
	for _, key := range sorted(expressions) {
		name := key
		if !hclsyntax.ValidIdentifier(key) || key == "for" {
			name = quoted(key)
		}
		out.WriteString(fmt.Sprintf("%s = %s\n", name, expressions[key]))
	}
	return out.String() + "}"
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
