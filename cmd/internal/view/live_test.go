package view

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
)

// terminal understands as much of a terminal as the live region uses: lines
// that wrap at the width, going up, and clearing what is below.
type terminal struct {
	width int
	rows  [][]rune
	y, x  int
}

func (t *terminal) Write(p []byte) (int, error) {
	text := []rune(string(p))
	for i := 0; i < len(text); i++ {
		switch r := text[i]; r {
		case '\n':
			t.y, t.x = t.y+1, 0
		case '\r':
			t.x = 0
		case '\x1b':
			n := 0
			for i += 2; text[i] >= '0' && text[i] <= '9'; i++ {
				n = n*10 + int(text[i]-'0')
			}
			switch text[i] {
			case 'A':
				t.y = max(0, t.y-n)
			case 'J':
				t.grow()
				t.rows = t.rows[:t.y+1]
				t.rows[t.y] = t.rows[t.y][:min(t.x, len(t.rows[t.y]))]
			}
		default:
			if t.x == t.width {
				t.y, t.x = t.y+1, 0
			}
			t.grow()
			t.rows[t.y] = append(t.rows[t.y][:t.x], r)
			t.x++
		}
	}
	return len(p), nil
}

func (t *terminal) grow() {
	for len(t.rows) <= t.y {
		t.rows = append(t.rows, nil)
	}
}

// resize makes the terminal narrower, wrapping what stands there as real ones do.
func (t *terminal) resize(width int) {
	var rows [][]rune
	for i, r := range t.rows {
		if i == t.y {
			t.y = len(rows)
		}
		for len(r) > width {
			rows, r = append(rows, r[:width:width]), r[width:]
		}
		rows = append(rows, r)
	}
	if t.y >= len(t.rows) {
		t.y = len(rows)
	}
	t.rows, t.width = rows, width
}

func (t *terminal) String() string {
	var out []string
	for _, r := range t.rows {
		out = append(out, strings.TrimRight(string(r), " "))
	}
	return strings.TrimRight(strings.Join(out, "\n"), "\n")
}

func terminals(width int) (*terminal, *Stream, *Stream) {
	t := &terminal{width: width}
	out, err := NewStreams(t, t)
	for _, s := range []*Stream{out, err} {
		s.TTY = true
		s.Columns = func() int { return t.width }
	}
	return t, out, err
}

func TestLiveRegion(t *testing.T) {
	term, out, err := terminals(40)
	check := func(want ...string) {
		t.Helper()
		if got := term.String(); got != strings.Join(want, "\n") {
			t.Errorf("got:\n%s\nwant:\n%s", got, strings.Join(want, "\n"))
		}
	}
	out.Println("first")
	out.Live([]string{"a is busy", "b is busy"})
	check("first", "a is busy", "b is busy")
	out.PrintLive("a is done\n", []string{"b is busy"})
	check("first", "a is done", "b is busy")
	err.Println("from elsewhere")
	check("first", "a is done", "from elsewhere", "b is busy")
	out.Live([]string{"b: " + strings.Repeat("long ", 20)})
	check("first", "a is done", "from elsewhere", "b: long long long long long long long …")
	out.Live([]string{"evil \x1b[2J\r\n text"})
	check("first", "a is done", "from elsewhere", "evil  [2J   text")
	out.Live(nil)
	check("first", "a is done", "from elsewhere")
}

func TestLiveRegionLeavesQuestionsAlone(t *testing.T) {
	term, out, err := terminals(40)
	lent := false
	out.Lent = func() bool { return lent }
	out.Live([]string{"reading"})
	err.Print("Passphrase: ")
	out.Live([]string{"reading"})
	err.Print("\n")
	out.Live([]string{"still reading"})
	lent = true
	_, _ = term.Write([]byte("Code:"))
	out.Live([]string{"reading again"})
	if got := strings.Fields(term.String()); strings.Join(got, " ") != "Passphrase: still reading Code:" {
		t.Errorf("%q", got)
	}
}

func TestLiveRegionOfATerminalMadeNarrower(t *testing.T) {
	term, out, _ := terminals(40)
	out.Println("stays")
	out.Live([]string{"one is busy with something long", "two"})
	term.resize(20)
	out.Println("done")
	if got, want := term.String(), "stays\ndone\none is busy with s…\ntwo"; got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

// follow plays events to a progress whose clock the test sets.
func follow(out *Stream) (p *progress, at func(seconds float64)) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	p = &progress{out: out, err: out, lanes: map[string]*laneProgress{}, start: now}
	start := now
	p.now = func() time.Time { return now }
	return p, func(s float64) {
		now = start.Add(time.Duration(s * float64(time.Second)))
		p.redraw()
	}
}

