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

	mu    sync.Mutex
	steps map[digest.Digest]*stepTrace
	moved map[string]time.Time // transfers, when they were last told of
}

type stepTrace struct {
	name    string
	started bool
	done    bool
	failure string
	output  []byte // the end of it
	partial []byte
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

func (t *trace) take(s *client.SolveStatus) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var out []string
	for _, v := range s.Vertexes {
		st := t.step(v.Digest)
		st.name = cmp.Or(v.Name, st.name)
		st.failure = cmp.Or(v.Error, st.failure)
		if v.Started != nil && !st.started && !v.Cached {
			st.started = true
			out = append(out, st.name)
		}
		if v.Completed == nil || st.done {
			continue
		}
		st.done = true
		switch {
		case v.Error != "":
			out = append(out, st.name+": failed")
		case v.Cached:
			out = append(out, st.name+": cached")
		default:
			took := v.Completed.Sub(*cmp.Or(v.Started, v.Completed))
			out = append(out, fmt.Sprintf("%s: done (%.1f s)", st.name, took.Seconds()))
		}
	}
	for _, l := range s.Logs {
		st := t.step(l.Vertex)
		st.output = append(st.output, l.Data...)
		st.output = slices.Delete(st.output, 0, max(0, len(st.output)-keptOutput))
		st.partial = append(st.partial, l.Data...)
		for {
			line, rest, ok := bytes.Cut(st.partial, []byte("\n"))
			if !ok {
				break
			}
			st.partial = rest
			if text := strings.TrimRight(string(line), "\r"); strings.TrimSpace(text) != "" {
				out = append(out, "| "+text)
			}
		}
	}
	for _, x := range s.Statuses {
		if x.Total <= 0 || x.Completed != nil {
			continue
		}
		// Downloads and uploads: often enough to see that they move.
		if last := t.moved[x.ID]; time.Since(last) < time.Second {
			continue
		}
		t.moved[x.ID] = time.Now()
		name := t.step(x.Vertex).name
		out = append(out, fmt.Sprintf("%s: %.1f of %.1f MB", name, float64(x.Current)/1e6, float64(x.Total)/1e6))
	}
	for _, w := range s.Warnings {
		out = append(out, "warning: "+string(w.Short))
	}
	return out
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
