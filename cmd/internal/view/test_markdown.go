package view

import (
	"fmt"
	"strings"
)

// TestsMarkdown also keeps the results as Markdown, for a pull request. Whatever a configuration or a host may have
// written is in code, where it stays text.
type TestsMarkdown struct {
	Tests
	// Redact takes secrets out of a text.
	Redact  func(string) string
	results []TestResult
	notes   []string
}

func (m *TestsMarkdown) Note(text string) {
	m.Tests.Note(text)
	m.notes = append(m.notes, text)
}

func (m *TestsMarkdown) Result(r TestResult) {
	m.Tests.Result(r)
	m.results = append(m.results, r)
}

// Text is the report: the verdict, and then the runs that have something to say.
func (m *TestsMarkdown) Text() []byte {
	var counts testCounts
	var body strings.Builder
	verdict, plain := "", NewStream(nil)
	for _, r := range m.results {
		counts.add(r)
		name := m.code(r.File)
		if r.Name != "" {
			name = m.code(r.Name)
		}
		switch {
		case verdict == "" && (r.Status == TestFail || r.Status == TestError):
			verdict = "**Failed** at " + name
		case verdict == "" && r.Rest:
			verdict = "**Not run**, because " + r.Why
		}
		if r.Rest {
			continue
		}
		fmt.Fprintf(&body, "\n**%s** %s\n", r.Status, name)
		body.WriteString(m.fenced(r.Why + "\n" + r.planned(plain)))
		if len(r.Traffic) > 0 {
			body.WriteString("\n" + m.table(trafficRows(r.Traffic)))
		}
		body.WriteString(m.fenced(trafficRemarks(r.Traffic) + r.details(plain)))
	}
	if verdict == "" {
		verdict = "**Passed**"
	}
	if m.notes != nil {
		body.WriteString("\nHow the test differs from the cluster:\n" + m.fenced(strings.Join(m.notes, "\n")))
	}
	return []byte(fmt.Sprintf("### clusterform test\n\n%s (%s).\n%s", verdict, counts.String(), body.String()))
}

func (m *TestsMarkdown) table(rows []gridRow) string {
	var text strings.Builder
	text.WriteString("| " + strings.ToLower(strings.Join(trafficHeaders, " | ")) + " |\n" +
		strings.Repeat("|---", len(trafficHeaders)) + "|\n")
	for _, row := range rows {
		for _, cell := range row.cells {
			text.WriteString("| " + strings.ReplaceAll(m.code(cell), "|", `\|`) + " ")
		}
		text.WriteString("|\n")
	}
	return text.String()
}

func (m *TestsMarkdown) code(text string) string {
	text = oneLine(m.Redact(text))
	if !strings.Contains(text, "`") {
		return "`" + text + "`"
	}
	fence := fenceFor(text, "``")
	return fence + " " + text + " " + fence
}

func (m *TestsMarkdown) fenced(text string) string {
	if text = strings.Trim(m.Redact(text), "\n"); text == "" {
		return ""
	}
	fence := fenceFor(text, "```")
	return "\n" + fence + "\n" + text + "\n" + fence + "\n"
}

// fenceFor returns more backticks than a text has in a row.
func fenceFor(text, fence string) string {
	for strings.Contains(text, fence) {
		fence += "`"
	}
	return fence
}
