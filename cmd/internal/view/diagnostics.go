package view

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/apparentlymart/go-textseg/v17/textseg"
	"github.com/mattn/go-runewidth"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
)

func itoa(n int) string { return strconv.Itoa(n) }

// Sources returns the text of a file of the configuration, nil when it is not
// known.
type Sources func(file string) []byte

// Or looks into more for files that s doesn't have.
func (s Sources) Or(more Sources) Sources {
	return func(file string) []byte {
		if text := s(file); text != nil {
			return text
		}
		return more(file)
	}
}

// diagnostics renders a list for people, in the given order. Messages that differ only in the host
// are merged.
func (s *Stream) diagnostics(list diag.List, src Sources) string {
	var b strings.Builder
	for _, g := range mergeHosts(list) {
		s.diagnostic(&b, g.d, g.hosts, src)
	}
	return b.String()
}

type diagGroup struct {
	d     diag.Diagnostic
	hosts []string
}

func mergeHosts(list diag.List) []*diagGroup {
	var out []*diagGroup
	seen := map[string]*diagGroup{}
	for _, d := range list {
		key := fmt.Sprint(d.Severity, d.Kind, "\x00", d.Summary, "\x00", unaddressed(d.Detail, d.Host), "\x00", place(d), "\x00", d.Within)
		g := seen[key]
		if g == nil {
			g = &diagGroup{d: d}
			seen[key] = g
			out = append(out, g)
		} else {
			g.d.Detail = withFlagsOf(g.d.Detail, d.Detail)
		}
		if d.Host != "" {
			g.hosts = append(g.hosts, d.Host)
		}
	}
	return out
}

// withFlagsOf adds to the -allow flags of a refusal those of the same refusal on another host, because a flag may name
// its host.
func withFlagsOf(text, twin string) string {
	const flagLine = "\n  -allow="
	before, rest, _ := strings.Cut(text, flagLine)
	_, twinRest, has := strings.Cut(twin, flagLine)
	flags, _, _ := strings.Cut(rest, "\n")
	more, _, _ := strings.Cut(twinRest, "\n")
	if !has || more == flags {
		return text
	}
	return before + flagLine + flags + " -allow=" + more + rest[len(flags):]
}

// unnamed replaces the name of a host in a text, so that messages about several hosts compare as
// equal.
func unnamed(text, host string) string {
	if host == "" {
		return text
	}
	words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" ,.:;()@\n\"", r) })
	if !slices.Contains(words, host) {
		return text
	}
	return regexp.MustCompile(`(^|[ ,.:;()@\n"])`+regexp.QuoteMeta(host)+`($|[ ,.:;()@\n"])`).ReplaceAllString(text, "${1}\x00${2}")
}

// unaddressed also replaces the address of a host, which connection errors have in parentheses
// after its name.
func unaddressed(text, host string) string {
	text = unnamed(text, host)
	if at := addressed.FindStringSubmatch(text); at != nil {
		text = strings.ReplaceAll(text, at[1], "\x01")
	}
	return text
}

var addressed = lazy.Compile(`\x00 \((?:[^@()]*@)?([^()]+?)(?::\d+)?\)`)

// place tells apart messages with different subjects: two blocks can have the same error.
// Unreachable hosts are an exception: each has its own block, but one message covers them all.
func place(d diag.Diagnostic) string {
	if d.Subject == nil || d.Kind == diag.Unreachable && d.Host != "" {
		return ""
	}
	return d.Subject.String()
}

func (s *Stream) diagnostic(b *strings.Builder, d diag.Diagnostic, hosts []string, src Sources) {
	d.Summary, d.Detail = clean(d.Summary), clean(d.Detail)
	width := s.width()
	b.WriteString("\n")
	head := s.paint(bold+red, "Error: ")
	if d.Severity == diag.Warning {
		head = s.paint(bold+yellow, "Warning: ")
	}
	b.WriteString(head + s.paint(bold, d.Summary) + "\n")
	if d.Subject != nil {
		b.WriteString("\n")
		s.excerpt(b, d, src)
	}
	// A detail that names the host itself says more than a heading could.
	named := len(hosts) > 0 && unnamed(d.Detail, hosts[0]) != d.Detail
	if len(hosts) > 0 && !named {
		if d.Subject == nil {
			b.WriteString("\n")
		}
		noun := "host"
		if len(hosts) > 1 {
			noun = "hosts"
		}
		b.WriteString(wrap("on "+noun+" "+strings.Join(hosts, ", "), width, "  "))
	}
	if d.Detail != "" {
		b.WriteString("\n" + wrap(d.Detail, width, ""))
	}
	if named && len(hosts) > 1 {
		b.WriteString("\n" + wrap("The same on "+hostList(hosts[1:], true)+".", width, ""))
	}
}

