package run

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/plan/secret/guess"
	"github.com/clusterform/clusterform/steps"
)

// daemonLogs reads the logs of services, in one round trip for each host.
type daemonLogs struct {
	s       *Session
	request LogRequest
	window  *logWindow
	logs    []*daemonLog
}

// daemonLog is that of one service on one host.
type daemonLog struct {
	file logFile
	at   steps.LogPosition
	read bool
}

func newDaemonLogs(s *Session, services map[string][]string, r LogRequest, w *logWindow) *daemonLogs {
	d := &daemonLogs{s: s, request: r, window: w}
	for _, host := range slices.Sorted(maps.Keys(services)) {
		for _, name := range services[host] {
			d.logs = append(d.logs, &daemonLog{file: logFile{LogLine: view.LogLine{Host: host, Daemon: name}}})
		}
	}
	return d
}

// mostFollowed limits the lines that one later reading of a journal returns.
const mostFollowed = 100_000

func (d *daemonLogs) queries(l *daemonLog) (journal, file steps.Output) {
	lines := d.request.Lines + 1 // one more shows that there are more
	if l.read {
		lines = mostFollowed
	}
	return steps.Journal(l.file.Daemon, lines, d.request.Since, l.at),
		steps.ServiceLogFile(l.file.Daemon, lines*LogLineBytes, l.at)
}

// LogLineBytes is how much of a file is read for each line that is asked for.
const LogLineBytes = 400

func (d *daemonLogs) next(ctx context.Context, last bool) (logs [][]view.LogLine, _ diag.List) {
	asked := map[string][]plan.Query{}
	for _, l := range d.logs {
		journal, file := d.queries(l)
		asked[l.file.Host] = append(asked[l.file.Host], journal, file)
	}
	d.s.reconnectIfLost()
	facts, errs := d.s.read(ctx, asked)
	d.s.lost = len(errs) > 0
	ds := HostProblems(errs)
	for _, l := range d.logs {
		journalQuery, fileQuery := d.queries(l)
		journal, answered := journalQuery.In(facts[l.file.Host])
		if !answered {
			continue
		}
		if why := strings.TrimSpace(string(journal.Stderr)); journal.Late || why != "" && len(journal.Stdout) == 0 {
			ds = append(ds, Problem("Logs can't be read", "The journal of %s on %s doesn't answer. %s",
				l.file.Daemon, l.file.Host, why)...)
		}
		file, _ := fileQuery.In(facts[l.file.Host])
		entries := l.entries(string(journal.Stdout))
		lines, cut := l.fileLines(string(file.Stdout), last)
		if !l.read {
			entries, lines, l.read = d.window.of(entries, false), d.window.of(lines, cut), true
		}
		logs = append(logs, withoutSecrets(entries), withoutSecrets(lines))
	}
	if d.request.Follow > 0 && logs == nil && slices.ContainsFunc(d.logs, func(l *daemonLog) bool { return l.read }) {
		logs = append(logs, nil) // its only host may come back
	}
	return logs, ds
}

// journalEntry matches the time, the program and the message of an entry. Further lines of a message are indented.
var journalEntry = lazy.Compile(`^(\d\S+) \S+ ([^\s\[]+)(?:\[\d+\])?: ?(.*)$`)

// entries reads an answer to steps.Journal.
func (l *daemonLog) entries(answer string) (list []view.LogLine) {
	entry := view.LogLine{Host: l.file.Host, Daemon: l.file.Daemon, Stamped: true}
	for line := range strings.Lines(answer) {
		line = strings.TrimSuffix(line, "\n")
		m := journalEntry.FindStringSubmatch(line)
		switch cursor, isCursor := strings.CutPrefix(line, steps.LogCursorPrefix); {
		case isCursor:
			l.at.Cursor = cursor
			continue
		case strings.HasPrefix(line, "-- "), m == nil && entry.Time.IsZero(): // such as the mark of a boot
			continue
		case m == nil:
			entry.Text = strings.TrimLeft(line, " ")
		default:
			entry.Time, entry.Text = journalTime(m[1]), m[3]
		}
		list = append(list, entry)
	}
	return list
}

func journalTime(stamp string) time.Time {
	if micro, err := strconv.ParseInt(strings.Replace(stamp, ".", "", 1), 10, 64); err == nil {
		return time.UnixMicro(micro)
	}
	return timeIn(stamp, time.Now())
}

// fileLines reads an answer to steps.ServiceLogFile. cut says that it has skipped a part of the file.
func (l *daemonLog) fileLines(answer string, last bool) (list []view.LogLine, cut bool) {
	header, text, _ := strings.Cut(answer, "\n")
	var from, size int64
	if _, err := fmt.Sscanf(header, steps.LogFilePrefix+"%d %d %s", &from, &size, &l.at.File); err != nil {
		return nil, false
	}
	if cut = from > 0 && from != l.at.Offset; cut {
		l.file.begun, l.file.cut = "", true
	}
	l.at.Offset, list = size, l.file.lines(text)
	if last {
		list = append(list, l.file.rest()...)
	}
	if name := path.Base(l.at.File); name == "syslog" || name == "messages" {
		list = slices.DeleteFunc(list, func(x view.LogLine) bool { return !strings.Contains(x.Text, " "+x.Daemon+"[") })
	}
	// Mesos has the flag quiet because this line has the logins of registries.
	hasFlags := func(x view.LogLine) bool { return strings.Contains(x.Text, "] Flags at startup: ") }
	return slices.DeleteFunc(list, hasFlags), cut
}

// withoutSecrets hides what looks like a secret. A log also has those that the configuration no longer declares.
func withoutSecrets(lines []view.LogLine) []view.LogLine {
	for i, l := range lines {
		lines[i].Text = guess.Hide(l.Text, secret.Redacted)
	}
	return lines
}
