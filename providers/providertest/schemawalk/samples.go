// Package schemawalk changes each attribute of a block, alone and beside a new name or path, and requires a line for
// it in the plan. A package with a double of its system keeps the samples in testdata/attributes.txt:
//
//	PATH = VALUE | OPTION | …   the sample of an attribute; it edits the first block of its type
//	PATH = "LABEL"              the label of a nested block
//	PATTERN…: EXCUSE            for what has no sample in any file; * matches any text
//	-- start --                 the configuration that the samples edit follows
//
// The options are:
//
//	with PATH…      other samples that it needs
//	without PATH…   attributes and nested blocks of the start that it conflicts with
//	as PATTERN      what a line must have, if not the attribute's name: another name, or the value
//	refused         it can't change, so an error may stand for the line
//	moves NAME      data that gets a line too
//	only planned    the daemons in memory can't run with it
//
// It is for tests only. Start reading at Samples.Walk.
package schemawalk

import (
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclwrite"

	"github.com/clusterform/clusterform/providers"
)

// File is where a package keeps its samples. Files also matches those of further starts.
const File, Files = "testdata/attributes.txt", "testdata/attributes*.txt"

// Sample is a value of an attribute that the start doesn't have.
type Sample struct {
	Value       string
	Moves       string
	OnlyPlanned bool

	word    string
	with    []string
	without []string
	refused bool
}

// Samples are those of one file.
type Samples struct {
	Start   string
	Of      map[string]Sample
	Schemas map[string]*providers.Schema // by the path of a block
	Paths   []string                     // of all attributes, sorted

	t       *testing.T
	excused []string
}

// Read returns the samples in a file, for the blocks of some providers.
func Read(t *testing.T, file string, all []providers.Provider) *Samples {
	s := &Samples{t: t, Schemas: map[string]*providers.Schema{}, Of: map[string]Sample{}}
	for _, p := range all {
		for _, b := range p.Blocks {
			s.list(b.Type, providers.SchemaOf(b.New()))
		}
	}
	slices.Sort(s.Paths)
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	rows, start, _ := strings.Cut(string(text), "-- start --\n")
	s.Start = start
	for line := range strings.SplitSeq(rows, "\n") {
		switch name, rest, isSample := strings.Cut(line, " = "); {
		case strings.HasPrefix(line, "#"):
		case !isSample:
			patterns, _, _ := strings.Cut(line, ":")
			s.excused = append(s.excused, strings.Fields(patterns)...)
		case s.Schemas[name] == nil && !slices.Contains(s.Paths, name):
			t.Errorf("%s: no block has %s", file, name)
		default:
			s.Of[name] = readSample(name, strings.Split(rest, " | "))
		}
	}
	return s
}

func readSample(name string, parts []string) Sample {
	s := Sample{Value: parts[0], word: path.Ext(name)[1:]}
	for _, option := range parts[1:] {
		switch words := strings.Fields(option); words[0] {
		case "with":
			s.with = words[1:]
		case "without":
			s.without = words[1:]
		case "as":
			s.word = strings.Join(words[1:], " ")
		case "refused":
			s.refused = true
		case "moves":
			s.Moves = words[1]
		case "only":
			s.OnlyPlanned = true
		}
	}
	return s
}

func (s *Samples) list(block string, schema *providers.Schema) {
	s.Schemas[block] = schema
	for name := range schema.Attrs {
		s.Paths = append(s.Paths, block+"."+name)
	}
	for name, nested := range schema.Blocks {
		s.list(block+"."+name, nested.Schema)
	}
}

// Covers reports whether an attribute has a sample or an excuse.
func (s *Samples) Covers(name string) bool {
	return s.Of[name].Value != "" || slices.ContainsFunc(s.excused, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // a malformed one excuses nothing
		return matches
	})
}

// Set gives attributes their samples.
func (s *Samples) Set(text string, names ...string) string {
	file := s.parse(text)
	for _, name := range names {
		for _, other := range s.Of[name].without {
			remove(s.around(file, other), path.Ext(other)[1:])
		}
		for _, one := range append([]string{name}, s.Of[name].with...) {
			s.assign(s.around(file, one), one)
		}
	}
	return string(file.Bytes())
}

// Written returns the expression of an attribute in a configuration, "" for none.
func (s *Samples) Written(text, name string) string {
	attr := s.around(s.parse(text), name).GetAttribute(path.Ext(name)[1:])
	if attr == nil {
		return ""
	}
	return strings.TrimSpace(string(attr.Expr().BuildTokens(nil).Bytes()))
}

func (s *Samples) parse(text string) *hclwrite.File {
	text = strings.ReplaceAll(text, " {}\n", " {\n}\n") // a block on one line has no room for samples
	file, ds := hclwrite.ParseConfig([]byte(text), "main.cf.hcl", hcl.InitialPos)
	if ds.HasErrors() {
		s.t.Fatal(ds)
	}
	return file
}

func (s *Samples) assign(body *hclwrite.Body, name string) {
	body.SetAttributeRaw(path.Ext(name)[1:], hclwrite.TokensForIdentifier(s.Of[name].Value))
}

func remove(body *hclwrite.Body, name string) {
	body.RemoveAttribute(name)
	for _, block := range body.Blocks() {
		if block.Type() == name {
			body.RemoveBlock(block)
		}
	}
}

// around returns the block of an attribute. It adds a missing one, with what that requires.
func (s *Samples) around(file *hclwrite.File, name string) *hclwrite.Body {
	body, types := file.Body(), strings.Split(name, ".")
	for n, kind := range types[:len(types)-1] {
		at := strings.Join(types[:n+1], ".")
		block, found := providers.First(body.Blocks(), func(b *hclwrite.Block) bool { return b.Type() == kind })
		if !found {
			block = body.AppendNewBlock(kind, strings.Fields(strings.Trim(s.Of[at].Value, `"`)))
		}
		body = block.Body()
		for _, other := range s.Schemas[at].Names() {
			if !found && s.Schemas[at].Attrs[other].Required {
				s.assign(body, at+"."+other)
			}
		}
	}
	return body
}