func TestProgressWithoutTerminal(t *testing.T) {
	out, buf := paper(0)
	p, at := follow(out)
	e := func(typ plan.EventType, lane string, addr plan.Addr) plan.Event {
		return plan.Event{Type: typ, Lane: lane, Addr: addr, Key: plan.Key(addr, lane), Action: plan.Update, Total: 4}
	}
	p.show(plan.Event{Type: plan.ReadStart, Lane: "m1"})
	p.show(plan.Event{Type: plan.ReadDone, Lane: "m1"})
	p.show(e(plan.ApplyStart, "m1", "package.x"))
	p.show(e(plan.ApplyStart, "m1", "file.x"))
	at(9)
	line := e(plan.ApplyLine, "m1", "package.x")
	line.Op, line.OpN, line.OpTotal, line.Line = "install x", 1, 2, "Unpacking x\r"
	p.show(line)
	at(10.5)
	at(12)
	w := e(plan.Waiting, "m1", "file.x")
	w.Op, w.Line = "a quorum of 2", "1 of 3 serving"
	p.show(w)
	at(21)
	done := e(plan.ApplyDone, "m1", "package.x")
	done.Done, done.Elapsed = 1, 21*time.Second
	p.show(done)
	failed := e(plan.ApplyError, "m1", "file.x")
	failed.Done, failed.Line = 1, "no space left"
	p.show(failed)
	skipped := e(plan.Skipped, "m2", "service.x")
	skipped.Because, skipped.Done = "file.x@m1", 1
	p.show(skipped)
	p.show(plan.Event{Type: plan.PauseStart, Lane: "mesos.prod.agents", Elapsed: 2 * time.Minute, Done: 1, Total: 4})
	at(32)
	p.show(plan.Event{Type: plan.PauseDone, Lane: "mesos.prod.agents", Done: 1, Total: 4})
	p.show(plan.Event{Type: plan.Stopping, Done: 1, Total: 4})
	at(60)
	golden(t, "progress.txt", buf.String())
	if c := p.counts; c.changed != 1 || c.failed != 1 || c.skipped != 1 {
		t.Errorf("counted %+v", c)
	}
}

// The output of one step must not appear as if it were from the next one.
func TestTheLastLineIsOfTheRunningStep(t *testing.T) {
	term, out, _ := terminals(100)
	p, at := follow(out)
	e := plan.Event{Type: plan.ApplyStart, Lane: "m1", Addr: "service.x", Total: 2}
	p.show(e)
	e.Type, e.Op, e.OpN, e.OpTotal, e.Line = plan.ApplyLine, "install x", 1, 2, "Setting up x"
	p.show(e)
	at(1)
	if got := term.String(); got != "... m1: service.x, step 1 of 2: install x (1.0 s): Setting up x" {
		t.Error(got)
	}
	e.Op, e.OpN, e.Line = "restart x", 2, ""
	p.show(e)
	at(2)
	if got := term.String(); got != "... m1: service.x, step 2 of 2: restart x (2.0 s)" {
		t.Error(got)
	}
}

func TestJSONEvents(t *testing.T) {
	out, buf := paper(0)
	out.Secrets = secrets()
	j := NewJSON(out, nil, "0.1.0", "apply")
	when := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	j.Event(plan.Event{Type: plan.ReadStart, Lane: "m1", At: when})
	j.Event(plan.Event{Type: plan.ApplyStart, At: when, Lane: "m1", Key: "file.x@m1", Addr: "file.x", Action: plan.Create, OpTotal: 1, Total: 1})
	j.Event(plan.Event{Type: plan.ApplyLine, At: when, Lane: "m1", Key: "file.x@m1", Addr: "file.x", Action: plan.Create, Op: "write /x", OpN: 1, OpTotal: 1, Line: "password hunter22"})
	j.Event(plan.Event{Type: plan.ApplyDone, At: when, Lane: "m1", Key: "file.x@m1", Addr: "file.x", Action: plan.Create, Done: 1, Total: 1, Elapsed: time.Second})
	j.Event(plan.Event{Type: plan.PauseStart, At: when, Lane: "mesos.prod.agents", Elapsed: 2 * time.Minute})
	j.Event(plan.Event{Type: plan.Stopping, At: when})
	j.Applied(Applied{})
	j.Outputs([]eval.Output{{Name: "a", Value: cty.StringVal("v")}, {Name: "b", Sensitive: true, Value: cty.StringVal("hunter22")}})
	golden(t, "events.jsonl", buf.String())
	if bytes.Contains(buf.Bytes(), []byte("hunter22")) {
		t.Error("the secret shows")
	}
}
