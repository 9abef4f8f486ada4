package solve

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/moby/buildkit/client"
	"github.com/opencontainers/go-digest"
)

// trace follows what a builder says about one image: lines for those who watch, and
// the end of every step's output for those who ask why it failed.
type trace struct {
	say func(string)

	mu       sync.Mutex
	steps    map[digest.Digest]*stepTrace
	moved    map[string]time.Time // transfers, when they were last told of
	numbered int                  // steps
}

type stepTrace struct {
	number  int // tells the lines of steps apart that run at the same time; 0 until it has one
	name    string
	started bool
	done    bool
	failure string
	output  []byte // the end of it
	partial []byte // its last line, without an end yet
}

func newTrace(say func(string)) *trace {
	return &trace{say: say, steps: map[digest.Digest]*stepTrace{}, moved: map[string]time.Time{}}
}

// follow reads until the builder has nothing more to say.
func (t *trace) follow(ch <-chan *client.SolveStatus) {
	for s := range ch {
		for _, line := range t.take(s) {
			t.say(line)
		}
	}
}

// take returns the lines of the log for a status.
func (t *trace) take(s *client.SolveStatus) (out []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	add := func(st *stepTrace, lines ...string) {
		for _, line := range lines {
			if st.number == 0 {
				t.numbered++
				st.number = t.numbered
			}
			out = append(out, fmt.Sprintf("#%d %s", st.number, line))
		}
	}
	for _, v := range s.Vertexes {
		st := t.step(v.Digest)
		st.name = cmp.Or(v.Name, st.name)
		st.failure = cmp.Or(v.Error, st.failure)
		if v.Started != nil && v.Completed == nil && !st.started && !st.done && !v.Cached {
			st.started = true
			add(st, st.name)
		}
	}
	for _, l := range s.Logs {
		st := t.step(l.Vertex)
		add(st, st.printed(l.Data)...)
	}
	for _, x := range s.Statuses {
		if st := t.step(x.Vertex); t.isDue(x) {
			add(st, fmt.Sprintf("%s: %.1f of %.1f MB", st.name, float64(x.Current)/1e6, float64(x.Total)/1e6))
		}
	}
	for _, v := range s.Vertexes {
		if st := t.step(v.Digest); v.Completed != nil && !st.done {
			st.done = true
			add(st, st.rest()...)
			add(st, st.name+": "+resultOf(v))
		}
	}
	for _, w := range s.Warnings {
		out = append(out, "warning: "+string(w.Short))
	}
	return out
}

func resultOf(v *client.Vertex) string {
	took := v.Completed.Sub(*cmp.Or(v.Started, v.Completed)).Seconds()
	switch {
	case v.Error != "":
		return fmt.Sprintf("failed (%.1f s)", took)
	case v.Cached:
		return "cached"
	}
	return fmt.Sprintf("done (%.1f s)", took)
}

// isDue reports whether a download or an upload needs a line, to show that it moves.
func (t *trace) isDue(x *client.VertexStatus) bool {
	const every = 2 * time.Second
	last, known := t.moved[x.ID]
	if x.Total <= 0 || x.Completed != nil || known && time.Since(last) < every {
		return false
	}
	t.moved[x.ID] = time.Now()
	return known
}

// printed takes in output, and returns the lines that it completes. A line isn't cut, so that secrets in it are found.
func (st *stepTrace) printed(data []byte) (lines []string) {
	st.output = append(st.output, data...)
	st.output = slices.Delete(st.output, 0, max(0, len(st.output)-keptOutput))
	for line := range bytes.Lines(data) {
		if st.partial = append(st.partial, line...); bytes.HasSuffix(line, []byte("\n")) {
			lines = append(lines, st.rest()...)
		}
	}
	return lines
}

// rest ends the last line. Of a progress bar, only its last state counts.
func (st *stepTrace) rest() []string {
	line := strings.TrimRight(string(st.partial), "\r\n")
	st.partial = nil
	if line = line[strings.LastIndexByte(line, '\r')+1:]; strings.TrimSpace(line) == "" {
		return nil
	}
	return []string{"| " + line}
}

func (t *trace) step(d digest.Digest) *stepTrace {
	st := t.steps[d]
	if st == nil {
		st = &stepTrace{}
		t.steps[d] = st
	}
	return st
}

// keptOutput is how many bytes of a step's output are kept.
const keptOutput = 8 << 10

// outputLines is how much of a failed step's output is shown.
const outputLines = 20

// last is the end of what a step printed.
func (t *trace) last(d digest.Digest) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return lastLines(string(t.step(d).output))
}

func lastLines(output string) string {
	lines := strings.Split(strings.TrimRight(output, "\n"), "\n")
	return strings.Join(lines[max(0, len(lines)-outputLines):], "\n")
}
