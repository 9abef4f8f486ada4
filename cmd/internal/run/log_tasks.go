package run

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// taskLogs reads what the tasks of an app or a job write.
type taskLogs struct {
	w       app.Workload
	addr    plan.Addr
	ask     app.Ask
	request LogRequest
	window  *logWindow
	host    func(string) string // returns the name that the configuration has for a host
	selects func(host string) bool

	tasks   []app.Instance
	listed  time.Time
	streams []*taskStream
	// combined says that the platform doesn't separate the streams.
	combined bool
}

// taskStream is one stream of some tasks.
type taskStream struct {
	name  string
	tasks []app.Instance
	next  func() ([]app.LogChunk, error)
	files []logFile // by task; nil before the first reading
}

func (s *Session) openTaskLogs(ctx context.Context, res *plan.Resource, r *LogRequest, selects func(string) bool,
	window *logWindow) (logReader, diag.List) {
	t := &taskLogs{w: workload(res), addr: res.Addr, ask: s.asking(ctx, res), window: window, selects: selects,
		host: s.diagnosis(ctx).Namer()}
	tasks, err := app.LoggedTasks(t.w, t.ask, r.LogOptions)
	if err != nil {
		return nil, Ended(ctx, t.unreadable(err))
	}
	var ds diag.List
	_, isJob := t.w.(app.Job)
	if !slices.ContainsFunc(tasks, func(t app.Instance) bool { return !t.Ended() }) {
		r.Follow = 0
		if !isJob && !r.Failed {
			ds = diag.Warnf(diag.Range{}, "Task has ended", "This is the output of %s, which no longer runs.",
				tasks[0].ID)
		}
	}
	if reason, _, _ := strings.Cut(tasks[0].Failure, "\n"); reason != "" && !isJob {
		ds = append(ds, diag.Warnf(diag.Range{}, "Task has failed", "On %s: %s", tasks[0].Host, reason)...)
	}
	t.request = *r
	problems := t.add(tasks)
	if len(t.streams) == 0 && problems == nil {
		problems = Problem("No tasks", "%s has no such task on the selected hosts.", t.addr)
	} else if len(t.streams) > 0 {
		problems = asWarnings(problems)
	}
	return t, append(ds, problems...)
}

func asWarnings(ds diag.List) diag.List {
	for i := range ds {
		ds[i].Severity = diag.Warning
	}
	return ds
}

func (t *taskLogs) unreadable(err error) diag.List {
	return Problem("Logs can't be read", "%s: %s", t.addr, Sentence(err))
}

// add begins to read the tasks that are new.
func (t *taskLogs) add(tasks []app.Instance) diag.List {
	tasks = providers.Filter(tasks, func(x app.Instance) bool {
		known := slices.ContainsFunc(t.tasks, func(y app.Instance) bool {
			return x.ID == y.ID && x.Container == y.Container
		})
		return !known && t.selects(t.host(x.Host))
	})
	t.tasks, t.listed = append(t.tasks, tasks...), time.Now()
	if len(tasks) == 0 {
		return nil
	}
	return t.open(tasks)
}

// open halves the tasks after a failure, so that a silent host hides only its own logs.
func (t *taskLogs) open(tasks []app.Instance) diag.List {
	names := []string{t.request.Stream}
	if names[0] == "" {
		names = []string{app.Stdout, app.Stderr}
	}
	var streams []*taskStream
	for _, name := range names {
		next, err := t.w.Logs(t.ask, tasks, name, t.request.Bytes+1) // one more tells whether the first line is whole
		if half := len(tasks) / 2; err != nil && half > 0 {
			return append(t.open(tasks[:half]), t.open(tasks[half:])...)
		} else if err != nil {
			return t.unreadable(err)
		}
		streams = append(streams, &taskStream{name: name, tasks: tasks, next: next})
	}
	t.streams = append(t.streams, streams...)
	return nil
}

// relisting is how often a followed app is asked for new tasks.
const relisting = 5 * time.Second

func (t *taskLogs) next(_ context.Context, last bool) (logs [][]view.LogLine, ds diag.List) {
	if !last && t.request.Run == "" && time.Since(t.listed) > relisting {
		tasks, _ := t.w.Tasks(t.ask, false) // the next listing may succeed
		ds = asWarnings(t.add(tasks))
	}
	for _, s := range t.streams {
		lines, err := t.read(s, last)
		if s.name == app.Stderr && t.request.Stream == "" && t.combined {
			continue
		}
		if logs = append(logs, lines...); err != nil {
			ds = append(ds, t.unreadable(err)...)
		}
	}
	empty := !slices.ContainsFunc(logs, func(lines []view.LogLine) bool { return len(lines) > 0 })
	if last && empty && ds == nil && t.request.Stream != "" && t.request.Bytes > 0 && t.request.Since.IsZero() {
		ds = t.otherStream()
	}
	return logs, ds
}

// smallestPage is less than any platform returns at a time.
const smallestPage = 32 << 10

// read returns the new lines of each task of a stream. It ends even if a task never stops writing.
func (t *taskLogs) read(s *taskStream, last bool) (logs [][]view.LogLine, err error) {
	var routine *lazy.Regexp
	written := make([][]byte, len(s.tasks))
	for range t.request.Bytes/smallestPage + 8 {
		var chunks []app.LogChunk
		chunks, err = s.next()
		for _, c := range chunks {
			i := slices.Index(s.tasks, c.Task)
			written[i], t.combined, routine = append(written[i], c.Text...), c.Combined, c.Routine
		}
		if len(chunks) == 0 || err != nil {
			break
		}
	}
	first := s.files == nil
	for i, task := range s.tasks {
		cut := first && len(written[i]) > t.request.Bytes
		if first {
			s.files = append(s.files, logFile{cut: cut, Task: task.ID, Container: task.Container,
				Host: t.host(task.Host), PlatformHost: task.Host, File: s.name})
		}
		lines := s.files[i].lines(string(written[i]))
		if last {
			lines = append(lines, s.files[i].rest()...)
		}
		if routine != nil && t.request.Stream == "" {
			lines = slices.DeleteFunc(lines, func(l view.LogLine) bool { return routine.MatchString(l.Text) })
		}
		if first {
			lines = t.window.of(lines, cut)
		}
		logs = append(logs, lines)
	}
	return logs, err
}

// otherStream points to the other stream, if the tasks wrote only there.
func (t *taskLogs) otherStream() diag.List {
	other, remedy := app.Stderr, "Add -stderr"
	if t.request.Stream == app.Stderr {
		other, remedy = app.Stdout, "Leave out -stderr"
	}
	// Errors only cost the hint: the requested stream has been read.
	next, err := t.w.Logs(t.ask, t.tasks, other, t.request.Bytes)
	if err != nil {
		return nil
	}
	if written, _ := next(); len(written) == 0 {
		return nil
	}
	return diag.Warnf(diag.Range{}, "Log is empty", "There is no output on %s, but there is on %s. %s to read it.",
		t.request.Stream, other, remedy)
}
