package view

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
)

// Tests is what the tests of a configuration say to their reader: TestsHuman, or TestsJSON.
type Tests interface {
	File(name string)
	// Hosts says that the hosts of a file are up.
	Hosts(names []string, took time.Duration)
	// Running shows what goes on. With slow, that takes long enough to be worth a line in a log.
	Running(name, what string, slow bool)
	// Note says how the hosts of a file differ from the declared ones.
	Note(text string)
	Result(TestResult)
	Say(text string)
	Done()
}

// TestState has the words of terraform test.
type TestState string

const (
	TestPass  TestState = "pass"
	TestFail  TestState = "fail"  // an assertion failed
	TestError TestState = "error" // something else did
	TestSkip  TestState = "skip"
)

// TestResult is the result of a run. Without a Name, it says why a file can't be run.
type TestResult struct {
	File, Name  string
	Status      TestState
	Elapsed     time.Duration
	Why         string // of a run that was skipped
	Rest        bool   // it was skipped like all later ones
	Diagnostics diag.List
	Sources     Sources
	Journals    []Journal
	// Traffic is nil unless a client ran. Plan is then the sum of the run's plans, if it has any.
	Traffic []Traffic
	Plan    *planfile.Summary
	// Edits are those of an apply.
	Edits []planfile.Block
	// Remarks are lines about these plans: their effects, and what a rollback leaves.
	Remarks []string
}

// Journal are the last lines of the log of a host.
type Journal struct {
	Host  string   `json:"host"`
	Lines []string `json:"lines"`
}

// details is what went wrong, for people.
func (r TestResult) details(s *Stream) string {
	var text strings.Builder
	text.WriteString(s.diagnostics(r.Diagnostics, r.Sources))
	for _, j := range r.Journals {
		text.WriteString("\nJournal of " + j.Host + ":\n")
		for _, l := range j.Lines {
			text.WriteString("    " + oneLine(l) + "\n")
		}
	}
	return text.String()
}

// testCounts counts results.
type testCounts struct {
	by    map[TestState]int
	began time.Time
}

func (c *testCounts) add(r TestResult) {
	if c.by == nil {
		c.by = map[TestState]int{}
	}
	c.by[r.Status]++
}

func (c *testCounts) failed() int { return c.by[TestFail] + c.by[TestError] }

func (c *testCounts) String() string {
	text := fmt.Sprintf("%d passed, %d failed", c.by[TestPass], c.failed())
	if n := c.by[TestSkip]; n > 0 {
		text += fmt.Sprintf(", %d skipped", n)
	}
	return text
}

// TestsHuman shows tests to people.
type TestsHuman struct {
	Out     *Stream
	Verbose bool // runs show what they do, below their names
	counts  testCounts
	gap     bool // an empty line comes before the next text
	rest    bool // said that the rest of the file is skipped

	mu    sync.Mutex
	shown time.Time // when the last result or progress was printed
}

// quietLimit is how long a log may stay without a sign of progress.
const quietLimit = 30 * time.Second

// NewTestsHuman starts the clock.
func NewTestsHuman(out *Stream) *TestsHuman {
	return &TestsHuman{Out: out, counts: testCounts{began: time.Now()}, shown: time.Now()}
}

func (h *TestsHuman) File(name string) {
	if h.gap {
		h.Out.Println("")
	}
	h.gap, h.rest = false, false
	h.Out.Println(h.Out.paint(bold, name))
}

func (h *TestsHuman) Hosts(names []string, took time.Duration) {
	h.Out.Println(fmt.Sprintf("  hosts  %s  (%s)", someOf(names, listedHosts), seconds(took)))
}

func (h *TestsHuman) Note(text string) {
	h.Out.Println("  note   " + strings.TrimSpace(wrap(h.Out.Secrets.Redact(text), h.Out.width(), testIndent)))
}

// testIndent begins the lines below that of a result.
const testIndent = "         "

func (h *TestsHuman) Running(name, what string, slow bool) {
	if what != "" {
		what = ": " + oneLine(what)
	}
	if h.Verbose && what == "" {
		h.Out.Println("  run    " + name)
		return
	}
	line := "  ...    " + name + what
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.Out.TTY {
		h.Out.Live([]string{line})
	} else if slow || !h.Verbose && time.Since(h.shown) > quietLimit {
		h.shown = time.Now()
		h.Out.Println(line)
	}
}

func (h *TestsHuman) Result(r TestResult) {
	h.counts.add(r)
	h.shown = time.Now()
	st := map[TestState]style{TestPass: green, TestFail: bold + red, TestError: bold + red, TestSkip: yellow}[r.Status]
	line := "  " + h.Out.paint(st, fmt.Sprintf("%-5s", r.Status))
	switch {
	case r.Rest && h.rest:
		return
	case r.Rest:
		h.rest = true
		line += "  the rest of the file, because " + r.Why
	case r.Status == TestSkip:
		line += "  " + r.Name + "\n" + wrap(h.Out.Secrets.Redact(r.Why), h.Out.width(), testIndent)
		line = strings.TrimRight(line, "\n")
	case r.Name != "":
		line += "  " + r.Name + "  (" + seconds(r.Elapsed) + ")"
	}
	text := r.details(h.Out)
	if h.gap && text == "" {
		line = "\n" + line
	}
	h.gap = text != ""
	if traffic := r.traffic(h.Out); traffic != "" {
		text = wrap(traffic, 0, testIndent) + text
	}
	h.Out.PrintLive(line+"\n"+text, nil)
}

