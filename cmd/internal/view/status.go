package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// ReportOptions say how to show reports.
type ReportOptions struct {
	JSON bool
	// All shows every row, and the findings that another one explains.
	All bool
	// One says that the reports are about one thing, so that nothing is added up.
	One bool
}

// Reports shows a verdict, the problems with their remedies, and tables. It reports whether there are problems.
// typ is the type of the JSON objects.
func Reports(s *Stream, typ string, list []plan.Report, o ReportOptions) bool {
	if o.JSON {
		for _, r := range list {
			s.object(reportObject(typ, r))
		}
	} else {
		s.Print(joined("\n", s.verdict(list), s.problems(list, o.All), s.tables(list, o)))
	}
	return slices.ContainsFunc(list, func(r plan.Report) bool { return len(r.Findings) > 0 })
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
	facts := map[string]any{}
	for _, f := range r.Facts {
		facts[f.Name] = f.Value
	}
	return map[string]any{"type": typ, "kind": r.Kind, "name": r.Name, "host": r.Host, "well": r.Well(), "facts": facts,
		"findings": findingObjects(r.Findings), "notes": findingObjects(r.Notes)}
}

func findingObjects(list []plan.Finding) []map[string]string {
	out := []map[string]string{}
	for _, f := range list {
		o := map[string]string{"quote": f.Quote, "cause": f.Cause, "impact": f.Impact}
		maps.DeleteFunc(o, func(_, text string) bool { return text == "" })
		o["problem"], o["remedy"] = f.Problem, f.Remedy
		out = append(out, o)
	}
	return out
}

// problem is a finding that one thing has on several hosts.
type problem struct {
	plan.Finding
	about string
	hosts []string
}

// problemsOf returns the findings or the notes of reports. Causes of others come first.
func problemsOf(list []plan.Report, of func(plan.Report) []plan.Finding) (out []*problem) {
	known := map[[4]string]*problem{}
	for _, r := range list {
		for _, f := range of(r) {
			key := [4]string{r.About(), f.Problem, f.Quote, f.Remedy}
			p := known[key]
			if p == nil {
				p = &problem{Finding: f, about: r.About()}
				known[key], out = p, append(out, p)
			}
			p.Impact = cmp.Or(p.Impact, f.Impact)
			if !slices.Contains(p.hosts, r.Host) {
				p.hosts = append(p.hosts, r.Host)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b *problem) int { return min(len(b.Impact), 1) - min(len(a.Impact), 1) })
	return out
}

// causesOf leaves out the findings that another one explains.
func causesOf(r plan.Report) []plan.Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f plan.Finding) bool { return f.Cause != "" })
}

func findingsOf(r plan.Report) []plan.Finding { return r.Findings }
func notesOf(r plan.Report) []plan.Finding    { return r.Notes }

func (s *Stream) verdict(list []plan.Report) string {
	text := s.paint(green, "No problems")
	if n := len(problemsOf(list, causesOf)); n > 0 {
		text = s.paint(red, plural(n, "problem"))
	}
	if n := len(problemsOf(list, notesOf)); n > 0 {
		text += ", " + plural(n, "note")
	}
	return text + ".\n"
}

// mostNotes keeps notes from pushing the problems off the screen, and longestQuote a line of a log.
const (
	mostNotes    = 5
	longestQuote = 300
)

// problems shows a paragraph for each finding, and then the notes.
func (s *Stream) problems(list []plan.Report, all bool) string {
	var b strings.Builder
	shown := causesOf
	if all {
		shown = findingsOf
	}
	for _, p := range problemsOf(list, shown) {
		b.WriteString(s.problem(s.paint(red, "!"), p))
	}
	notes := problemsOf(list, notesOf)
	// Those with a remedy are about the present.
	slices.SortStableFunc(notes, func(a, b *problem) int { return min(len(b.Remedy), 1) - min(len(a.Remedy), 1) })
	for i, p := range notes {
		if i == mostNotes && !all {
			b.WriteString("  " + omitted(len(notes)-i))
			break
		}
		b.WriteString(s.problem(s.paint(yellow, "-"), p))
	}
	return b.String()
}

func omitted(n int) string { return fmt.Sprintf("… %d more: -all shows them\n", n) }

func (s *Stream) problem(mark string, p *problem) string {
	heading := joined(": ", someOf(p.hosts, 8), p.about, p.Problem)
	text := "  " + mark + strings.TrimPrefix(s.paragraph(heading, "    "), "   ")
	if p.Quote != "" {
		quote, _ := withoutMiddle(oneLine(s.Secrets.Redact(p.Quote)), longestQuote)
		text += s.paragraph(quote, "      > ")
	}
	if more := joined("\n", p.Impact, p.Remedy); more != "" {
		text += s.paragraph(more, "      ")
	}
	return text
}

// joined leaves out the parts that are empty.
func joined(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), separator)
}

// paragraph is text in the width of the stream, safe to print.
func (s *Stream) paragraph(text, prefix string) string {
	return wrap(oneLineEach(s.Secrets.Redact(text), "\n"), s.width(), prefix)
}

// byKind groups reports, in the order of the first of each kind.
func byKind(list []plan.Report) [][]plan.Report {
	return groupedBy(list, func(r plan.Report) string { return r.Kind })
}

func groupedBy(list []plan.Report, key func(plan.Report) string) (groups [][]plan.Report) {
	at := map[string]int{}
	for _, r := range list {
		k := key(r)
		if _, known := at[k]; !known {
			at[k], groups = len(groups), append(groups, nil)
		}
		groups[at[k]] = append(groups[at[k]], r)
	}
	return groups
}

func upperFirst(s string) string {
	if s == "" {
		return s
	}
	return strings.ToUpper(s[:1]) + s[1:]
}