// excerpt writes the heading and the line of the subject with the subject
// underlined. A subject of several lines is shown by its first.
func (s *Stream) excerpt(b *strings.Builder, d diag.Diagnostic, src Sources) {
	at := *d.Subject
	head := "  on " + at.File
	if at.Start.Line > 0 {
		head += " line " + itoa(at.Start.Line)
	}
	if d.Within != "" {
		head += ", in " + d.Within
	}
	line, ok := "", false
	if src != nil && at.Start.Line > 0 {
		line, ok = lineOf(src(at.File), at.Start.Line)
	}
	// The line of a generated file may fill many screens.
	if head, line = Printable(head), Printable(line); !ok || len(line) > 2000 {
		b.WriteString(head + "\n")
		return
	}
	b.WriteString(head + ":\n")
	number := "  " + itoa(at.Start.Line) + ": "
	b.WriteString(s.paint(dim, number) + line + "\n")
	from, to := at.Start.Column-1, runewidth.StringWidth(line)
	if at.End.Line == at.Start.Line {
		to = at.End.Column - 1
	}
	before, under := split(line, from, to)
	if strings.TrimSpace(before) == "" && strings.Trim(line, " \t{") == strings.Trim(under, " \t{") {
		return // the whole line is meant
	}
	b.WriteString(strings.Repeat(" ", len(number)) + blank(before) +
		s.paint(bold+red, strings.Repeat("^", max(1, runewidth.StringWidth(under)))) + "\n")
}

func lineOf(text []byte, n int) (string, bool) {
	if text == nil {
		return "", false
	}
	lines := strings.Split(string(text), "\n")
	if n > len(lines) {
		return "", false
	}
	return strings.TrimRight(lines[n-1], "\r"), true
}

// split cuts a line at columns counted in grapheme clusters, with the library that HCL uses for
// that. Columns beyond the end of the line are ignored.
func split(line string, from, to int) (before, under string) {
	var cells [][]byte
	for rest := []byte(line); len(rest) > 0; {
		size, cell, _ := textseg.ScanGraphemeClusters(rest, true) // it never fails
		cells, rest = append(cells, cell), rest[size:]
	}
	from = min(max(from, 0), len(cells))
	to = min(max(to, from), len(cells))
	return string(bytes.Join(cells[:from], nil)), string(bytes.Join(cells[from:to], nil))
}

// blank is as wide as text: tabs stay tabs so that what follows lines up.
func blank(text string) string {
	var b strings.Builder
	for _, r := range text {
		if r == '\t' {
			b.WriteByte('\t')
			continue
		}
		b.WriteString(strings.Repeat(" ", runewidth.RuneWidth(r)))
	}
	return b.String()
}

// PrintDiagnostics shows a list, sorted, with excerpts of the sources.
func (s *Stream) PrintDiagnostics(list diag.List, src Sources) {
	s.Print(s.diagnostics(list.Sorted(), src))
}

// Printable makes one line safe for a terminal, like oneLine, but keeps its tabs.
func Printable(line string) string { return oneLineEach(line, "\t") }

// oneLineEach applies oneLine to the parts of a text between separators.
func oneLineEach(text, separator string) string {
	parts := strings.Split(text, separator)
	for i, p := range parts {
		parts[i] = oneLine(p)
	}
	return strings.Join(parts, separator)
}

// clean makes text of several lines safe for a terminal; see oneLine.
func clean(text string) string {
	return oneLineEach(strings.ReplaceAll(text, "\t", "    "), "\n")
}