func (h *TestsHuman) Say(text string) { h.Out.Println(text) }

func (h *TestsHuman) Done() {
	h.Out.Live(nil)
	head := h.Out.paint(bold+green, "Success: ")
	if h.counts.failed() > 0 {
		head = h.Out.paint(bold+red, "Failure: ")
	}
	h.Out.Println("\n" + head + h.counts.String() + " in " + seconds(time.Since(h.counts.began)) + ".")
}

// TestsJSON shows tests to programs: one object per line, as JSON does.
type TestsJSON struct {
	json   *JSON
	counts testCounts
}

// NewTestsJSON begins with the version line.
func NewTestsJSON(out *Stream, version string) *TestsJSON {
	return &TestsJSON{json: NewJSON(out, nil, version, "test")}
}

func (j *TestsJSON) File(name string) {
	j.json.line("test_file", "info", name, map[string]any{"test_file": map[string]any{"path": name}})
}

func (j *TestsJSON) Hosts([]string, time.Duration) {}
func (j *TestsJSON) Running(string, string, bool)  {}
func (j *TestsJSON) Note(text string)              { j.json.Say(text) }

func (j *TestsJSON) Result(r TestResult) {
	j.counts.add(r)
	level := "info"
	if r.Status == TestFail || r.Status == TestError {
		level = "error"
	}
	fields, what := map[string]any{"path": r.File, "status": r.Status, "elapsed_seconds": r.Elapsed.Seconds()}, r.File
	if r.Name != "" {
		fields["run"] = r.Name
		what += ": " + r.Name
	}
	if r.Why != "" {
		fields["because"] = r.Why
	}
	if r.Journals != nil {
		fields["journals"] = r.Journals
	}
	if r.Traffic != nil {
		fields["client"] = r.Traffic
	}
	j.json.line("test_run", level, fmt.Sprintf("%s: %s", what, r.Status), map[string]any{"test_run": fields})
	j.json.Sources = r.Sources
	j.json.Diagnostics(r.Diagnostics)
}

func (j *TestsJSON) Say(text string) { j.json.Say(text) }

func (j *TestsJSON) Done() {
	status := TestPass
	if j.counts.failed() > 0 {
		status = TestFail
	}
	j.json.line("test_summary", "info", j.counts.String(), map[string]any{"test_summary": map[string]any{
		"status": status, "passed": j.counts.by[TestPass], "failed": j.counts.by[TestFail], "errored": j.counts.by[TestError], "skipped": j.counts.by[TestSkip]}})
}

// TestsJUnit also keeps the results as JUnit XML, which build servers read.
type TestsJUnit struct {
	Tests
	// Redact takes secrets out of a text.
	Redact func(string) string
	suites []*junitSuite
	notes  string // of the next result
}

type junitSuite struct {
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Time     string      `xml:"time,attr"`
	Cases    []junitCase `xml:"testcase"`
	took     time.Duration
}

type junitCase struct {
	Name    string        `xml:"name,attr"`
	Class   string        `xml:"classname,attr"`
	Time    string        `xml:"time,attr"`
	Failure *junitMessage `xml:"failure"`
	Error   *junitMessage `xml:"error"`
	Skipped *junitMessage `xml:"skipped"`
	Output  string        `xml:"system-out,omitempty"`
}

type junitMessage struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

func (j *TestsJUnit) Note(text string) {
	j.Tests.Note(text)
	j.notes += text + "\n"
}

func (j *TestsJUnit) Result(r TestResult) {
	j.Tests.Result(r)
	if len(j.suites) == 0 || j.suites[len(j.suites)-1].Name != r.File {
		j.suites = append(j.suites, &junitSuite{Name: r.File})
	}
	s := j.suites[len(j.suites)-1]
	c := junitCase{Name: r.Name, Class: strings.TrimSuffix(r.File, ".cftest.hcl"), Time: fmt.Sprintf("%.3f", r.Elapsed.Seconds())}
	c.Name = cmp.Or(c.Name, r.File)
	c.Output, j.notes = j.Redact(j.notes+r.traffic(NewStream(nil))), ""
	m := &junitMessage{Message: j.Redact(r.Why), Text: j.Redact(strings.TrimSpace(r.details(NewStream(nil))))}
	if len(r.Diagnostics) > 0 {
		m.Message, _, _ = strings.Cut(j.Redact(r.Diagnostics[0].Summary+": "+r.Diagnostics[0].Detail), "\n")
	}
	switch r.Status {
	case TestFail:
		c.Failure = m
		s.Failures++
	case TestError:
		c.Error = m
		s.Errors++
	case TestSkip:
		c.Skipped = m
		s.Skipped++
	}
	s.Tests++
	s.took += r.Elapsed
	s.Time = fmt.Sprintf("%.3f", s.took.Seconds())
	s.Cases = append(s.Cases, c)
}

// XML is the report.
func (j *TestsJUnit) XML() []byte {
	b, err := xml.MarshalIndent(struct {
		XMLName xml.Name      `xml:"testsuites"`
		Suites  []*junitSuite `xml:"testsuite"`
	}{Suites: j.suites}, "", "  ")
	if err != nil {
		panic("view: test results cannot be marshalled: " + err.Error())
	}
	return append([]byte(xml.Header), append(b, '\n')...)
}
