package lsp

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"
	"github.com/creachadair/jrpc2"
	"github.com/hashicorp/hcl-lang/decoder"
	"github.com/hashicorp/hcl-lang/lang"
	"github.com/hashicorp/hcl-lang/reference"
	"github.com/hashicorp/hcl/v2"

	"github.com/clusterform/clusterform/hcl/config"
)

// place is where a request asks about something.
type place struct {
	dirs *directories
	path lang.Path
	file string
	text text
	pos  hcl.Pos
}

// place finds it; ok is false in files that are no part of a configuration, and in those
// in JSON, where hcl-lang knows no positions.
func (s *server) place(open documents, p *positionParams, origins bool) (out place, ok bool) {
	path, ok := pathOf(p.TextDocument.URI)
	if !ok || !config.IsFormattable(path) {
		return out, false
	}
	out = place{dirs: s.directories(open, origins), path: lang.Path{Path: filepath.Dir(path)}, file: filepath.Base(path)}
	if config.IsVarsFile(out.file) {
		out.path.LanguageID = varsFiles
	}
	c, err := out.dirs.PathContext(out.path)
	if err != nil || c.Files[out.file] == nil {
		return out, false
	}
	out.text = c.Files[out.file].Bytes
	out.pos = out.text.pos(p.Position)
	return out, true
}

func (s *server) complete(ctx context.Context, p *positionParams) (*completionList, error) {
	out := &completionList{Items: []completionItem{}}
	open, added := s.documents().begun(p)
	at, ok := s.place(open, p, false)
	if !ok {
		return out, nil
	}
	here, err := decoder.NewDecoder(at.dirs).Path(at.path)
	if err != nil {
		return nil, err
	}
	found, err := here.CompletionAtPos(ctx, at.file, at.pos)
	if err != nil {
		return out, nil // it has nothing to say about this place
	}
	out.IsIncomplete = !found.IsComplete
	seen := map[string]bool{}
	for _, c := range found.List {
		if seen[c.Label] || strings.HasPrefix(c.Label, outputRoot+".") {
			continue
		}
		seen[c.Label] = true
		out.Items = append(out.Items, s.item(at, c, added))
	}
	return out, nil
}

// kinds are the protocol's numbers for what hcl-lang proposes.
var kinds = map[lang.CandidateKind]int{
	lang.AttributeCandidateKind: 10, lang.BlockCandidateKind: 7, lang.LabelCandidateKind: 12, lang.KeywordCandidateKind: 14,
	lang.ReferenceCandidateKind: 6, lang.FunctionCandidateKind: 3,
}

// item translates a candidate. added is how much of the text the editor doesn't have.
func (s *server) item(at place, c lang.Candidate, added int) completionItem {
	i := completionItem{Label: c.Label, Detail: c.Detail, Documentation: markdown(c.Description.Value)}
	i.Kind = cmp.Or(kinds[c.Kind], 12) // a value
	start, end := c.TextEdit.Range.Start.Byte, c.TextEdit.Range.End.Byte
	if name := at.pos.Byte + len(identifier.Find(at.text[at.pos.Byte:])); (i.Kind == 10 || i.Kind == 7) && end > name {
		// The name of something that is written already: what follows it stays.
		end, c.TextEdit.Snippet = name, c.TextEdit.NewText
	}
	if end > at.pos.Byte {
		end -= added
	}
	i.TextEdit = textEdit{at.text.span(start, end), c.TextEdit.NewText}
	if s.snippets {
		i.Format, i.TextEdit.NewText = formatSnippet, c.TextEdit.Snippet
	}
	return i
}

var identifier = regexp.MustCompile(`^[\pL\pN_-]*`)

