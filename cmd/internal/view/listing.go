package view

import (
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// Row is one line of a listing: cells for people, an object for programs.
type Row interface {
	cells() []string
	object() map[string]any
}

// List shows rows, one line or one object each.
func List[T Row](s *Stream, rows []T, asJSON bool) {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, r := range rows {
		if asJSON {
			s.object(r.object())
		} else {
			fmt.Fprintln(w, "  "+strings.TrimRight(strings.Join(r.cells(), "\t"), "\t"))
		}
	}
	_ = w.Flush() // into memory
	s.Print(b.String())
}

// Lock is the lock of a host.
type Lock struct {
	Host   string
	State  plan.LockState
	Broken bool // it was held, and was ended
}

func (l Lock) object() map[string]any {
	o := map[string]any{"type": "lock", "host": l.Host, "held": l.State.Held && !l.Broken, "broken": l.Broken}
	if l.State.Held {
		o["holder"], o["heartbeat_age_seconds"], o["holder_gone"] = l.State.Holder, l.State.Beat.Seconds(), l.State.Gone
	}
	return o
}

func (l Lock) cells() []string {
	text := "free"
	if l.State.Held {
		h := l.State.Holder
		text = fmt.Sprintf("held by %s@%s (pid %d, run %s) since %s, last heartbeat %s ago", h.Who, h.Host, h.PID, h.Run, h.Since.UTC().Format(time.RFC3339), l.State.Beat.Round(time.Second))
		if l.State.Gone {
			text += "; that run has ended, and the host is finishing its last step"
			if l.State.Doing != "" {
				text += ": " + l.State.Doing
			}
		}
	}
	if l.Broken {
		text = "freed; was " + text
	}
	return []string{l.Host, oneLine(text)}
}

// App is how an app is on its platform.
type App struct {
	Address, Name, State string
	Running, Wanted      int
	URLs                 []string
	Remedy               string // "" if it is well
	Symptom              plan.Symptom
}

func (a App) object() map[string]any {
	return map[string]any{"type": "app", "address": a.Address, "name": a.Name, "running": a.Running, "instances": a.Wanted, "state": a.State, "urls": append([]string{}, a.URLs...)}
}

func (a App) cells() []string {
	return []string{a.Address, fmt.Sprintf("%d of %d", a.Running, a.Wanted), oneLine(a.State), strings.Join(a.URLs, " ")}
}

// AppLog is a line that a task wrote.
type AppLog struct{ Task, Host, Container, File, Text string }

func (l AppLog) object() map[string]any {
	return map[string]any{"type": "app_log", "task": l.Task, "host": l.Host, "container": l.Container, "file": l.File, "text": l.Text}
}

func (l AppLog) cells() []string {
	if l.Container != "" {
		return []string{l.Host, l.Container, oneLine(l.Text)}
	}
	return []string{l.Host, oneLine(l.Text)}
}

// LogLevel is what one daemon says about the level of its messages.
type LogLevel struct{ Host, Service, Level string }

func (l LogLevel) object() map[string]any {
	return map[string]any{"type": "log_level", "host": l.Host, "service": l.Service, "level": l.Level}
}

func (l LogLevel) cells() []string { return []string{l.Host, l.Service, oneLine(l.Level)} }

// Verified is the result of a task on one agent. Facts are what it reported about its environment,
// in the order in which they are shown.
type Verified struct {
	Host, State, Reason, Message string
	Passed                       bool
	Started, Took                time.Duration
	Facts                        [][2]string
	Output                       string // what it printed besides
}

func (v Verified) object() map[string]any {
	facts := map[string]string{}
	for _, f := range v.Facts {
		facts[f[0]] = f[1]
	}
	return map[string]any{"type": "verified", "host": v.Host, "passed": v.Passed, "state": v.State, "reason": v.Reason, "message": v.Message,
		"seconds_to_run": v.Started.Seconds(), "seconds": v.Took.Seconds(), "report": facts, "output": v.Output}
}

func (v Verified) cells() []string {
	outcome := "did not pass"
	if v.Passed {
		outcome = "ran in " + seconds(v.Started)
	}
	var facts []string
	for _, f := range v.Facts {
		facts = append(facts, f[0]+" "+f[1])
	}
	text := oneLine(strings.Join(facts, ", "))
	for line := range strings.Lines(v.Output) {
		text += "\n  \t| " + oneLine(line)
	}
	return []string{v.Host, outcome, text}
}

// ExecOutput is a line that a command wrote on a host.
type ExecOutput struct{ Host, Stream, Text string }

func (l ExecOutput) object() map[string]any {
	return map[string]any{"type": "exec_output", "host": l.Host, "stream": l.Stream, "text": l.Text}
}

func (l ExecOutput) cells() []string { return []string{l.Host, clean(l.Text)} }

// ExecResult is the end of a command on a host.
type ExecResult struct {
	Host   string
	Status int
}

func (r ExecResult) object() map[string]any {
	return map[string]any{"type": "exec_result", "host": r.Host, "exit_status": r.Status}
}

func (r ExecResult) cells() []string { return []string{r.Host, "exit status " + itoa(r.Status)} }
