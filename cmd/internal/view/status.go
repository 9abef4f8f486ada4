package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"

	"github.com/clusterform/clusterform/plan"
)

// Report is how an app is.
func (a App) Report() plan.Report {
	r := plan.Report{Kind: "app", Name: strings.TrimPrefix(a.Address, "app."), Facts: []plan.ReportField{
		{Name: "running", Value: a.Running, Text: fmt.Sprintf("%d of %d running", a.Running, a.Wanted)},
		{Name: "state", Value: a.State, Text: a.State},
	}}
	if a.Remedy != "" {
		r.Findings = []plan.Finding{{Problem: a.State, Remedy: a.Remedy, Symptom: a.Symptom}}
	}
	return r
}

// Reports shows the problems that need attention, each with its remedy, and then an overview of
// each kind. findings says whether there are any problems. typ is the type of the JSON objects.
func Reports(s *Stream, typ string, list []plan.Report, asJSON bool) (findings bool) {
	for _, r := range list {
		findings = findings || len(r.Findings) > 0
		if asJSON {
			s.object(reportObject(typ, r))
		}
	}
	if asJSON {
		return findings
	}
	text := s.findings(list)
	if text != "" {
		text += "\n"
	}
	s.Print(text + s.overview(list))
	return findings
}

// Page begins a page with its title: on a terminal at the top of the screen.
func (s *Stream) Page(title string) {
	clear := "\n"
	if s.TTY {
		clear = "\x1b[H\x1b[2J"
	}
	s.Print(clear + title + "\n\n")
}

func reportObject(typ string, r plan.Report) map[string]any {
	facts, findings := map[string]any{}, []map[string]string{}
	for _, f := range r.Facts {
		facts[f.Name] = f.Value
	}
	for _, f := range r.Findings {
		findings = append(findings, map[string]string{"problem": f.Problem, "remedy": f.Remedy})
	}
	return map[string]any{"type": typ, "kind": r.Kind, "name": r.Name, "host": r.Host, "well": r.Well(), "facts": facts, "findings": findings}
}

// findings are one paragraph each. Equal ones of several hosts are one.
func (s *Stream) findings(list []plan.Report) string {
	type found struct {
		about string
		plan.Finding
	}
	var all []found
	on := map[found][]string{}
	for _, r := range list {
		for _, f := range r.Findings {
			x := found{subject(r), f}
			if on[x] == nil {
				all = append(all, x)
			}
			if !slices.Contains(on[x], r.Host) {
				on[x] = append(on[x], r.Host)
			}
		}
	}
	var b strings.Builder
	for _, x := range all {
		about := someOf(on[x], 8)
		if x.about != "" {
			about = strings.TrimPrefix(about+": "+x.about, ": ")
		}
		if about != "" {
			about += ": "
		}
		b.WriteString("  " + s.paint(red, "!") + strings.TrimPrefix(s.paragraph(about+x.Problem, "    "), "   "))
		if x.Remedy != "" {
			b.WriteString(s.paragraph(x.Remedy, "      "))
		}
	}
	return b.String()
}

// paragraph is text in the width of the stream, safe to print.
func (s *Stream) paragraph(text, prefix string) string {
	return wrap(oneLineEach(text, "\n"), s.width(), prefix)
}

// subject names a thing beside its host.
func subject(r plan.Report) string {
	switch {
	case r.Kind == "host", r.Kind == "service", r.Kind == "resource": // the findings name it
		return ""
	case r.Name == r.Host:
		return r.Kind
	}
	return r.Kind + " " + r.Name
}

// mostRows limits the rows of each kind, so that the output fits on one page.
const mostRows = 20

// overview shows each kind with how many are well, and a row for those that have facts.
func (s *Stream) overview(list []plan.Report) string {
	var kinds []string
	by := map[string][]plan.Report{}
	for _, r := range list {
		if by[r.Kind] == nil {
			kinds = append(kinds, r.Kind)
		}
		by[r.Kind] = append(by[r.Kind], r)
	}
	var b strings.Builder
	for _, kind := range kinds {
		rows := table(by[kind])
		if kind == "this machine" { // there is only one, and its findings are shown above
			continue
		}
		if len(by[kind]) == 1 && len(rows) == 1 {
			b.WriteString(s.paint(bold, upperFirst(kind)) + " " + strings.TrimRight(rows[0], " ") + "\n")
			continue
		}
		b.WriteString(s.paint(bold, upperFirst(pluralOf(kind))) + " " + tally(by[kind]) + "\n")
		for i, row := range rows {
			if i == mostRows {
				fmt.Fprintf(&b, "  … %d more: -json lists all\n", len(rows)-i)
				break
			}
			b.WriteString(strings.TrimRight("  "+row, " ") + "\n")
		}
	}
	return b.String()
}

// leadsNowhere reports whether a fact is the empty target of an address. Nobody has to act, but it doesn't work.
func leadsNowhere(f plan.ReportField) bool { return f.Name == "target" && f.Value == "" }

// tally says how many things are well, how many are on hosts that can't be read, and how many lead to nothing.
func tally(list []plan.Report) string {
	well, unknown, nowhere := 0, 0, 0
	for _, r := range list {
		if slices.ContainsFunc(r.Facts, leadsNowhere) {
			nowhere++
		} else if r.Well() {
			well++
		}
		if r.Unknown && r.Kind != "host" {
			unknown++
		}
	}
	text := fmt.Sprintf("%d of %d well", well, len(list))
	if unknown > 0 {
		text += fmt.Sprintf(", %d unknown", unknown)
	}
	if nowhere > 0 {
		text += fmt.Sprintf(", %d to nothing", nowhere)
	}
	return text
}

// table shows facts in columns. Hosts with the same facts share a row.
func table(list []plan.Report) []string {
	var rows [][]string
	names := map[string][]string{}
	for _, r := range list {
		cells, name := []string{""}, oneLine(r.Name)
		if r.Host != "" && r.Name != r.Host {
			cells[0], name = name+" on ", oneLine(r.Host)
		}
		for _, f := range r.Facts {
			cells = append(cells, oneLine(f.Text))
		}
		key := strings.Join(cells, "\t")
		if strings.Trim(key[len(cells[0]):], "\t") == "" {
			continue
		}
		if names[key] == nil {
			rows = append(rows, cells)
		}
		names[key] = append(names[key], name)
	}
	var widths []int
	for _, cells := range rows {
		cells[0] += someOf(names[strings.Join(cells, "\t")], 8)
		for i, c := range cells {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], runewidth.StringWidth(c))
		}
	}
	out := make([]string, len(rows))
	for i, cells := range rows {
		for n, c := range cells {
			if widths[n] > 0 {
				out[i] += pad(c, widths[n]+2)
			}
		}
	}
	return out
}

func upperFirst(s string) string {
	if s == "" {
		return s
	}
	return strings.ToUpper(s[:1]) + s[1:]
}