// begun completes a reference that ends in a dot before the cursor, because the parser would
// otherwise drop the expression around it. It returns how many bytes it added.
func (d documents) begun(p *positionParams) (documents, int) {
	const name = "_"
	path, ok := pathOf(p.TextDocument.URI)
	doc, open := d[path]
	if !ok || !open {
		return d, 0
	}
	t := text(config.Parse(doc.text, path).Bytes)
	at := t.pos(p.Position).Byte
	if at == 0 || t[at-1] != '.' || len(identifier.Find(t[at:])) > 0 {
		return d, 0
	}
	doc.text = slices.Concat(t[:at], []byte(name), t[at:])
	return d.with(path, doc), len(name)
}

func (s *server) hover(ctx context.Context, p *positionParams) (*hover, error) {
	at, ok := s.place(s.documents(), p, true)
	if !ok {
		return nil, nil
	}
	if h := at.reference(); h != nil {
		return h, nil
	}
	here, err := decoder.NewDecoder(at.dirs).Path(at.path)
	if err != nil {
		return nil, err
	}
	h, err := here.HoverAtPos(ctx, at.file, at.pos)
	if err != nil || h == nil {
		return nil, nil // it has nothing to say about this place
	}
	return &hover{markdown(h.Content.Value), at.text.span(h.Range.Start.Byte, h.Range.End.Byte)}, nil
}

// reference explains the reference at the place, with its declaration where that is short.
func (at place) reference() *hover {
	const most = 12 // lines
	c, err := at.dirs.PathContext(at.path)
	if err != nil {
		return nil
	}
	origins, _ := c.ReferenceOrigins.AtPos(at.file, at.pos)
	for _, o := range origins {
		l, ok := o.(reference.LocalOrigin)
		if !ok {
			continue
		}
		targets, _ := c.ReferenceTargets.Match(l)
		for _, t := range targets {
			doc := fmt.Sprintf("`%s`", l.Addr)
			if t.Description.Value != "" {
				doc += ": " + t.Description.Value
			}
			if r := t.RangePtr; r != nil && c.Files[r.Filename] != nil && r.End.Line-r.Start.Line < most {
				doc += fmt.Sprintf("\n\n```hcl\n%s\n```", r.SliceBytes(c.Files[r.Filename].Bytes))
			}
			return &hover{markdown(doc), at.text.span(l.Range.Start.Byte, l.Range.End.Byte)}
		}
	}
	return nil
}

func (s *server) definition(_ context.Context, p *positionParams) ([]location, error) {
	at, ok := s.place(s.documents(), p, true)
	if !ok {
		return nil, nil
	}
	targets, err := decoder.NewDecoder(at.dirs).ReferenceTargetsForOriginAtPos(at.path, at.file, at.pos)
	if err != nil {
		return nil, nil // there is no reference
	}
	out := []location{}
	for _, t := range targets {
		r := t.Range
		if t.DefRangePtr != nil {
			r = *t.DefRangePtr
		}
		c, err := at.dirs.PathContext(t.Path)
		if err != nil || t.Path.Path == "" || c.Files[r.Filename] == nil {
			continue // within the program
		}
		out = append(out, location{at.dirs.open.uri(filepath.Join(t.Path.Path, r.Filename)), text(c.Files[r.Filename].Bytes).span(r.Start.Byte, r.End.Byte)})
	}
	return out, nil
}

// format returns what clusterform fmt would change. A file with mistakes in its syntax
// stays as it is.
func (s *server) format(_ context.Context, p *documentParams) ([]textEdit, error) {
	path, ok := pathOf(p.TextDocument.URI)
	doc, open := s.documents()[path]
	if !ok || !open || !config.IsFormattable(path) {
		return nil, nil
	}
	before := config.Parse(doc.text, path).Bytes
	after, ds := config.Format(before, path)
	if ds.HasErrors() {
		return nil, jrpc2.Errorf(jrpc2.InvalidRequest, "%s", ds[0].Error())
	}
	out := []textEdit{}
	for _, e := range udiff.Bytes(before, after) {
		out = append(out, textEdit{text(before).span(e.Start, e.End), e.New})
	}
	return out, nil
}
