package view

import (
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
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

// LogLine is a line that a daemon or a task wrote.
type LogLine struct {
	// Time is zero if neither this line nor an earlier one has one. Stamped says that it isn't a part of Text.
	Time    time.Time
	Stamped bool
	// Host is the name in the configuration, and PlatformHost the one that the platform of a task has.
	Host, PlatformHost    string
	Daemon                string
	Task, Container, File string
	Text                  string
}

// Origin names the daemon or the task.
func (l LogLine) Origin() string { return joined("/", l.Daemon, app.ShortID(l.Task), l.Container) }

// OfApp returns the line as app logs shows it.
func (l LogLine) OfApp() AppLog { return AppLog{l.Task, l.PlatformHost, l.Container, l.File, l.Text} }

func (l LogLine) object() map[string]any {
	o := map[string]any{"type": "log", "host": l.Host, "text": l.Text}
	if l.Daemon != "" {
		o["daemon"] = l.Daemon
	} else {
		o["task"], o["container"], o["file"] = l.Task, l.Container, l.File
	}
	if !l.Time.IsZero() {
		o["time"] = l.Time.UTC().Format(time.RFC3339Nano)
	}
	return o
}

func (l LogLine) cells() []string {
	if l.Stamped {
		l.Text = l.Time.UTC().Format(time.RFC3339) + " " + l.Text
	}
	return []string{oneLine(l.Host), oneLine(l.Origin()), oneLine(l.Text)}
}

// LogLevel is what one daemon says about the level of its messages.
type LogLevel struct{ Host, Service, Level string }

func (l LogLevel) object() map[string]any {
	return map[string]any{"type": "log_level", "host": l.Host, "service": l.Service, "level": l.Level}
}

func (l LogLevel) cells() []string { return []string{l.Host, l.Service, oneLine(l.Level)} }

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
