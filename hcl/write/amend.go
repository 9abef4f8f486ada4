package write

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Edit is a change of a block that somebody has written.
type Edit struct {
	At     diag.Range // of its header
	Schema *providers.Schema
	// Remove has types of nested blocks. Their comments stay.
	Remove []string
	// Add has new arguments and blocks, and further entries for those that it has.
	Add providers.Body
}

// Amend returns the files that change, given all files of a directory by name. Secrets become variables, as in Files.
func Amend(files map[string][]byte, edits []Edit) (changed []File, ds diag.List) {
	w := &writer{inline: true}
	parsed := map[string]*hclsyntax.Body{}
	for name, text := range files {
		if f, bad := hclsyntax.ParseConfig(codec.Text(text), name, hcl.InitialPos); !bad.HasErrors() {
			parsed[name] = f.Body.(*hclsyntax.Body)
			w.reserveVariables(parsed[name])
		}
	}
	existing := len(w.variables)
	for _, name := range slices.Sorted(maps.Keys(parsed)) {
		a, known := &amendment{writer: w, text: codec.Text(files[name])}, len(w.variables)
		for _, b := range parsed[name].Blocks {
			at := slices.IndexFunc(edits, func(e Edit) bool {
				return e.At.File == name && e.At.Start.Byte == b.TypeRange.Start.Byte
			})
			if at >= 0 {
				w.entrypoint = entrypointOf(edits[at].Add)
				a.remove(b, edits[at].Remove)
				a.add(b, edits[at].Schema, edits[at].Add, b.Labels)
			}
		}
		if a.splices != nil {
			text, more := config.Format([]byte(a.result()+declarations(w.variables[known:])), name)
			text = codec.EndingAs(files[name], text)
			changed, ds = append(changed, File{Name: name, Content: string(text)}), append(ds, more...)
		}
	}
	if len(w.variables) > existing {
		secrets := endingLine(cmp.Or(string(codec.UTF8(files[SecretsFile])), secretsHead))
		changed = append(changed, File{Name: SecretsFile, Secret: true,
			Content: secrets + values(w.variables[existing:])})
		if ignored := string(files[IgnoreFile]); !slices.Contains(strings.Fields(ignored), SecretsFile) {
			changed = append(changed, File{Name: IgnoreFile, Content: endingLine(ignored) + SecretsFile + "\n"})
		}
	}
	return changed, ds
}

func endingLine(text string) string {
	if text == "" || strings.HasSuffix(text, "\n") {
		return text
	}
	return text + "\n"
}

// reserveVariables keeps new variables from getting the names of those in a file. No secret is empty.
func (w *writer) reserveVariables(file *hclsyntax.Body) {
	for _, b := range file.Blocks {
		if b.Type == "variable" && len(b.Labels) == 1 {
			w.variables = append(w.variables, variable{name: b.Labels[0]})
		}
	}
}

// amendment collects the changes of one file.
type amendment struct {
	*writer
	text    []byte
	splices []splice
}

// splice replaces the bytes from one offset up to another.
type splice struct {
	from, to int
	text     string
}

func (a *amendment) insert(at int, text string) { a.splices = append(a.splices, splice{at, at, text}) }

func (a *amendment) result() string {
	slices.SortStableFunc(a.splices, func(x, y splice) int { return cmp.Or(x.from-y.from, x.to-y.to) })
	var out strings.Builder
	done := 0
	for _, s := range a.splices {
		out.Write(a.text[done:max(done, s.from)])
		out.WriteString(s.text)
		done = max(done, s.to)
	}
	out.Write(a.text[done:])
	return out.String()
}

func (a *amendment) remove(b *hclsyntax.Block, types []string) {
	for _, inner := range b.Body.Blocks {
		if !slices.Contains(types, inner.Type) {
			continue
		}
		s := splice{from: inner.Range().Start.Byte, to: inner.Range().End.Byte}
		tokens, _ := hclsyntax.LexConfig(a.text[s.from:s.to], "", hcl.InitialPos) // the file has been parsed
		for _, t := range tokens {
			if t.Type == hclsyntax.TokenComment {
				s.text += endingLine(string(t.Bytes))
			}
		}
		s.from = len(strings.TrimRight(string(a.text[:s.from]), " \t"))
		if next := a.endOfLine(s.to); strings.TrimSpace(string(a.text[s.to:next])) == "" {
			s.to = next
		}
		following := strings.TrimSpace(string(a.text[s.to:a.endOfLine(s.to)]))
		if s.text == "" && bytes.HasSuffix(a.text[:s.from], []byte("\n\n")) && (following == "" || following == "}") {
			s.from-- // the empty line before it
		}
		a.splices = append(a.splices, s)
	}
}

// endOfLine returns the offset of the line after the one with an offset.
func (a *amendment) endOfLine(at int) int {
	line, _, _ := strings.Cut(string(a.text[at:]), "\n")
	return min(at+len(line)+1, len(a.text))
}

func (a *amendment) add(b *hclsyntax.Block, s *providers.Schema, more providers.Body, within []string) {
	fresh := providers.Body{Attrs: map[string]providers.Value{}}
	for _, name := range slices.Sorted(maps.Keys(more.Attrs)) {
		if old := b.Body.Attributes[name]; old != nil {
			a.extend(old.Expr, a.expression(more.Attrs[name], s.Attrs[name], append(slices.Clone(within), name)))
		} else {
			fresh.Attrs[name] = more.Attrs[name]
		}
	}
	for _, n := range more.Blocks {
		at := slices.IndexFunc(b.Body.Blocks, func(old *hclsyntax.Block) bool {
			return old.Type == n.Type && slices.Equal(old.Labels, n.Labels)
		})
		if at >= 0 {
			a.add(b.Body.Blocks[at], s.Blocks[n.Type].Schema, n.Body, slices.Concat(within, n.Labels))
		} else {
			fresh.Blocks = append(fresh.Blocks, n)
		}
	}
	var arguments, blocks strings.Builder
	a.attributes(&arguments, s, fresh, within)
	for _, n := range fresh.Blocks {
		blocks.WriteString("\n")
		a.block(&blocks, s.Blocks[n.Type].Schema, n, within)
	}
	open, end := b.OpenBraceRange, b.CloseBraceRange
	if open.Start.Line == end.Start.Line {
		a.insert(open.End.Byte, "\n")
		if len(b.Body.Attributes) > 0 {
			a.insert(end.Start.Byte, "\n")
		}
		a.insert(end.Start.Byte, arguments.String()+blocks.String())
		return
	}
	last := open.End.Byte
	for _, old := range b.Body.Attributes {
		last = max(last, old.SrcRange.End.Byte)
	}
	a.insert(a.endOfLine(last), arguments.String())
	if before := strings.TrimRight(string(a.text[:end.Start.Byte]), " \t"); blocks.Len() > 0 {
		a.insert(len(before), blocks.String())
	}
}

// extend joins an expression with the text of an object or a list. Any other value replaces a null.
func (a *amendment) extend(old hclsyntax.Expression, more string) {
	from, to := old.Range().Start.Byte, old.Range().End.Byte
	text := string(a.text[from:to])
	switch {
	case text == "null":
		text = more
	case strings.HasPrefix(more, "{"):
		text = fmt.Sprintf("merge(%s, %s)", text, more)
	case strings.HasPrefix(more, "["):
		text = fmt.Sprintf("concat(%s, %s)", text, more)
	default:
		text = more
	}
	a.splices = append(a.splices, splice{from, to, text})
}
